//! Write amplification: compares what a server saves with what has changed.

use harness_core::limits::{IDLE_SAVES_FREE, IDLE_SAVES_MAX, SAVES_IN_A_ROW_MAX, SNAPSHOT_AGAIN_MAX};
use harness_core::{Violation, rule};
use labrpc::sync::Arc;
use labrpc::{Leg, NodeId, World};
use raft_types::{Bytes, EntryId, SavedState, ServerId, Term};

use super::reported::Reported;
use super::thread_count::calls_of;

/// A save, as observed on the disk.
#[derive(Clone, Copy, Debug)]
pub(super) struct Save<'a> {
    pub(super) state: &'a SavedState,
    /// The number of entries that were already on disk.
    pub(super) kept: usize,
    pub(super) bytes: usize,
    pub(super) snapshot: Option<&'a Bytes>,
}

/// Save statistics for one server.
#[derive(Debug, Default)]
pub(super) struct Saves {
    /// The current contents of the disk.
    header: (Term, Option<ServerId>, EntryId),
    entries: usize,
    snapshot: Option<Bytes>,
    /// The number of saves that changed the state, and the number that did not.
    changing: u64,
    idle: u64,
    /// The number of saves since the server last sent or received a message, excluding saves for commands.
    in_a_row: u64,
    /// How many of those saves changed nothing.
    idle_in_a_row: u64,
    /// Submitted commands, each of which may need a save, and requests that the server is still handling.
    offered: u64,
    open: u64,
    /// The number of state changes and calls up to the last redundant save. Some servers save after every one.
    reasons: u64,
    /// The total bytes written for the first time.
    new_bytes: u64,
    /// The number and total size of snapshots that were rewritten even though they were already on disk.
    snapshots_again: u64,
    bytes_again: u64,
    /// Whether each of the two rules has been reported.
    reported_again: Reported,
    reported_saves: Reported,
}

impl Saves {
    /// Records a command, which may need its own save.
    pub(super) fn offer(&mut self) {
        self.offered += 1;
    }

    /// Records a message delivered to the server.
    #[inline]
    pub(super) fn received(&mut self, leg: Leg) {
        (self.in_a_row, self.idle_in_a_row) = (0, 0);
        self.open += u64::from(leg == Leg::Request);
    }

    /// Records a message sent by the server.
    #[inline]
    pub(super) fn sent(&mut self, leg: Leg) {
        (self.in_a_row, self.idle_in_a_row) = (0, 0);
        self.open = self.open.saturating_sub(u64::from(leg == Leg::Reply));
    }

    /// Records a crash, which ends the server's threads.
    pub(super) fn crashed(&mut self) {
        (self.in_a_row, self.idle_in_a_row, self.offered, self.open) = (0, 0, 0, 0);
    }

    /// Records a save by `server`.
    pub(super) fn add(
        &mut self,
        server: ServerId,
        node: NodeId,
        save: Save<'_>,
        world: &World,
    ) -> Result<(), Violation> {
        let Save { state, kept, bytes, snapshot } = save;
        let header = (state.current_term, state.voted_for, state.last_included);
        // If all commands since the last snapshot were duplicates, the next snapshot has the same data but a higher
        // index.
        let is_again = state.last_included == self.header.2 && snapshot.is_some_and(|new| self.has(new));
        let is_same_log = kept == self.entries && kept == state.log.len();
        let changes = header != self.header || !is_same_log || (snapshot.is_some() && !is_again);
        let again = snapshot.filter(|_| is_again).map_or(0, |snapshot| snapshot.len());
        self.new_bytes += (bytes - again) as u64;
        self.bytes_again += again as u64;
        (self.header, self.entries) = (header, state.log.len());
        if is_again {
            self.snapshots_again += 1;
        } else if let Some(snapshot) = snapshot {
            self.snapshot = Some(snapshot.clone());
        }
        if changes {
            self.changing += 1;
        } else {
            self.idle += 1;
            self.reasons = self.changing + calls_of(node, world);
        }
        if self.offered > 0 && snapshot.is_none() {
            self.offered -= 1;
        } else if snapshot.is_none() {
            self.in_a_row += 1;
            self.idle_in_a_row += u64::from(!changes);
        }
        self.check(server)
    }

