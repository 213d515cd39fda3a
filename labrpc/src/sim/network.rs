//! The methods of [`World`] that control the network.

use std::ops::Range;
use std::time::Duration;

use super::World;
use crate::ids::NodeId;
use crate::message::Leg;
use crate::net::{Copies, HeldMessage, Interception, LinkRule, LinkRuleId, Traffic};
use crate::record::What;

/// The network.
impl World {
    /// Cuts the link from `from` to `to`. Messages that would arrive while it is cut are lost. The opposite direction
    /// is not affected.
    pub fn cut(&self, from: NodeId, to: NodeId) {
        self.sim().net.set_cut(from, to, true);
    }

    /// Restores the link from `from` to `to`.
    pub fn mend(&self, from: NodeId, to: NodeId) {
        self.sim().net.set_cut(from, to, false);
    }

    /// Returns true if the link from `from` to `to` is cut.
    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.sim().net.is_cut(from, to)
    }

    /// Writes a line about the network into the trace. The text becomes part of the run's hash.
    pub fn note_network(&self, text: &str) {
        self.sim().tell(&What::Network { text });
    }

    /// Adds a rule, which applies after all earlier ones.
    pub fn add_rule(&self, rule: LinkRule) -> LinkRuleId {
        self.sim().net.add_rule(rule)
    }

    /// Removes a rule. Returns false if it was already removed. Messages already held by the rule remain held.
    pub fn remove_rule(&self, rule: LinkRuleId) -> bool {
        self.sim().net.remove_rule(rule)
    }

    /// Returns true if any rule is installed.
    pub fn has_rules(&self) -> bool {
        self.sim().net.has_rules()
    }

    /// Removes all rules, so that every link that is not cut is reliable.
    pub fn clear_rules(&self) {
        self.sim().net.clear_rules();
    }

    /// Returns the held messages in the order in which they were sent.
    pub fn held(&self) -> Vec<HeldMessage> {
        self.sim().net.held()
    }

    /// Releases the held messages that match `select`, each with a new delay. Returns how many were released.
    pub fn release(&self, select: impl Fn(&HeldMessage) -> bool) -> usize {
        self.sim().net.release_held(select)
    }

    /// Drops the held messages that match `select`. Returns how many were dropped.
    pub fn drop_held(&self, select: impl Fn(&HeldMessage) -> bool) -> usize {
        self.sim().net.drop_held(select)
    }

    /// Replaces [`Config::unreachable`](crate::Config::unreachable) for the rest of the run.
    pub fn set_unreachable(&self, delay: Range<Duration>) {
        self.sim().net.set_unreachable(delay);
    }

    /// Makes the messages that are sent from now on available to [`World::intercept`].
    pub fn enable_interception(&self) {
        self.sim().net.enable_interception();
    }

    /// Intercepts the request or the reply of a call, including its duplicates. Returns false if that
    /// has no effect, for example because the message has already arrived.
    ///
    /// # Panics
    ///
    /// Unless [`World::enable_interception`] has been called.
    pub fn intercept(&self, call: u64, leg: Leg, how: Interception) -> bool {
        self.intercept_copies(call, leg, how, Copies::All)
    }

    /// Like [`World::intercept`], for only some of the copies.
    #[doc(hidden)]
    pub fn intercept_copies(&self, call: u64, leg: Leg, how: Interception, of: Copies) -> bool {
        self.sim().net.intercept(call, leg, how, of)
    }

    /// Returns the node's traffic so far.
    pub fn traffic(&self, node: NodeId) -> Traffic {
        self.sim().net.traffic(node)
    }

    /// Returns the number of calls made so far. Call IDs start at 1, so this is also the ID of the latest call.
    pub fn calls_made(&self) -> u64 {
        self.sim().net.calls_made()
    }

    /// Returns the ID of the oldest pending call.
    pub fn oldest_call(&self) -> Option<u64> {
        self.sim().net.oldest_call()
    }
}
