//! Explains a process that ran a test or a scenario, and exited without a verdict.
//!
//! On Linux, the simulator catches a stack overflow and reports it itself. Elsewhere, the operating system kills the
//! process, and the cause is inferred here.

use std::process::ExitStatus;

use crate::{Class, Evidence, FailureReport};

/// The line that `labscenario --mark-verdict` prints after a verdict. Without it, the process has exited early.
pub const VERDICT_MARKER: &str = "\u{1e}verdict";

/// The number of lines of standard error that the report shows.
const LINES_SHOWN: usize = 5;

/// The failure report for a process that exited while running `name`. `errors` is its standard error.
pub fn report(name: &str, seed: Option<u64>, status: ExitStatus, errors: &str) -> FailureReport {
    let (summary, expected) = match is_stack_overflow(status, errors) {
        true => (
            "a thread overflowed its stack".to_owned(),
            "no unbounded recursion, and no very large local variables",
        ),
        false => (
            format!("the test process exited without a verdict ({status})"),
            "the servers never terminate the process, by `exit` or otherwise",
        ),
    };
    let of_seed = seed.map(|seed| format!("  seed {seed}")).unwrap_or_default();
    let mut report =
        format!("FAIL {name}{of_seed}  ({})\n  {summary}\n  expected  {expected}\n", Class::Safety);
    let lines = Vec::from_iter(errors.lines().filter(|line| !line.trim().is_empty()));
    for line in &lines[lines.len().saturating_sub(LINES_SHOWN)..] {
        report.push_str(&format!("  output    {line}\n"));
    }
    FailureReport { class: Class::Safety, cause: summary.clone(), evidence: Evidence::Act, summary, report }
}

fn is_stack_overflow(status: ExitStatus, errors: &str) -> bool {
    /// Windows's `STATUS_STACK_OVERFLOW`.
    const EXIT_CODE: u32 = 0xc000_00fd;

    // On macOS, Rust's runtime does not recognize a coroutine's guard page. Safe code cannot otherwise segfault.
    #[cfg(target_os = "macos")]
    if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
        const SIGBUS: i32 = 10;
        const SIGSEGV: i32 = 11;
        if [SIGBUS, SIGSEGV].contains(&signal) {
            return true;
        }
    }
    status.code() == Some(EXIT_CODE.cast_signed()) || errors.contains("has overflowed its stack")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stack_overflow_is_not_blamed_on_exit() {
        let of = |errors| report("2a::x", Some(7), ExitStatus::default(), errors);
        let overflow = of("\nthread 'main' has overflowed its stack\n");
        assert_eq!(overflow.summary, "a thread overflowed its stack");
        assert!(
            !overflow.report.contains("`exit`") && overflow.report.starts_with("FAIL 2a::x  seed 7"),
            "{}",
            overflow.report
        );
        assert!(of("").summary.starts_with("the test process exited without a verdict"));
    }
}
