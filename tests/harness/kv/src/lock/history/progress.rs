//! The lock's liveness checks, which apply only while the store is healthy.

use std::mem;
use std::time::Duration;

use harness_core::rule;
use labrpc::NodeId;

use super::{LockHistory, Phase, State};

impl LockHistory {
    /// Makes the report on a violation of `rule` show the threads of this program.
    pub(in crate::lock) fn involve(&self, rule: rule::Rule, program: usize) {
        self.context.involve(rule, [self.node_of(program)]);
    }

    pub(super) fn node_of(&self, program: usize) -> NodeId {
        let nodes = self.context.nodes();
        nodes.of(nodes.servers + program)
    }

    /// Checks that a healthy holder keeps the lock, and that the lock changes hands within the time limit. The store
    /// has been healthy since `healthy`. `other_lock` describes a second lock, for the report.
    pub(in crate::lock) fn check_progress(&self, healthy: Duration, other_lock: impl FnOnce() -> String) {
        let now = self.context.world().now();
        let lapses = mem::take(&mut self.entries.lock().lapses);
        if let Some(lapse) = lapses.into_iter().find(|lapse| lapse.since >= healthy) {
            let Some(denial) = lapse.denial else { self.fail_takeover(rule::LOCK_IS_KEPT, lapse.token) };
            let holder = self.entries.lock().tokens[&lapse.token].program;
            self.involve(rule::HOLDER_KNOWS, holder);
            let seen = format!("C{holder} holds the lock, but its `is_held` {denial}");
            self.fail(rule::HOLDER_KNOWS, format!("C{holder}'s `is_held` returns true"), seen);
        }
        let stuck = self.entries.lock().releasing(healthy, now);
        if let Some((program, waited)) = stuck {
            self.involve(rule::RELEASE_RETURNS, program);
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
        self.involve(rule::LOCK_IS_TAKEN, program);
        let last = self.entries.lock().tokens.last_key_value().map(|(_, tenure)| *tenure);
        if let Some(released) = last.filter(|tenure| is_free && tenure.is_given_up) {
            self.context.reject_call(rule::LOCK_IS_TAKEN, self.node_of(released.program), "release");
        }
        self.fail(
            rule::LOCK_IS_TAKEN,
            format!("C{program}'s `acquire` returns within {:.1} s", limit.as_secs_f64()),
            format!(
                "no client acquired the lock, although {why}\nC{program} has waited for {:.1} s, and the \
                 store is healthy{}",
                waited.as_secs_f64(),
                other_lock()
            ),
        );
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
            Phase::Releases { since, .. } if !entry.is_silent => {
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
