//! Stops a release that would publish an answer that was not asked for.

use lab::Error;
use lab::kit::Kit;
use labrelease::Files;
use labrelease::answers::Detector;
use labrelease::student_kit::{ALLOWED, Requested};

use super::contents::Contents;
use crate::submissions::answers::{REFERENCE_NAME, designs};
use crate::submissions::ownership::is_confidential;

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

/// Checks that only the requested files contain answers or grades, and that all others can be read.
pub(super) fn check(detector: &Detector, contents: &Contents, requested: &Requested) -> Result<(), String> {
    let checked = || contents.files.iter().filter(|(path, _)| !requested.covers(path));
    let confidential =
        Vec::from_iter(checked().filter(|(_, content)| is_confidential(content)).map(|(path, _)| &**path));
    if !confidential.is_empty() {
        return Err(format!(
            "these files have students' grades or submissions, or the secret of hidden seeds:\n  {}\n\
             Move them out of the kit.",
            confidential.join("\n  ")
        ));
    }
    let mut found = list(detector, checked());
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
