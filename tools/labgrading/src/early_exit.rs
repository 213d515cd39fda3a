//! Decides whose fault it is when a process that runs a test or a scenario ends without a verdict.
//!
//! A test, or a run of a search, is repeated alone ([`run_or_repeat_alone`]). Runs are deterministic, so only a death that recurs can be the
//! code's. Even then, the exit status may show a [`Shortage`] of the machine. Any other death gets a [`report`].
//!
//! On Linux, the simulator catches a stack overflow and reports it itself. Elsewhere, the operating system kills the
//! process, and the cause is inferred here.

use std::fmt::{self, Display};
use std::process::ExitStatus;
use std::sync::{PoisonError, RwLock};
use std::{hint, io};

use crate::{Class, Evidence, FailureReport};

/// The line that `labscenario --mark-verdict` prints after a verdict. Without it, the process has exited early.
pub const VERDICT_MARKER: &str = "\u{1e}verdict";

/// The number of lines of standard error that the report shows.
const LINES_SHOWN: usize = 5;

/// The exit code of a stack overflow on Windows.
const STATUS_STACK_OVERFLOW: u32 = 0xc000_00fd;

/// At least the memory that a test may use.
const TEST_BYTES: usize = 512 << 20;

/// Whether other runs of this process may be under way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attempt {
    /// The first attempt.
    Shared,
    /// The second and last.
    Alone,
}

/// Calls `run`. If its result has no verdict, waits for all other runs to end, and returns the result of a second call.
pub fn run_or_repeat_alone<T>(mut run: impl FnMut(Attempt) -> T, has_verdict: impl Fn(&T) -> bool) -> T {
    static MACHINE: RwLock<()> = RwLock::new(());
    let shared = MACHINE.read().unwrap_or_else(PoisonError::into_inner);
    let first = run(Attempt::Shared);
    drop(shared);
    if has_verdict(&first) {
        return first;
    }
    let _alone = MACHINE.write().unwrap_or_else(PoisonError::into_inner);
    run(Attempt::Alone)
}

/// A way in which the machine ends a run. Its value is the exit code by which a process reports it.
///
/// A submission can exit with any code, so `cargo lab grade` runs a control instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortage {
    /// A thread or a process could not be started.
    Threads = 75,
    /// Memory below the kit's own limit was refused.
    Memory = 76,
    /// A signal came from outside the process.
    Killed = 77,
}

impl Shortage {
    /// The shortage that an exit status shows, if any.
    pub fn of_status(status: ExitStatus) -> Option<Shortage> {
        #[cfg(unix)]
        if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
            return Shortage::of_signal(signal);
        }
        // Windows raises the same exception if it has no memory for a stack's next page.
        if status.code() == Some(STATUS_STACK_OVERFLOW.cast_signed()) {
            return Shortage::of_memory(TEST_BYTES);
        }
        let all = [Shortage::Threads, Shortage::Memory, Shortage::Killed];
        all.into_iter().find(|shortage| status.code() == Some(*shortage as i32))
    }

    /// Asks the machine for this much memory.
    pub fn of_memory(bytes: usize) -> Option<Shortage> {
        let mut memory = Vec::<u8>::new();
        let is_refused = memory.try_reserve_exact(bytes).is_err();
        drop(hint::black_box(memory));
        is_refused.then_some(Shortage::Memory)
    }

    /// The shortage that a fatal signal shows, unless a program's own instructions raise that signal.
    pub fn of_signal(signal: i32) -> Option<Shortage> {
        const SIGBUS: i32 = if cfg!(target_os = "linux") { 7 } else { 10 };
        // SIGILL, SIGTRAP, SIGABRT, SIGFPE and SIGSEGV have the same numbers on every Unix.
        let is_own = matches!(signal, 4 | 5 | 6 | 8 | 11 | SIGBUS);
        (!is_own).then_some(Shortage::Killed)
    }

    /// The shortage that kept a process from starting, if any.
    pub fn of_spawn(error: &io::Error) -> Option<Shortage> {
        match error.kind() {
            io::ErrorKind::WouldBlock => Some(Shortage::Threads),
            io::ErrorKind::OutOfMemory => Some(Shortage::Memory),
            _ => None,
        }
    }
}

impl Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Shortage::Threads => {
                "The machine refused to start a thread: it is at a limit on processes or memory."
            }
            Shortage::Memory => "The machine ran out of memory.",
            Shortage::Killed => "The process was killed from outside, as happens when memory runs out.",
        })
    }
}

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
    // On macOS, Rust's runtime does not recognize a coroutine's guard page. Safe code cannot otherwise segfault.
    #[cfg(target_os = "macos")]
    if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
        const SIGBUS: i32 = 10;
        const SIGSEGV: i32 = 11;
        if [SIGBUS, SIGSEGV].contains(&signal) {
            return true;
        }
    }
    status.code() == Some(STATUS_STACK_OVERFLOW.cast_signed()) || errors.contains("has overflowed its stack")
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::thread;

    use super::*;

    #[test]
    fn a_run_without_a_verdict_is_repeated_once_and_alone() {
        let running = AtomicUsize::new(0);
        let attempts = AtomicUsize::new(0);
        let run = |has_verdict: bool| {
            let attempt = |attempt| {
                attempts.fetch_add(1, Ordering::SeqCst);
                let others = running.fetch_add(1, Ordering::SeqCst);
                thread::yield_now();
                let others_later = running.fetch_sub(1, Ordering::SeqCst) - 1;
                assert!(attempt == Attempt::Shared || others + others_later == 0);
                attempt
            };
            run_or_repeat_alone(attempt, |_| has_verdict)
        };
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    for _ in 0..100 {
                        assert_eq!([run(true), run(false)], [Attempt::Shared, Attempt::Alone]);
                    }
                });
            }
        });
        assert_eq!(attempts.into_inner(), 4 * 100 * 3);
    }

    #[cfg(unix)]
    #[test]
    fn only_an_outside_signal_or_a_reserved_exit_code_shows_a_shortage() {
        let after = |script: &str| {
            Shortage::of_status(std::process::Command::new("sh").args(["-c", script]).status().unwrap())
        };
        assert_eq!(["kill -KILL $$", "kill -TERM $$", "exit 77"].map(after), [Some(Shortage::Killed); 3]);
        assert_eq!(["exit 75", "exit 76"].map(after), [Some(Shortage::Threads), Some(Shortage::Memory)]);
        assert_eq!(["ulimit -c 0; kill -ABRT $$", "exit 0", "exit 101"].map(after), [None; 3]);
    }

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
