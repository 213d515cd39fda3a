//! Fails a run whose code starts a real thread or waits in real time. The platform's interposed functions call this.

#[cfg(not(target_os = "linux"))]
pub(super) use self::waits::note_timed_wait;
#[cfg(windows)]
pub(super) use self::waits::skip_sleep;
use super::frames::innermost_frames;
use crate::kernel::Kernel;

/// Replacements for std's panic messages.
pub(super) const REAL_THREAD: &str =
    "std::thread::spawn starts a real thread, outside the simulation; use labrpc::thread::spawn instead";
pub(super) const REAL_SLEEP: &str =
    "std::thread::sleep blocks all servers in real time; use labrpc::thread::sleep instead";

/// Records a forbidden call. The caller then returns an error, which makes std panic.
pub(super) fn refuse(kernel: &Kernel, message: &'static str) {
    kernel.note_refused(message, calling_line());
}

fn calling_line() -> String {
    innermost_frames().0.into_iter().next().unwrap_or_else(|| "an unknown line".into())
}

/// Detects loops that wait in real time. On Linux, the watchdog does that, from the state of the OS thread.
#[cfg(not(target_os = "linux"))]
mod waits {
    use std::cell::Cell;

    use crate::failure::Cause;
    use crate::host::frames::innermost_frames;
    use crate::host::virtual_os::simulation;
    use crate::host::watchdog::{is_ending, report_fatal};
    use crate::kernel::Kernel;
    use crate::units::Nanos;

    /// A run is stuck once it has waited in real time this often within [`WINDOW`]. Counting the waits instead of
    /// timing them makes the verdict independent of the machine's speed.
    const WAITS_MAX: u32 = 30;

    /// Ten milliseconds of virtual time.
    const WINDOW: Nanos = 10_000_000;

    thread_local! {
        /// The start of the current window, and the number of waits in it. Each run has its own OS thread.
        static WAITS: Cell<(Nanos, u32)> = const { Cell::new((0, 0)) };
    }

    /// Counts a wait, and returns true if the run is stuck.
    fn count_wait(kernel: &Kernel) -> bool {
        let (start, count) = WAITS.get();
        let (start, count) =
            if kernel.now() - start < WINDOW { (start, count + 1) } else { (kernel.now(), 1) };
        WAITS.set((start, count));
        count == WAITS_MAX && !is_ending()
    }

    /// Called before a real wait with a timeout, such as on a condition variable of std. If simulated code keeps
    /// waiting like this, reports it and terminates the process.
    pub(in crate::host) fn note_timed_wait() {
        if let Some(kernel) = simulation().filter(|kernel| count_wait(kernel)) {
            report_fatal(&kernel, |place| Cause::Stuck {
                place,
                blocked: true,
                frames: innermost_frames().0,
            });
        }
    }

    /// Fails the run for a real sleep, which the caller skips. On Windows, no error makes std's `sleep` panic.
    #[cfg(windows)]
    pub(in crate::host) fn skip_sleep(kernel: &Kernel) {
        use super::{REAL_SLEEP, calling_line};
        use crate::location::Place;

        // As on other platforms, a destructor's sleep is ignored while its thread unwinds.
        if std::thread::panicking() {
            return;
        }
        if !kernel.has_refused() {
            kernel.fail_by_refusal(REAL_SLEEP, calling_line());
        } else if count_wait(kernel) {
            // The thread would stop at its next call into labrpc, but its loop has none.
            let message = REAL_SLEEP.into();
            report_fatal(kernel, |place| Cause::Panic {
                place: Place { line: calling_line(), ..place },
                message,
            });
        }
    }
}
