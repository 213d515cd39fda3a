//! The limit on the size of the store.
//!
//! The service is the student's code, so the only measure of its data is the size of a snapshot, and a snapshot is
//! expensive. Between two snapshots, the data grows by no more than the log does. While the last snapshot and the log
//! together are below the limit, a server therefore admits writes on its own. Otherwise it asks the leader, which has
//! every acknowledged write. The leader takes an extra snapshot in only these cases:
//!
//! - The data may exceed the limit by more than the [`SLACK`].
//! - The store was full, and a write may have freed space since.
//! - The store may be full, and this leader has not measured it yet.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use labkv::{GetArgs, Raft, RaftServer, Term};
use labrpc::{Handlers, Request, Sizes};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::directory::Directory;
use super::no_op::NoOps;
use crate::disk::Snapshots;

/// The name of the RPC that reserves space for a write.
pub(crate) const RESERVE: &str = "Reserve";

/// The fraction of the limit by which the data may exceed it. With less, an almost full store takes more snapshots.
const SLACK: f64 = 0.08;

/// The delay after every server has been asked and none is the leader.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// Asks the leader to reserve space for a write.
#[derive(Debug, Serialize, Deserialize)]
struct Reserve {
    bytes: usize,
    limit: usize,
}

impl Request for Reserve {
    /// The store's last measured size: the space is reserved if this is below the limit. `None` from a follower.
    type Reply = Option<usize>;
    const KIND: &'static str = RESERVE;
}

/// Admits or rejects the writes of a server's clients.
pub(crate) struct SizeLimit {
    limit: usize,
    servers: Arc<Directory>,
    /// The position of the last known leader among the servers.
    leader: AtomicUsize,
    snapshots: Snapshots,
    snapshot_at: usize,
}

impl SizeLimit {
    pub(crate) fn new(
        limit: usize,
        servers: Arc<Directory>,
        snapshots: Snapshots,
        snapshot_at: usize,
    ) -> SizeLimit {
        SizeLimit { limit, servers, leader: AtomicUsize::new(0), snapshots, snapshot_at }
    }

    /// Checks that there is room for a write of `bytes`, which is one of this server's `pending` operations.
    pub(crate) fn admit(&self, bytes: usize, pending: usize) -> Result<(), String> {
        let (limit, Sizes { without_blob, blob, .. }) = (self.limit, self.snapshots.sizes());
        // Concurrent writes are not in the log yet. Assume that they are alike, and that each server has as many.
        if blob + without_blob + bytes * pending * self.servers.len() < limit {
            return Ok(());
        }
        let used = self.ask_leader(&Reserve { bytes, limit });
        if used >= limit {
            return Err(format!(
                "this store is full: it contains {used} bytes, and the limit is {limit}; delete keys with DEL to free space"
            ));
        }
        if used < self.snapshots.sizes().blob / 2 {
            // This server's snapshot consists mostly of deleted data, which occupies memory.
            self.snapshots.request(self.snapshot_at);
        }
        Ok(())
    }

    /// Asks each server in turn until the leader replies. Like the write itself, this has no timeout.
    fn ask_leader(&self, request: &Reserve) -> usize {
        loop {
            let servers = self.servers.client_peers();
            let first = self.leader.load(Ordering::Relaxed) % servers.len();
            for server in (first..servers.len()).chain(0..first) {
                if let Some(Some(used)) = servers[server].call(request) {
                    self.leader.store(server, Ordering::Relaxed);
                    return used;
                }
            }
            thread::sleep(RETRY_INTERVAL);
        }
    }
}

/// Tracks the size of the store while this server is the leader.
pub(crate) struct Gauge {
    raft: Arc<Raft>,
    snapshots: Snapshots,
    snapshot_at: usize,
    /// The number of requests that the service has handled, other than reads.
    writes: AtomicU64,
    /// Locked during a measurement, so that concurrent writes share it.
    state: Mutex<State>,
}

struct State {
    /// The last measured size, and the term and the number of writes at which it was measured.
    measured: Option<(usize, (Term, u64))>,
    /// An upper bound on the size once all writes with a reservation have been applied.
    reserved: usize,
    no_ops: NoOps,
}

impl Gauge {
    pub(crate) fn new(raft: Arc<Raft>, no_ops: NoOps, snapshots: Snapshots, snapshot_at: usize) -> Gauge {
        let state = Mutex::new(State { measured: None, reserved: 0, no_ops });
        Gauge { raft, snapshots, snapshot_at, writes: AtomicU64::new(0), state }
    }

    /// Returns the service's handlers, whose writes the gauge counts, together with the gauge's own.
    pub(crate) fn handlers(self, service: Handlers) -> Handlers {
        let gauge = Arc::new(self);
        let counter = gauge.clone();
        let count = move |kind: &str| {
            if kind != GetArgs::KIND {
                counter.writes.fetch_add(1, Ordering::SeqCst);
            }
        };
        service.observed(count).with(move |request: Reserve| gauge.reserve(&request))
    }

    fn reserve(&self, &Reserve { bytes, limit }: &Reserve) -> Option<usize> {
        let mut state = self.state.lock();
        let (term, true) = self.raft.get_state() else { return None };
        let now = (term, self.writes.load(Ordering::SeqCst));
        if let Some((used, _)) = state.measured.filter(|(used, at)| *used >= limit && *at == now) {
            return Some(used);
        }
        let Sizes { without_blob, blob: mut used, .. } = self.snapshots.sizes();
        state.reserved = state.reserved.max(used + without_blob).saturating_add(bytes);
        let has_measured = state.measured.is_some_and(|(_, (measured_in, _))| measured_in == term);
        let slack = if has_measured { SLACK } else { 0.0 };
        if used >= limit || state.reserved as f64 > limit as f64 * (1.0 + slack) {
            used = self.measure(&mut state.no_ops)?;
            state.measured = Some((used, now));
            state.reserved = used.saturating_add(bytes);
        }
        Some(used)
    }

    /// Returns the size of the store after all acknowledged writes; `None` if this server is no longer the leader.
    fn measure(&self, no_ops: &mut NoOps) -> Option<usize> {
        // A new leader's service may still be applying earlier writes.
        no_ops.commit()?;
        self.snapshots.force(self.snapshot_at, || no_ops.commit())
    }
}
