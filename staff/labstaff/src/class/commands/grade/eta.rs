//! Grading progress, and an estimate of the remaining time.

use std::path::Path;
use std::time::{Duration, Instant};

use lab::Error;

use crate::class::scores::report::Report;
use crate::stderr::{near, say};

pub(super) struct Eta {
    count: usize,
    /// Submissions with results from an earlier run.
    found: usize,
    graded: usize,
    /// The total time spent grading.
    busy: Duration,
    /// When grading of the current submission began.
    since: Instant,
}

impl Eta {
    pub(super) fn new(count: usize) -> Eta {
        Eta { count, found: 0, graded: 0, busy: Duration::ZERO, since: Instant::now() }
    }

    fn done(&self) -> usize {
        self.found + self.graded
    }

    /// Counts a submission that does not need grading.
    pub(super) fn find(&mut self) {
        self.found += 1;
    }

    /// Starts the clock for the next submission.
    pub(super) fn begin(&mut self) {
        self.since = Instant::now();
    }

    /// Counts a graded submission, and prints its result.
    pub(super) fn step(&mut self, report: &Report) {
        self.graded += 1;
        self.busy += self.since.elapsed();
        let left = self.busy / self.graded as u32 * (self.count - self.done()) as u32;
        let left = match left.as_secs() / 60 {
            0 => String::new(),
            minutes => format!("  (about {minutes} min left)"),
        };
        say(&format!("[{}/{}] {}{left}", self.done(), self.count, report.line()));
    }

    /// Prints how many results were reused.
    pub(super) fn end(&self) {
        if self.found > 0 {
            say(&format!(
                "{} of {} results were reused from an earlier run; --fresh regrades them",
                self.found, self.count
            ));
        }
    }

    /// Annotates an interruption error with the progress so far.
    pub(super) fn ended(&self, error: Error, out: &Path) -> Error {
        match error {
            Error::Interrupted(_) => Error::Interrupted(format!(
                "interrupted after {} of {} submissions; their results are in {}. Run the same command again to continue",
                self.done(),
                self.count,
                near(out).display()
            )),
            other => other,
        }
    }
}
