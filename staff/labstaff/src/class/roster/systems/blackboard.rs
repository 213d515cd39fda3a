//! Blackboard: `TITLE_LOGIN_attempt_YYYY-MM-DD-hh-mm-ss_FILE`, and a receipt with that prefix and the extension `.txt`.
//!
//! Blackboard's source is closed. This is the layout that tools for its downloads expect, such as BBGradebookOrganiser.

use std::fs;
use std::path::Path;

use labgrading::text::decode_lossily;

use crate::class::roster::identity::{Download, Identity, Kind, Submitter};

const TIME: &str = "0000-00-00-00-00-00";

pub(super) fn parse(text: &str) -> Option<Download<'_>> {
    let is_time = |part: &str| part.replace(|letter: char| letter.is_ascii_digit(), "0") == TIME;
    let parts: Vec<&str> = text.split('_').collect();
    let time = (3..parts.len()).find(|&at| is_time(parts[at]))?;
    let (prefix, rest) = text.split_at(parts[..=time].join("_").len());
    // An extra underscore may belong to the title or to the login. Only the receipt can tell.
    let login = if time == 3 { parts[1] } else { "" };
    let author = Identity::new("", &[(Kind::Login, login)]);
    Some(Download { author, shared: prefix.into(), prefix, file: rest.strip_prefix('_').unwrap_or(rest) })
}

pub(super) fn is_receipt(name: &str) -> bool {
    name.strip_suffix(".txt").and_then(parse).is_some_and(|download| download.file.is_empty())
}

/// The author of a submission, from the first line of its receipt: `Name: Eva Nagy (enagy)`.
pub(super) fn submitter(folder: &Path, submission: &str) -> Option<Submitter> {
    let prefix = parse(submission)?.prefix;
    let text = decode_lossily(&fs::read(folder.join(format!("{prefix}.txt"))).ok()?);
    let (_, author) = text.lines().next()?.split_once(':')?;
    let (name, login) = author.trim().strip_suffix(')')?.rsplit_once('(')?;
    let submitter = Submitter { name: name.trim().into(), login: login.into(), ..Submitter::default() };
    prefix.contains(&format!("_{login}_")).then_some(submitter)
}
