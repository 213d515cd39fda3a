//! Stops a release that would publish an answer or private data without an exception.

use lab::Error;
use lab::kit::Kit;
use lab::students::is_graded;
use labrelease::Files;
use labrelease::answers::Detector;
use labrelease::student_kit::{ALLOWED, Requested, checksum, find_markers};
use labtrace::report::wrap;

use super::contents::Contents;
use super::course::list;
use crate::class::intake::public_answers::{REFERENCE_NAME, designs};
use crate::class::results_folder::ownership::is_confidential;

/// A detector for the labs whose skeletons are in `files`. It knows the answers in the staff's `kit`.
pub(super) fn detector(kit: &Kit, files: &Files) -> Result<Detector, Error> {
    let mut designs = designs(kit)?;
    let reference = designs.remove(REFERENCE_NAME);
    Ok(Detector::new(files, &Vec::from_iter(reference.into_iter().chain(designs.into_values()).flatten())))
}

/// Something in a kit that students should probably not get.
struct Concern<'a> {
    path: &'a str,
    description: String,
    /// The remark and the checksum of its entry in the allow list.
    name: String,
    checksum: u64,
    replaces_todo: bool,
}

fn concerns<'a>(detector: &Detector, contents: &'a Contents) -> Vec<Concern<'a>> {
    let of_file = |path, checksum, description| Concern {
        path,
        description,
        name: "whole file".into(),
        checksum,
        replaces_todo: false,
    };
    let mut concerns = Vec::new();
    for (path, content) in &contents.files {
        let grades = is_confidential(content)
            .then(|| "has students' grades or data, or the secret of hidden seeds".into());
        let markers =
            find_markers(content).into_iter().map(|line| format!("line {line} has a marker without effect"));
        concerns.extend(
            grades.into_iter().chain(markers).map(|text| of_file(path.as_str(), checksum(content), text)),
        );
        concerns.extend(detector.find_all(path, content).iter().map(|finding| Concern {
            path,
            description: finding.to_string(),
            name: finding.name().into(),
            checksum: finding.checksum(),
            replaces_todo: finding.replaces_todo(),
        }));
    }
    let unreadable = contents.unreadable.iter();
    concerns.extend(
        unreadable
            .map(|file| of_file(&file.path, file.checksum, format!("cannot be checked: {}", file.reason))),
    );
    concerns
}

/// Checks that an exception covers every answer, marker, grade file and unreadable file. Returns a warning that names
/// those which nobody has reviewed; it is empty if there are none.
pub(super) fn check(
    detector: &Detector,
    contents: &Contents,
    requested: &Requested,
    as_it_is: bool,
) -> Result<String, String> {
    let is_covered = |concern: &Concern<'_>| {
        (as_it_is && is_graded(concern.path)) || (requested.covers(concern.path) && !concern.replaces_todo)
    };
    let mut concerns = concerns(detector, contents);
    concerns.retain(|concern| !requested.has_reviewed(concern.path, concern.checksum));
    let (covered, refused): (Vec<_>, Vec<_>) = concerns.into_iter().partition(is_covered);
    if refused.is_empty() {
        return Ok(describe(
            "warning: through --as-it-is or a path in the allow list, students get this:",
            &covered,
        ));
    }
    let mut entries =
        Vec::from_iter(refused.iter().map(|one| Requested::entry(one.path, one.checksum, &one.name)));
    entries.dedup();
    let advice = format!(
        "Remove that content, or move its file to staff/notes. If students should get\n\
         some of it, such as a test double, add its line to {ALLOWED}:"
    );
    let found = describe("these files may give students an answer, or private data:", &refused);
    Err(found + list(&advice, entries).trim_end())
}

fn describe(title: &str, concerns: &[Concern<'_>]) -> String {
    let file = |concerns: &[Concern<'_>]| {
        let lines = concerns
            .iter()
            .map(|concern| format!("\n    {}", wrap(&concern.description, 74).join("\n      ")));
        format!("{}{}", concerns[0].path, String::from_iter(lines))
    };
    list(title, concerns.chunk_by(|one, next| one.path == next.path).map(file))
}

#[cfg(test)]
mod tests;
