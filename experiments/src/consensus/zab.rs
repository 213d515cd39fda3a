//! ZAB, ZooKeeper's atomic broadcast. Each epoch has three phases: discovery, synchronization and broadcast.
//!
//! Any server may try to lead, and whole histories are sent. ZooKeeper saves those transfers: it elects a server that
//! already has the best history, and usually sends a follower only the difference.

use std::fmt;

use labrpc::sync::Arc;
use labrpc::{Handlers, World, thread};
use serde::{Deserialize, Serialize};

use super::checker::Value;
use super::nemesis;
use super::server::{Answer, Server};
use crate::experiment::{Experiment, Outcome, Settings, View};
use crate::support::requests;

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "zab",
    summary: "Why ZooKeeper synchronizes before it broadcasts",
    parameters: &nemesis::parameters(3, 20),
    designs: &[
        ("no-sync", |world, settings| run(world, settings, Design::NoSync)),
        ("sync", |world, settings| run(world, settings, Design::Sync)),
    ],
    columns: &[("epochs", 1), ("delivered", 1), ("truncated", 1), ("unordered", 2), ("progress %", 0)],
    runs: 100,
    view: View::Trace,
};

#[derive(Clone, Copy, PartialEq)]
enum Design {
    /// The removed rule: only the leader adopts the initial history. A follower joins the epoch with its own.
    NoSync,
    Sync,
}

requests! {
    /// Discovery: asks for the last epoch that a follower has accepted.
    GetEpoch -> Answer<Epoch>;
    /// Discovery. The reply is a promise to ignore older epochs, with the follower's current epoch and its history.
    NewEpoch(u64) -> Answer<Promise>;
    /// Synchronization: an epoch, and its initial history.
    NewLeader(u64, Vec<Value>) -> Answer<()>;
    /// Broadcast: consecutive transactions, and the commit point. The reply is the follower's last counter.
    Propose(Vec<Value>, Value) -> Answer<Ack>;
}

#[derive(Debug, Serialize, Deserialize)]
struct Epoch(u64);

#[derive(Debug, Serialize, Deserialize)]
struct Ack(usize);

#[derive(Serialize, Deserialize)]
struct Promise(u64, Vec<Value>);

impl fmt::Debug for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "promise, epoch {}, history {:?}", self.0, self.1)
    }
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Follower {
    /// The last epoch that this server has promised to follow.
    accepted_epoch: u64,
    /// The last epoch with whose leader it has synchronized.
    current_epoch: u64,
    history: Vec<Value>,
    delivered: usize,
}

impl fmt::Debug for Follower {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?}", self.accepted_epoch, self.history)
    }
}

fn new_epoch(server: &Server<Follower>, NewEpoch(epoch): NewEpoch) -> Option<Promise> {
    server.update(|follower| {
        // Each server accepts an epoch only once, so at most one candidate gets a majority for it.
        (epoch > follower.accepted_epoch).then(|| {
            server.reset_election_timer();
            follower.accepted_epoch = epoch;
            Promise(follower.current_epoch, follower.history.clone())
        })
    })
}

fn new_leader(server: &Server<Follower>, NewLeader(epoch, history): NewLeader, design: Design) -> Option<()> {
    server.update(|follower| {
        if epoch < follower.accepted_epoch {
            return None;
        }
        server.reset_election_timer();
        // A late copy of this request must not erase the transactions that have arrived since.
        if epoch > follower.current_epoch && design == Design::Sync {
            let stale = follower.history.iter().filter(|zxid| history.binary_search(zxid).is_err());
            server.checker.record("truncated", stale.count());
            follower.history = history;
        }
        // The epoch and the history are saved in one write: an epoch without its history could win a later discovery.
        (follower.accepted_epoch, follower.current_epoch) = (epoch, epoch);
        Some(())
    })
}

