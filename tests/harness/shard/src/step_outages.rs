//! A long outage of one kind of migration step, during which no other controller takes over.
//!
//! The cases rotate with the seed: each step, with its requests or only its replies lost.

use labrpc::{Effect, Kinds, Leg, LinkRule, Links, Request};
use shard_types::{DeleteArgs, FreezeArgs, GroupId, InstallArgs};

use crate::{Controller, LONG_OUTAGE_MS, ShardCluster};

const STEPS: [&str; 3] = [FreezeArgs::KIND, InstallArgs::KIND, DeleteArgs::KIND];

impl ShardCluster {
    /// Runs a change while this seed's step gets no reply for [`LONG_OUTAGE_MS`]. The change must move a shard.
    pub fn change_across_outage(&mut self, controller: &Controller, among: &[GroupId]) {
        let kind = STEPS[(self.seed() % 3) as usize];
        let leg = if self.seed().is_multiple_of(2) { Leg::Reply } else { Leg::Request };
        self.heal();
        self.add_rule(LinkRule {
            links: Links::All,
            kinds: Kinds::Only(kind),
            leg: Some(leg),
            effect: Effect::Lose(1.0),
        });
        let change = self.begin_change(controller, among);
        self.sleep_ms(LONG_OUTAGE_MS);
        if !change.is_over() {
            self.call_log.context.probe(format_args!("long outage of each {kind} {leg:?}"));
        }
        self.heal();
        self.wait(change);
    }
}
