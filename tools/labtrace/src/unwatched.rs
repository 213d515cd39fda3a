//! The middle of a long wait, in which a rerun does not record Raft's variables.
//!
//! A timeout may follow a minute of identical retries. Formatting every server's state after each would take most of a report's
//! time. The changes of the whole gap are recorded at its end instead, without their lines.

use std::ops::Range;
use std::time::Duration;

use crate::describe::seconds;
use crate::event::{Event, EventKind};
use crate::trace::Trace;

/// If this environment variable is set, a run has no gap, and records the values of more statements.
pub const FULL_TRACE: &str = "LAB_FULL_TRACE";

/// The number of events at either end of the wait that keep their detail.
const MARGIN: usize = 3_000;

/// True if the test or a client has moved on, or a fault has begun or ended.
fn is_news(event: &Event) -> bool {
    use EventKind::{Called, Checked, Crashed, Fault, Network, Returned, Started};
    matches!(event.deed, Called(_) | Returned { .. } | Checked | Started(_) | Crashed | Fault | Network)
}

/// The gap for a run that times out at `failure`; empty if it has waited only briefly.
pub fn choose_gap(trace: &Trace, failure: Duration) -> Range<Duration> {
    let before = &trace.events[..trace.events.partition_point(|event| event.at <= failure)];
    match before.split(is_news).max_by_key(|wait| wait.len()) {
        Some(wait) if wait.len() > 3 * MARGIN => wait[MARGIN].at..wait[wait.len() - MARGIN].at,
        _ => Range::default(),
    }
}

/// Records that the variables of a trace have this gap.
pub fn note_gap(trace: &mut Trace, gap: Range<Duration>) {
    if !gap.is_empty() && trace.updates.iter().any(|update| update.writes[0].field.is_rafts()) {
        trace.note_omission(&format!(
            "Raft's variables were not recorded from {} to {}. To record them, replay with the environment variable \
             {FULL_TRACE} set to 1.",
            seconds(gap.start),
            seconds(gap.end)
        ));
        trace.gap = gap;
    }
}

impl Trace {
    /// True if every change to Raft's variables between these times was recorded when it happened.
    pub(crate) fn has_no_gap(&self, from: Duration, to: Duration) -> bool {
        self.gap.is_empty() || self.gap.end <= from || to < self.gap.start
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_middle_of_a_long_wait_is_left_out() {
        let at = Duration::from_millis;
        let mut trace = Trace::default();
        for time in 0..30_000 {
            let deed = if time == 4_999 { EventKind::Crashed } else { EventKind::Note };
            trace.events.push(Event { at: at(time), node: 1, text: "".into(), deed });
        }
        assert!(choose_gap(&trace, at(13_000)).is_empty());
        trace.gap = choose_gap(&trace, at(30_000));
        assert_eq!(trace.gap, at(8_000)..at(27_000));
        assert!(trace.has_no_gap(at(1), at(7_000)) && trace.has_no_gap(at(27_000), at(29_000)));
        assert!(!trace.has_no_gap(at(1), at(29_000)) && !trace.has_no_gap(at(9_000), at(9_001)));
    }
}
