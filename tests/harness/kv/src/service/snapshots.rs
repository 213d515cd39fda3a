//! Checks that a service takes snapshots when its log reaches the limit, and only then.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use harness_core::{Context, Violation, rule};
use labrpc::{Disk, Event, Observer, What, thread};
use raft_types::{ApplyMsg, Index, SavedState, ServerId, Storage};

/// The time within which every server applies all committed entries, given that heartbeats carry the commit index.
const SETTLED_AFTER: Duration = Duration::from_secs(2);

/// The running time within which a service takes a snapshot that is due. It may check the size on a timer.
pub(crate) const SNAPSHOT_WITHIN: Duration = Duration::from_secs(2);

/// The maximum log size, as a multiple of the snapshot limit. The classic tests use the same factor.
pub(crate) const LOG_FACTOR_MAX: usize = 8;

/// A server that takes this many consecutive snapshots while its log stays below half the limit is ignoring the
/// limit. A correct server may lag, or request a few more snapshots before the first is persisted.
const NEEDLESS_MAX: usize = 20;

/// The average snapshot must free at least the limit divided by this number. Most designs free the whole limit, and
/// one that requests a second snapshot before the first is persisted frees half.
const FREED_DIVISOR: usize = 8;

/// Observes the snapshots that the servers of a cluster take.
pub(crate) struct Snapshots {
    context: Context,
    /// The log size in bytes at which servers should take a snapshot; `None` if snapshots are disabled.
    pub(super) limit: Option<usize>,
    servers: RefCell<Vec<Counted>>,
    /// The last index that any service has received, and the size of the commands up to it.
    delivered: Cell<(Index, usize)>,
}

#[derive(Clone, Default)]
struct Counted {
    /// The limit with which the service last started.
    limit: Option<usize>,
    /// The last index that was delivered to the service.
    last_applied: Index,
    backlog: Backlog,
    work: Work,
    /// The size of the log on disk, in bytes.
    log_bytes: usize,
    /// The last index that the snapshot on disk covers.
    covered: Index,
    /// The number of snapshots since the log last reached half the limit.
    in_a_row: usize,
    /// The maximum of `in_a_row` so far.
    most: usize,
}

/// The commands that a service has received since its last snapshot or restart. Other entries are not its fault.
#[derive(Clone, Copy, Default)]
struct Backlog {
    commands: usize,
    /// Their size. A command counts as at most the limit, so that no single one makes the log too long.
    bytes: usize,
    /// The server's running time when the log became too long.
    too_long_since: Option<Duration>,
}

/// A server's snapshots, compared with the log that they have freed.
#[derive(Clone, Copy, Default)]
struct Work {
    /// The snapshots taken while the whole log was applied. A service that is catching up finds the limit exceeded
    /// after every entry, through no fault of its own.
    snapshots: usize,
    /// The sum of the limits at these snapshots.
    limits: usize,
    /// The bytes by which the log has shrunk.
    freed: usize,
}

impl Snapshots {
    pub(super) fn new(context: &Context, limit: Option<usize>) -> Snapshots {
        let servers = RefCell::new(vec![Counted::default(); context.nodes().servers]);
        Snapshots { context: context.clone(), limit, servers, delivered: Cell::default() }
    }

    /// Records that a server's service is starting with this limit.
    pub(super) fn started(&self, server: ServerId, limit: Option<usize>) {
        let counted = &mut self.servers.borrow_mut()[server];
        (counted.limit, counted.last_applied, counted.backlog) = (limit, counted.covered, Backlog::default());
    }

