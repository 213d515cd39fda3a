//! Scripted cases on the two clocks of a lease: when a waiter starts its timer, and when the holder starts its own.

use std::time::Duration;

use harness_core::cases::swept_delay;
use harness_core::rule;
use kv_types::Token;
use labrpc::{Effect, Kinds, Leg, LinkRule, Links};

use super::{POLL, Program, Programs};

impl Programs<'_> {
    /// Checks that `waiter` does not take over a lock whose record changes only by renewals. The lock must be free, and
    /// stays taken.
    ///
    /// A lock that cannot renew its lease yet has it renewed by the test, provided that its record is the skeleton's.
    pub fn check_renewal_counts(&mut self, holder: usize, waiter: usize) {
        let (lease, token) = (self.lease(), self.acquire(holder));
        let mut swaps = self.swaps_of(holder);
        self.sleep(lease * 2 / 3);
        let id = if self.swaps_of(holder) == swaps { self.holder_in_record(holder, token) } else { None };
        let (mut renewals, mut beats) = (Vec::<Duration>::new(), 0);
        let (waiting, end) = (self.begin_acquire(waiter), self.kv.servers.now() + lease * 3 / 2);
        while !waiting.is_over() && self.kv.servers.now() < end {
            let now = self.kv.servers.now();
            if let Some(id) = id.filter(|_| renewals.last().is_none_or(|&last| now >= last + lease / 3)) {
                let [old, new] = [beats, beats + 1].map(|beats| format!("{} {id} {beats}", token.0));
                let renewal = self.begin(holder, move |by| by.swap_stored(&old, &new));
                self.wait(&renewal);
                beats += 1;
            }
            self.kv.servers.sleep(POLL);
            if std::mem::replace(&mut swaps, self.swaps_of(holder)) < swaps {
                renewals.push(now);
            }
        }
        // A renewal that only just preceded the takeover may have lost the race with it.
        let ages = renewals.iter().map(|&sent| self.kv.servers.now() - sent);
        if let Some(age) =
            ages.filter(|&age| waiting.is_over() && age > lease / 10 && age < lease * 4 / 5).min()
        {
            let by =
                if id.is_some() { "The test sent that renewal, which changed only `beats`. " } else { "" };
            self.history.fail(
                rule::EACH_HOLDER_COUNTS,
                format!("C{waiter} waits until the record has been unchanged for a lease period"),
                format!(
                    "the lock was taken over too early\nC{waiter} acquired it {:.3} s after a renewal of C{holder}'s \
                     lease was sent. {by}The lease is {} s.",
                    age.as_secs_f64(),
                    lease.as_secs_f64()
                ),
            );
        }
    }

    /// The requests of `waiter` are delayed for most of a lease, and `holder` acquires the lock just before they arrive.
    /// That lease has only just begun, however long ago the get was sent. The lock must be free, and is left free.
    pub fn delay_poll(&mut self, holder: usize, waiter: usize) {
        let lease = self.lease();
        // The waiter may still be finishing its last release.
        self.sleep(lease / 10);
        let links = Links::From(self.node(waiter));
        let hold = LinkRule { links, kinds: Kinds::All, leg: Some(Leg::Request), effect: Effect::Hold };
        let hold = self.kv.servers.add_rule(hold);
        let waiting = self.begin_acquire(waiter);
        self.sleep(lease * 3 / 4);
        self.acquire(holder);
        self.kv.servers.remove_rule(hold);
        self.deliver_held(waiter);
        self.check_keeps(holder, lease / 2, rule::EACH_HOLDER_COUNTS);
        self.release(holder);
        self.wait(&waiting);
        self.release(waiter);
    }

    /// The holder's ID, if the stored record has the skeleton's format, this token, and no renewal.
    fn holder_in_record(&mut self, holder: usize, token: Token) -> Option<u64> {
        let reading = self.begin(holder, Program::stored_value);
        let record = self.wait(&reading);
        record.strip_prefix(&format!("{} ", token.0))?.strip_suffix(" 0")?.parse().ok()
    }

    /// The reply to one of C0's renewals is delayed, and C0 is then disconnected. C1 takes over a lease
    /// after it saw that renewal. The lock must be free, and is left free.
    pub fn delay_renewal(&mut self) {
        let (holder, waiter, lease) = (0, 1, self.lease());
        self.acquire(holder);
        let waiting = self.begin_acquire(waiter);
        let hold = self.hold_messages(holder, "Swap", Leg::Reply);
        self.wait_for_held(hold);
        self.sleep_part_of_lease("a renewal");
        self.deliver_held(holder);
        self.sleep(POLL);
        self.cut_off(holder);
        self.wait(&waiting);
        self.sleep(lease / 5);
        self.reconnect(holder);
        self.release(holder);
        self.release(waiter);
    }

    /// Sleeps for this seed's part of a lease, or a little longer than a lease, while the reply to `request` is held.
    pub fn sleep_part_of_lease(&mut self, request: &str) {
        let (part, delay) = swept_delay(self.kv.servers.context(), self.lease());
        if !self.kv.servers.world().held().is_empty() {
            self.kv.servers.context().probe(format_args!("delays within a lease: {request}, part {part}"));
        }
        self.sleep(delay);
    }

    /// The reply to C0's first get in `acquire` is delayed, while C1 also tries to acquire the lock. Then the same happens to
    /// C0's swap. The lock must be free, and is left free.
    pub fn delay_contended_acquisitions(&mut self) {
        for kind in ["Get", "Swap"] {
            // C0 may still be finishing its last release.
            self.sleep(self.lease() / 10);
            let hold = self.hold_messages(0, kind, Leg::Reply);
            let late = self.begin_acquire(0);
            self.wait_for_held(hold);
            let calls = [late, self.begin_acquire(1)];
            self.sleep_part_of_lease(&format!("a contended {kind}"));
            self.deliver_held(0);
            let first = self.wait_for_first(&calls);
            self.sleep(self.lease());
            self.release(first);
            self.wait(&calls[1 - first]);
            self.release(1 - first);
        }
    }

    /// The reply to C0's release is delayed, while C1 acquires the lock. The lock must be free, and is left free.
    pub fn delay_release(&mut self) {
        let (holder, waiter) = (0, 1);
        self.acquire(holder);
        let waiting = self.begin_acquire(waiter);
        let hold = self.hold_messages(holder, "Swap", Leg::Reply);
        let release = self.begin(holder, Program::release);
        self.wait_for_held(hold);
        self.sleep_part_of_lease("a release");
        self.deliver_held(holder);
        self.wait(&release);
        self.wait(&waiting);
        self.release(waiter);
    }
}
