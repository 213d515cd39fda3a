//! Faults that hit a lock client in the middle of one store operation, while another client competes for the lock.

use std::time::Duration;

use harness_core::{SystemUnderTest, node_of, rule};
use labrpc::{Effect, Kinds, Leg, LinkRule, LinkRuleId, Links};

use super::{POLL, Programs};

/// What happens to a client during a store operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interruption {
    /// The request is delayed.
    SlowRequest,
    /// The operation is executed, but the reply is delayed.
    SlowReply,
    /// The client is paused just before it handles the reply.
    Pause,
    /// The reply is lost, and the client is disconnected from the store.
    Disconnection,
    /// The client crashes before the reply arrives, and restarts immediately.
    Restart,
}

/// The purpose of a store operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// A waiter reads the record.
    Poll,
    /// A waiter swaps in its own record.
    Acquisition,
    Renewal,
    Release,
}

impl Programs<'_> {
    /// Interrupts two of C0's store operations: one in `acquire`, and then a renewal or a release. The seed selects
    /// them, and whether the fault outlasts the lease. C1 competes for the lock, which must be free.
    pub fn interrupt(&mut self, fault: Interruption) {
        let seed = self.kv.servers.world().seed() as usize;
        self.interrupt_step([Step::Poll, Step::Acquisition][seed / 2 % 2], fault);
        self.interrupt_step([Step::Renewal, Step::Release][seed % 2], fault);
    }

    fn interrupt_step(&mut self, step: Step, fault: Interruption) {
        let (victim, rival, lease) = (0, 1, self.lease());
        let random = self.kv.servers.faults();
        let spans = if random.chance(0.75) { lease * 13 / 10..lease * 3 / 2 } else { lease / 5..lease };
        let (lasts, abandons_lost_lock) = (random.duration(&spans), random.chance(0.5));
        // Both clients carry on for this long after the fault, so that the results of `is_held` can conflict.
        let overlap = lease / 5;

        let mut turn = match step {
            Step::Poll => Some(self.begin_turn(rival)),
            Step::Acquisition => None,
            Step::Renewal | Step::Release => Some(self.begin_turn(victim)),
        };
        let kind = if step == Step::Poll { "Get" } else { "Swap" };
        let leg = if fault == Interruption::SlowRequest { Leg::Request } else { Leg::Reply };
        let hold = self.hold_messages(victim, kind, leg);
        let mut tasks = Vec::from_iter(match step {
            Step::Poll | Step::Acquisition => Some(self.begin(victim, move |by| by.hold_for(overlap))),
            Step::Renewal => None,
            Step::Release => turn.take().map(|turn| self.begin_end_turn(turn)),
        });
        if self.wait_for_held(hold) {
            self.kv.servers.context().probe(format_args!("{fault:?} in {step:?}"));
            self.all[victim].note(format!("has a {kind} {} in flight", name_of(leg)));
        }

        self.begin_interruption(victim, fault);
        if fault == Interruption::Restart {
            turn.take_if(|turn| turn.program == victim);
            tasks = vec![self.begin(victim, |by| by.hold_for(Duration::ZERO))];
        }
        if step != Step::Poll {
            let end = self.kv.servers.now() + lasts + overlap;
            tasks.push(self.begin(rival, move |by| by.hold_until(end)));
        }
        self.sleep(lasts);
        self.end_interruption(victim, fault);
        self.sleep(overlap);

        tasks.extend(turn.map(|turn| match abandons_lost_lock && self.all[turn.program].has_lost(turn) {
            true => self.begin(turn.program, move |by| by.hold_for(overlap)),
            false => self.begin_end_turn(turn),
        }));
        tasks.iter().for_each(|task| _ = self.wait(task));
    }

    fn begin_interruption(&mut self, victim: usize, fault: Interruption) {
        match fault {
            Interruption::SlowRequest | Interruption::SlowReply => {}
            Interruption::Pause => {
                self.pause(victim);
                self.kv.servers.release(|_| true);
            }
            Interruption::Disconnection => {
                self.cut_off(victim);
                self.kv.servers.world().drop_held(|_| true);
            }
            Interruption::Restart => {
                self.crash(victim);
                self.kv.servers.world().drop_held(|_| true);
                self.restart(victim);
            }
        }
    }

    fn end_interruption(&mut self, victim: usize, fault: Interruption) {
        match fault {
            Interruption::SlowRequest | Interruption::SlowReply => self.deliver_held(victim),
            Interruption::Pause => self.resume(victim),
            Interruption::Disconnection => self.reconnect(victim),
            Interruption::Restart => {}
        }
    }

    /// C0 releases the lock and acquires it again while the reply to a renewal is delayed. Checks that the stale reply
    /// does not cost it the lock, for which C1 is waiting.
    pub fn reacquire_during_renewal(&mut self) {
        let (holder, waiter, lease) = (0, 1, self.lease());
        self.acquire(holder);
        let hold = self.hold_messages(holder, "Swap", Leg::Reply);
        let is_delayed = self.wait_for_held(hold);
        let again = self.begin(holder, |by| {
            by.release();
            by.acquire()
        });
        // A correct `release` may wait for the renewal, so the delay is short.
        self.sleep(lease / 8);
        if is_delayed && again.is_over() {
            self.kv.servers.context().probe("reply to a renewal after the next acquisition");
        }
        self.deliver_held(holder);
        self.wait(&again);
        let waiting = self.begin_acquire(waiter);
        self.check_keeps(holder, lease * 3 / 2, rule::LOCK_IS_KEPT);
        self.check_knows(holder);
        self.release(holder);
        self.wait(&waiting);
        self.release(waiter);
    }

    /// Holds messages between a client and the leader. Those to and from other servers have no effect on the lock.
    pub(super) fn hold_messages(&mut self, program: usize, kind: &'static str, leg: Leg) -> LinkRuleId {
        let client = self.node(program);
        let links = match (leg, SystemUnderTest::leader(&self.kv.servers).map(node_of)) {
            (Leg::Request, Some(leader)) => Links::One(client, leader),
            (Leg::Reply, Some(leader)) => Links::One(leader, client),
            (Leg::Request, None) => Links::From(client),
            (Leg::Reply, None) => Links::To(client),
        };
        self.kv.servers.add_rule(LinkRule {
            links,
            kinds: Kinds::Only(kind),
            leg: Some(leg),
            effect: Effect::Hold,
        })
    }

    /// Removes `rule` once it has held a message. Returns false if it holds none within a lease.
    pub(super) fn wait_for_held(&mut self, rule: LinkRuleId) -> bool {
        let world = self.kv.servers.world().clone();
        let end = world.now() + self.lease();
        while world.held().is_empty() && world.now() < end {
            self.sleep(POLL);
        }
        self.kv.servers.remove_rule(rule);
        !world.held().is_empty()
    }

    pub(super) fn deliver_held(&mut self, program: usize) {
        if let Some(held) = self.kv.servers.world().held().first() {
            self.all[program].note(format!("has its delayed {} {} delivered", held.kind, name_of(held.leg)));
        }
        self.kv.servers.release(|_| true);
    }
}

fn name_of(leg: Leg) -> &'static str {
    if leg == Leg::Request { "request" } else { "reply" }
}
