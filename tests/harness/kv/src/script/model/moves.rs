//! Moves a service's state. Only the student's code can encode it, so S0 acts as every server in turn, each with its own disk.

use harness_core::node_of;
use harness_raft::{RaftRequest, append, entry_id, snapshot};
use labrpc::Disk;
use raft_types::{
    AppendEntriesArgs, Bytes, Entry, EntryId, Index, InstallSnapshotArgs, SavedState, Storage, Term,
};

use super::plan::{Filler, Move};
use super::run::{APPLIED_WITHIN, Run};
use super::{Group, Model, Workload};

/// These writes add up to more than eight times the snapshot limit.
const FILLERS_MAX: usize = 30;
const FILLER_BYTES: usize = 350;

/// A copy of a server's disk. The peers accept every entry, so each copy of a group's log is a prefix of the later ones.
#[derive(Clone, Default)]
pub(super) struct DiskImage {
    state: SavedState,
    snapshot: Bytes,
}

/// Requests that have filled a log without changing a value.
pub(super) struct Fill {
    before: DiskImage,
    /// Their entries, which follow the log of `before`.
    entries: Vec<Entry>,
}

impl DiskImage {
    fn last_entry(&self) -> EntryId {
        match self.state.log.last() {
            Some(last) => entry_id(self.state.last_included.index + self.state.log.len(), last.term),
            None => self.state.last_included,
        }
    }
}

