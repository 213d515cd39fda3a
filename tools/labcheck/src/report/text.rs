//! Wraps, quotes and shortens text.

use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

/// Replaces the middle of a long value. A bare ellipsis between two numbers would read as a range.
pub(crate) const GAP: &str = "[…]";

/// Wraps text at spaces into lines of at most `width` columns, with a hanging indent.
pub fn wrap(text: &str, width: usize, indent: &str) -> Vec<String> {
    wrap_with(text, width, indent, &format!("{indent}   "))
}

/// Like [`wrap`], but every line after the first starts with `hanging`.
pub(crate) fn wrap_with(text: &str, width: usize, indent: &str, hanging: &str) -> Vec<String> {
    // A value must stay in one piece, so that it can be searched for.
    let options = Options::new(width).break_words(false).word_splitter(WordSplitter::NoHyphenation);
    // Another crate may enable the features that change these two defaults.
    let options = options.word_separator(WordSeparator::AsciiSpace).wrap_algorithm(WrapAlgorithm::FirstFit);
    let lines = textwrap::wrap(text, options.initial_indent(indent).subsequent_indent(hanging));
    lines.into_iter().map(String::from).collect()
}

/// Escapes and quotes `text`, and shortens it to `room` columns.
pub fn quoted(text: &str, room: usize) -> String {
    format!("\"{}\"", shortened(text, room.saturating_sub(2)))
}

/// Escapes `text` so that it cannot send control codes to the terminal, and shortens it to `room` columns.
pub fn shortened(text: &str, room: usize) -> String {
    if width(text) <= room {
        return text.escape_debug().to_string();
    }
    around_gap(ends(text, room))
}

/// The number of columns that `text` takes up once it is escaped.
pub(crate) fn width(text: &str) -> usize {
    text.escape_debug().count()
}

/// The start and the end of a long `text` that fit into `room` columns with a gap. An escape sequence is never split.
pub(crate) fn ends(text: &str, room: usize) -> (&str, &str) {
    let half = room.saturating_sub(width(GAP)) / 2;
    let start = bytes_within(text.chars(), half);
    let end = bytes_within(text[start..].chars().rev(), half);
    (&text[..start], &text[text.len() - end..])
}

fn bytes_within(letters: impl Iterator<Item = char>, room: usize) -> usize {
    let mut bytes = 0;
    let mut columns = 0;
    for letter in letters {
        columns += letter.escape_debug().len();
        if columns > room {
            break;
        }
        bytes += letter.len_utf8();
    }
    bytes
}

/// Escapes the start and the end of a text, and joins them with a gap.
pub(crate) fn around_gap((start, end): (&str, &str)) -> String {
    format!("{}{GAP}{}", start.escape_debug(), end.escape_debug())
}

/// Formats a count with its noun, such as `1 key` or `2 keys`.
pub fn count(number: usize, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}
