//! The first half of a round: suspends a message or a thread, and leaves uncommitted entries at the leader.

use std::time::Duration;

use labrpc::{Effect, Kinds, Leg, LinkRule, LinkRuleId, Links};

use super::cases::{APPEND, Change, SNAPSHOT, Suspended, VOTE};
use super::change::OUTAGE;
use super::clients::Clients;
use super::round::{LOSE, PATIENCE, Round};
use super::unlocks::Target;

/// How long a thread is suspended, apart from an outage. A stall cannot end early, so this must cover any change.
const STALL: Duration = Duration::from_secs(4);

impl<C: Clients> Round<'_, C> {
    /// Returns true if it has suspended the case's work, and the rules that keep the leader from committing.
    pub(super) fn suspend(&mut self) -> (bool, Vec<LinkRuleId>) {
        let (mut rules, suspended) = (Vec::new(), self.case.suspended);
        match suspended {
            Suspended::Message(SNAPSHOT, leg) => {
                rules.push(self.hold(self.leader, self.follower, SNAPSHOT, leg));
                rules.extend(self.leave_follower_behind());
                return (self.wait(PATIENCE / 2, Self::is_holding), rules);
            }
            Suspended::Message(APPEND, leg) => rules.push(self.hold(self.leader, self.follower, APPEND, leg)),
            Suspended::Message(VOTE, leg) => {
                let holding = self.hold(self.follower, self.leader, VOTE, leg);
                self.elect_follower(|_| false);
                self.remove(vec![holding]);
            }
            Suspended::Message(kind, leg) => self.hold_clients(kind, leg),
            Suspended::Thread(place) if !self.suspend_thread(place) => return (false, rules),
            Suspended::Thread(_) | Suspended::Nothing | Suspended::Reconfiguration(_) => {}
        }
        for other in self.others.clone() {
            rules.push(self.rule(self.leader, other, APPEND, Leg::Request, LOSE));
        }
        // Clients may retry throughout an outage.
        self.begin(self.leader, if self.case.change == Change::Outage { 1..=1 } else { 3..=5 });
        (!matches!(suspended, Suspended::Message(..)) || self.is_holding(), rules)
    }

    /// Holds the requests of one kind from `caller` to `callee`, or their replies.
    fn hold(&mut self, caller: usize, callee: usize, kind: &'static str, leg: Leg) -> LinkRuleId {
        match leg {
            Leg::Request => self.rule(caller, callee, kind, leg, Effect::Hold),
            Leg::Reply => self.rule(callee, caller, kind, leg, Effect::Hold),
        }
    }

    /// Starts operations, and holds their requests to the leader, or its replies.
    fn hold_clients(&mut self, kind: &'static str, leg: Leg) {
        let node = self.clients.cluster().node(self.leader);
        let links = if leg == Leg::Request { Links::To(node) } else { Links::From(node) };
        let rule = LinkRule { links, kinds: Kinds::Only(kind), leg: Some(leg), effect: Effect::Hold };
        let holding = self.clients.cluster().add_rule(rule);
        self.begin(self.leader, 1..=2);
        self.wait(PATIENCE, Self::is_holding);
        self.remove(vec![holding]);
    }

    /// Keeps the leader and the follower busy in one way after another, until a thread unlocks at `place`.
    fn suspend_thread(&mut self, place: usize) -> bool {
        let span = if self.case.change == Change::Outage { OUTAGE + STALL } else { STALL };
        let skip = self.clients.cluster().faults().below(2);
        self.unlocks.arm(Target { place, servers: [self.leader, self.follower], skip, span });
        let is_suspended = |round: &mut Self| round.unlocks.resumes_at().is_some();
        self.begin(self.leader, 2..=2);
        if !self.wait(PATIENCE / 4, is_suspended) && self.clients.cluster().saved_snapshot(self.leader) > 0 {
            let rules = self.leave_follower_behind();
            self.wait(PATIENCE / 4, is_suspended);
            self.remove(rules);
        }
        if !is_suspended(self) {
            self.elect_follower(is_suspended);
        }
        self.unlocks.disarm();
        is_suspended(self)
    }

    /// Makes the follower need a snapshot. Returns the rules that keep entries from it.
    fn leave_follower_behind(&mut self) -> Vec<LinkRuleId> {
        // The follower must not depose the leader when it times out.
        let mut rules = self.clients.cluster().favour(&[self.leader]);
        rules.push(self.rule(self.leader, self.follower, APPEND, Leg::Request, LOSE));
        self.compact(self.leader);
        rules
    }

    /// Lets the follower campaign until it wins or `is_enough`. The round continues with the resulting leader.
    fn elect_follower(&mut self, is_enough: impl Fn(&mut Self) -> bool) {
        let candidate = self.follower;
        let rules = self.clients.cluster().favour(&[candidate]);
        self.wait(6 * PATIENCE, |round| is_enough(round) || round.is_latest_leader(candidate));
        self.remove(rules);
        let mut leader = None;
        self.wait(2 * PATIENCE, |round| {
            leader = round.clients.cluster().probe_leader();
            leader.is_some()
        });
        self.follow(leader.unwrap_or(self.leader));
    }

    fn is_holding(&mut self) -> bool {
        !self.clients.cluster().world().held().is_empty()
    }
}
