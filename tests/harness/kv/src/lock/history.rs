//! The history of lock operations, and the checks that run against it.
//!
//! The checks cover only what the contract promises. A thread can stall between reading the clock and returning, so a
//! call is compared only with calls that completed before it was invoked, never with concurrent ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use harness_core::rule::{self, Rule};
use harness_core::{Context, Details, Timeline, Violation};
use labkv::Token;
use labrpc::NodeId;
use labtrace::{Line, in_columns};
use parking_lot::Mutex;

/// The number of lines that a report shows.
const LINES: usize = 14;

/// The history, which all nodes share.
#[derive(Clone)]
pub(super) struct LockHistory {
    context: Context,
    entries: Arc<Mutex<State>>,
}

struct State {
    lease: Duration,
    programs: Vec<Entry>,
    /// Which client acquired each token, and when.
    tokens: BTreeMap<Token, (usize, Duration)>,
    /// What each `acquire` read before it returned its token. Empty unless the run is recorded.
    waits: BTreeMap<Token, String>,
    /// When the lock last changed hands or was released.
    changed: Duration,
    /// The times at which clients became unresponsive.
    faults: Vec<Duration>,
    /// The clients' actions, each with the position of its event in the trace.
    lines: Vec<(usize, Line)>,
}

#[derive(Clone, Copy)]
struct Entry {
    phase: Phase,
    /// True if the client is down, paused, or disconnected from the store.
    is_silent: bool,
}

/// A client's state with respect to the lock, and when it entered that state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Rests { since: Duration },
    Waits { since: Duration },
    Holds { token: Token },
    Releases { since: Duration },
}

/// The state at the time a client invoked a lock method.
#[derive(Clone, Copy)]
pub(super) struct Before {
    phase: Phase,
    /// The highest token that any `acquire` call has returned.
    highest: Option<Token>,
}

impl LockHistory {
    pub(super) fn new(context: &Context, programs: usize, lease: Duration) -> LockHistory {
        let since = context.world().now();
        let program = Entry { phase: Phase::Rests { since }, is_silent: false };
        let entries = State {
            lease,
            programs: vec![program; programs],
            tokens: BTreeMap::new(),
            waits: BTreeMap::new(),
            changed: since,
            faults: Vec::new(),
            lines: Vec::new(),
        };
        LockHistory { context: context.clone(), entries: Arc::new(Mutex::new(entries)) }
    }

    /// Records a client's action, for traces and reports.
    pub(super) fn note(&self, node: NodeId, program: usize, what: impl Into<String>) {
        let what = what.into();
        self.record(program, what.clone(), || self.context.world().note_of(node, &what));
    }

    /// Runs `happen` and records its event for reports. The simulator already adds the event to the trace.
    pub(super) fn record(&self, program: usize, what: impl Into<String>, happen: impl FnOnce()) {
        let place = self.context.trace().lock().trace().events.len();
        happen();
        let (at, who, end) = (self.context.world().now(), format!("C{program}"), String::new());
        let line = Line { at, who, what: what.into(), end, is_marked: false };
        self.entries.lock().lines.push((place, line));
    }

    /// Fails the run and shows the clients' most recent actions.
    pub(super) fn fail(&self, rule: Rule, expected: impl Into<String>, seen: impl Into<String>) -> ! {
        let mut last = self.entries.lock().lines.clone();
        last.drain(..last.len().saturating_sub(LINES));
        let is_recorded = self.context.world().is_recording();
        let told = last.iter().filter(|_| is_recorded).map(|(place, line)| (*place, line.without_time()));
        let told = told.collect();
        let lines: Vec<Line> = last.into_iter().map(|(_, line)| line).collect();
        let timeline = Timeline { title: None, lines: in_columns(&lines), told };
        let violation = Violation::new(rule, expected.into(), seen.into());
        self.context.end_run(violation.with(Details { timeline, ..Details::default() }))
    }

    /// Returns the current state, just before a client invokes a lock method.
    pub(super) fn before(&self, program: usize) -> Before {
        let entries = self.entries.lock();
        let highest = entries.tokens.last_key_value().map(|(&token, _)| token);
        Before { phase: entries.programs[program].phase, highest }
    }

    /// Records that a client is about to call `acquire`.
    pub(super) fn acquires(&self, program: usize) -> Before {
        self.enter(program, Phase::Waits { since: self.context.world().now() });
        self.before(program)
    }

