//! Single-decree Paxos. Every server is a proposer, an acceptor and a learner, and all propose at about the same time.

use std::fmt;
use std::time::Duration;

use labrpc::sync::Arc;
use labrpc::{Handlers, rng, thread};
use serde::{Deserialize, Serialize};

use crate::consensus::checker::Value;
use crate::consensus::server::{Answer, ROUND, Server};
use crate::support::{Done, ms, requests, shared};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Design {
    RetryAtOnce,
    /// After a failed ballot, a proposer waits for a random time, whose limit doubles with each failure.
    Backoff,
    /// The removed rule: an acceptor accepts a ballot even if it has promised a higher one.
    NoPromise,
}

requests! {
    /// Phase 1.
    pub(super) Prepare(u64) -> Answer<Promise>;
    /// Phase 2.
    pub(super) Accept(u64, Value) -> Answer<()>;
    Decide(Value) -> Done;
}

/// A promise to refuse lower ballots, with the last proposal that the acceptor has accepted.
#[derive(Serialize, Deserialize)]
pub(super) struct Promise(pub(super) Option<(u64, Value)>);

impl fmt::Debug for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("promise")?;
        self.0.map_or(Ok(()), |(ballot, value)| write!(f, ", accepted {value:?} in ballot {ballot}"))
    }
}

/// The limit of a proposer's next wait, if it waits at all.
pub(super) struct Backoff(Option<Duration>);

impl Backoff {
    pub(super) fn new(design: Design) -> Backoff {
        Backoff((design == Design::Backoff).then_some(2 * ROUND))
    }

    pub(super) fn wait(&mut self) {
        if let Some(limit) = self.0 {
            thread::sleep(rng::duration(ms(0)..limit));
            self.0 = Some((2 * limit).min(8 * ROUND));
        }
    }
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Acceptor {
    promised: u64,
    accepted: Option<(u64, Value)>,
}

impl fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.promised)?;
        self.accepted.map_or(Ok(()), |(_, value)| write!(f, " [{value:?}]"))
    }
}

impl Acceptor {
    pub(super) fn prepare(&mut self, ballot: u64) -> Option<Promise> {
        (ballot > self.promised).then(|| {
            self.promised = ballot;
            Promise(self.accepted)
        })
    }

    pub(super) fn accept(&mut self, ballot: u64, value: Value, design: Design) -> Option<()> {
        (ballot >= self.promised || design == Design::NoPromise).then(|| {
            self.promised = self.promised.max(ballot);
            self.accepted = Some((ballot, value));
        })
    }
}

/// Runs one ballot, and returns the chosen value if it succeeds.
fn propose(server: &Server<Acceptor>, design: Design) -> Option<Value> {
    // The server's own promise is saved first, so it never reuses a ballot after a crash.
    let (ballot, own) = server.update(|acceptor| {
        let ballot = server.ballot_above(acceptor.promised);
        (ballot, acceptor.prepare(ballot))
    });
    server.checker.record("ballot", 1);
    let promises = server.quorum(Prepare(ballot), own)?;
    // If any value may have been chosen, it is the one with the highest ballot. Otherwise the proposer is free.
    let highest = promises.into_iter().filter_map(|(_, Promise(accepted))| accepted).max();
    let value = highest.map_or(Value(ballot, 1), |(_, value)| value);
    let own = server.update(|acceptor| acceptor.accept(ballot, value, design));
    server.quorum(Accept(ballot, value), own).map(|_| value)
}

pub(super) fn serve(server: Arc<Server<Acceptor>>, design: Design) -> Handlers {
    // This is not durable. A server that has restarted learns the value again, by running a ballot.
    let has_learned = shared(false);
    let (learner, learned) = (server.clone(), has_learned.clone());
    let learn = move |value| {
        *learned.lock() = true;
        tracing::info!("decided {value:?}");
        learner.checker.decide(learner.id, 0, value);
        Done
    };
    let (proposer, announce) = (server.clone(), learn.clone());
    thread::spawn(move || {
        thread::sleep(rng::duration(ms(0)..ROUND / 2));
        let mut backoff = Backoff::new(design);
        while !*has_learned.lock() {
            if let Some(value) = propose(&proposer, design) {
                announce(value);
                proposer.call_peers(|_| Some(Decide(value))).for_each(drop);
            } else {
                backoff.wait();
            }
        }
    });
    let other = server.clone();
    Handlers::new()
        .with(move |Prepare(ballot)| Answer(server.update(|acceptor| acceptor.prepare(ballot))))
        .with(move |Accept(ballot, value)| {
            Answer(other.update(|acceptor| acceptor.accept(ballot, value, design)))
        })
        .with(move |Decide(value)| learn(value))
}
