//! Decodes text files. They are UTF-8, unless a byte-order mark says that they are UTF-16.

use std::fmt::{self, Display};

use encoding_rs::UTF_8;

/// The error for a file that is not text, or is in another encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotUnicode {
    /// The number of the first line that cannot be decoded.
    pub(crate) line: usize,
}

impl Display for NotUnicode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {} is not UTF-8 text", self.line)
    }
}

/// Decodes text whose every character matters.
///
/// # Errors
///
/// If a character is malformed, or is the NUL that binary files and unmarked UTF-16 contain.
pub fn decode(bytes: &[u8]) -> Result<String, NotUnicode> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    let is_wrong =
        |character| character == '\0' || (is_malformed && character == char::REPLACEMENT_CHARACTER);
    match text.find(is_wrong) {
        Some(at) => Err(NotUnicode { line: line_at(&text, at) }),
        None => Ok(text.into_owned()),
    }
}

/// Decodes text such as source code, in which a comment in another encoding does no harm.
pub fn decode_lossily(bytes: &[u8]) -> String {
    UTF_8.decode(bytes).0.into_owned()
}

fn line_at(text: &str, offset: usize) -> usize {
    let line_end = if text.contains('\n') { '\n' } else { '\r' };
    text[..offset].matches(line_end).count() + 1
}

/// Encodes text as Windows saves "Unicode": in little-endian UTF-16, after a byte-order mark.
pub fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let text = "name,Jörg 张三 🦀 \u{fffd}\r\n";
        let marked = format!("\u{feff}{text}");
        let big_endian = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [text.into(), marked.into_bytes(), utf16(text), big_endian] {
            assert_eq!(decode(&bytes).as_deref(), Ok(text));
            assert_eq!(decode_lossily(&bytes), text);
        }
    }

    #[test]
    fn another_encoding_is_not_guessed() {
        assert_eq!(decode(b"name\r\nJ\xf6rg"), Err(NotUnicode { line: 2 }));
        assert_eq!(decode(b"name\rAnn\rJ\xf6rg"), Err(NotUnicode { line: 3 }));
        assert_eq!(decode(b"\xff\xfea"), Err(NotUnicode { line: 1 }));
        assert_eq!(decode(&utf16("name")[2..]), Err(NotUnicode { line: 1 }));
        assert_eq!(decode_lossily(b"x // J\xf6rg"), "x // J\u{fffd}rg");
    }
}
