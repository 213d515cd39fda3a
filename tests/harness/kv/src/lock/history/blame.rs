//! Fails a run in which two clients hold the lock, with the rule of the client that has provably broken one.

use std::time::Duration;

use harness_core::Violation;
use harness_core::rule::{self, Rule};
use kv_types::Token;
use labrpc::NodeId;
use labtrace::analysis::LockParty;

use super::{LockHistory, Tenure};
use crate::lock::takeover::Takeover;

/// No correct waiter takes over sooner after a renewal: by the fastest clock, a lease ends after five sixths of its length.
pub(super) fn shortest_wait(lease: Duration) -> Duration {
    lease * 4 / 5
}

/// A holder that had not released the lock, and the client that acquired it next.
struct Overlap {
    holder: Tenure,
    waiter: Tenure,
    /// The waiter's.
    token: Token,
    takeover: Takeover,
    lease: Duration,
}

impl Overlap {
    /// A time before which the holder's last lease had not begun.
    fn renewed(&self) -> Duration {
        self.takeover.renewed.unwrap_or(self.holder.requested)
    }

    fn is_early(&self) -> bool {
        self.waiter.at.saturating_sub(self.renewed()) < shortest_wait(self.lease)
    }
}

impl LockHistory {
    fn overlap(&self, lost: Token) -> Overlap {
        let entries = self.entries.lock();
        let (&token, &waiter) = entries.tokens.range(lost..).nth(1).expect("a higher token was issued");
        let takeover = entries.takeovers.get(&lost).cloned().unwrap_or_default();
        Overlap { holder: entries.tokens[&lost], waiter, token, takeover, lease: entries.lease }
    }

    fn node(&self, tenure: Tenure) -> usize {
        self.node_of(tenure.program).0 as usize
    }

    fn fail_parties(&self, violation: Violation, overlap: Overlap, parties: Vec<LockParty>) -> ! {
        self.context.involve(violation.rule, parties.iter().map(|party| NodeId(party.node() as _)));
        self.end_run(violation, overlap.takeover.calls, parties)
    }

    /// Fails the run because a waiter took over too early. If the rule `tested` is another, the test has not reached its case.
    fn fail_early(&self, tested: Rule, overlap: Overlap) -> ! {
        let [holder, waiter] = [overlap.holder.program, overlap.waiter.program];
        let what = if overlap.takeover.renewed.is_some() { "sent its last write" } else { "requested it" };
        let violation = Violation::new(
            rule::EACH_HOLDER_COUNTS,
            format!("C{waiter} waits until the record has been unchanged for a lease period"),
            format!(
                "the lock was taken over too early\nC{waiter} acquired it with token {}, {:.3} s after C{holder} had {what}. \
                 C{holder} had not released it. The lease is {} s.",
                overlap.token.0,
                overlap.waiter.at.saturating_sub(overlap.renewed()).as_secs_f64(),
                overlap.lease.as_secs_f64()
            ),
        );
        let parties = vec![LockParty::Waiter(self.node(overlap.waiter))];
        if tested == rule::EACH_HOLDER_COUNTS {
            self.fail_parties(violation, overlap, parties)
        }
        self.context.setup(|| self.fail_parties(violation, overlap, parties))
    }

    /// Fails the run because the healthy holder of `lost` has lost the lock, in a case about the rule `tested`.
    pub(in crate::lock) fn fail_takeover(&self, tested: Rule, lost: Token) -> ! {
        let overlap = self.overlap(lost);
        let [holder, waiter] = [overlap.holder.program, overlap.waiter.program];
        let is_about_leases = tested == rule::LOCK_IS_KEPT || tested == rule::EACH_HOLDER_COUNTS;
        if is_about_leases && overlap.is_early() {
            self.fail_early(tested, overlap);
        }
        let facts = format!(
            "C{waiter} acquired it with token {}, {:.3} s after C{holder}, which is healthy and has not released it. The \
             lease is {} s.",
            overlap.token.0,
            overlap.waiter.at.saturating_sub(overlap.holder.at).as_secs_f64(),
            overlap.lease.as_secs_f64()
        );
        let renewer = LockParty::Renewer(self.node(overlap.holder));
        let taker = LockParty::Waiter(self.node(overlap.waiter));
        let silence = overlap.takeover.silence.filter(|&silence| silence >= overlap.lease * 5 / 6);
        let mut rule = tested;
        let mut seen = format!("two clients hold the lock\n{facts}");
        let (expected, parties) = match silence {
            // The case of another rule says which call it rejects.
            _ if !is_about_leases => {
                (format!("C{waiter} waits until C{holder} releases the lock"), Vec::new())
            }
            Some(silence) => {
                rule = rule::LOCK_IS_KEPT;
                seen = format!(
                    "the holder stopped renewing its lease\nC{holder} had sent no write for {:.3} s when it lost the lock. {facts}",
                    silence.as_secs_f64()
                );
                (format!("C{holder} renews its lease until it releases the lock"), vec![renewer])
            }
            None => {
                let expected =
                    format!("C{holder} renews its lease in time, and C{waiter} waits for as long as it does");
                (expected, vec![renewer, taker])
            }
        };
        self.fail_parties(Violation::new(rule, expected, seen), overlap, parties)
    }

    /// Fails the run because the `is_held` that the holder of `lost` invoked at time `at` has returned true, although the
    /// token `highest` had been issued.
    pub(super) fn fail_claim(&self, lost: Token, highest: Token, at: Duration, is_releasing: bool) -> ! {
        let overlap = self.overlap(lost);
        if !is_releasing && overlap.is_early() {
            self.fail_early(rule::HELD_BY_ONE, overlap);
        }
        let holder = overlap.holder.program;
        let Tenure { program: other, at: acquired, .. } = self.entries.lock().tokens[&highest];
        let mut expected = format!("C{holder}'s `is_held` returns false");
        let mut seen = format!(
            "C{holder}'s `is_held` returned true, but another client holds the lock\nC{holder} has token {}, and \
             C{other} acquired the lock at {:.3} s with token {}.",
            lost.0,
            acquired.as_secs_f64(),
            highest.0
        );
        let mut parties = vec![LockParty::Claimant(self.node(overlap.holder))];
        let age = overlap.takeover.renewed.map(|renewed| at.saturating_sub(renewed));
        match age.filter(|&age| age >= overlap.lease * 5 / 6) {
            _ if is_releasing => {
                seen += &format!(" C{holder}'s `release` had been called, but had not returned.")
            }
            Some(age) => {
                let [age, lease] = [age, overlap.lease].map(|time| time.as_secs_f64());
                seen += &format!(
                    " C{holder} had sent its last successful write {age:.3} s ago. The lease is {lease} s."
                );
            }
            None => {
                expected +=
                    &format!(", or C{} waits until C{holder}'s lease has expired", overlap.waiter.program);
                parties.push(LockParty::Waiter(self.node(overlap.waiter)));
            }
        }
        self.fail_parties(Violation::new(rule::HELD_BY_ONE, expected, seen), overlap, parties)
    }
}
