//! Network faults between S0 and its scripted peers.

use harness_core::node_of;
use labrpc::{Effect, Kinds, Leg, LinkRule, LinkRuleId, Links};
use raft_types::ServerId;

use super::{S0, Script};

impl Script {
    /// Drops `peer`'s replies to S0 from now on. Requests still reach it.
    pub fn silence(&self, peer: ServerId) {
        self.reply_rule(peer, Effect::Lose(1.0));
    }

    /// Cuts the link from `peer` to S0. Requests still reach `peer`, and S0's calls take as long to fail as
    /// calls to a server that is down.
    pub fn cut_replies(&self, peer: ServerId) {
        self.world().cut(node_of(peer), node_of(S0));
    }

    /// Holds `peer`'s replies to S0 from now on, until [`Script::release`].
    pub fn hold_replies(&self, peer: ServerId) {
        let rule = self.reply_rule(peer, Effect::Hold);
        self.holding.borrow_mut().insert(peer, rule);
    }

    /// Like [`Script::hold_replies`], for every peer.
    pub fn hold_all_replies(&self) {
        for peer in 1..self.servers() {
            self.hold_replies(peer);
        }
    }

    /// Drops all of S0's requests from now on.
    pub fn lose_requests(&self) {
        self.request_rule(Links::From(node_of(S0)));
    }

    /// Drops S0's requests to `peer` from now on.
    pub fn lose_requests_to(&self, peer: ServerId) {
        self.request_rule(Links::One(node_of(S0), node_of(peer)));
    }

    /// Stops dropping and holding messages. Messages that are already held stay held.
    pub fn end_rules(&self) {
        self.world().clear_rules();
    }

    /// Releases all held messages.
    pub fn release_held(&self) {
        self.world().release(|_| true);
    }

    /// Stops holding `peer`'s replies, and releases all held messages.
    pub fn stop_holding(&self, peer: ServerId) {
        if let Some(rule) = self.holding.borrow_mut().remove(&peer) {
            self.world().remove_rule(rule);
        }
        self.release_held();
    }

    /// Stops dropping and holding messages, and releases all held messages.
    pub fn release(&self) {
        self.end_rules();
        self.release_held();
    }

    fn request_rule(&self, links: Links) {
        let effect = Effect::Lose(1.0);
        self.world().add_rule(LinkRule { links, kinds: Kinds::All, leg: Some(Leg::Request), effect });
    }

    fn reply_rule(&self, peer: ServerId, effect: Effect) -> LinkRuleId {
        let links = Links::One(node_of(peer), node_of(S0));
        self.world().add_rule(LinkRule { links, kinds: Kinds::All, leg: Some(Leg::Reply), effect })
    }
}