    /// Checks the token that `acquire` returned.
    pub(super) fn acquired(&self, program: usize, before: Before, token: Token) {
        let now = self.context.world().now();
        let earlier = self.entries.lock().tokens.get(&token).copied();
        let expected = "a fencing token higher than all previous tokens";
        if let Some((other, at)) = earlier {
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
        let mut entries = self.entries.lock();
        entries.tokens.insert(token, (program, now));
        entries.programs[program].phase = Phase::Holds { token };
        entries.changed = now;
    }

    /// Records what an `acquire` read before it returned `token`.
    pub(super) fn note_wait(&self, token: Token, wait: String) {
        self.entries.lock().waits.insert(token, wait);
    }

    /// The record from `note_wait`, formatted as an extra report line; empty if there is none.
    pub(super) fn wait_before(&self, token: Token) -> String {
        self.entries.lock().waits.get(&token).map(|wait| format!("\n{wait}")).unwrap_or_default()
    }

    /// Records that a client is about to call `release`.
    pub(super) fn releases(&self, program: usize) {
        self.enter(program, Phase::Releases { since: self.context.world().now() });
    }

    /// Records that `release` returned.
    pub(super) fn released(&self, program: usize) {
        let since = self.context.world().now();
        self.entries.lock().changed = since;
        self.enter(program, Phase::Rests { since });
    }

    /// Checks the result of `is_held`.
    pub(super) fn is_held_returned(&self, program: usize, before: Before, is_held: bool) {
        // If the client changed phase during the call, the result may refer to the new phase.
        if !is_held || self.entries.lock().programs[program].phase != before.phase {
            return;
        }
        let expected = format!("C{program}'s `is_held` returns false");
        match (before.phase, before.highest) {
            (Phase::Holds { token }, Some(highest)) if token < highest => {
                let (other, at) = self.entries.lock().tokens[&highest];
                let seen = format!(
                    "C{program}'s `is_held` returned true, but another client holds the lock\nC{program} \
                     has token {}, and C{other} acquired the lock at {:.3} s with token {}.{}",
                    token.0,
                    at.as_secs_f64(),
                    highest.0,
                    self.wait_before(highest)
                );
                // Either client may be at fault.
                let expected = format!("{expected}, or C{other} waits until C{program}'s lease has expired");
                self.fail(rule::HELD_BY_ONE, expected, seen);
            }
            (Phase::Rests { .. }, _) => {
                let seen =
                    format!("C{program}'s `is_held` returned true, but C{program} does not hold the lock");
                self.fail(rule::HELD_BY_ONE, expected, seen);
            }
            _ => {}
        }
    }

    /// Records whether a client is currently unable to acquire or renew the lock.
    pub(super) fn set_unreachable(&self, program: usize, is_silent: bool) {
        let now = self.context.world().now();
        let mut entries = self.entries.lock();
        entries.programs[program].is_silent = is_silent;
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
        self.entries.lock().tokens.last_key_value().map(|(&token, &(program, at))| (program, token, at))
    }

    /// The number of acquisitions so far.
    pub(super) fn holders(&self) -> usize {
        self.entries.lock().tokens.len()
    }

    /// Checks that the lock changes hands within the time limit. The store has been healthy since `healthy`.
    pub(super) fn check_progress(&self, healthy: Duration) {
        let now = self.context.world().now();
        let stuck = self.entries.lock().releasing(healthy, now);
        if let Some((program, waited)) = stuck {
            self.fail(
                rule::RELEASE_RETURNS,
                format!("C{program}'s `release` returns"),
                format!(
                    "a release hangs\nC{program}'s `release` has not returned after {:.1} s, although the \
                     store is healthy",
                    waited.as_secs_f64()
                ),
            );
        }
        let Some(Late { program, waited, is_free, limit }) = self.entries.lock().late(healthy, now) else {
            return;
        };
        let why = if is_free { "no client is using it" } else { "its holder is unresponsive" };
        self.fail(
            rule::LOCK_IS_TAKEN,
            format!("C{program}'s `acquire` returns within {:.1} s", limit.as_secs_f64()),
            format!(
                "no client acquired the lock, although {why}\nC{program} has waited for {:.1} s, and the \
                 store is healthy",
                waited.as_secs_f64()
            ),
        );
    }

    fn enter(&self, program: usize, phase: Phase) {
        self.entries.lock().programs[program].phase = phase;
    }
}

/// A client that has waited too long.
struct Late {
    program: usize,
    waited: Duration,
    /// True if the last holder has released the lock.
    is_free: bool,
    limit: Duration,
}

impl State {
    /// A client whose `release` is taking much longer than a few store operations.
    fn releasing(&self, healthy: Duration, now: Duration) -> Option<(usize, Duration)> {
        let healthy = healthy.max(self.faults.last().copied().unwrap_or_default());
        let mut waits = self.programs.iter().enumerate().filter_map(|(program, entry)| match entry.phase {
            Phase::Releases { since } if !entry.is_silent => {
                Some((program, now.saturating_sub(since.max(healthy))))
            }
            _ => None,
        });
        waits.find(|&(_, waited)| waited > 5 * self.lease)
    }

    /// The client that has waited longest, if it has exceeded the limit.
    ///
    /// A free lock must be acquired within one lease. Each client that recently became unresponsive adds another
    /// lease, since it may have held the lock or been next in line.
    fn late(&self, healthy: Duration, now: Duration) -> Option<Late> {
        let latest = self.tokens.last_key_value().map(|(&token, _)| token);
        let awake = || self.programs.iter().enumerate().filter(|(_, entry)| !entry.is_silent);
        let holds = |phase| match phase {
            Phase::Holds { token } => Some(token) == latest,
            Phase::Releases { .. } => true,
            _ => false,
        };
        if awake().any(|(_, entry)| holds(entry.phase)) {
            return None;
        }
        let waits = awake().filter_map(|(program, entry)| match entry.phase {
            Phase::Waits { since } => Some((since, program)),
            _ => None,
        });
        let (since, program) = waits.min()?;
        let since = since.max(self.changed).max(healthy);
        let is_recent = |&&at: &&Duration| at + 5 * self.lease > since;
        let silent = self.faults.iter().filter(is_recent).count() as u32;
        let (waited, limit) = (now.saturating_sub(since), self.lease * (1 + silent));
        (waited > limit).then_some(Late { program, waited, is_free: silent == 0, limit })
    }
}
