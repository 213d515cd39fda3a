//! Escapes arbitrary text for an XML file.

/// Escapes text. XML forbids most control characters even when escaped; `instead_of` returns their replacement.
pub fn escaped(text: &str, instead_of: impl Fn(char) -> &'static str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\u{fffe}' | '\u{ffff}' => escaped.push_str(instead_of(letter)),
            letter if letter.is_control() => escaped.push_str(instead_of(letter)),
            letter => escaped.push(letter),
        }
    }
    escaped
}
