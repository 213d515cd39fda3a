//! Writes to a file that the user has named.
//!
//! `laboutput` makes sure that nothing is lost. This module also refuses a path that is probably a mistake: a source
//! file, the command's input, or a file in an unrelated format.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use laboutput::Kind;

use crate::error::Error;
use crate::os::archive::{SIZE_MAX, read_file};

/// The extensions of source files, manifests and chapters.
const SOURCES: [&str; 4] = ["rs", "toml", "lock", "md"];

/// The number of bytes from which a file's format is recognized.
const HEAD: u64 = 1024;

/// What a command writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    /// A run in a format that cannot have a signature, such as a ShiViz log.
    Recording,
    /// A scenario.
    Scenario,
    /// The archive of a student's files.
    Submission,
    /// The archive of a student kit.
    Kit,
    /// A gzipped trace.
    Trace,
    /// An HTML page.
    Page,
    /// A diagram or a chart in SVG.
    Diagram,
    /// The archive of a class's feedback.
    Feedback,
}

impl Output {
    /// Checks that this output may be written to `file`. A command calls this before it starts a slow build.
    ///
    /// # Errors
    ///
    /// If `file` is a folder, a source file, or a file that has neither this format nor that of a recording.
    pub fn check(self, file: &Path) -> Result<(), Error> {
        let real = resolved(file)?;
        let why = match fs::metadata(&real) {
            Ok(found) if found.is_dir() => "is a folder",
            Ok(found) if found.len() == 0 => return Ok(()),
            Ok(_) if is_source(file) => "is a source file, and would be overwritten",
            Ok(_) => match Output::of(&real) {
                Some(earlier) if earlier == self || earlier == Output::Recording => return Ok(()),
                _ => "exists, and is not earlier output of this command",
            },
            Err(_) if is_source(file) => "is the name of a source file",
            Err(_) => return Ok(()),
        };
        Err(Error::Usage(format!("{} {why}\nNothing was written. Name a new file.", file.display())))
    }

    /// Like [`Output::check`], but also refuses `input`, the file that the command reads.
    pub(crate) fn check_with_input(self, file: &Path, input: &Path) -> Result<(), Error> {
        self.check(file)?;
        if is_same_file(file, input) {
            return Err(Error::Usage(format!(
                "{} is the input of this command\nNothing was written. Name a new file.",
                file.display()
            )));
        }
        Ok(())
    }

    /// Writes `file` atomically, if [`Output::check`] allows it. An existing file is backed up, unless it is unedited
    /// output of this kind.
    ///
    /// # Errors
    ///
    /// If it does not, or if the file cannot be written.
    pub fn write(self, file: &Path, content: impl AsRef<[u8]>) -> Result<(), Error> {
        self.check(file)?;
        Ok(laboutput::write(file, self.kind(), content.as_ref())?)
    }

    /// Like [`Output::write`], but also backs up unedited output.
    pub(crate) fn write_with_backup(self, file: &Path, content: impl AsRef<[u8]>) -> Result<(), Error> {
        self.check(file)?;
        Ok(laboutput::write_with_backup(file, self.kind(), content.as_ref())?)
    }

    fn kind(self) -> Kind {
        match self {
            Output::Recording => Kind::Export,
            Output::Scenario => Kind::Scenario,
            Output::Submission => Kind::Submission,
            Output::Kit => Kind::Kit,
            Output::Trace => Kind::Trace,
            Output::Page => Kind::Page,
            Output::Diagram => Kind::Diagram,
            Output::Feedback => Kind::Feedback,
        }
    }

