//! Locates an endless loop in traced code, on every platform.
//!
//! A backtrace catches a loop at a random instruction, which may belong to a function that the loop calls, or to code that
//! the macro has generated. So the watchdog first turns the probes on, and the thread itself finds the outermost statement
//! that keeps running.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use super::frames::own_frames;
use super::watchdog::{Vitals, report_fatal};
use crate::failure::Cause;
use crate::kernel::{Kernel, Probing};
use crate::location::tidy;
use crate::watcher::{Probe, SiteKind};

/// The number of statements among which the outermost is chosen.
const SAMPLE: u32 = 20_000;

/// How long the watchdog waits for the probes. Code that is not traced has none.
const PROBES_WITHIN: Duration = Duration::from_millis(500);

const CALLERS_MAX: usize = 2;

/// True once any simulation in the process is suspected of looping.
static IS_ANY_ASKED: AtomicBool = AtomicBool::new(false);

/// The statements that a suspected thread has run.
#[derive(Clone, Copy, Default)]
struct Sample {
    count: u32,
    /// Of the call stack, relative to the first probe.
    depth: i64,
    /// The lowest depth, and the first line at that depth.
    outermost: Option<(i64, usize)>,
}

thread_local! {
    static SEEN: Cell<Sample> = Cell::default();
}

/// Asks a simulation to locate its loop. Returns true if it has done so, in which case it is about to end the process.
pub(super) fn ask(vitals: &Vitals) -> bool {
    vitals.is_asked_for_loop.store(true, Ordering::Relaxed);
    IS_ANY_ASKED.store(true, Ordering::Relaxed);
    Probing::enable_until_exit();
    thread::sleep(PROBES_WITHIN);
    !vitals.is_asked_for_loop.swap(false, Ordering::Relaxed)
}

/// Called at each probe.
#[inline]
pub(crate) fn note_probe(kernel: &Kernel, probe: &Probe<'_>) {
    if IS_ANY_ASKED.load(Ordering::Relaxed) {
        locate(kernel, probe);
    }
}

#[cold]
fn locate(kernel: &Kernel, probe: &Probe<'_>) {
    let Some(vitals) = Vitals::here().filter(|vitals| vitals.is_asked_for_loop.load(Ordering::Relaxed))
    else {
        return;
    };
    let mut sample = SEEN.get();
    let (function, statement) = match *probe {
        Probe::Enter(..) => return SEEN.set(Sample { depth: sample.depth + 1, ..sample }),
        Probe::Leave => return SEEN.set(Sample { depth: sample.depth - 1, ..sample }),
        Probe::Value(function, site, _) if function.sites[site].kind == SiteKind::Argument => return,
        Probe::Value(function, site, _) => (function, function.sites[site].statement),
        Probe::Statement(function, statement) => (function, statement),
    };
    let line = function.statements[statement].line;
    let here = (sample.depth, line);
    sample.count += 1;
    if sample.count <= SAMPLE {
        sample.outermost = Some(sample.outermost.map_or(here, |earlier| earlier.min(here)));
        SEEN.set(sample);
    } else if sample.outermost == Some(here) && vitals.is_asked_for_loop.swap(false, Ordering::Relaxed) {
        let mut frames = vec![format!("{}:{line}", tidy(function.file))];
        // The first frame is this probe's, at the attribute.
        frames.extend(own_frames().into_iter().skip(1).take(CALLERS_MAX));
        report_fatal(kernel, |place| Cause::Stuck { place, blocked: false, frames });
    }
}
