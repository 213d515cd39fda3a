//! The word wrapper of every report and screen.

use textwrap::WordSeparator;
use textwrap::core::{Word, break_words};
use textwrap::wrap_algorithms::wrap_first_fit;
use unicode_width::UnicodeWidthChar;

/// The number of terminal columns of `text`. A Chinese character takes two.
pub fn display_width(text: &str) -> usize {
    if text.is_ascii() { text.len() } else { text.chars().map(columns_of).sum() }
}

fn columns_of(character: char) -> usize {
    character.width().unwrap_or(1)
}

/// The longest prefix of `text` that fits into `width` columns.
pub fn prefix_within(text: &str, width: usize) -> &str {
    let mut used = 0;
    let end = text.find(|character| {
        used += columns_of(character);
        used > width
    });
    &text[..end.unwrap_or(text.len())]
}

/// Wraps text to at most `width` columns per line, breaking at spaces where possible.
pub fn wrap(text: &str, width: usize) -> Vec<&str> {
    text.lines().flat_map(|line| wrap_line(line, [width; 2], LongWords::Break)).collect()
}

/// What happens to a word that is wider than a line.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum LongWords {
    Break,
    Overflow,
}

/// Wraps one line into slices of it. `widths` are those of the first piece, and of the others.
pub(super) fn wrap_line(mut rest: &str, widths: [usize; 2], long_words: LongWords) -> Vec<&str> {
    let mut words: Vec<Word<'_>> = WordSeparator::AsciiSpace.find_words(rest).collect();
    if long_words == LongWords::Break {
        words = break_words(words, widths[0].min(widths[1]));
    }
    let mut pieces = Vec::new();
    for words in wrap_first_fit(&words, &widths.map(|width| width as f64)) {
        let (piece, after) = rest.split_at(words.iter().map(|word| word.len() + word.whitespace.len()).sum());
        pieces.push(piece.trim_end_matches(' '));
        rest = after;
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_at_spaces_and_no_text_is_lost() {
        assert_eq!(wrap("a leader steps down", 10), ["a leader", "steps down"]);
        assert_eq!(wrap("a leader steps down", 8), ["a leader", "steps", "down"]);
        assert_eq!(wrap("labraft/src/raft.rs", 8), ["labraft/", "src/raft", ".rs"]);
        assert_eq!(wrap("one\n  two", usize::MAX), ["one", "  two"]);
        assert_eq!(wrap("ééé é", 3), ["ééé", "é"]);
        let kept = wrap_line("in labraft/src/raft.rs at once", [8, 7], LongWords::Overflow);
        assert_eq!(kept, ["in", "labraft/src/raft.rs", "at once"]);
    }

    #[test]
    fn a_chinese_character_takes_two_columns() {
        assert_eq!(wrap("先比较任期 ok", 5), ["先比", "较任", "期 ok"]);
        assert_eq!(wrap("任期", 1), ["任", "期"]);
    }
}
