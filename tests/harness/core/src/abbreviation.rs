//! Keeps reports and traces readable when a key or a value is large.
//!
//! Tests pad a large key or value by repeating one letter, so abbreviating the repetition loses nothing.

use std::borrow::Cow;
use std::fmt::Write as _;

/// The length from which a repetition is abbreviated.
const RUN_MIN: usize = 40;

/// Replaces each long repetition of a letter in `text` with its length, such as `<5000 times v>`.
pub fn abbreviated(text: &str) -> Cow<'_, str> {
    let (mut short, mut copied, mut end) = (String::new(), 0, 0);
    for run in text.as_bytes().chunk_by(u8::eq) {
        end += run.len();
        if run.len() >= RUN_MIN && run[0].is_ascii_alphabetic() {
            let before = &text[copied..end - run.len()];
            write!(short, "{before}<{} times {}>", run.len(), char::from(run[0]))
                .expect("writing to a String cannot fail");
            copied = end;
        }
    }
    if copied == 0 { Cow::Borrowed(text) } else { Cow::Owned(short + &text[copied..]) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_repetitions_of_a_letter_are_abbreviated() {
        let (long, line) = ("v".repeat(5_000), "-".repeat(70));
        assert_eq!(abbreviated(&format!("é{long}é vvv {long}")), "é<5000 times v>é vvv <5000 times v>");
        assert_eq!(abbreviated(&line), line);
        assert_eq!(abbreviated(""), "");
    }
}
