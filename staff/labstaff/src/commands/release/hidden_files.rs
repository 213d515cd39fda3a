//! Stops a release that may give students a file which is meant for hidden code.
//!
//! The resolver in `labrelease` leaves out the files that it understands. This guard is deliberately crude, because a needless
//! stop costs one line in the allow list, and a leak cannot be undone.

use std::collections::{BTreeMap, BTreeSet};

use labrelease::Files;
use labrelease::student_kit::internal::{HiddenCode, hidden_code, unresolved_code};
use labrelease::student_kit::{ALLOWED, Requested, Untracked, checksum};

use super::course::{Repository, list};

/// Checks that the course has reviewed every doubt about hidden code. With `as_it_is`, returns a warning instead.
pub(super) fn check(
    files: &Files,
    found: &Untracked,
    repository: &Repository<'_>,
    requested: &Requested,
    as_it_is: bool,
) -> Result<String, String> {
    let mut doubts = Vec::new();
    let mut entries = Vec::new();
    let mut add = |doubt: String, path: &str, remark: &str, content: &[u8]| {
        // With the remark in the checksum, an exception to one guard is none to another.
        let checksum = checksum(&[remark.as_bytes(), content].concat());
        if !requested.has_reviewed(path, checksum) {
            doubts.push(doubt);
            entries.push(Requested::entry(path, checksum, remark));
        }
    };
    for HiddenCode { path, line, text } in unresolved_code(found) {
        add(
            format!("{path}:{line}: cannot tell which file this is:\n    {text}"),
            path,
            "unknown file",
            text.as_bytes(),
        );
    }
    let mut upstream = BTreeMap::new();
    for (path, content) in files {
        if let Some(code) = naming(path, hidden_code(found), repository, &mut upstream) {
            add(format!("{}:{} names {path}", code.path, code.line), path, "named by hidden code", content);
        }
    }
    let doubts = list("students may get files that are meant for hidden code:", &doubts);
    if entries.is_empty() {
        return Ok(String::new());
    }
    if as_it_is {
        return Ok(format!("warning: {doubts}"));
    }
    let advice = format!(
        "To hide a file, use it only in hidden code, with a plain `mod` or a literal path\n\
         in `include_str!`. If students may have it, add its line to\n{ALLOWED}:"
    );
    Err(doubts + list(&advice, entries).trim_end())
}

/// The course's hidden code that names a file which the course has added. `upstream` caches the lines of upstream's files.
fn naming<'a>(
    path: &str,
    hidden: &'a [HiddenCode],
    repository: &Repository<'_>,
    upstream: &mut BTreeMap<&'a str, BTreeSet<String>>,
) -> Option<&'a HiddenCode> {
    if repository.has_added(path) {
        let stem = stem(path);
        for code in hidden.iter().filter(|code| code.names(stem)) {
            let lines = upstream.entry(&code.path).or_insert_with(|| repository.upstream_lines(&code.path));
            if !lines.contains(&code.text) {
                return Some(code);
            }
        }
        return None;
    }
    if repository.knows_upstream() || path.ends_with(".rs") || path.ends_with(".toml") {
        return None;
    }
    // Any data file may be the course's own, and among so many, a stem would match by chance.
    let name = path.rsplit('/').next()?;
    hidden.iter().find(|code| code.text.contains('"') && name.contains('.') && code.names(name))
}

/// The name by which code may refer to a file: `exam` for `exam.txt`, and also for `exam/mod.rs`.
fn stem(path: &str) -> &str {
    let name = path.trim_end_matches("/mod.rs").rsplit('/').next().unwrap_or(path);
    name.split('.').find(|part| !part.is_empty()).unwrap_or(name)
}
