//! The exceptions to a release's checks.
//!
//! An entry `reviewed CHECKSUM PATH # remark` covers one finding, as long as its content is unchanged. An entry that is
//! only a path covers whatever is there. An entry `publish PATH` covers no finding: it only says that the file is not hidden.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use super::ascii_text;

/// The file in which a course lists its exceptions.
pub const ALLOWED: &str = "staff/release-allow.txt";

/// What a release may publish although a check objects to it.
#[derive(Clone, Debug, Default)]
pub struct Requested {
    paths: Vec<String>,
    reviewed: Vec<(String, u64)>,
    published: Vec<String>,
}

impl Requested {
    /// The exceptions of the course in `root`.
    ///
    /// # Errors
    ///
    /// If its list exists, but cannot be read.
    pub fn by_course(root: &Path) -> Result<Requested, String> {
        match fs::read(root.join(ALLOWED)) {
            Ok(content) => Ok(Requested::parse(&ascii_text(&content))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Requested::default()),
            Err(error) => Err(format!("cannot read {ALLOWED}: {error}")),
        }
    }

    /// Reads one entry from each line that is not a comment.
    pub fn parse(list: &str) -> Requested {
        let path =
            |text: &str| text.trim().replace('\\', "/").trim_start_matches("./").trim_end_matches('/').into();
        let reviewed = |line: &str| {
            let (checksum, rest) =
                line.strip_prefix("reviewed")?.trim_start().split_once(char::is_whitespace)?;
            let file = rest.rsplit_once(" # ").map_or(rest, |(file, _)| file);
            Some((path(file), u64::from_str_radix(checksum, 16).ok()?))
        };
        let mut requested = Requested::default();
        let lines = list.trim_start_matches(['\u{feff}', '\u{fffd}']).lines().map(str::trim);
        for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if let Some(("publish", file)) = line.split_once(char::is_whitespace) {
                // The `#` may begin a remark, or be a part of the name.
                requested.published.push(path(file));
                requested.published.extend(file.rsplit_once(" # ").map(|(file, _)| path(file)));
            } else if let Some(entry) = reviewed(line) {
                requested.reviewed.push(entry);
            } else {
                requested.paths.push(path(line));
            }
        }
        requested
    }

    /// True if `path`, or a folder or an archive that contains it, was asked for.
    pub fn covers(&self, path: &str) -> bool {
        self.paths.iter().any(|requested| is_within(path, requested))
    }

    /// True if an entry names `path`, a folder that contains it, or a file in that archive.
    pub fn names(&self, path: &str) -> bool {
        let mut entries =
            self.paths.iter().chain(&self.published).chain(self.reviewed.iter().map(|(file, _)| file));
        entries.any(|entry| is_within(path, entry) || is_within(entry, path))
    }

    /// True if the content with this [`checksum`] has been reviewed in the file at `path`.
    pub fn has_reviewed(&self, path: &str, checksum: u64) -> bool {
        self.reviewed.iter().any(|(file, reviewed)| file == path && *reviewed == checksum)
    }

    /// The entry that marks content as reviewed.
    pub fn entry(path: &str, checksum: u64, remark: &str) -> String {
        format!("reviewed {checksum:016x} {path} # {remark}")
    }
}

fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The FNV-1a hash of `content`, whatever its line endings. Courses store it, so it must never change.
pub fn checksum(content: &[u8]) -> u64 {
    let bytes = content.iter().filter(|byte| **byte != b'\r');
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3))
}
