//! Parsers for the values of command-line options.

use std::time::Duration;

/// Parses a virtual time: seconds as in reports (`2.435724`), optionally followed by `s`, or milliseconds (`380ms`).
pub(super) fn parse_time(text: &str) -> Result<Duration, String> {
    let (number, unit) = match text.strip_suffix("ms") {
        Some(number) => (number, 1e-3),
        None => (text.strip_suffix('s').unwrap_or(text), 1.0),
    };
    let seconds = number.trim_end().parse::<f64>().ok().map(|number| number * unit);
    let time = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.ok_or_else(|| "expected a time in seconds, such as 2.5, or in milliseconds, such as 380ms".into())
}

pub(super) fn parse_seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("a seed must be an integer from 0 to {}", u64::MAX))
}

/// Parses a number of seeds.
///
/// # Errors
///
/// If `text` is not a positive integer.
pub fn parse_count(text: &str) -> Result<u64, String> {
    match text.parse() {
        Ok(count) if count > 0 => Ok(count),
        _ => Err("the number of seeds must be a positive integer".into()),
    }
}
