//! The word wrapper of every report and screen.

/// Wraps text to at most `width` characters per line, breaking at spaces where possible.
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
    while let Some((limit, _)) = rest.char_indices().nth(widths[usize::from(!pieces.is_empty())].max(1)) {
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
}
