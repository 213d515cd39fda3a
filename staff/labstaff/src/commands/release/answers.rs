//! Stops a release that would publish an answer that was not asked for.

use std::fs;
use std::io::ErrorKind;

use lab::Error;
use lab::kit::Kit;
use labrelease::Files;
use labrelease::answers::Detector;

use super::contents::Contents;
use crate::folder::ALLOWED;
use crate::roster::csv::text_of;
use crate::submissions::answers::{REFERENCE_NAME, designs};

/// The files and folders of a student kit that may contain answers, because the staff has asked for them.
#[derive(Debug, Default)]
pub(super) struct Requested(Vec<String>);

impl Requested {
    /// The paths that the course allows in every release.
    pub(super) fn by_course(kit: &Kit) -> Result<Requested, Error> {
        let file = kit.root().join(ALLOWED);
        match fs::read(&file) {
            Ok(content) => Ok(Requested::parse(&text_of(&content).0)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Requested::default()),
            Err(error) => Err(Error::file("read", &file, &error)),
        }
    }

    fn parse(list: &str) -> Requested {
        let lines = list.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        let path = |line: &str| line.replace('\\', "/").trim_start_matches("./").trim_end_matches('/').into();
        Requested(lines.map(path).collect())
    }

    pub(super) fn add<'a>(&mut self, paths: impl IntoIterator<Item = &'a String>) {
        self.0.extend(paths.into_iter().cloned());
    }

    pub(super) fn covers(&self, path: &str) -> bool {
        let mut rests = self.0.iter().filter_map(|requested| path.strip_prefix(requested));
        rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

/// A detector for the labs whose skeletons are in `files`. It knows the answers in the staff's `kit`.
pub(super) fn detector(kit: &Kit, files: &Files) -> Result<Detector, Error> {
    let mut designs = designs(kit)?;
    let reference = designs.remove(REFERENCE_NAME);
    Ok(Detector::new(files, &Vec::from_iter(reference.into_iter().chain(designs.into_values()).flatten())))
}

/// Describes each of `files` that seems to contain an answer, on two indented lines.
pub(super) fn list<'a>(
    detector: &Detector,
    files: impl Iterator<Item = (&'a String, &'a Vec<u8>)>,
) -> String {
    let describe = |(path, content): (&String, &Vec<u8>)| {
        detector.find(path, content).map(|finding| format!("  {path}\n    {finding}\n"))
    };
    files.filter_map(describe).collect()
}

/// Checks that only the requested files contain answers, and that all others can be read.
pub(super) fn check(detector: &Detector, contents: &Contents, requested: &Requested) -> Result<(), String> {
    let mut found = list(detector, contents.files.iter().filter(|(path, _)| !requested.covers(path)));
    for (path, why) in contents.unreadable.iter().filter(|(path, _)| !requested.covers(path)) {
        found += &format!("  {path}\n    cannot be checked: {why}\n");
    }
    match found.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "these files may give students an answer, even in a comment:\n{found}\
             Remove the code, or move the file to staff/. If students should get a file as it\n\
             is, such as a test double, add its path as a line to {ALLOWED}."
        )),
    }
}

#[cfg(test)]
mod tests;
