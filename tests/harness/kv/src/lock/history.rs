//! The history of lock operations, and the checks that run against it.
//!
//! The checks cover only what the contract promises. A thread can stall between reading the clock and returning, so a
//! call is compared only with calls that completed before it was invoked, never with concurrent ones.

mod blame;
mod progress;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug, Formatter};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use harness_core::rule::{self, Rule};
use harness_core::{Context, Violation};
use kv_types::Token;
use labrpc::NodeId;
use labtrace::analysis::{LockParty, Witness};
use labtrace::{LockEvent, LockStep, micros};
use parking_lot::Mutex;

use super::takeover::Takeover;
use crate::cluster::RequestLog;

/// The history, which all nodes share.
#[derive(Clone)]
pub(super) struct LockHistory {
    pub(super) context: Context,
    entries: Arc<Mutex<State>>,
}

struct State {
    lease: Duration,
    programs: Vec<Entry>,
    /// True if every client polls `is_held`. This also enables the checks of takeovers, which the checkpoints of the
    /// first tasks make for themselves.
    is_observed: bool,
    tokens: BTreeMap<Token, Tenure>,
    /// The last call of `is_held` that returned true during an `acquire`: its client, and when it was invoked.
    claim: Option<(usize, Duration)>,
    lapses: Vec<Lapse>,
    /// The nodes that have used or guarded this lock. A run may have a second one.
    nodes: BTreeSet<NodeId>,
    /// By the token of a holder that had not released the lock.
    takeovers: BTreeMap<Token, Takeover>,
    /// When the lock last changed hands or was released.
    changed: Duration,
    /// The times at which clients became unresponsive.
    faults: Vec<Duration>,
}

/// One client's time as the holder of the lock.
#[derive(Clone, Copy)]
struct Tenure {
    program: usize,
    /// When `acquire` was invoked. The lease cannot have started earlier.
    requested: Duration,
    /// The ID of its first call to the store.
    first_call: u64,
    /// When `acquire` returned.
    at: Duration,
    /// When `is_held` last returned true.
    confirmed: Option<Duration>,
    /// True once the client has called `release`, or `acquire` again.
    is_given_up: bool,
    has_lapsed: bool,
}

/// A healthy client's loss of the lock. It is a violation if the store has been healthy too, ever since `since`.
struct Lapse {
    token: Token,
    since: Duration,
    /// How the holder's `is_held` has denied it; `None` if another client has taken the lock over.
    denial: Option<String>,
}

/// What a client is doing with the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Activity {
    Acquiring,
    Holding,
    Releasing,
}

#[derive(Clone, Copy)]
struct Entry {
    phase: Phase,
    /// The number of its calls to `acquire`.
    acquires: u64,
    /// When one of its faults last began or ended.
    disturbed: Duration,
    /// True if the client is down, paused, or disconnected from the store.
    is_silent: bool,
}

/// A client's state with respect to the lock, and when it entered that state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Rests { since: Duration },
    Waits { since: Duration },
    Holds { token: Token },
    Releases { since: Duration, token: Option<Token> },
}

/// The state at the time a client invoked a lock method.
#[derive(Clone, Copy)]
pub(super) struct Before {
    at: Duration,
    next_call: u64,
    phase: Phase,
    acquires: u64,
    claim: Option<(usize, Duration)>,
    /// The highest token that any `acquire` call has returned.
    highest: Option<Token>,
}

/// A fact whose `Debug` is its text, without quotes.
struct Remark(String);

impl Debug for Remark {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl LockHistory {
    pub(super) fn new(context: &Context, programs: usize, lease: Duration) -> LockHistory {
        let since = context.world().now();
        let program =
            Entry { phase: Phase::Rests { since }, acquires: 0, disturbed: Duration::ZERO, is_silent: false };
        let entries = State {
            lease,
            programs: vec![program; programs],
            is_observed: false,
            tokens: BTreeMap::new(),
            claim: None,
            lapses: Vec::new(),
            nodes: BTreeSet::new(),
            takeovers: BTreeMap::new(),
            changed: since,
            faults: Vec::new(),
        };
        LockHistory { context: context.clone(), entries: Arc::new(Mutex::new(entries)) }
    }

