//! RPCs between the servers of a cluster, over TCP.
//!
//! `connection.rs` implements framing, `peer.rs` the caller, and `listener.rs` the callee. A connection carries one
//! call at a time and is then reused. A slow call therefore never delays other calls, and the thread that reads a
//! request can also run its handler. `deadline.rs` limits how long a call takes, `pause.rs` pauses the clock during a
//! large one, and `evidence.rs` stops a server that has lost state.

mod connection;
mod deadline;
mod evidence;
mod listener;
mod pause;
mod peer;
mod secret;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use labkv::{GetArgs, PutAppendArgs};
use labloopback::Guard;
use labraft::{AppendEntriesArgs, AppendEntriesReply, Index, RequestVoteArgs};
use labrpc::codec::decode_foreign;
use labrpc::{ClockStop, Request};
use parking_lot::{Mutex, const_mutex};

use self::connection::Greeting;
use crate::disk::Durable;
use crate::service::optional_ops::TRY_SWAP;
use crate::service::size_limit::RESERVE;

pub(crate) use self::deadline::is_timeout;
pub(crate) use self::evidence::INTRODUCTION;
pub(crate) use self::listener::listen;
pub(crate) use self::peer::{Loopback, Remote, ask_peers, introduce, limit_idle_connections};
pub(crate) use self::secret::Secret;

/// The protocol version. Servers with different versions do not communicate.
const VERSION: u32 = 2;

/// The requests of clients.
const CLIENT_KINDS: [&str; 4] = [GetArgs::KIND, PutAppendArgs::KIND, TRY_SWAP, RESERVE];

/// Counts the requests that this process may have sent as leader. It is global, like the clock. Its lock is held
/// while clock stops are enabled or disabled.
static LED: Mutex<u64> = const_mutex(0);

/// The process has one clock. Tests that pause it hold this lock.
#[cfg(test)]
static CLOCK: Mutex<()> = const_mutex(());

/// The state shared by a server's connections to its peers.
pub(crate) struct Network {
    pub(crate) cluster: String,
    pub(crate) me: usize,
    secret: Option<Secret>,
    /// Without a secret, this keeps other users out.
    guard: Option<Guard>,
    /// The peers from which this server is partitioned.
    pub(crate) cut: Mutex<BTreeSet<usize>>,
    /// The highest commit index announced by any leader, including this server.
    pub(crate) commit: AtomicUsize,
    /// Outgoing messages wait on this, because they must not reveal state that a crash could undo.
    pub(crate) durable: Durable,
    /// True while clients' requests go unanswered, so that they try another server.
    pub(crate) is_closed_to_clients: AtomicBool,
}

impl Network {
    /// The network of a process that has no partitions and no saves to wait for.
    pub(crate) fn new(cluster: &str, me: usize, secret: Option<Secret>) -> Network {
        Network {
            cluster: cluster.into(),
            me,
            guard: if secret.is_none() { Guard::new() } else { None },
            secret,
            cut: Mutex::default(),
            commit: AtomicUsize::new(0),
            durable: Durable::at_once(),
            is_closed_to_clients: AtomicBool::new(false),
        }
    }

    /// Stops or resumes handling the requests of clients.
    pub(crate) fn turn_clients_away(&self, is_closed: bool) {
        self.is_closed_to_clients.store(is_closed, Ordering::Relaxed);
    }

    /// True if a request of this kind must not be handled now.
    fn turns_away(&self, kind: &str) -> bool {
        self.is_closed_to_clients.load(Ordering::Relaxed) && CLIENT_KINDS.contains(&kind)
    }

    fn greeting(&self, to: usize) -> Greeting {
        Greeting { version: VERSION, cluster: self.cluster.clone(), from: self.me, to }
    }

    /// Returns true if this server is partitioned from `peer`.
    fn is_cut(&self, peer: usize) -> bool {
        self.cut.lock().contains(&peer)
    }

    /// Waits until this server may send a request, which is normally when everything that it has saved is durable.
    /// Also records the commit index that the request announces.
    ///
    /// A leader may write new entries to its disk while it replicates them (Raft thesis, 10.2.1), which saves a sync's
    /// worth of latency. If it crashes and loses them, it never leads in that term again, so it cannot create different
    /// ones. Its term must therefore be durable, and so must the entries that it announces as committed.
    fn wait_to_send(&self, kind: &str, request: &[u8]) {
        const DECODED_BYTES_MAX: usize = 16 << 10;
        let append = append_entries(kind, request, DECODED_BYTES_MAX);
        if let Some(args) = &append {
            self.commit.fetch_max(args.leader_commit, Ordering::Relaxed);
        }
        if !append.is_some_and(|args| self.durable.includes(args.term, args.leader_commit)) {
            self.durable.wait();
        }
    }

    /// Learns the commit index from a heartbeat.
    fn observe(&self, kind: &str, request: &[u8]) {
        if let Some(heartbeat) = heartbeat(kind, request) {
            self.commit.fetch_max(heartbeat.leader_commit, Ordering::Relaxed);
        }
    }

    /// Records that this server is sending a request. A vote request implies that it is not leader. A client request
    /// implies nothing, because followers also have clients. Any other request may come from a leader.
    fn speaks(kind: &str) {
        if kind != RequestVoteArgs::KIND && !CLIENT_KINDS.contains(&kind) {
            let mut led = LED.lock();
            *led += 1;
            ClockStop::allow(false);
        }
    }

    /// The number of requests that this server may have sent as leader.
    fn led() -> u64 {
        *LED.lock()
    }

    /// Records that this server has replied to a request. If the request was a heartbeat for the current term, the
    /// server is a follower, unless it has sent a request as leader since the heartbeat arrived. `led` is the number
    /// of such requests when the heartbeat arrived.
    fn answers(kind: &str, request: &[u8], reply: &[u8], led: u64) {
        let reply = || decode_foreign::<AppendEntriesReply>(reply).ok();
        if heartbeat(kind, request).is_some_and(|args| reply().is_some_and(|reply| reply.term == args.term)) {
            let now = LED.lock();
            if *now == led {
                ClockStop::allow(true);
            }
        }
    }

    /// Returns the highest commit index that this server has sent or received.
    pub(crate) fn commit(&self) -> Index {
        self.commit.load(Ordering::Relaxed)
    }
}

/// Decodes a heartbeat.
fn heartbeat(kind: &str, request: &[u8]) -> Option<AppendEntriesArgs> {
    const HEARTBEAT_BYTES_MAX: usize = 64;
    append_entries(kind, request, HEARTBEAT_BYTES_MAX)
}

/// Decodes an AppendEntries of at most `limit` bytes. Larger ones are skipped because decoding them is too expensive.
fn append_entries(kind: &str, request: &[u8], limit: usize) -> Option<AppendEntriesArgs> {
    (kind == AppendEntriesArgs::KIND && request.len() <= limit).then(|| decode_foreign(request).ok())?
}
