//! Multi-Paxos. A leader runs phase 1 once for all open slots, and then phase 2 for one new command in each round.
//!
//! Raft's two restrictions can be added one by one, to measure how much is left for a new leader to recover.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use labrpc::sync::Arc;
use labrpc::{Handlers, World, thread};
use serde::{Deserialize, Serialize};

use super::checker::{NO_OP, Value};
use super::nemesis;
use super::server::{Answer, Server};
use crate::experiment::{Experiment, Outcome, Settings, View};
use crate::support::requests;

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "multi-paxos",
    summary: "What a new leader must recover, compared with Raft",
    parameters: &nemesis::parameters(3, 20),
    designs: &[
        ("any-leader", |world, settings| run(world, settings, ANY_LEADER)),
        ("raft-vote", |world, settings| run(world, settings, RAFT_VOTE)),
        ("raft-vote-no-gaps", |world, settings| run(world, settings, NO_GAPS)),
        ("no-recovery", |world, settings| run(world, settings, Design { recovery: false, ..RAFT_VOTE })),
        ("raft-rules", |world, settings| run(world, settings, Design { recovery: false, ..NO_GAPS })),
    ],
    columns: &[("leaders", 1), ("missing", 2), ("no-ops", 2), ("unordered", 2), ("progress %", 0)],
    runs: 100,
    view: View::Trace,
};

#[derive(Clone, Copy)]
struct Design {
    /// Raft's election restriction: an acceptor refuses a candidate whose newest entry is older than its own.
    raft_vote: bool,
    /// Whether a slot can reach an acceptor before an earlier one. In Raft, it cannot.
    gaps: bool,
    /// The rule to remove: a new leader adopts the values that the other acceptors report.
    recovery: bool,
}

const ANY_LEADER: Design = Design { raft_vote: false, gaps: true, recovery: true };
const RAFT_VOTE: Design = Design { raft_vote: true, ..ANY_LEADER };
const NO_GAPS: Design = Design { gaps: false, ..RAFT_VOTE };

/// The number of rounds between retransmissions of unacknowledged slots.
const RETRANSMIT: usize = 5;

/// The ballot and the value that were last accepted in each slot.
type Slots = BTreeMap<usize, (u64, Value)>;

requests! {
    /// Phase 1: a ballot, the candidate's first open slot, and the ballot and slot of its newest entry.
    Prepare(u64, usize, (u64, usize)) -> Answer<Promise>;
    /// Phase 2: a ballot, values for some slots, and the number of slots that the leader knows to be decided.
    Accept(u64, Vec<(usize, Value)>, usize) -> Answer<()>;
}

#[derive(Serialize, Deserialize)]
struct Promise {
    decided: usize,
    accepted: Slots,
}

impl fmt::Debug for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "promise, {} decided, accepted {:?}", self.decided, self.accepted)
    }
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Acceptor {
    promised: u64,
    accepted: Slots,
    /// The first open slot. All slots before it hold their chosen values.
    decided: usize,
}

impl fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let end = self.accepted.last_key_value().map_or(0, |(slot, _)| slot + 1);
        let show = |slot| self.accepted.get(&slot).map_or("_".into(), |(_, value)| format!("{value:?}"));
        write!(f, "{} [{}]", self.promised, Vec::from_iter((0..end).map(show)).join(", "))
    }
}

impl Acceptor {
    fn newest(&self) -> (u64, usize) {
        self.accepted.iter().map(|(&slot, &(ballot, _))| (ballot, slot)).max().unwrap_or_default()
    }
}

fn prepare(
    server: &Server<Acceptor>,
    Prepare(ballot, open, newest): Prepare,
    design: Design,
) -> Option<Promise> {
    server.update(|acceptor| {
        if ballot <= acceptor.promised {
            return None;
        }
        acceptor.promised = ballot;
        if design.raft_vote && newest < acceptor.newest() {
            return None;
        }
        server.reset_election_timer();
        let accepted = acceptor.accepted.range(open..).map(|(&slot, &entry)| (slot, entry)).collect();
        Some(Promise { decided: acceptor.decided, accepted })
    })
}