    /// Records that every client polls `is_held` from now on.
    pub(super) fn set_observed(&self) {
        self.entries.lock().is_observed = true;
    }

    pub(super) fn is_observed(&self) -> bool {
        self.entries.lock().is_observed
    }

    /// Records an action for traces and reports, but not in the trace hash.
    pub(super) fn remark(&self, node: NodeId, what: impl Into<String>) {
        self.entries.lock().nodes.insert(node);
        self.context.world().note_fact(node, || Remark(what.into()));
    }

    /// Records a step of a client for the page, which shows the holders.
    pub(super) fn record(&self, program: usize, resource: NodeId, step: LockStep, token: Option<Token>) {
        if self.context.world().is_recording() {
            self.context.trace().lock().lock_event(LockEvent {
                at_us: micros(self.context.world().now()),
                node: self.node_of(program).0 as usize,
                resource: resource.0 as usize,
                step,
                token: token.map(|token| token.0.to_string()),
            });
        }
    }

    /// Fails the run. Its report shows the clients' most recent actions.
    pub(super) fn fail(&self, rule: Rule, expected: impl Into<String>, seen: impl Into<String>) -> ! {
        self.end_run(Violation::new(rule, expected.into(), seen.into()), Vec::new(), Vec::new())
    }

    /// See [`Witness::Lock`].
    fn end_run(&self, violation: Violation, calls: Vec<u64>, parties: Vec<LockParty>) -> ! {
        let nodes = self.entries.lock().nodes.iter().map(|node| node.0 as usize).collect();
        self.context.end_run(violation.about(Witness::Lock { nodes, calls, parties }))
    }

    /// Returns the current state, just before a client invokes a lock method.
    pub(super) fn before(&self, program: usize) -> Before {
        let entries = self.entries.lock();
        let highest = entries.tokens.last_key_value().map(|(&token, _)| token);
        let Entry { phase, acquires, .. } = entries.programs[program];
        let next_call = self.context.world().calls_made() + 1;
        Before { at: self.context.world().now(), next_call, phase, acquires, claim: entries.claim, highest }
    }

    /// Records that a client is about to call `acquire`.
    pub(super) fn acquires(&self, program: usize) -> Before {
        if self.give_up(program).is_some() {
            self.context.probe("acquire after a lost lock, without a release");
        }
        self.entries.lock().programs[program].acquires += 1;
        self.entries.lock().nodes.insert(self.node_of(program));
        self.enter(program, Phase::Waits { since: self.context.world().now() });
        self.before(program)
    }

