//! Canvas: `NAME[_LATE]_USER_ATTACHMENT_FILE`, or `[LATE_]anon_ID_ATTACHMENT_FILE` for anonymous grading.
//!
//! Source: `get_filename` and `add_upload_submission` in `lib/content_zipper.rb` of instructure/canvas-lms. NAME is the
//! sortable name of the user or the group. It keeps its underscores, and may end in a number.

use crate::roster::identity::{Download, Identity, Kind};
use crate::roster::names::is_number;

/// The length of an anonymous ID.
const ANONYMOUS: usize = 5;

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

/// True if Canvas has marked a submission as late.
pub(crate) fn is_marked_late(name: &str) -> bool {
    parse(name)
        .is_some_and(|download| download.prefix.split('_').any(|part| part.eq_ignore_ascii_case("late")))
}
