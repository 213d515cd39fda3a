//! Charges a run for its work, and ends it if it exceeds its [budget](Limits).
//!
//! Keeping a tally by line would slow every run down, so it starts only when most of the budget is spent.

use std::cmp::Reverse;
use std::time::Duration;

use super::work::{Activity, BYTES_PER_UNIT, Tally, UNIT, UNITS_PER_WORKLOAD, Work};
use super::{Kernel, current};
use crate::failure::Cause;
use crate::limits::{Limits, Overrun, Repeated};
use crate::location::{CallSite, line};

/// The number of activities that a report names.
const SHOWN: usize = 3;

impl Overrun {
    /// In an [`on_fatal`](crate::on_fatal) hook, the limit that has ended the run, if one has.
    pub fn current() -> Option<Overrun> {
        current()?.overrun()
    }
}

impl Kernel {
    /// Call this before the first thread starts.
    pub(crate) fn set_limits(&self, limits: Limits) {
        self.work.limits.set(limits);
    }

    pub(crate) fn note_operation(&self, bytes: usize) {
        self.work.workload_bytes.update(|total| total + bytes as u64);
        self.work
            .cost_per_byte
            .set(UNIT.div_ceil(BYTES_PER_UNIT + self.work.workload_bytes.get() / UNITS_PER_WORKLOAD));
        self.work.operations.update(|count| count + 1);
    }

    /// The units of work so far.
    pub(crate) fn work(&self) -> u64 {
        self.work.spent.get() / UNIT
    }

    pub(crate) fn overrun(&self) -> Option<Overrun> {
        self.work.overrun.borrow().clone()
    }

    /// Records the limit that ends the run, and returns it as a cause.
    pub(crate) fn exceed(&self, overrun: Overrun) -> Cause {
        Cause::Stopped { message: self.work.overrun.borrow_mut().insert(overrun).to_string() }
    }

    /// Charges the running thread for `count` activities and their `bytes`. Does not return if the budget is spent.
    #[inline]
    pub(crate) fn charge(&self, activity: Activity, count: u64, bytes: usize, at: CallSite) {
        self.work.spent.update(|spent| spent.saturating_add(self.work.cost(activity, count, bytes as u64)));
        if self.work.spent.get() > self.work.threshold.get() {
            self.check_budget(activity, count, bytes as u64, at);
        }
    }

    #[cold]
    fn check_budget(&self, activity: Activity, count: u64, bytes: u64, at: CallSite) {
        let (Work { operations, spent, threshold, tallies, .. }, limits) =
            (&self.work, self.work.limits.get());
        let for_time = limits.work_per_second.saturating_mul(Duration::from_nanos(self.now()).as_secs());
        let for_operations = limits.work_per_operation.saturating_mul(operations.get());
        let budget = limits.work.saturating_add(for_time).saturating_add(for_operations);
        threshold.set((budget - limits.work / 4).saturating_mul(UNIT));
        let mut tallies = tallies.borrow_mut();
        if spent.get() <= threshold.get() {
            return tallies.clear();
        }
        let new = Tally { since: self.now(), count: 0, bytes: 0 };
        let tally = tallies.entry((self.my_node(), activity, at)).or_insert(new);
        (tally.count, tally.bytes) = (tally.count + count, tally.bytes + bytes);
        drop(tallies);
        if self.work() > budget && !self.termination.over.get() {
            self.fail(self.exceed(Overrun::Work { budget, repeated: self.costliest() }));
            self.wait_for_the_end();
        }
    }

    fn costliest(&self) -> Vec<Repeated> {
        let cost = |((_, activity, _), tally): &((_, Activity, _), Tally)| {
            self.work.cost(*activity, tally.count, tally.bytes)
        };
        let mut all = Vec::from_iter(self.work.tallies.take());
        all.sort_by_key(|one| Reverse(cost(one)));
        let (notable, nodes) = (cost(&all[0]) / 50, self.node_model());
        let shown = all.iter().take(SHOWN).filter(|one| cost(one) >= notable);
        Vec::from_iter(shown.map(|&((node, activity, at), Tally { since, count, bytes })| {
            let action = match activity {
                Activity::Call { kind, to } => format!("called {kind} on {}", nodes.name(to)),
                Activity::DiskWrite => "wrote to its disk".into(),
                Activity::KeptRecord => "saved an unchanged log entry".into(),
                Activity::LockWait => "had threads wait for a lock".into(),
            };
            // The tally may have begun between a call and its reply.
            let count = count.max(1);
            let times = if count == 1 { "once".into() } else { format!("{count} times") };
            let size =
                if bytes == 0 { String::new() } else { format!(", with {} bytes on average", bytes / count) };
            let description = format!(
                "{} {action} {times} in the last {:.3} s{size}",
                nodes.name(node),
                Duration::from_nanos(self.now() - since).as_secs_f64(),
            );
            Repeated { node, line: line(at), description }
        }))
    }
}
