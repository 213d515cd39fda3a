//! The word wrapper of every report and screen.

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

/// Wraps one line. `widths` are those of the first piece, and of the others.
pub(super) fn wrap_line(mut rest: &str, widths: [usize; 2], long_words: LongWords) -> Vec<&str> {
    let mut pieces = Vec::new();
    while let Some(first) = rest.chars().next() {
        let limit = prefix_within(rest, widths[usize::from(!pieces.is_empty())]).len().max(first.len_utf8());
        if limit == rest.len() {
            break;
        }
        let space = if rest[limit..].starts_with(' ') { Some(limit) } else { rest[..limit].rfind(' ') };
        let end = match (space.filter(|&at| !rest[..at].trim().is_empty()), long_words) {
            (Some(space), _) => space,
            (None, LongWords::Break) => limit,
            (None, LongWords::Overflow) => match rest[limit..].find(' ') {
                Some(space) => limit + space,
                None => break,
            },
        };
        pieces.push(rest[..end].trim_end());
        rest = rest[end..].trim_start();
    }
    pieces.push(rest);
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
