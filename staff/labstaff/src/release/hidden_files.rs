//! Stops a release in which hidden code has an unknown file, or released code needs hidden code.

use labrelease::student_kit::HiddenCode;
use labrelease::student_kit::{ALLOWED, Requested, Untracked, checksum};

use super::course::list;
use super::test_functions::TO_PUBLISH;

const REMARK: &str = "unknown file";

pub(super) fn check_dangling(found: &Untracked) -> Result<(), String> {
    let lines = list(
        "the students' kit would not compile, because these lines\nneed hidden code:",
        &found.dangling_code,
    );
    if lines.is_empty() {
        return Ok(());
    }
    Err(format!(
        "{lines}Put each between the lines\n  // release: omit begin\n  // release: omit end\n{TO_PUBLISH}"
    ))
}

/// Only for a course without a list of released files, where an unknown file could get out. With `as_it_is`, it only gets a
/// warning, which is returned.
pub(super) fn check_unresolved(
    found: &Untracked,
    requested: &Requested,
    as_it_is: bool,
) -> Result<String, String> {
    let mut doubts = Vec::new();
    let mut entries = Vec::new();
    for HiddenCode { path, line, text } in &found.unresolved_code {
        // With the remark in the checksum, an exception to this guard is none to another.
        let checksum = checksum(format!("{REMARK}{text}").as_bytes());
        if !requested.has_reviewed(path, checksum) {
            doubts.push(format!("{path}:{line}: cannot tell which file this is:\n    {text}"));
            entries.push(Requested::entry(path, checksum, REMARK));
        }
    }
    if entries.is_empty() {
        return Ok(String::new());
    }
    let doubts = list("students may get files that are meant for hidden code:", &doubts);
    if as_it_is {
        return Ok(format!("warning: {doubts}"));
    }
    let advice = format!(
        "Name the file with `#[path]`, or with a literal path in `include_str!`. If it is\n\
         in staff/hidden, or students may have it, you can instead add this to\n{ALLOWED}:"
    );
    Err(doubts + list(&advice, entries).trim_end())
}