impl<M: Model, W: Workload<M>> Run<'_, M, W> {
    pub(super) fn move_state(&mut self, how: Move) {
        if matches!(how, Move::Restart) || !self.make_snapshot() {
            return self.restart();
        }
        match how {
            Move::Restart | Move::RestartFromSnapshot => self.restart(),
            Move::InstallOnEmpty => self.install_on_empty(),
            Move::InstallOnOlder(step) => self.install_on_older(step),
            Move::InstallAfterFill => self.install_after_fill(),
        }
    }

    /// Makes S0 the leader of `group`.
    pub(super) fn switch_to(&mut self, group: Group) {
        if group == self.group {
            return;
        }
        let image = self.parked.remove(&group);
        let disk = if image.is_some() { "that group's" } else { "an empty" };
        self.describe(format_args!("S0 restarts as group {group}, with {disk} disk"));
        let (term, left) = self.crash();
        self.parked.insert(self.group, left);
        self.group = group;
        self.follow(term, &image.unwrap_or_default());
        self.script.raft.elect_after(term);
    }

    pub(super) fn disk_image(&self) -> DiskImage {
        DiskImage { state: self.script.raft.disk(), snapshot: self.script.raft.disk_snapshot() }
    }

    /// Writes until a snapshot covers all earlier requests. Returns false if the group need not take one.
    fn make_snapshot(&mut self) -> bool {
        if self.script.limit.get().is_none() {
            return false;
        }
        let end = self.disk_image().last_entry().index;
        for count in 0..FILLERS_MAX {
            let Some(filler) = self.workload.filler(self.group, &"x".repeat(FILLER_BYTES)) else {
                return false;
            };
            if count == 0 {
                self.describe("puts to another key fill the log");
            }
            self.ask(&filler);
            self.first_fillers.entry(self.group).or_insert(filler);
            if self.has_snapshot_beyond(end) {
                return true;
            }
        }
        self.script.fail_without_snapshot(FILLERS_MAX, end, &self.script.raft.disk())
    }

    /// Sends requests that change no value, until S0 takes a snapshot. It needs none if it does not log them.
    pub(super) fn fill_log(&mut self, filler: Filler, after: &str) {
        let before = self.disk_image();
        let end = before.last_entry().index;
        self.script.raft.forget();
        self.send_fillers(filler, after, end);
        // S0 has compacted the entries by now, but its peers have seen them.
        let mut entries = Vec::new();
        for arrived in self.script.raft.arrived() {
            if let RaftRequest::Append(args) = &arrived.request
                && let Some(known) = (end + entries.len()).checked_sub(args.prev_log_index)
            {
                entries.extend(args.entries.iter().skip(known).cloned());
            }
        }
        self.fills.insert(self.group, Fill { before, entries });
    }

    /// Sends such requests until a snapshot covers more than the entry at `end`.
    fn send_fillers(&mut self, filler: Filler, after: &str, end: Index) {
        let name = match filler {
            Filler::Gets => "gets",
            Filler::OldDuplicates => "old duplicates",
        };
        for count in 0..FILLERS_MAX {
            let request = match filler {
                Filler::Gets => self.workload.filler_get(self.group, &"k".repeat(FILLER_BYTES)),
                Filler::OldDuplicates => self.old_duplicate(),
            };
            let Some(request) = request else { return };
            if count == 0 {
                self.describe(format_args!("only {name} fill the log"));
                self.script.context.probe(format_args!("log filled by {name} after {after}"));
            }
            match filler {
                Filler::Gets => _ = self.ask(&request),
                Filler::OldDuplicates => self.send_stale(&request),
            }
            if self.has_snapshot_beyond(end) {
                return;
            }
        }
        self.script.check_log_is_short(&format!("{FILLERS_MAX} {name}"));
    }

    /// A large put whose client has moved on.
    fn old_duplicate(&self) -> Option<M::Request> {
        let first = self.first_fillers.get(&self.group)?;
        self.oracle.is_stale(self.group, first).then(|| first.clone())
    }

    fn has_snapshot_beyond(&self, index: Index) -> bool {
        let image = self.disk_image();
        image.state.last_included.index > index && !image.snapshot.is_empty()
    }

    fn restart(&mut self) {
        let (_, image) = self.crash();
        let source = if image.state.last_included.index == 0 { "log" } else { "snapshot" };
        self.describe(format_args!("S0 restarts from its {source}"));
        self.note_move(&format!("a restart from the {source}"));
        self.script.raft.restart();
        self.script.raft.elect_after(image.state.current_term);
    }

    fn install_on_empty(&mut self) {
        self.describe("an empty server replaces S0, and receives S0's snapshot");
        self.note_move("InstallSnapshot on an empty server");
        self.install_on(&DiskImage::default(), Vec::new());
    }

    fn install_on_older(&mut self, last: usize) {
        let mut earlier = self.images.range((self.group, 0)..=(self.group, last));
        let Some((&(_, step), image)) = earlier.next_back() else { return self.install_on_empty() };
        if image.last_entry().index == 0 {
            return self.install_on_empty();
        }
        let since = if step == 0 { "the setup".into() } else { format!("step {step}") };
        self.describe(format_args!(
            "a server that has missed everything after {since} replaces S0, and receives S0's snapshot"
        ));
        let image = image.clone();
        self.note_move("InstallSnapshot on older state");
        self.install_on(&image, Vec::new());
    }

    fn install_after_fill(&mut self) {
        let Some(Fill { before, entries }) = self.fills.remove(&self.group) else {
            return self.install_on_empty();
        };
        self.describe(
            "a server that has missed everything after the last fill replaces S0, and receives S0's snapshot",
        );
        self.note_move("InstallSnapshot after a snapshot of its own");
        self.install_on(&before, entries);
    }

    /// Replaces S0 with a follower that has this disk, and then applies the `more` entries. It receives S0's snapshot and
    /// later entries, and is elected.
    fn install_on(&mut self, follower: &DiskImage, more: Vec<Entry>) {
        let (term, leader) = self.crash();
        self.follow(term, follower);
        let mut last = follower.last_entry();
        for entry in more {
            let next = entry_id(last.index + 1, entry.term);
            let args = AppendEntriesArgs { entries: vec![entry], ..append(term, 1, last, &[], next.index) };
            self.script.raft.replicate(1, args);
            self.script.raft.sleep(APPLIED_WITHIN);
            last = next;
        }
        let covered = leader.state.last_included;
        let commit = leader.last_entry().index;
        let raft = &mut self.script.raft;
        // S0 may time out before its snapshot is on disk, and must not win without the entries that follow.
        raft.deny_votes();
        raft.install_snapshot(
            1,
            InstallSnapshotArgs { snapshot: leader.snapshot, ..snapshot(term, 1, covered) },
        );
        raft.wait_for_cut(covered.index);
        let term = if raft.disk().current_term > term { raft.depose() } else { term };
        raft.replicate(
            1,
            AppendEntriesArgs { entries: leader.state.log, ..append(term, 1, covered, &[], commit) },
        );
        raft.elect_after(term);
    }

    /// Crashes S0. Returns a term for its successor's leader, and its disk.
    fn crash(&self) -> (Term, DiskImage) {
        // A leader may commit an entry before its own copy is saved, and these peers would elect it without that entry.
        self.script.raft.sleep(APPLIED_WITHIN);
        let (term, _) = self.script.raft.get_state();
        self.script.raft.crash();
        (term + 10, self.disk_image())
    }

    /// Starts S0 with this disk, as a follower that applies its whole log.
    fn follow(&self, term: Term, image: &DiskImage) {
        let raft = &self.script.raft;
        Storage::new(Disk::simulated(node_of(0))).write(image.state.view(), Some(image.snapshot.clone()));
        raft.restart();
        let last = image.last_entry();
        raft.replicate(1, append(term, 1, last, &[], last.index));
        raft.sleep(APPLIED_WITHIN);
    }

    fn note_move(&mut self, how: &str) {
        self.last_move = Some(how.into());
        for kind in self.oracle.state().kinds_of_state(self.group) {
            self.script.context.probe(format_args!("{kind} across {how}"));
        }
    }
}
