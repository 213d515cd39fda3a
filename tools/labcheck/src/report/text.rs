//! Wraps, quotes and shortens text.

use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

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
    let text = text.escape_debug().to_string();
    let length = text.chars().count();
    if length <= room {
        return text;
    }
    let half = room.saturating_sub(1) / 2;
    let start: String = text.chars().take(half).collect();
    format!("{start}…{}", text.chars().skip(length - half).collect::<String>())
}

/// Formats a count with its noun, such as `1 key` or `2 keys`.
pub fn count(number: usize, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}