fn accept(server: &Server<Acceptor>, Accept(ballot, values, decided): Accept) -> Option<()> {
    server.update(|acceptor| {
        if ballot < acceptor.promised {
            return None;
        }
        server.reset_election_timer();
        acceptor.promised = ballot;
        acceptor.accepted.extend(values.into_iter().map(|(slot, value)| (slot, (ballot, value))));
        // A value from an older ballot may not be the chosen one, so learning stops there, as it does at a gap.
        while acceptor.decided < decided {
            match acceptor.accepted.get(&acceptor.decided) {
                Some(&(known, value)) if known == ballot => {
                    server.checker.decide(server.id, acceptor.decided, value)
                }
                _ => break,
            }
            acceptor.decided += 1;
        }
        Some(())
    })
}

/// Builds a new leader's log: in each slot the value with the highest ballot, or a no-op if there is none.
fn recover<'a>(reports: impl Iterator<Item = &'a Slots>) -> Vec<Value> {
    let mut best = Vec::new();
    for (&slot, &entry) in reports.flatten() {
        best.resize(best.len().max(slot + 1), (0, NO_OP));
        best[slot] = entry.max(best[slot]);
    }
    best.into_iter().map(|(_, value)| value).collect()
}

/// Runs phase 1, and then phase 2 until the server has promised a higher ballot.
fn lead(server: &Server<Acceptor>, design: Design) -> Option<()> {
    let (own, committed) = (server.read(), server.checker.decisions());
    let ballot = server.ballot_above(own.promised);
    let request = Prepare(ballot, own.decided, own.newest());
    let promises = server.quorum(request.clone(), prepare(server, request, design))?;
    let reports = promises.iter().map(|(_, promise)| &promise.accepted).filter(|_| design.recovery);
    let mut log = recover(reports.chain([&own.accepted]));

    let missing = (0..)
        .zip(committed)
        .filter(|(slot, decision)| own.accepted.get(slot).is_none_or(|&(_, value)| value != decision.value))
        .count();
    tracing::info!("leader; {missing} missing");
    server.checker.record("missing", missing);
    server.checker.record("leader", 1);

    // For each server, the slots that it has accepted in this ballot, or had decided before.
    let mut held = vec![BTreeSet::new(); server.servers()];
    for (peer, promise) in &promises {
        held[*peer].extend(0..promise.decided.min(log.len()));
    }
    let mut decided = own.decided;
    for round in 0.. {
        log.push(Value(ballot, round + 1));
        let first = if design.gaps && round % RETRANSMIT != 0 { log.len() - 1 } else { 0 };
        let requests = Vec::from_iter(held.iter().map(|held| {
            let slots = (first..log.len()).filter(|slot| !held.contains(slot));
            Accept(ballot, slots.map(|slot| (slot, log[slot])).collect(), decided)
        }));
        accept(server, requests[server.id].clone())?;
        let replies = server.call_peers(|peer| Some(requests[peer].clone()));
        for peer in replies.filter_map(|(peer, reply)| reply.0.map(|()| peer)).chain([server.id]) {
            held[peer].extend(requests[peer].1.iter().map(|&(slot, _)| slot));
        }
        while held.iter().filter(|held| held.contains(&decided)).count() >= server.majority() {
            decided += 1;
        }
    }
    None
}

fn serve(server: Arc<Server<Acceptor>>, design: Design) -> Handlers {
    let (candidate, other) = (server.clone(), server.clone());
    thread::spawn(move || candidate.run_elections(|| lead(&candidate, design)));
    Handlers::new()
        .with(move |request: Prepare| Answer(prepare(&server, request, design)))
        .with(move |request: Accept| Answer(accept(&other, request)))
}

fn run(world: &World, settings: &Settings, design: Design) -> Outcome {
    let checker = nemesis::run(world, settings, move |server| serve(server, design));
    let progress = nemesis::progress(world, &checker, checker.decisions().len());
    let no_ops = checker.decisions().iter().filter(|decision| decision.value == NO_OP).count();
    let [leaders, missing] = ["leader", "missing"].map(|kind| checker.count(kind, world.now()));
    let cells = vec![leaders, missing, no_ops as f64, checker.out_of_order() as f64, progress];
    Outcome { cells, series: Vec::new() }
}
