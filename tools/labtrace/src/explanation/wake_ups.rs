//! Proves a lost wake-up, by comparing a run with a rerun in which its waiting threads are woken spuriously.

use std::iter;
use std::time::Duration;

use super::rows::Rows;
use crate::describe::{cut, seconds};
use crate::event::EventKind;
use crate::execution::{Wait, WaitKind};
use crate::trace::Trace;

/// How long before the failure a rerun wakes each thread. The second is for the shortest timeouts.
const LEADS: [Duration; 2] = [Duration::from_millis(400), Duration::from_millis(25)];

/// The number of threads and waits through which a wake-up is followed to an event.
const HOPS_MAX: usize = 8;

#[doc(hidden)]
impl Trace {
    /// The threads that wait on a condition variable at time `at`, each with the times at which to wake it.
    pub fn wake_ups_to_try(&self, at: Duration) -> Vec<(usize, Duration)> {
        let waits = self.execution.waits_at(at).filter(|wait| wait.kind == WaitKind::Notification);
        let times = LEADS.map(|lead| at.saturating_sub(lead));
        waits
            .flat_map(|wait| {
                times.into_iter().filter(|&time| time > wait.since).map(|time| (wait.thread, time))
            })
            .collect()
    }

    /// Notes the first thing that a woken thread did in a `rerun` that got past the failure at time `at`.
    pub fn note_lost_wake_up(&mut self, rerun: &Trace, at: Duration) {
        let first = rerun.events.partition_point(|event| event.at + LEADS[0] < at);
        let mut places = (first..rerun.events.len()).take_while(|&place| rerun.events[place].at <= at);
        let Some((wait, effect)) = places.find_map(|place| Some((rerun.spurious_cause(place)?, place)))
        else {
            return;
        };
        let Some(original) = self.execution.waits_at(at).find(|own| own.thread == wait.thread) else {
            return;
        };
        let text =
            format!("nothing had woken {} since {}", self.thread_name(wait.thread), seconds(original.since));
        let mut lines =
            Rows::new(&self.execution).located(&text, original.line.as_deref().unwrap_or_default());
        lines.push(format!(
            "a rerun woke it at {}, and the test got further after this:",
            seconds(wait.until.unwrap_or_default())
        ));
        lines.push(cut(format!("  {}", rerun.line(effect).without_time()), ""));
        self.lost_wake_up = lines;
    }

    /// The spuriously ended wait that led directly to the event at `place`.
    fn spurious_cause(&self, place: usize) -> Option<&Wait> {
        let execution = &self.execution;
        let waits = iter::successors(execution.wait(self.origin(place).wait), |wait| match wait.kind {
            WaitKind::Lock | WaitKind::Disk | WaitKind::Stall => execution.wait(wait.previous),
            _ => execution.wait(wait.waker.as_ref()?.wait),
        });
        let last = waits
            .take(HOPS_MAX)
            .last()
            .filter(|_| !matches!(self.events[place].deed, EventKind::Stalled(_)))?;
        (last.kind == WaitKind::Notification && last.waker.is_none() && !last.has_timed_out).then_some(last)
    }
}
