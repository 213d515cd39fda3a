//! Splits a line of a scenario into words. Letter case matters only in strings and file names.

use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

/// Reports print the first, and the page prints the second.
const ARROWS: [&str; 2] = ["->", "→"];

/// Word processors and chat programs substitute these for straight quotes.
const SMART_QUOTES: [char; 3] = ['“', '”', '„'];

/// The unread part of a line. An error says what was expected.
#[derive(Clone, Copy, Debug)]
pub struct Words<'a>(pub(super) &'a str);

#[allow(clippy::missing_errors_doc, reason = "the type describes them")]
impl<'a> Words<'a> {
    /// The next word or arrow; empty at a comment or at the end of the line.
    pub fn peek(&self) -> &'a str {
        let word = self.0.trim_start().split(|next: char| next.is_whitespace() || next == '#').next();
        ARROWS.iter().fold(word.unwrap_or_default(), |word, arrow| match word.find(arrow) {
            Some(0) => &word[..arrow.len()],
            Some(start) => &word[..start],
            None => word,
        })
    }

    /// Consumes the next word.
    pub fn take(&mut self) -> &'a str {
        let word = self.peek();
        self.0 = &self.0.trim_start()[word.len()..];
        word
    }

    /// Consumes the next word if it is `word`.
    pub fn accept(&mut self, word: &str) -> bool {
        let is_next = self.peek().eq_ignore_ascii_case(word);
        if is_next {
            self.take();
        }
        is_next
    }

    /// Passes the next word to `parse`, in lower case.
    pub fn expect<T>(&mut self, what: &str, parse: impl FnOnce(&str) -> Option<T>) -> Result<T, String> {
        let word = self.take();
        parse(&word.to_ascii_lowercase()).ok_or_else(|| expected(what, word))
    }

    /// Consumes this word.
    pub fn keyword(&mut self, keyword: &str) -> Result<(), String> {
        self.expect(&format!("`{keyword}`"), |word| (word == keyword).then_some(()))
    }

    /// Consumes an arrow.
    pub fn arrow(&mut self) -> Result<(), String> {
        self.expect("`->`", |word| ARROWS.contains(&word).then_some(()))
    }

    /// Checks that no word is left.
    pub fn end(&mut self) -> Result<(), String> {
        self.expect("the end of the line", |word| word.is_empty().then_some(()))
    }

    /// True if a string is next.
    pub fn is_at_string(&self) -> bool {
        self.peek().starts_with('"') || self.peek().starts_with(SMART_QUOTES)
    }

    /// Consumes a string in double quotes.
    pub fn string(&mut self) -> Result<String, String> {
        let opened = self.0.trim_start().strip_prefix(SMART_QUOTES);
        if let Some((string, rest)) = opened.and_then(|opened| opened.split_once(SMART_QUOTES)) {
            self.0 = rest;
            return Ok(string.into());
        }
        let mut strings = serde_json::Deserializer::from_str(self.0).into_iter();
        let string = strings.next().and_then(Result::ok);
        let Some(string) = string else {
            let has_backslash = self.is_at_string() && self.0.contains('\\');
            let advice = if has_backslash { r"; in a string, write a backslash as \\" } else { "" };
            return Err(expected("a string in double quotes", self.peek()) + advice);
        };
        self.0 = &self.0[strings.byte_offset()..];
        Ok(string)
    }

    /// Consumes a whole number.
    pub fn number<T: FromStr>(&mut self) -> Result<T, String> {
        self.expect("a whole number", |word| word.parse().ok())
    }

    /// Consumes a time with its unit.
    pub fn time(&mut self) -> Result<Duration, String> {
        let word = self.take();
        let (number, unit) = match word.find(|next: char| !next.is_ascii_digit() && next != '.') {
            Some(end) => word.split_at(end),
            None => (word, self.take()),
        };
        let micros = match (number.parse::<f64>(), unit.to_ascii_lowercase().as_str()) {
            (Ok(number), "s") => number * 1e6,
            (Ok(number), "ms") => number * 1e3,
            _ => return Err(expected("a time, such as `1.5s` or `20ms`", word)),
        };
        Ok(Duration::from_micros(micros.round() as u64))
    }
}

/// Returns `value`.
///
/// # Errors
///
/// If it is out of `range`.
pub fn within<T: PartialOrd + Debug>(name: &str, value: T, range: RangeInclusive<T>) -> Result<T, String> {
    if !range.contains(&value) {
        return Err(format!("`{name}` must be between {:?} and {:?}", range.start(), range.end()));
    }
    Ok(value)
}

/// The message for a word that is not `what` was expected.
pub fn expected(what: &str, found: &str) -> String {
    match found {
        "" => format!("expected {what}, but the line ends"),
        _ => format!("expected {what}, but found `{:.30}`", found.replace(char::is_control, "?")),
    }
}
