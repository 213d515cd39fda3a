//! Stalls: a thread stops running for a while, as if the operating system had descheduled it.
//!
//! Most races between a server's own threads require such a pause: a thread reads some state, releases the lock,
//! and acts on that state after it has become stale. On a node with [`Stalls`], threads stall at operations such
//! as lock acquisitions and sends, and most often after an unlock. Unlike a blocked thread, a stalled thread cannot
//! be woken before the stall ends. Its node can crash or be paused in the meantime.

use std::ops::Range;
use std::time::Duration;

use crate::config::Stalls;
use crate::ids::NodeId;
use crate::kernel::ThreadId;
use crate::streams::{Purpose, Stream};
use crate::units::{Nanos, nanos};

/// Where a node's threads stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Aim {
    /// At any stall point.
    Anywhere,
    /// At the first stall point after a timed wait has expired.
    Timeouts,
}

/// A node's stall state.
pub(super) struct NodeStalls {
    stalls: Option<Stalls>,
    aim: Aim,
    /// Number of stall points left until the next stall.
    left: u32,
    random: Stream,
}

impl NodeStalls {
    pub(super) fn new(seed: u64, node: NodeId) -> NodeStalls {
        let random = Stream::new(seed, Purpose::Stalls, u64::from(node.0));
        NodeStalls { stalls: None, aim: Aim::Anywhere, left: 0, random }
    }

    pub(super) fn is_on(&self) -> bool {
        self.stalls.is_some()
    }

    pub(super) fn set(&mut self, stalls: Option<Stalls>, aim: Aim) {
        (self.stalls, self.aim) = (stalls, aim);
        self.wait_for_next();
    }

    fn wait_for_next(&mut self) {
        if let Some(stalls) = &self.stalls {
            self.left = self.random.range(1..2 * u64::from(stalls.one_in).max(1)) as u32;
        }
    }

    /// Decides whether a thread stalls at a point of the given `weight`, and returns the duration if it does.
    pub(super) fn draw(&mut self, aim: Aim, weight: u32) -> Option<Duration> {
        let span = self.stalls.as_ref().filter(|_| self.aim == aim)?.span.clone();
        if self.left > weight {
            self.left -= weight;
            return None;
        }
        let drawn = draw_by_doublings(&mut self.random, &span);
        self.wait_for_next();
        Some(drawn)
    }
}

/// A stall for the next thread of a node to perform an operation.
pub(super) struct NextThread {
    pub(super) node: NodeId,
    /// The thread that was running when the stall was scheduled. It does not count.
    pub(super) after: ThreadId,
    /// If no thread has run by this time, none stalls.
    pub(super) until: Nanos,
    pub(super) nth: u32,
    pub(super) span: Duration,
}

/// Per-thread stalls: those that a test has scheduled, and those whose record is incomplete.
#[derive(Default)]
pub(super) struct ThreadStalls {
    /// Scheduled stalls: the thread, the operation at which it stalls (1 is the next), and the duration.
    ordered: Vec<(ThreadId, u32, Duration)>,
    /// Scheduled stalls whose thread is not known yet.
    unassigned: Vec<NextThread>,
    /// Threads whose last stall was recorded but whose next operation was not, each with the stall's index.
    unfinished: Vec<(ThreadId, usize)>,
    /// Threads that have not sent or saved anything since resuming from a stall, each with the stall's index.
    idle: Vec<(ThreadId, usize)>,
}

impl ThreadStalls {
    pub(super) fn order(&mut self, thread: ThreadId, nth: u32, span: Duration) {
        self.ordered.retain(|(listed, ..)| *listed != thread);
        self.ordered.push((thread, nth, span));
    }

    pub(super) fn order_next(&mut self, stall: NextThread) {
        self.unassigned.push(stall);
    }

    /// Gives a thread that is about to perform an operation the stall for its node's next thread, if there is one.
    pub(super) fn assign(&mut self, thread: ThreadId, node: NodeId, now: Nanos) {
        self.unassigned.retain(|stall| now <= stall.until);
        if let Some(place) =
            self.unassigned.iter().position(|stall| stall.node == node && stall.after != thread)
        {
            let NextThread { nth, span, .. } = self.unassigned.remove(place);
            self.order(thread, nth, span);
        }
    }

    /// Counts one operation by the thread. Returns the stall duration if a stall is scheduled for that operation.
    pub(super) fn take_ordered(&mut self, thread: ThreadId) -> Option<Duration> {
        let place = self.ordered.iter().position(|(listed, ..)| *listed == thread)?;
        let left = &mut self.ordered[place].1;
        *left = left.saturating_sub(1);
        (*left == 0).then(|| self.ordered.swap_remove(place).2)
    }

    pub(super) fn note(&mut self, thread: ThreadId, number: usize) {
        self.unfinished.push((thread, number));
    }

    /// Records that the thread resumed. Returns the index of its last stall if that stall's record was incomplete.
    pub(super) fn take_unfinished(&mut self, thread: ThreadId) -> Option<usize> {
        let number = take(&mut self.unfinished, thread)?;
        take(&mut self.idle, thread);
        self.idle.push((thread, number));
        Some(number)
    }

    /// Records a send or save by the thread. If it is the first since a stall, returns that stall's index.
    pub(super) fn take_idle(&mut self, thread: ThreadId) -> Option<usize> {
        take(&mut self.idle, thread)
    }

    /// True if a thread has neither sent nor saved anything since it stalled.
    pub(super) fn has_idle(&self) -> bool {
        !self.idle.is_empty()
    }

    /// Removes threads that have ended, and returns true if none are left.
    pub(super) fn forget_ended(&mut self, is_alive: impl Fn(ThreadId) -> bool) -> bool {
        self.ordered.retain(|(thread, ..)| is_alive(*thread));
        self.unfinished.retain(|(thread, _)| is_alive(*thread));
        self.idle.retain(|(thread, _)| is_alive(*thread));
        self.ordered.is_empty() && self.unassigned.is_empty() && self.unfinished.is_empty()
    }
}

fn take<T>(list: &mut Vec<(ThreadId, T)>, thread: ThreadId) -> Option<T> {
    let place = list.iter().position(|(listed, _)| *listed == thread)?;
    Some(list.swap_remove(place).1)
}

/// Draws a duration in `span` so that each octave is equally likely. Uses only integers, so the result is the same on
/// every machine.
fn draw_by_doublings(random: &mut Stream, span: &Range<Duration>) -> Duration {
    let (low, high) = (nanos(span.start).max(1), nanos(span.end));
    // Count the octaves that begin below `high`.
    let octaves = (0..u64::from(u64::BITS))
        .take_while(|octave| {
            low.checked_shl(*octave as u32).is_some_and(|from| from >> octave == low && from < high)
        })
        .count()
        .max(1);
    let from = low << random.below(octaves as u64);
    random.duration(&(Duration::from_nanos(from)..Duration::from_nanos((2 * from).min(high))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_doubling_of_a_stall_is_equally_likely() {
        let mut random = Stream::new(1, Purpose::Stalls, 0);
        let ms = Duration::from_millis;
        let mut counts = [0_u32; 4];
        for _ in 0..4_000 {
            let drawn = draw_by_doublings(&mut random, &(ms(1)..ms(16)));
            assert!((ms(1)..ms(16)).contains(&drawn), "{drawn:?}");
            counts[drawn.as_millis().ilog2() as usize] += 1;
        }
        assert!(counts.iter().all(|count| (700..1_300).contains(count)), "{counts:?}");
    }
}
