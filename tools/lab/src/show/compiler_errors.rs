//! Fits the compiler's errors to a terminal, so that each mark stays below the code that it points at.

use labtrace::report::{display_width, prefix_within};

use crate::terminal::fitted;

/// With fewer columns than this for code, folding it would not help.
const ROOM_MIN: usize = 20;

/// Lays out `errors`, which have no colours, for `width` columns.
pub(super) fn laid_out(errors: &str, width: usize) -> String {
    let mut text = String::new();
    let mut lines = errors.lines().peekable();
    while let Some(line) = lines.next() {
        let Some(margin) = margin_of_code(line).filter(|margin| margin + ROOM_MIN <= width) else {
            text += &if line.is_empty() { "\n".into() } else { fitted(line, width) };
            continue;
        };
        let gutter = format!("{:>margin$}", "| ");
        let mut marks = Vec::new();
        while let Some(next) = lines.next_if(|next| next.starts_with(&gutter)) {
            marks.push(&next[margin..]);
        }
        text += &folded(line, &gutter, &marks, width);
    }
    text
}

/// The width of the start of a line such as `12 | let term = 1;`. In a suggestion, it has `+`, `-` or `~` for the bar.
fn margin_of_code(line: &str) -> Option<usize> {
    let number = line.trim_start_matches(' ');
    let rest = number.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let code = [" | ", " + ", " - ", " ~ "].iter().find_map(|bar| rest.strip_prefix(bar))?;
    (rest.len() < number.len()).then_some(line.len() - code.len())
}

/// Breaks a line of code and its rows of `marks` at the same columns. A label that does not fit gets rows of its own.
fn folded(line: &str, gutter: &str, marks: &[&str], width: usize) -> String {
    let room = width - gutter.len();
    let (mut margin, mut code) = line.split_at(gutter.len());
    let mut text = String::new();
    let mut start = 0;
    loop {
        let piece = prefix_within(code, room);
        code = &code[piece.len()..];
        let end = if code.is_empty() { usize::MAX } else { start + display_width(piece) };
        text += &format!("{margin}{piece}\n");
        for mark in marks {
            let label = mark.trim_start_matches([' ', '^', '-', '+', '~', '|', '_', '/']);
            let drawing = &mark[..mark.len() - label.len()];
            let drawn = &drawing[start.min(drawing.len())..end.min(drawing.len())];
            let last_column = drawing.trim_end().len().checked_sub(1).unwrap_or(drawing.len());
            let label = if (start..end).contains(&last_column) { label } else { "" };
            if drawn.len() + display_width(label) <= room {
                text += &row(gutter, &format!("{drawn}{label}"));
                continue;
            }
            text += &row(gutter, drawn);
            for part in fitted(label, room).lines() {
                text += &row(gutter, part);
            }
        }
        if code.is_empty() {
            return text;
        }
        start = end;
        margin = gutter;
    }
}

/// Empty if there is no content.
fn row(gutter: &str, content: &str) -> String {
    if content.trim().is_empty() { String::new() } else { format!("{gutter}{}\n", content.trim_end()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ERROR: &str = "\
error[E0308]: mismatched types
   |
93 |         if is_new || voted_for == args.candidate_id {
   |                      ---------    ^^^^^^^^^^^^^^^^^ expected `Option<usize>`
   |                      |
   |                      expected because of this
   |
help: wrap it
   |
93 |         if is_new || voted_for == Some(args.candidate_id) {
   |                                   +++++                 +

";

    #[test]
    fn what_fits_is_unchanged() {
        assert_eq!(laid_out(ERROR, 81), ERROR);
        assert_eq!(laid_out(ERROR, usize::MAX), ERROR);
    }

    #[test]
    fn marks_stay_below_their_code() {
        let expected = "\
error[E0308]: mismatched types
   |
93 |         if is_new || voted_for == args.
   |                      ---------    ^^^^^
   |                      |
   | expected because of this
   | candidate_id {
   | ^^^^^^^^^^^^ expected `Option<usize>`
   |
help: wrap it
   |
93 |         if is_new || voted_for == Some(
   |                                   +++++
   | args.candidate_id) {
   |                  +

";
        assert_eq!(laid_out(ERROR, 44), expected);
    }
}
