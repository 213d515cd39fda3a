//! Wraps, quotes and shortens text.

/// Wraps text at spaces into lines of at most `width` columns, with a hanging indent.
pub fn wrap(text: &str, width: usize, indent: &str) -> Vec<String> {
    wrap_with(text, width, indent, &format!("{indent}   "))
}

/// Like [`wrap`], but every line after the first starts with `hanging`.
pub(crate) fn wrap_with(text: &str, width: usize, indent: &str, hanging: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut line = indent.to_owned();
    let mut is_empty = true;
    for word in text.split(' ') {
        if !is_empty && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(std::mem::replace(&mut line, hanging.to_owned()));
            is_empty = true;
        }
        if !is_empty {
            line.push(' ');
        }
        line.push_str(word);
        is_empty = false;
    }
    lines.push(line);
    lines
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
