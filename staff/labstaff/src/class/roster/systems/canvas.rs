//! Canvas: `NAME[_LATE]_USER_ATTACHMENT_FILE`, or `[LATE_]anon_ID_ATTACHMENT_FILE` for anonymous grading.
//!
//! Source: `get_filename` and `add_upload_submission` in `lib/content_zipper.rb` of instructure/canvas-lms. NAME is the
//! sortable name of the user or the group. It keeps its underscores, and may end in a number.

use std::collections::BTreeSet;

use crate::class::roster::identity::{Download, Identity, Kind};
use crate::class::roster::names::is_number;

/// The length of an anonymous ID.
const ANONYMOUS: usize = 5;

/// A shorter number at the end of a name is more likely a lab's or an attempt's than an attachment's.
const ATTACHMENT_DIGITS: usize = 3;

pub(super) fn parse(text: &str) -> Option<Download<'_>> {
    let parts: Vec<&str> = text.split('_').collect();
    let has_number = |at: usize| parts.get(at).is_some_and(|part| is_number(part));
    let (author, attachment) = match parts[..] {
        ["anon", id, ..] | ["LATE", "anon", id, ..] if id.len() == ANONYMOUS => {
            (Identity::new("", &[(Kind::Internal, id)]), 2 + usize::from(parts[0] == "LATE"))
        }
        _ => {
            let user = (1..parts.len()).find(|&at| has_number(at) && has_number(at + 1))?;
            let is_late = user > 1 && parts[user - 1].eq_ignore_ascii_case("late");
            let name = parts[..user - usize::from(is_late)].join("_");
            // In `team_7_127_4566_raft.rs`, either the name ends in a number or the file starts with one. The user is
            // 7 only if that user is called `team`.
            let attachment = user + 1 + usize::from(!is_late && has_number(user + 2));
            (Identity::new(&name, &[(Kind::Canvas, parts[user])]), attachment)
        }
    };
    has_number(attachment).then(|| {
        let (prefix, rest) = text.split_at(parts[..=attachment].join("_").len());
        let file = rest.strip_prefix('_').unwrap_or(rest);
        Download { author, shared: parts[..attachment].join("_"), prefix, file }
    })
}

/// Parses a submission's name, unless it looks made by hand, like `moss_31_2` or `Moss_Mia_31_2027`.
pub(crate) fn generated(name: &str) -> Option<Download<'_>> {
    parse(name).filter(|download| {
        !download.author.name.contains(|letter: char| letter.is_uppercase() || letter.is_whitespace())
            && (!download.file.is_empty() || attachment(download).len() >= ATTACHMENT_DIGITS)
    })
}

fn attachment<'a>(download: &Download<'a>) -> &'a str {
    download.prefix.rsplit('_').next().unwrap_or_default()
}

/// The submissions whose user ID needs no name to confirm it. There are none unless the whole class is a download from
/// Canvas, in which no user or attachment occurs twice.
pub(crate) fn with_certain_user<'a>(class: impl Iterator<Item = &'a str>) -> BTreeSet<&'a str> {
    let (mut users, mut attachments, mut certain) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for name in class {
        let Some(download) = generated(name) else { return BTreeSet::new() };
        // Of three numbers, either of the first two may be the user.
        if download.shared.rsplit('_').nth(1).is_some_and(is_number) {
            continue;
        }
        if !attachments.insert(attachment(&download)) || !users.insert(download.author.ids) {
            return BTreeSet::new();
        }
        certain.insert(name);
    }
    certain
}

/// True if Canvas has marked a submission as late.
pub(crate) fn is_marked_late(name: &str) -> bool {
    parse(name)
        .is_some_and(|download| download.prefix.split('_').any(|part| part.eq_ignore_ascii_case("late")))
}
