//! Fault rules, which determine which messages are delayed, dropped, duplicated or held.
//!
//! When a node sends a message, every matching rule modifies its [`Fate`], in the order in which the rules were
//! added. Cut links are not modelled as rules; see [`crate::World::cut`].

use std::ops::Range;
use std::time::Duration;

use super::call_table::Packet;
use crate::constants::{
    LONG_REORDERING_CHANCE, LONG_REORDERING_DELAY, RELIABLE_DELAY, UNRELIABLE_DELAY, UNRELIABLE_LOSS,
};
use crate::ids::NodeId;
use crate::message::Leg;
use crate::streams::Stream;

/// A network fault that affects certain messages.
#[derive(Clone, Debug, PartialEq)]
pub struct LinkRule {
    /// The links on which the rule applies.
    pub links: Links,
    /// The kinds of message to which the rule applies.
    pub kinds: Kinds,
    /// Limits the rule to requests or to replies; `None` means both.
    pub leg: Option<Leg>,
    /// The fault itself.
    pub effect: Effect,
}

/// Identifies a rule, so that it can be removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkRuleId(pub(super) u64);

/// A set of directed links.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Links {
    /// Every link.
    All,
    /// All outgoing links of this node.
    From(NodeId),
    /// All incoming links of this node.
    To(NodeId),
    /// The link from the first node to the second.
    One(NodeId, NodeId),
}

/// A set of message kinds. A reply has the same kind as its request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kinds {
    /// Every kind.
    All,
    /// A single kind, identified by its [`Request::KIND`](crate::Request::KIND).
    Only(&'static str),
}

impl Kinds {
    /// Returns true if the set contains this kind.
    pub fn has(&self, kind: &str) -> bool {
        match *self {
            Kinds::All => true,
            Kinds::Only(only) => only == kind,
        }
    }
}

/// The effect of a rule on a message.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Replaces the message's delay with a random duration in this range.
    Delay(Range<Duration>),
    /// Delays the message further, with some probability.
    ExtraDelay {
        /// The probability.
        chance: f64,
        /// The range of the extra delay.
        delay: Range<Duration>,
    },
    /// Drops the message with this probability.
    Lose(f64),
    /// Delivers a second copy of the message, with some probability.
    Duplicate {
        /// The probability.
        chance: f64,
        /// The range of delays between the original and the duplicate.
        delay: Range<Duration>,
    },
    /// Holds the message in the network until the test releases or drops it.
    Hold,
}

/// Returns the rules for an unreliable network: requests take 0 to 26 ms, and 10% of messages are lost
/// in each direction.
pub fn unreliable() -> Vec<LinkRule> {
    let everywhere = |leg, effect| LinkRule { links: Links::All, kinds: Kinds::All, leg, effect };
    vec![
        everywhere(Some(Leg::Request), Effect::Delay(UNRELIABLE_DELAY)),
        everywhere(None, Effect::Lose(UNRELIABLE_LOSS)),
    ]
}

/// Returns the rule for long reordering: two thirds of all requests, or of all replies, are delayed by
/// 200 to 2,200 ms.
pub fn long_reordering(leg: Leg) -> LinkRule {
    let effect = Effect::ExtraDelay { chance: LONG_REORDERING_CHANCE, delay: LONG_REORDERING_DELAY };
    LinkRule { links: Links::All, kinds: Kinds::All, leg: Some(leg), effect }
}

impl LinkRule {
    /// Describes the rule for a trace. The function `name` returns the name of a node.
    ///
    /// Tests pass this text to [`World::note_network`](crate::World::note_network), which makes it part of
    /// the run's hash, so changing the wording changes the hash.
    pub fn describe(&self, name: impl Fn(NodeId) -> String) -> String {
        let what = match (&self.kinds, self.leg) {
            (Kinds::All, None) => "messages".to_owned(),
            (Kinds::All, Some(Leg::Request)) => "requests".to_owned(),
            (Kinds::All, Some(Leg::Reply)) => "replies".to_owned(),
            (Kinds::Only(kind), None) => format!("{kind} requests and replies"),
            (Kinds::Only(kind), Some(Leg::Request)) => format!("{kind} requests"),
            (Kinds::Only(kind), Some(Leg::Reply)) => format!("replies to {kind}"),
        };
        let links = match self.links {
            Links::All => String::new(),
            Links::From(node) => format!(" sent by {}", name(node)),
            Links::To(node) => format!(" sent to {}", name(node)),
            Links::One(from, to) => format!(" sent by {} to {}", name(from), name(to)),
        };
        let effect = match &self.effect {
            Effect::Delay(range) => format!("take {:?} to {:?}", range.start, range.end),
            Effect::ExtraDelay { chance, delay } => {
                format!("take {:?} to {:?} longer, with probability {chance:.2}", delay.start, delay.end)
            }
            Effect::Lose(chance) if *chance >= 1.0 => "are lost".to_owned(),
            Effect::Lose(chance) => format!("are lost with probability {chance:.2}"),
            Effect::Duplicate { chance, delay } => {
                format!("arrive twice with probability {chance:.2}, up to {:?} apart", delay.end)
            }
            Effect::Hold => "are held".to_owned(),
        };
        format!("{what}{links} {effect}")
    }

    fn applies_to(&self, packet: &Packet) -> bool {
        let (from, to) = (packet.from.node, packet.to);
        let links = match self.links {
            Links::All => true,
            Links::From(node) => node == from,
            Links::To(node) => node == to,
            Links::One(sender, receiver) => sender == from && receiver == to,
        };
        links && self.kinds.has(packet.kind) && self.leg.is_none_or(|only| only == packet.leg)
    }
}

/// The fate of one message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Fate {
    pub(super) lost: bool,
    pub(super) held: bool,
    pub(super) delay: Duration,
    /// One delay per duplicate, measured from the arrival of the original.
    pub(super) copies: Vec<Duration>,
}

impl Fate {
    /// Decides a message's fate using its link's random stream. Without rules, the link is reliable.
    pub(super) fn decide(rules: &[(LinkRuleId, LinkRule)], packet: &Packet, random: &mut Stream) -> Fate {
        let mut fate =
            Fate { lost: false, held: false, delay: random.duration(&RELIABLE_DELAY), copies: vec![] };
        for (_, rule) in rules {
            if rule.applies_to(packet) {
                fate.suffer(&rule.effect, random);
            }
        }
        fate
    }

    fn suffer(&mut self, effect: &Effect, random: &mut Stream) {
        match effect {
            Effect::Delay(range) => self.delay = random.duration(range),
            Effect::ExtraDelay { chance, delay } => {
                if random.chance(*chance) {
                    self.delay += random.duration(delay);
                }
            }
            Effect::Lose(chance) => self.lost |= random.chance(*chance),
            Effect::Duplicate { chance, delay } => {
                if random.chance(*chance) {
                    self.copies.push(random.duration(delay));
                }
            }
            Effect::Hold => self.held = true,
        }
    }
}
