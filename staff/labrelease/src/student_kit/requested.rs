//! The paths that a release publishes whatever they contain, because the staff has asked for them.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use super::ascii_text;

/// The file in which a course lists such paths.
pub const ALLOWED: &str = "staff/release-allow.txt";

/// Files and folders of a student kit that are exempt from the checks of their content.
#[derive(Clone, Debug, Default)]
pub struct Requested(Vec<String>);

impl Requested {
    /// The paths that the course in `root` allows in every release.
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

    /// Reads one path from each line that is not a comment.
    pub fn parse(list: &str) -> Requested {
        let lines = list.trim_start_matches(['\u{feff}', '\u{fffd}']).lines().map(str::trim);
        let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
        let path = |line: &str| line.replace('\\', "/").trim_start_matches("./").trim_end_matches('/').into();
        Requested(lines.map(path).collect())
    }

    /// Adds paths that an option has asked for.
    pub fn add<'a>(&mut self, paths: impl IntoIterator<Item = &'a String>) {
        self.0.extend(paths.into_iter().cloned());
    }

    /// True if `path`, or a folder or an archive that contains it, was asked for.
    pub fn covers(&self, path: &str) -> bool {
        let mut rests = self.0.iter().filter_map(|requested| path.strip_prefix(requested));
        rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}