    /// Records a message on a server's apply channel, and checks that no snapshot is overdue.
    pub(super) fn applied(&self, server: ServerId, message: &ApplyMsg) {
        self.check_not_overdue(server);
        let counted = &mut self.servers.borrow_mut()[server];
        match message {
            // An installed snapshot is saved in the same way as a local one, but is not counted.
            ApplyMsg::Snapshot { index, .. } => {
                (counted.last_applied, counted.in_a_row, counted.backlog) = (*index, 0, Backlog::default());
            }
            ApplyMsg::Command { index, command } => {
                counted.last_applied = *index;
                let (last, bytes) = self.delivered.get();
                if *index > last {
                    self.delivered.set((*index, bytes + command.0.len().max(1)));
                }
                let Some(limit) = counted.limit else { return };
                let backlog = &mut counted.backlog;
                backlog.commands += 1;
                backlog.bytes += command.0.len().min(limit);
                if backlog.bytes.min(counted.log_bytes) > LOG_FACTOR_MAX * limit {
                    backlog.too_long_since.get_or_insert_with(|| self.running_time(server));
                }
            }
        }
    }

    pub(super) fn last_applied(&self, server: ServerId) -> Index {
        self.servers.borrow()[server].last_applied
    }

    /// The size of all commands that services have received, counting each index once.
    pub(crate) fn delivered_bytes(&self) -> usize {
        self.delivered.get().1
    }

    /// True if the server has a limit, but no snapshot that covers more than `index`.
    pub(crate) fn lacks(&self, server: ServerId, index: Index) -> bool {
        let Counted { limit, covered, .. } = self.servers.borrow()[server];
        limit.is_some() && covered <= index
    }

    /// The rule that a server has broken if it takes no snapshot, although the commands up to `last` would make any log
    /// too long.
    pub(crate) fn missing(&self, server: ServerId, last: Index) -> Violation {
        let Counted { limit, last_applied, log_bytes, .. } = self.servers.borrow()[server];
        let limit = limit.unwrap_or(0);
        let violation = if log_bytes > LOG_FACTOR_MAX * limit && last_applied >= last {
            Violation::new(
                rule::SNAPSHOT_AT_LIMIT,
                format!("at most {LOG_FACTOR_MAX} times the limit of {limit} bytes"),
                format!(
                    "log size too large: S{server} has {log_bytes} bytes of log on disk, and takes no snapshot"
                ),
            )
        } else if last_applied < last {
            Violation::new(
                rule::COMMAND_APPLIED_EVERYWHERE,
                format!("S{server} applies entry {last}"),
                format!(
                    "S{server} has applied entries only up to {last_applied}, but entry {last} is committed"
                ),
            )
        } else {
            Violation::new(
                rule::STORED_IS_KEPT,
                format!("S{server}'s disk has the entries up to {last}, or a snapshot that covers them"),
                format!(
                    "S{server} has applied entries up to {last}, but has only {log_bytes} bytes of log on disk, and no \
                     new snapshot.\nThis test needs a Raft that saves its log, because `log_bytes()` reads the disk."
                ),
            )
        };
        self.context.about(violation.rule, [server]);
        violation
    }

    fn running_time(&self, server: ServerId) -> Duration {
        self.context.world().running_time(self.context.nodes().of(server))
    }

    fn check_not_overdue(&self, server: ServerId) {
        let Counted { limit, backlog, log_bytes, .. } = self.servers.borrow()[server];
        if let (Some(limit), Some(since)) = (limit, backlog.too_long_since)
            && self.running_time(server) - since > SNAPSHOT_WITHIN
        {
            self.context.end_run(Violation::new(
                self.context.about(rule::SNAPSHOT_AT_LIMIT, [server]),
                format!("at most {LOG_FACTOR_MAX} times the limit of {limit} bytes"),
                format!(
                    "log size too large: S{server} has {log_bytes} bytes of log on disk.\nIts service has received {} \
                     commands without taking a snapshot, and the log has been too large for more than {} s.",
                    backlog.commands,
                    SNAPSHOT_WITHIN.as_secs()
                ),
            ));
        }
    }

