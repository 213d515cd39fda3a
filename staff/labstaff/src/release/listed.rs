//! A course that hides anything releases only what is listed: raftlab's own files, `for-students`, and its allow list.
//!
//! No analysis can tell which other files belong to a hidden test, and a leak cannot be undone.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use lab::Error;
use labgrading::Catalog;
use labrelease::Files;
use labrelease::student_kit::HIDDEN;
use labrelease::student_kit::{ALLOWED, COURSE_FILES, Requested, Untracked};
use labworktree::{below, readable};

use super::test_functions;
use crate::class::intake::files::is_junk;
use crate::stderr::folded;

/// The lines that `staff/ci/released-paths` has written.
static LINES: LazyLock<BTreeSet<&str>> =
    LazyLock::new(|| include_str!("../../released-paths.txt").lines().collect());

/// True for a path in a student kit that raftlab itself releases.
pub(super) fn is_released_by_raftlab(path: &str) -> bool {
    LINES.contains(path)
}

/// True for one of raftlab's documents and settings for maintainers.
pub(super) fn is_for_maintainers(path: &str) -> bool {
    LINES.contains(&*format!("!{path}"))
}

/// One thing that the course in `root` hides, if it hides anything.
pub(super) fn hidden_by(
    root: &Path,
    staffs: &Catalog,
    released: &Catalog,
    found: &Untracked,
) -> Result<Option<String>, Error> {
    if let Some(test) = test_functions::hidden(staffs, released).first() {
        return Ok(Some(test.id.clone()));
    }
    for (path, regions) in &found.marked_regions {
        let is_test =
            staffs.stages.iter().any(|stage| Path::new(path).starts_with(test_functions::folder_of(stage)));
        // Raftlab itself has marked some regions.
        if is_test && !LINES.contains(&*format!("%{path}:{regions}")) {
            return Ok(Some(format!("lines of {path}")));
        }
    }
    if root.join(HIDDEN).is_dir() {
        for entry in below(&root.join(HIDDEN)) {
            let entry = readable(entry)?;
            if !entry.file_type().is_dir() && !is_junk(&entry.file_name().to_string_lossy()) {
                return Ok(Some(format!("the files in {HIDDEN}")));
            }
        }
    }
    Ok(None)
}

/// The course's untracked files that are among the `ignored` files and folders, and that it has not published.
pub(super) fn ignored(found: &Untracked, ignored: &[String], requested: &Requested) -> Vec<String> {
    let mut paths = Vec::new();
    for path in &found.included {
        let is_ignored = ignored.iter().any(|entry| Path::new(path).starts_with(entry));
        if is_ignored && !is_released_by_raftlab(path) && !requested.names(path) {
            paths.push(path.clone());
        }
    }
    paths
}

/// Checks that each of a kit's `files` is listed. `hidden` is what the course hides.
pub(super) fn check(files: &Files, requested: &Requested, hidden: &str) -> Result<(), String> {
    let mut lines = String::new();
    for path in files.keys() {
        if !is_released_by_raftlab(path)
            && !Path::new(path).starts_with(COURSE_FILES)
            && !requested.names(path)
        {
            lines += &format!("\n  publish {path}");
        }
    }
    if lines.is_empty() {
        return Ok(());
    }
    Err(folded(&format!(
        "this course hides {hidden}, so it releases only listed files. The files below are not listed.\n\
         To hide one, move it to {HIDDEN}. If students should get it, add its line to {ALLOWED}:"
    )) + &lines)
}
