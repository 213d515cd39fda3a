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
pub(crate) fn has_value(bytes: &[u8], value: &str) -> bool {
    value.is_empty() || bytes.windows(value.len()).any(|window| window == value.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_padded_value_has_its_size_and_can_be_found() {
        let value = padded(&value_of(0, 12), 5_000);
        assert_eq!(value.len(), 5_000);
        assert!(
            has_value(value.as_bytes(), &value_of(0, 12)) && !has_value(value.as_bytes(), &value_of(0, 1))
        );
    }
}