    fn check(&self, server: ServerId) -> Result<(), Violation> {
        let largest = self.snapshot.as_ref().map_or(0, |snapshot| snapshot.len() as u64);
        if self.bytes_again > SNAPSHOT_AGAIN_MAX * (self.new_bytes + largest) {
            return self.reported_again.once(|| self.written_again(server));
        }
        if self.idle > IDLE_SAVES_FREE + IDLE_SAVES_MAX * self.reasons {
            return self.reported_saves.once(|| self.saved_idly(server));
        }
        if self.in_a_row > SAVES_IN_A_ROW_MAX + self.open {
            return self.reported_saves.once(|| saved_in_a_row(server, self.in_a_row, self.idle_in_a_row));
        }
        Ok(())
    }

    /// True if this snapshot is on the disk.
    fn has(&self, new: &Bytes) -> bool {
        self.snapshot.as_ref().map_or(new.is_empty(), |old| Arc::ptr_eq(old, new) || old == new)
    }

    #[cold]
    fn written_again(&self, server: ServerId) -> Violation {
        let Saves { changing, idle, snapshots_again, bytes_again, new_bytes, .. } = self;
        Violation::new(
            rule::SNAPSHOT_WRITTEN_ONCE,
            "each snapshot is written to disk once, when it is new",
            format!(
                "S{server} rewrote a snapshot that was already on disk {snapshots_again} times in {} \
                 saves.\nIt wrote {bytes_again} redundant bytes and {new_bytes} new ones.",
                changing + idle
            ),
        )
    }

    #[cold]
    fn saved_idly(&self, server: ServerId) -> Violation {
        let Saves { changing, idle, reasons, .. } = self;
        Violation::new(
            rule::SAVES_FOR_CHANGES,
            "a save only when the term, vote, log or snapshot has changed",
            format!(
                "S{server} saved {idle} times with no change, and {changing} times with a change.\nIt made \
                 or received only {} calls in that time, so even one save per call would be far fewer.",
                reasons - changing
            ),
        )
    }

    /// The ratio of rewritten bytes to new bytes.
    pub(super) fn again(&self) -> f64 {
        let largest = self.snapshot.as_ref().map_or(0, |snapshot| snapshot.len() as u64);
        self.bytes_again as f64 / (self.new_bytes + largest).max(1) as f64
    }

    /// The ratio of redundant saves to `reasons`.
    pub(super) fn idle(&self) -> f64 {
        self.idle as f64 / self.reasons.max(1) as f64
    }
}

#[cold]
fn saved_in_a_row(server: ServerId, in_a_row: u64, idle: u64) -> Violation {
    let expected = if 2 * idle > in_a_row {
        "a save only when the term, vote, log or snapshot has changed"
    } else {
        "a single save for all entries in a message"
    };
    Violation::new(
        rule::SAVES_FOR_CHANGES,
        expected,
        format!(
            "S{server} saved {in_a_row} times in a row without sending or receiving anything.\n{idle} of \
             these saves changed nothing."
        ),
    )
}

#[cfg(test)]
mod tests {
    use labrpc::Config;

    use super::*;

    /// Saves the same snapshot a hundred times, with an increasing index if `moves` is true.
    fn save_again(moves: bool) -> bool {
        let report = labrpc::run(&Config::new(1), move |world| {
            let node = world.add_node("S0");
            let (snapshot, mut saves) = (Bytes::from([7; 100]), Saves::default());
            (1..=100).all(|count| {
                let index = if moves { count } else { 1 };
                let state = SavedState { last_included: EntryId { index, term: 1 }, ..SavedState::default() };
                let save = Save { state: &state, kept: 0, bytes: 120, snapshot: Some(&snapshot) };
                saves.offer();
                saves.add(0, node, save, &world).is_ok()
            })
        });
        report.outcome.expect("this simulation cannot fail")
    }

    #[test]
    fn a_snapshot_at_a_later_index_is_a_new_one() {
        assert!(save_again(true));
        assert!(!save_again(false));
    }
}