fn propose(server: &Server<Follower>, Propose(transactions, commit): Propose) -> Option<usize> {
    let Value(epoch, _) = commit;
    let mut delivery = None;
    let counter = server.update(|follower| {
        if (follower.accepted_epoch, follower.current_epoch) != (epoch, epoch) {
            return None;
        }
        server.reset_election_timer();
        let mut counter = follower.history.last().filter(|last| last.0 == epoch).map_or(0, |last| last.1);
        for zxid in transactions {
            if zxid == Value(epoch, counter + 1) {
                follower.history.push(zxid);
                counter += 1;
            }
        }
        while let Some(&zxid) = follower.history.get(follower.delivered).filter(|&&zxid| zxid <= commit) {
            server.checker.decide(server.id, follower.delivered, zxid);
            delivery = Some((follower.delivered, zxid));
            follower.delivered += 1;
        }
        Some(counter)
    });
    if let Some((slot, zxid)) = delivery {
        tracing::info!("slot {slot} = {zxid:?}");
    }
    counter
}

/// Establishes a new epoch, and then broadcasts one transaction in each round until the server accepts a later epoch.
fn lead(server: &Server<Follower>) -> Option<()> {
    tracing::info!("discovery");
    let epochs = server.quorum(GetEpoch, Some(Epoch(server.read().accepted_epoch)))?;
    let epoch = 1 + epochs.into_iter().map(|(_, Epoch(epoch))| epoch).max()?;
    let promises = server.quorum(NewEpoch(epoch), new_epoch(server, NewEpoch(epoch)))?;
    let histories = promises.into_iter().map(|(_, Promise(current, history))| (current, history));
    let (_, history) = histories.max_by_key(|(current, history)| (*current, history.last().copied()))?;

    tracing::info!("synchronization");
    let sync = NewLeader(epoch, history);
    // For each server that has synchronized, the last counter that it has acknowledged.
    let mut acked = vec![None; server.servers()];
    for (peer, ()) in server.quorum(sync.clone(), new_leader(server, sync.clone(), Design::Sync))? {
        acked[peer] = Some(0);
    }

    tracing::info!("broadcast in epoch {epoch}");
    server.checker.record("epoch", 1);
    // The first commit point, with the counter 0, covers exactly the initial history.
    let mut committed = 0;
    for last in 1.. {
        let proposal = |acked: usize| {
            Propose(
                (acked + 1..=last).map(|counter| Value(epoch, counter)).collect(),
                Value(epoch, committed),
            )
        };
        acked[server.id] = Some(propose(server, proposal(last - 1))?);
        // The other servers synchronize while the broadcast goes on.
        let joins = server.call_peers(|peer| acked[peer].is_none().then(|| sync.clone()));
        let replies = server.call_peers(|peer| acked[peer].map(proposal));
        let replies = replies.map(|(peer, reply)| (peer, reply.0.map(|Ack(counter)| counter)));
        let replies = Vec::from_iter(replies.chain(joins.map(|(peer, reply)| (peer, reply.0.map(|()| 0)))));
        for (peer, counter) in replies {
            acked[peer] = acked[peer].max(counter);
        }
        while acked.iter().filter(|&&counter| counter > Some(committed)).count() >= server.majority() {
            committed += 1;
        }
    }
    None
}

fn serve(server: Arc<Server<Follower>>, design: Design) -> Handlers {
    let [candidate, first, second, third] = [(); 4].map(|()| server.clone());
    thread::spawn(move || candidate.run_elections(|| lead(&candidate)));
    Handlers::new()
        .with(move |GetEpoch| Answer(Some(Epoch(server.read().accepted_epoch))))
        .with(move |request: NewEpoch| Answer(new_epoch(&first, request)))
        .with(move |request: NewLeader| Answer(new_leader(&second, request, design)))
        .with(move |request: Propose| Answer(propose(&third, request).map(Ack)))
}

fn run(world: &World, settings: &Settings, design: Design) -> Outcome {
    let checker = nemesis::run(world, settings, move |server| serve(server, design));
    let delivered = checker.decisions().len();
    let progress = nemesis::progress(world, &checker, delivered);
    let [epochs, truncated] = ["epoch", "truncated"].map(|kind| checker.count(kind, world.now()));
    let cells = vec![epochs, delivered as f64, truncated, checker.out_of_order() as f64, progress];
    Outcome { cells, series: Vec::new() }
}