    /// Checks the token that `acquire` returned for the lock `name`.
    pub(super) fn acquired(
        &self,
        program: usize,
        before: Before,
        token: Token,
        name: &str,
        calls: &RequestLog,
    ) {
        let now = self.context.world().now();
        let earlier = self.entries.lock().tokens.get(&token).copied();
        let expected = "a fencing token higher than all previous tokens";
        if let Some(Tenure { program: other, at, .. }) = earlier {
            let seen = format!(
                "two holders have the same token\nC{program}'s `acquire` returned {}, which C{other} \
                 received at {:.3} s",
                token.0,
                at.as_secs_f64()
            );
            self.fail(rule::TOKENS_GROW, expected, seen);
        }
        if let Some(highest) = before.highest.filter(|&highest| token < highest) {
            let seen = format!(
                "a token is too low\nC{program}'s `acquire` returned {}, but token {} had been issued \
                 before the call",
                token.0, highest.0
            );
            self.fail(rule::TOKENS_GROW, expected, seen);
        }
        let (requested, mut entries) = (before.at, self.entries.lock());
        let previous = entries.tokens.last_key_value().filter(|(latest, _)| **latest < token);
        let previous = previous.map(|(&token, &tenure)| (token, tenure));
        let first_call = before.next_call;
        if let Some((lost, tenure)) = previous.filter(|(_, tenure)| !tenure.is_given_up) {
            let holder = calls.of_client(self.node_of(tenure.program), tenure.first_call..u64::MAX);
            let waiter = calls.of_client(self.node_of(program), first_call..u64::MAX);
            entries.takeovers.insert(lost, Takeover::of(name, &holder, &waiter));
        }
        let previous = previous.filter(|_| entries.is_observed);
        let tenure = Tenure {
            program,
            requested,
            first_call,
            at: now,
            confirmed: None,
            is_given_up: false,
            has_lapsed: false,
        };
        entries.tokens.insert(token, tenure);
        entries.programs[program].phase = Phase::Holds { token };
        entries.changed = now;
        if entries.tokens.len() == 257 {
            self.context.probe("more than 256 acquisitions");
        }
        drop(entries);
        match previous {
            Some((lost, tenure)) if !tenure.is_given_up => self.check_takeover(lost, tenure),
            Some((_, tenure)) if tenure.program == program => {
                self.context.probe("same holder twice in a row")
            }
            _ => {}
        }
    }

    /// Checks that a client was entitled to take the lock from the holder of `lost`, which has not released it.
    fn check_takeover(&self, lost: Token, tenure: Tenure) {
        self.context.probe("takeover");
        let lease = self.entries.lock().lease;
        if self.context.world().now() - tenure.requested < blame::shortest_wait(lease) {
            self.fail_takeover(rule::EACH_HOLDER_COUNTS, lost);
        }
        self.entries.lock().note_lapse(lost, None);
    }

    /// Ends a client's tenure, if it has one, and returns its token.
    fn give_up(&self, program: usize) -> Option<Token> {
        let mut entries = self.entries.lock();
        let Phase::Holds { token } = entries.programs[program].phase else { return None };
        entries.tokens.entry(token).and_modify(|tenure| tenure.is_given_up = true);
        Some(token)
    }

    /// Records that a client is about to call `release`.
    pub(super) fn releases(&self, program: usize) {
        let token = self.give_up(program);
        if token < self.latest().map(|(_, latest, _)| latest) {
            self.context.probe("release of a lost lock");
        }
        self.enter(program, Phase::Releases { since: self.context.world().now(), token });
    }

    /// Records that `release` returned.
    pub(super) fn released(&self, program: usize) {
        let since = self.context.world().now();
        self.entries.lock().changed = since;
        self.enter(program, Phase::Rests { since });
    }

    /// Checks the result of `is_held`.
    pub(super) fn is_held_returned(&self, program: usize, before: Before, is_held: bool) {
        let (now, mut entries) = (self.context.world().now(), self.entries.lock());
        let entry = entries.programs[program];
        // If the client called `acquire` during the call, the result may refer to the new acquisition.
        if entry.acquires != before.acquires {
            return;
        }
        match before.phase {
            Phase::Waits { .. } if is_held => entries.claim = Some((program, before.at)),
            Phase::Holds { token } if entry.phase == before.phase => entries.note_result(token, is_held, now),
            Phase::Releases { token: Some(token), .. } if Some(token) < before.highest => {
                self.context.probe("is_held during a release, after the next acquisition");
            }
            _ => {}
        }
        drop(entries);
        if is_held {
            self.check_exclusive(program, before);
        }
    }

