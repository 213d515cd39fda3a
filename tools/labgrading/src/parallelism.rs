//! How many simulations a command runs at once.

use std::num::NonZero;
use std::{env, thread};

/// The memory of a test process at the kit's limit, in megabytes: that limit, and the harness.
pub const PROCESS_MB_MAX: u64 = 500;

/// The default limit in a learner's commands. If all of these processes leak, they still fit into 4 GB.
pub const LEARNERS_LIMIT: usize = (4_000 / PROCESS_MB_MAX) as usize;

/// The number of simulations to run at once: one per core, up to `RUST_TEST_THREADS` or else to `default_limit`.
///
/// # Errors
///
/// If that variable is not a positive integer.
pub fn workers(default_limit: usize) -> Result<usize, String> {
    Ok(cores().min(limit(env::var("RUST_TEST_THREADS").ok().as_deref(), default_limit)?))
}

/// The number of cores that this process may use.
pub fn cores() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

fn limit(variable: Option<&str>, default_limit: usize) -> Result<usize, String> {
    let Some(text) = variable else { return Ok(default_limit) };
    match text.parse::<NonZero<usize>>() {
        Ok(limit) => Ok(limit.get()),
        Err(_) => Err(format!("RUST_TEST_THREADS is '{text}', but must be a positive integer")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variable_lowers_or_raises_the_default_limit() {
        assert_eq!(
            [None, Some("1"), Some("64")].map(|variable| limit(variable, LEARNERS_LIMIT)),
            [Ok(8), Ok(1), Ok(64)]
        );
        for invalid in ["0", "", "two"] {
            assert!(limit(Some(invalid), LEARNERS_LIMIT).unwrap_err().contains("RUST_TEST_THREADS"));
        }
    }
}
