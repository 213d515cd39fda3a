//! Checks that a service takes snapshots when its log reaches the limit, and only then.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use harness_core::{Context, rule};
use labraft::{Index, PersistentState, ServerId};
use labrpc::{Disk, Event, Observer, What, thread};

/// The time within which every server applies all committed entries, given that heartbeats carry the commit index.
const SETTLED_AFTER: Duration = Duration::from_secs(2);

/// The maximum log size, as a multiple of the snapshot limit. The classic tests use the same factor.
const LOG_FACTOR_MAX: usize = 8;

/// A server that takes this many consecutive snapshots while its log stays below half the limit is ignoring the
/// limit. A correct server may lag, or request a few more snapshots before the first is persisted.
const NEEDLESS_MAX: usize = 20;

/// Observes the snapshots that the servers of a cluster take.
pub(super) struct Snapshots {
    context: Context,
    /// The log size in bytes at which servers should take a snapshot; `None` if snapshots are disabled.
    pub(super) limit: Option<usize>,
    servers: RefCell<Vec<Counted>>,
    /// The saved snapshots, by time and node. Empty unless the run is recorded.
    pub(super) blobs: RefCell<BTreeMap<(Duration, usize), Vec<u8>>>,
}

#[derive(Clone, Default)]
struct Counted {
    /// The size of the log on disk, in bytes.
    log_bytes: usize,
    /// The last index that the snapshot on disk covers.
    covered: Index,
    /// The number of snapshots since the log last reached half the limit.
    in_a_row: usize,
    /// The maximum of `in_a_row` so far.
    most: usize,
}

impl Snapshots {
    pub(super) fn new(context: &Context, limit: Option<usize>) -> Snapshots {
        let servers = RefCell::new(vec![Counted::default(); context.nodes().servers]);
        Snapshots { context: context.clone(), limit, servers, blobs: RefCell::default() }
    }

    /// Records that a server installed another server's snapshot. An installed snapshot is saved in the same way as a
    /// local one, but is not counted.
    pub(super) fn installed(&self, server: ServerId) {
        self.servers.borrow_mut()[server].in_a_row = 0;
    }

    fn disks(&self) -> impl Iterator<Item = (ServerId, Disk)> {
        self.context.nodes().all().map(Disk::simulated).enumerate()
    }

    pub(super) fn has_long_log(&self) -> bool {
        self.limit.is_some_and(|limit| {
            self.disks().any(|(_, disk)| disk.bytes_without_blob() > LOG_FACTOR_MAX * limit)
        })
    }

    pub(super) fn check_log_sizes(&self) {
        let Some(limit) = self.limit else { return };
        thread::sleep(SETTLED_AFTER);
        for (server, disk) in self.disks() {
            let bytes = disk.bytes_without_blob();
            self.context.expect(
                rule::SNAPSHOT_AT_LIMIT,
                format_args!("at most {LOG_FACTOR_MAX} times the limit of {limit} bytes"),
                bytes <= LOG_FACTOR_MAX * limit,
                format_args!("log size too large: S{server} has {bytes} bytes of log on disk"),
            );
        }
    }

    pub(super) fn check_needed(&self) {
        let limit = self.limit.unwrap_or(0);
        for (server, counted) in self.servers.borrow().iter().enumerate() {
            self.context.expect(
                rule::SNAPSHOT_NOT_BEFORE_LIMIT,
                format_args!("S{server} takes a snapshot only when `log_bytes()` reaches the limit of {limit}"),
                counted.most < NEEDLESS_MAX,
                format_args!(
                    "too many snapshots: S{server} took {} in a row while its log stayed below half the limit",
                    counted.most
                ),
            );
        }
    }

    pub(super) fn check_none_without_limit(&self) {
        for (server, disk) in self.disks().filter(|_| self.limit.is_none()) {
            let bytes = disk.read_blob().len();
            self.context.expect(
                rule::NO_SNAPSHOT_WITHOUT_LIMIT,
                format_args!(
                    "S{server}, whose `limit` is `None`, never calls `snapshot`, however long its log is"
                ),
                bytes == 0,
                format_args!(
                    "S{server} took a snapshot although `limit` is `None`; the snapshot is {bytes} bytes on disk"
                ),
            );
        }
    }
}

impl Observer for Snapshots {
    fn observe(&self, event: &Event<'_>) {
        let What::Saved { node, body, blob, .. } = event.what else { return };
        let Some(server) = self.context.nodes().server_on(*node) else { return };
        if let Some(blob) = blob
            && self.context.world().is_recording()
        {
            self.blobs.borrow_mut().insert((event.at, node.0 as usize), blob.to_vec());
        }
        let counted = &mut self.servers.borrow_mut()[server];
        let before = counted.log_bytes;
        counted.log_bytes = Disk::simulated(*node).bytes_without_blob();
        // Saving the same snapshot again is a different cost, which the Raft checks measure.
        let covered = body.as_any().downcast_ref::<PersistentState>().map(|state| state.last_included.index);
        let is_new =
            covered.is_none_or(|covered| std::mem::replace(&mut counted.covered, covered) != covered);
        if before.max(counted.log_bytes) >= self.limit.unwrap_or(0) / 2 {
            counted.in_a_row = 0;
        } else if blob.is_some() && is_new {
            counted.in_a_row += 1;
            counted.most = counted.most.max(counted.in_a_row);
        }
    }
}
