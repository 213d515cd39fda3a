//! Brightspace: the folder `USER-ASSIGNMENT - NAME - DATE`, or that prefix and ` - FILE` in a download without folders.
//!
//! Brightspace's source is closed; this is the layout that tools for its downloads expect. USER is an internal ID. A
//! gradebook has only `OrgDefinedId` and `Username` (community.d2l.com, "Importing grades"), so the name must do.

use crate::class::roster::identity::{Download, Identity, Kind};
use crate::class::roster::names::is_number;

const DASH: &str = " - ";

pub(super) fn parse(text: &str) -> Option<Download<'_>> {
    let parts: Vec<&str> = text.split(DASH).collect();
    let (user, _) = parts[0].split_once('-').filter(|(user, other)| is_number(user) && is_number(other))?;
    // The format of the date depends on the language.
    let date = (2..parts.len()).find(|&at| parts[at].contains(|letter: char| letter.is_ascii_digit()))?;
    let (prefix, rest) = text.split_at(parts[..=date].join(DASH).len());
    let author = Identity::new(&parts[1..date].join(DASH), &[(Kind::Internal, user)]);
    Some(Download { author, shared: prefix.into(), prefix, file: rest.strip_prefix(DASH).unwrap_or(rest) })
}
