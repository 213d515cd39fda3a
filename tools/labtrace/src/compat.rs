//! Aliases for public items that have been renamed, so that code written for an earlier release still compiles.

use std::time::Duration;

use crate::{Event, Group, Row, Trace};

pub use crate::{
    CausalHistory as Past, Direction as Way, Divergence as Parting, EventKind as Deed,
    FailurePoint as Moment, Linearization as Order, Message as Parcel, Payload as Said,
    ShardOwnership as Stay, ShardTimeline as ShardStory, StateSpan as Stretch,
};

#[doc(hidden)]
impl Event {
    pub fn parcel(&self) -> Option<&Parcel> {
        self.message()
    }
}

#[doc(hidden)]
impl Row<'_> {
    pub fn in_words(&self, names: &[String]) -> String {
        self.describe(names)
    }
}

#[doc(hidden)]
impl Trace {
    pub fn parting(&self, other: &Trace, from: Duration, history: &Past) -> Option<Parting> {
        self.divergence(other, from, history)
    }

    pub fn standing(&self, at: Duration, shown: usize) -> Vec<String> {
        self.state_table(at, shown)
    }

    pub fn standing_in(&self, group: Group, at: Duration) -> Vec<String> {
        self.state_table_in(group, at)
    }
}
