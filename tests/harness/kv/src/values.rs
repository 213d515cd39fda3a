//! Generates values, and finds them in commands, snapshots and shard data.
//!
//! Only the student's service can decode these, but the usual encodings store a string verbatim, and each generated
//! value is unique in the run.

/// The `count`th value generated in the run, to be written by `client`.
pub(crate) fn value_of(client: usize, count: u64) -> String {
    format!("x {client} {count} y")
}

/// The end of a padded value: characters that a careless encoding would mishandle.
const ODD_END: &str = "\0\"é\",=\\\n ";

/// Extends `value` with odd characters, and pads it to `size` bytes. Reports abbreviate the padding.
pub(crate) fn padded(value: &str, size: usize) -> String {
    let padding = size.saturating_sub(value.len() + ODD_END.len());
    [value, &"v".repeat(padding), ODD_END].concat()
}

/// True if `bytes` contain `value`.
pub fn has_value(bytes: &[u8], value: &str) -> bool {
    value.is_empty() || bytes.windows(value.len()).any(|window| window == value.as_bytes())
}

/// True if `bytes` contain any generated value. A value's absence proves nothing unless other values are visible.
pub fn shows_values(bytes: &[u8]) -> bool {
    values_in(bytes).next().is_some()
}

/// The generated values in `bytes`.
fn values_in(bytes: &[u8]) -> impl Iterator<Item = &str> {
    fn after_number(bytes: &[u8]) -> Option<&[u8]> {
        let digits = bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
        bytes[digits..].strip_prefix(b" ").filter(|_| digits > 0)
    }
    (0..bytes.len()).filter_map(move |start| {
        let rest = after_number(after_number(bytes[start..].strip_prefix(b"x ")?)?)?.strip_prefix(b"y")?;
        std::str::from_utf8(&bytes[start..bytes.len() - rest.len()]).ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_padded_value_has_its_size_and_can_be_found() {
        let value = padded(&value_of(0, 12), 5_000);
        assert_eq!(value.len(), 5_000);
        assert_eq!(Vec::from_iter(values_in(value.as_bytes())), ["x 0 12 y"]);
    }

    #[test]
    fn only_complete_values_are_found() {
        let bytes = [&b"\xff\x07"[..], value_of(0, 12).as_bytes(), b"x 1 yx  2 yx 10 3 yx 4 5"].concat();
        assert_eq!(Vec::from_iter(values_in(&bytes)), ["x 0 12 y", "x 10 3 y"]);
        assert!(!has_value(&bytes, &value_of(0, 3)));
        assert!(!shows_values(b"x 1 y"));
    }
}
