//! Decides whether a page of the Chinese book is up to date. Its last line has the hash of the English page.

use std::fs;

use lab::kit::Kit;
use labgrading::bytes_hash;

use super::markdown::{Block, blocks};
use super::regions::CHAPTERS;

/// The text before the hash in the last line of a Chinese file.
pub const STAMP: &str = "translated from ";

/// True if the Chinese version of a page, such as `tour.md`, was translated from its current text.
pub(crate) fn is_translated(kit: &Kit, page: &str) -> bool {
    let [english, chinese] = ["", "zh"].map(|folder| {
        fs::read_to_string(kit.root().join(CHAPTERS).join(folder).join(page)).unwrap_or_default()
    });
    chinese.trim_end().ends_with(&stamp(page, &blocks(&english)))
}

/// A comment with the hash of a file's prose. Generated text and line breaks do not affect it.
pub fn stamp(file: &str, blocks: &[Block]) -> String {
    let words =
        blocks.iter().filter(|block| block.is_in_words()).flat_map(|block| block.text.split_whitespace());
    let hash = bytes_hash(Vec::from_iter(words).join(" ").as_bytes());
    if file.ends_with(".md") { format!("<!-- {STAMP}{hash} -->") } else { format!("# {STAMP}{hash}") }
}