    /// Checks that no other client can have held the lock during a call of `is_held` that returned true.
    fn check_exclusive(&self, program: usize, before: Before) {
        let (token, is_releasing) = match before.phase {
            Phase::Holds { token } => (token, false),
            Phase::Releases { token: Some(token), .. } => (token, true),
            Phase::Waits { .. } => return,
            Phase::Rests { .. } | Phase::Releases { .. } => {
                let seen =
                    format!("C{program}'s `is_held` returned true, but C{program} does not hold the lock");
                self.fail(rule::HELD_BY_ONE, format!("C{program}'s `is_held` returns false"), seen);
            }
        };
        if let Some(highest) = before.highest.filter(|&highest| token < highest) {
            self.fail_claim(token, highest, before.at, is_releasing);
        }
        let acquired = self.entries.lock().tokens[&token].at;
        if let Some((other, at)) = before.claim.filter(|&(other, at)| other != program && at > acquired) {
            let seen = format!(
                "`is_held` returned true for two clients\nIt did for C{other} at {:.3} s, during C{other}'s \
                 `acquire`. C{program} had acquired the lock at {:.3} s, and its `is_held` still returns true.",
                at.as_secs_f64(),
                acquired.as_secs_f64()
            );
            self.fail(rule::HELD_BY_ONE, format!("`is_held` returns false for C{other} or C{program}"), seen);
        }
    }

    /// What a client is doing with the lock, if anything.
    pub(super) fn activity(&self, program: usize) -> Option<Activity> {
        match self.entries.lock().programs[program].phase {
            Phase::Rests { .. } => None,
            Phase::Waits { .. } => Some(Activity::Acquiring),
            Phase::Holds { .. } => Some(Activity::Holding),
            Phase::Releases { .. } => Some(Activity::Releasing),
        }
    }

    /// Records whether a client is currently unable to acquire or renew the lock.
    pub(super) fn set_unreachable(&self, program: usize, is_silent: bool) {
        let now = self.context.world().now();
        let mut entries = self.entries.lock();
        entries.programs[program].is_silent = is_silent;
        entries.programs[program].disturbed = now;
        if is_silent {
            entries.faults.push(now);
        }
    }

    /// Records that a client restarted after a crash.
    pub(super) fn restarts(&self, program: usize) {
        self.enter(program, Phase::Rests { since: self.context.world().now() });
        self.set_unreachable(program, false);
    }

    /// The most recent lock holder, its token, and the time of acquisition.
    pub(super) fn latest(&self) -> Option<(usize, Token, Duration)> {
        self.entries.lock().tokens.last_key_value().map(|(&token, tenure)| (tenure.program, token, tenure.at))
    }

    /// The highest token that a client has received.
    pub(super) fn token_of(&self, program: usize) -> Option<Token> {
        self.entries
            .lock()
            .tokens
            .iter()
            .rfind(|(_, tenure)| tenure.program == program)
            .map(|(&token, _)| token)
    }

    /// The number of acquisitions so far.
    pub(super) fn holders(&self) -> usize {
        self.entries.lock().tokens.len()
    }

    fn enter(&self, program: usize, phase: Phase) {
        self.entries.lock().programs[program].phase = phase;
    }
}

impl State {
    /// Records the result of `is_held` for the holder of `token`. It must be true at first, and then at least once per
    /// lease: a slow renewal may make it false for a while.
    fn note_result(&mut self, token: Token, is_held: bool, now: Duration) {
        let Some(tenure) = self.tokens.get_mut(&token) else { return };
        let lease = self.lease.as_secs_f64();
        let what = match tenure.confirmed {
            _ if is_held => return tenure.confirmed = Some(now),
            _ if tenure.has_lapsed => return,
            None => "returned false right after `acquire`".to_owned(),
            Some(at) if now - at > self.lease => format!("has returned false for {lease} s"),
            Some(_) => return,
        };
        self.note_lapse(token, Some(what));
    }

    /// Records the first lapse of the holder of `token`, unless one of its own faults explains it.
    fn note_lapse(&mut self, token: Token, denial: Option<String>) {
        let Some(tenure) = self.tokens.get_mut(&token) else { return };
        let (holder, since) = (self.programs[tenure.program], tenure.requested);
        if !mem::replace(&mut tenure.has_lapsed, true) && !holder.is_silent && holder.disturbed < since {
            self.lapses.push(Lapse { token, since, denial });
        }
    }
}
