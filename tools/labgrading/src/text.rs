//! Decodes and encodes text files: UTF-8 with or without a byte-order mark, or UTF-16.

/// The encoding of a text file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8, with or without a byte-order mark.
    Utf8 {
        /// True if the file begins with a byte-order mark.
        mark: bool,
    },
    /// UTF-16, in either byte order.
    Utf16 {
        /// True for little-endian.
        little: bool,
    },
}

const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";

/// Decodes text. Returns `None` if the encoding cannot be identified with certainty.
pub fn decode(bytes: &[u8]) -> Option<(String, Encoding)> {
    if let Some(little) = utf16_order(bytes) {
        let unit = |pair: &[u8]| {
            let pair = [pair[0], pair[1]];
            if little { u16::from_le_bytes(pair) } else { u16::from_be_bytes(pair) }
        };
        if bytes.len() % 2 == 1 {
            return None;
        }
        let units: Vec<u16> = bytes.chunks_exact(2).map(unit).skip_while(|&unit| unit == 0xfeff).collect();
        return Some((String::from_utf16(&units).ok()?, Encoding::Utf16 { little }));
    }
    let unmarked = bytes.strip_prefix(UTF8_MARK);
    let text = std::str::from_utf8(unmarked.unwrap_or(bytes)).ok()?;
    Some((text.to_owned(), Encoding::Utf8 { mark: unmarked.is_some() }))
}

/// Encodes text. UTF-16 always gets a byte-order mark.
pub fn encode(text: &str, encoding: Encoding) -> Vec<u8> {
    match encoding {
        Encoding::Utf8 { mark } => [if mark { UTF8_MARK } else { b"" }, text.as_bytes()].concat(),
        Encoding::Utf16 { little } => std::iter::once(0xfeff)
            .chain(text.encode_utf16())
            .flat_map(|unit: u16| if little { unit.to_le_bytes() } else { unit.to_be_bytes() })
            .collect(),
    }
}

/// Detects UTF-16 from a byte-order mark, or from zero bytes in the first two characters. Returns true for
/// little-endian.
fn utf16_order(bytes: &[u8]) -> Option<bool> {
    match bytes {
        [0xff, 0xfe, ..] => Some(true),
        [0xfe, 0xff, ..] => Some(false),
        &[one, 0, two, 0, ..] if one > 0 && two > 0 => Some(true),
        &[0, one, 0, two, ..] if one > 0 && two > 0 => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_read_and_written_again_in_each_encoding() {
        let text = "name,Jörg 张三 🦀\r\n";
        let encodings = [
            Encoding::Utf8 { mark: false },
            Encoding::Utf8 { mark: true },
            Encoding::Utf16 { little: true },
            Encoding::Utf16 { little: false },
        ];
        for encoding in encodings {
            assert_eq!(decode(&encode(text, encoding)), Some((text.to_owned(), encoding)));
        }
        let unmarked = &encode(text, Encoding::Utf16 { little: true })[2..];
        assert_eq!(decode(unmarked).map(|(text, _)| text).as_deref(), Some(text));
    }

    #[test]
    fn what_is_in_another_encoding_is_not_guessed() {
        assert_eq!(decode(b"J\xf6rg"), None);
        assert_eq!(decode(b"\xff\xfea"), None);
        assert_eq!(decode(b""), Some((String::new(), Encoding::Utf8 { mark: false })));
    }
}