    /// The format of a file, if the kit writes that format. Traces, pages and diagrams are all `Recording`. This does not
    /// show who wrote the file.
    pub(crate) fn of(file: &Path) -> Option<Output> {
        let head = |source: &mut dyn Read| {
            let mut bytes = Vec::new();
            source.take(HEAD).read_to_end(&mut bytes).ok().map(|_| bytes)
        };
        let open = || File::open(file).ok();
        let bytes = head(&mut GzDecoder::new(open()?)).or_else(|| head(&mut open()?))?;
        let text = String::from_utf8_lossy(&bytes);
        let is_page = text.starts_with("<!doctype html>") && text.contains("script-src 'sha256-");
        if is_page
            || ["{\"format\":\"raftlab trace\"", "<svg ", "(?<host>"]
                .iter()
                .any(|start| text.starts_with(start))
        {
            return Some(Output::Recording);
        }
        if text.starts_with("raftlab scenario ") {
            return Some(Output::Scenario);
        }
        // The kit's archives have no entries for folders, and their first path is at a fixed offset.
        let is_tar = bytes.get(257..262) == Some(b"ustar");
        let first_path = if is_tar { &bytes[..] } else { bytes.strip_prefix(b"PK")?.get(28..)? };
        if first_path.starts_with(b"raftlab/.") {
            return Some(Output::Kit);
        }
        // Only its signature tells an archive of feedback from the download that it is named after.
        if !is_tar {
            return Kind::Feedback.is_named_in(&read_file(file, SIZE_MAX).ok()?).then_some(Output::Feedback);
        }
        let mut archive = tar::Archive::new(GzDecoder::new(open()?).take(SIZE_MAX));
        let mut entries = archive.entries().ok()?.map_while(Result::ok);
        entries.any(|entry| *entry.path_bytes() == *MANIFEST.as_bytes()).then_some(Output::Submission)
    }
}

/// The file in a submission's archive that lists its contents.
pub const MANIFEST: &str = "submission.json";

/// Checks that a command may write its files into `folder`.
///
/// # Errors
///
/// If it is a file.
pub fn check_folder(folder: &Path) -> Result<(), Error> {
    if resolved(folder)?.is_file() {
        return Err(Error::Usage(format!(
            "{} is a file\nNothing was written. Name a folder.",
            folder.display()
        )));
    }
    Ok(())
}

/// True if `file`, or the file that it links to, is named like source code, a manifest or a chapter.
pub(crate) fn is_source(file: &Path) -> bool {
    let has_extension = |path: &Path| {
        path.extension().is_some_and(|own| SOURCES.iter().any(|source| own.eq_ignore_ascii_case(source)))
    };
    has_extension(file) || resolved(file).is_ok_and(|real| has_extension(&real))
}

/// True if both paths lead to the same regular file.
pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    other.is_file() && resolved(one).is_ok_and(|one| resolved(other).is_ok_and(|other| one == other))
}

/// The absolute path, without links or `..`, that `path` leads to once its missing folders have been created.
///
/// # Errors
///
/// If the path is empty, or the current folder is unknown.
pub fn resolved(path: &Path) -> Result<PathBuf, Error> {
    laboutput::resolved(path).map_err(|error| Error::file("find", path, &error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::archive::{gzip, tar};

    #[test]
    fn a_file_in_an_unrelated_format_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let archive =
            |paths: &[&str]| gzip(&tar(&paths.iter().map(|&path| (path.into(), vec![1])).collect()));
        let submission = archive(&["labraft/src/raft.rs", MANIFEST]);
        let all = [Output::Recording, Output::Scenario, Output::Submission, Output::Kit];
        for (name, content, allowed) in [
            ("empty", Vec::new(), &all[..]),
            ("run", gzip(br#"{"format":"raftlab trace"}"#), &all),
            ("mine.scenario", b"raftlab scenario 1\n".into(), &[Output::Scenario]),
            ("ann.tar.gz", submission.clone(), &[Output::Submission]),
            ("kit.tgz", archive(&["raftlab/.cargo/config.toml"]), &[Output::Kit]),
            ("bob.tar.gz", archive(&["raft.rs"]), &[]),
            ("raft.RS", submission, &[]),
            ("raft.rs.bak", b"fn vote() {}".into(), &[]),
            ("page.html", include_bytes!("../picture/page/page.html").into(), &[]),
        ] {
            for kind in all {
                let file = folder.path().join(name);
                fs::write(&file, &content).unwrap();
                let is_written =
                    kind.write(&folder.path().join(format!("{name}-{kind:?}/../{name}")), "new").is_ok();
                assert_eq!(is_written, allowed.contains(&kind), "{kind:?} over {name}");
                assert_eq!(fs::read(file).unwrap() != content, is_written);
            }
        }
    }
}
