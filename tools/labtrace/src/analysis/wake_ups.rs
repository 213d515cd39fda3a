//! Proves a lost wake-up, by comparing a run with a rerun in which its waiting threads are woken spuriously.

use std::iter;
use std::time::Duration;

use super::threads::{thread_name, thread_row};
use crate::describe::seconds;
use crate::event::EventKind;
use crate::execution::{SpuriousWakeUp, Wait, WaitKind};
use crate::report::{Detail, Level, Section, SectionKind};
use crate::trace::Trace;

/// How long before the failure a rerun wakes each thread. The second is for the shortest timeouts.
const LEADS: [Duration; 2] = [Duration::from_millis(400), Duration::from_millis(25)];

/// The number of threads and waits through which a wake-up is followed to an event.
const HOPS_MAX: usize = 8;

/// The threads that wait on a condition variable at time `at`, each with the times at which to wake it.
pub fn wake_ups_to_try(trace: &Trace, at: Duration) -> Vec<(usize, Duration)> {
    let waits = trace.execution.waits_at(at).filter(|wait| wait.kind == WaitKind::Notification);
    let times = LEADS.map(|lead| at.saturating_sub(lead));
    waits
        .flat_map(|wait| times.into_iter().filter(|&time| time > wait.since).map(|time| (wait.thread, time)))
        .collect()
}

/// Records in `trace` the wake-up with which a `rerun` got past the failure at time `at`.
pub fn note_lost_wake_up(trace: &mut Trace, rerun: &Trace, at: Duration) {
    trace.spurious_wake_up = effective_wake_up(rerun, at);
}

/// The first wake-up that had an effect in a `rerun` that got past the failure at time `at`.
fn effective_wake_up(rerun: &Trace, at: Duration) -> Option<SpuriousWakeUp> {
    let first = rerun.events.partition_point(|event| event.at + LEADS[0] < at);
    let mut indices = (first..rerun.events.len()).take_while(|&index| rerun.events[index].at <= at);
    let (wait, effect) = indices.find_map(|index| Some((spurious_cause(rerun, index)?, index)))?;
    Some(SpuriousWakeUp { thread: wait.thread, at: wait.until?, effect: rerun.line(effect) })
}

pub(super) fn lost_wake_up(trace: &Trace, failed_at: Duration) -> Option<Section> {
    let SpuriousWakeUp { thread, at, effect } = trace.spurious_wake_up.as_ref()?;
    let wait = trace.execution.waits_at(failed_at).find(|wait| wait.thread == *thread)?;
    let text = format!("nothing had woken {} since {}", thread_name(trace, *thread), seconds(wait.since));
    let rerun = format!("a rerun woke only this thread, at {}, and got further after this:", seconds(*at));
    let rows = vec![
        thread_row(trace, *thread, text, wait.line.as_deref()),
        Detail::new(Level::Top, rerun).into(),
        Detail::new(Level::Continuation, &effect.what).after([&effect.who]).into(),
    ];
    Some(Section::new(SectionKind::WakeUp, "may be missing, or was lost", rows))
}

/// The spuriously ended wait that led directly to the event at `index`.
fn spurious_cause(trace: &Trace, index: usize) -> Option<&Wait> {
    let execution = &trace.execution;
    let waits = iter::successors(execution.wait(trace.origin(index).wait), |wait| match wait.kind {
        kind if kind.keeps_activation() => execution.wait(wait.previous),
        _ => execution.wait(wait.waker.as_ref()?.wait),
    });
    let last =
        waits.take(HOPS_MAX).last().filter(|_| !matches!(trace.events[index].deed, EventKind::Stalled(_)))?;
    (last.kind == WaitKind::Notification && last.waker.is_none() && !last.has_timed_out).then_some(last)
}