    pub(super) fn check_none_overdue(&self) {
        let up = self.context.nodes().all().enumerate().filter(|(_, node)| self.context.world().is_up(*node));
        up.for_each(|(server, _)| self.check_not_overdue(server));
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
                self.context.about(rule::SNAPSHOT_AT_LIMIT, [server]),
                format_args!("at most {LOG_FACTOR_MAX} times the limit of {limit} bytes"),
                bytes <= LOG_FACTOR_MAX * limit
                    || bytes <= LOG_FACTOR_MAX * limit + oversized_bytes(disk, limit),
                format_args!("log size too large: S{server} has {bytes} bytes of log on disk"),
            );
        }
    }

    pub(super) fn check_needed(&self) {
        let limit = self.limit.unwrap_or(0);
        for (server, counted) in self.servers.borrow().iter().enumerate() {
            self.context.expect(
                self.context.about(rule::SNAPSHOT_NOT_BEFORE_LIMIT, [server]),
                format_args!("S{server} takes a snapshot only when `log_bytes()` reaches the limit of {limit}"),
                counted.most < NEEDLESS_MAX,
                format_args!(
                    "too many snapshots: S{server} took {} in a row while its log stayed below half the limit",
                    counted.most
                ),
            );
            let Work { snapshots, limits, freed } = counted.work;
            self.context.expect(
                self.context.about(rule::SNAPSHOT_FREES_LOG, [server]),
                format_args!("S{server}'s snapshots free at least 1/{FREED_DIVISOR} of the limit on average"),
                snapshots < NEEDLESS_MAX || freed >= limits / FREED_DIVISOR,
                format_args!(
                    "snapshots free too little: S{server} took {snapshots}, which freed {} bytes of log each, at a \
                     limit of {limit}",
                    freed / snapshots.max(1)
                ),
            );
        }
    }

    pub(super) fn check_none_without_limit(&self) {
        for (server, disk) in self.disks().filter(|_| self.limit.is_none()) {
            let bytes = disk.read_blob().len();
            self.context.expect(
                self.context.about(rule::NO_SNAPSHOT_WITHOUT_LIMIT, [server]),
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

/// The total size of the commands on `disk` that exceed `limit`. After a restart, such a command stays in the log until
/// the next write commits.
fn oversized_bytes(disk: Disk, limit: usize) -> usize {
    let log = Storage::new(disk).load().log;
    log.iter().map(|entry| entry.command.0.len()).filter(|&bytes| bytes > limit).sum()
}

impl Observer for Snapshots {
    fn observe(&self, event: &Event<'_>) {
        let What::Saved { node, body, blob, .. } = event.what else { return };
        let Some(server) = self.context.nodes().server_on(*node) else { return };
        let counted = &mut self.servers.borrow_mut()[server];
        let before = counted.log_bytes;
        counted.log_bytes = Disk::simulated(*node).bytes_without_blob();
        // Saving the same snapshot again is a different cost, which the Raft checks measure.
        let state = body.as_any().downcast_ref::<SavedState>();
        let covered = state.map(|state| state.last_included.index);
        // An installed snapshot comes from another server's service, so the bound is that of the whole cluster.
        if let Some(covered) = covered.filter(|&covered| blob.is_some() && covered > self.delivered.get().0) {
            self.context.reject_event(rule::SNAPSHOT_COVERS_RECEIVED, |event| {
                matches!(event.deed, labtrace::EventKind::Saved(_))
            });
            self.context.fail(
                rule::SNAPSHOT_COVERS_RECEIVED,
                "the snapshot's index is that of the last entry that the service has applied",
                format_args!(
                    "S{server} saved a snapshot up to entry {covered}, but no service had received more \
                     than entry {}",
                    self.delivered.get().0
                ),
            );
        }
        let is_new =
            covered.is_none_or(|covered| std::mem::replace(&mut counted.covered, covered) != covered);
        let limit = counted.limit.unwrap_or(0);
        counted.work.freed += before.saturating_sub(counted.log_bytes);
        if blob.is_some() && is_new {
            counted.backlog = Backlog::default();
            if state.is_some_and(|state| counted.covered + state.log.len() <= counted.last_applied) {
                counted.work.snapshots += 1;
                counted.work.limits += limit;
            }
        }
        if before.max(counted.log_bytes) >= limit / 2 {
            counted.in_a_row = 0;
        } else if blob.is_some() && is_new {
            counted.in_a_row += 1;
            counted.most = counted.most.max(counted.in_a_row);
        }
    }
}
