//! Moodle: the folder `NAME_NUMBER_assignsubmission_PLUGIN`, or that prefix and `_FILE` in a download without folders.
//!
//! Source: `get_student_prefix` and `load_submissionplugin_filelist` in `mod/assign/classes/downloader.php` of
//! moodle/moodle. NUMBER is the one in the grading worksheet's `Participant 101`. For a group's submission, it is the
//! group's ID instead, which may equal some participant's number.

use crate::class::roster::identity::{Download, Identity, Kind};
use crate::class::roster::names::{is_number, plain};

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

/// What the folders of one participant have in common. Each plugin has its own, such as `file` and `onlinetext`.
pub(crate) fn participant(folder: &str) -> Option<String> {
    parse(folder).filter(|download| download.file.is_empty()).map(|download| download.shared)
}

/// True if a row of the grading worksheet has a status such as `Submitted for grading - 2 days late`, in English or
/// German.
pub(crate) fn is_marked_late(titles: &[String], row: &[String]) -> bool {
    let status = titles.iter().zip(row).find(|(title, _)| plain(title) == "status");
    status.is_some_and(|(_, cell)| {
        plain(cell).split(' ').any(|word| ["late", "spät", "verspätet"].contains(&word))
    })
}
