//! Moodle: the folder `NAME_NUMBER_assignsubmission_PLUGIN`, or that prefix and `_FILE` in a download without folders.
//!
//! Source: `get_student_prefix` and `load_submissionplugin_filelist` in `mod/assign/classes/downloader.php` of
//! moodle/moodle. NUMBER is the one in the grading worksheet's `Participant 101`. For a group's submission, it is the
//! group's ID instead, which may equal some participant's number.

use crate::roster::identity::{Download, Identity, Kind};
use crate::roster::names::is_number;

pub(super) fn parse(text: &str) -> Option<Download<'_>> {
    // Moodle replaces the underscores in a name.
    let parts: Vec<&str> = text.splitn(5, '_').collect();
    let [name, number, "assignsubmission", _, ..] = parts[..] else { return None };
    is_number(number).then(|| Download {
        author: Identity::new(name, &[(Kind::Participant, number)]),
        shared: parts[..3].join("_"),
        prefix: &text[..parts[..4].join("_").len()],
        file: parts.get(4).copied().unwrap_or_default(),
    })
}

/// The folder for a submission's files in an archive of feedback. Older versions of Moodle need the last underscore.
///
/// Source: `is_valid_filename_for_import` in `mod/assign/feedback/file/importziplib.php`.
pub(crate) fn feedback_folder(submission: &str) -> Option<String> {
    parse(submission).map(|download| format!("{}_", download.prefix))
}
