//! Suspensions: suspend one message or thread, complete a change, and resume.
//!
//! The suspended work then acts on a state that has gone. The usual checks judge safety and progress. The cases rotate
//! with the seed, so that any 20 consecutive seeds include all of them.
//!
//! `cases.rs` lists the cases. `round.rs` runs one, with the two halves in `suspend.rs` and `change.rs`. `unlocks.rs`
//! suspends threads, and `calls.rs` has the clients of lab 2.

mod calls;
mod cases;
mod change;
mod round;
mod suspend;
mod unlocks;

use std::ops::DerefMut;

use harness_core::{Scope, SystemUnderTest};
use labraft::ServerId;
use labrpc::NodeId;

use self::cases::{Case, Features};
use self::round::Round;
use self::unlocks::Unlocks;
use super::Cluster;

/// How often a case is set up, if the elections do not go as planned.
const ATTEMPTS: usize = 3;

/// The kind of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// It changes nothing.
    Read,
    /// It appends an entry.
    Write,
}

/// A lab's operations on one cluster.
pub trait Clients {
    /// The cluster, which has at least three servers.
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster>;

    /// Starts an operation that is meant for `server`. Returns the client's node, if it has one.
    fn begin(&mut self, access: Access, server: ServerId) -> Option<NodeId>;

    /// True once the latest write has completed.
    fn is_done(&mut self) -> bool;

    /// Waits for all operations, and checks that a new one completes. All faults have ended.
    fn finish(&mut self);

    /// The kinds of request that the clients send. A lab that has some suspends those instead of Raft's.
    fn kinds(&self) -> &'static [&'static str] {
        &[]
    }

    /// The name of the lab's reconfiguration, such as "a shard move", if the stage has one.
    fn reconfiguration(&self) -> Option<&'static str> {
        None
    }

    /// Starts a reconfiguration at `leader`, which is isolated. It may remove `follower`.
    fn begin_reconfiguration(&mut self, _leader: ServerId, _follower: ServerId) {}

    /// Completes a reconfiguration, which may remove `follower`. Returns false if it cannot.
    fn reconfigure(&mut self, _leader: ServerId, _follower: ServerId) -> bool {
        false
    }

    /// Returns to the original configuration after either of the above. Nothing is suspended any more.
    fn restore(&mut self) {}
}

/// Re-elects leaders while handlers and Raft's messages from their earlier term are pending. It does nothing if the
/// servers use custom messages.
pub fn re_elections(clients: &mut impl Clients) {
    if let Some(features) = prepare(clients) {
        run(clients, &Case::re_elections(&features), &Unlocks::default());
    }
}

/// Like [`re_elections`], and then pairs each kind of message, and each place where a thread unlocks, with each change.
pub fn suspensions(clients: &mut impl Clients) {
    if let Some(features) = prepare(clients) {
        // The re-elections also reveal most of the places.
        let unlocks = Unlocks::follow(clients.cluster().context());
        run(clients, &Case::re_elections(&features), &unlocks);
        run(clients, &Case::pairs(&features), &unlocks);
    }
}

fn prepare(clients: &mut impl Clients) -> Option<Features> {
    if !clients.cluster().is_readable() {
        return None;
    }
    clients.cluster().recover();
    clients.finish();
    let (kinds, reconfiguration) = (clients.kinds(), clients.reconfiguration());
    let cluster = clients.cluster();
    let has_snapshots = cluster.context().scope() >= Scope::Snapshots && cluster.saved_snapshot(0) > 0;
    Some(Features { servers: cluster.len(), has_snapshots, kinds, reconfiguration })
}

/// Runs this seed's share of `cases`.
fn run(clients: &mut impl Clients, cases: &[Case], unlocks: &Unlocks) {
    let context = clients.cluster().context().clone();
    let count = cases.len().div_ceil(20);
    let first = (context.world().seed() % cases.len() as u64) as usize * count;
    for &case in cases.iter().cycle().skip(first).take(count) {
        if (0..case.attempts()).any(|_| Round::new(clients, case, unlocks).run()) {
            context.probe(case);
        }
    }
}
