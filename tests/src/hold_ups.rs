//! Threads that stall between two steps of handling a message.
//!
//! A server's threads seldom stall exactly while it handles a vote or an entry, which takes microseconds. So a
//! fault can aim at one kind of request or reply.

use std::cell::RefCell;
use std::time::Duration;

use labrpc::{Event, Leg, NodeId, Observer, Stream, What, World};

/// The share of messages at which a thread stalls while a fault aims at them.
const SHARE: f64 = 0.5;

/// A thread stalls at one of its first operations after a message, such as locks. Few have more.
const OPERATIONS: u64 = 8;

/// Stalls threads at which faults aim.
pub(crate) struct HoldUps {
    world: World,
    random: RefCell<Stream>,
    aims: RefCell<Vec<Aim>>,
}

/// The threads at which a fault aims: those of a server that receive one kind of message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Aim {
    pub(crate) node: NodeId,
    pub(crate) kind: &'static str,
    pub(crate) leg: Leg,
    pub(crate) span: Duration,
}

impl HoldUps {
    pub(crate) fn new(world: World, random: Stream) -> HoldUps {
        HoldUps { world, random: RefCell::new(random), aims: RefCell::default() }
    }

    pub(crate) fn begin(&self, aim: Aim) {
        self.aims.borrow_mut().push(aim);
    }

    /// The number of aims that have begun and not ended.
    pub(crate) fn count(&self) -> usize {
        self.aims.borrow().len()
    }

    /// Stalls the running thread at one of its next steps.
    pub(crate) fn stall_here(&self, span: Duration) {
        self.world.stall_here(step(&mut self.random.borrow_mut()), span);
    }

    pub(crate) fn end(&self, aim: Aim) {
        let mut aims = self.aims.borrow_mut();
        if let Some(place) = aims.iter().position(|other| *other == aim) {
            aims.remove(place);
        }
    }
}

impl Observer for HoldUps {
    fn observe(&self, event: &Event<'_>) {
        let What::Delivered(message) = event.what else { return };
        let aims = self.aims.borrow();
        let is_hit = |aim: &&Aim| (aim.node, aim.kind, aim.leg) == (message.to, message.kind, message.leg);
        let aim = aims.iter().find(is_hit);
        let mut random = self.random.borrow_mut();
        if let Some(aim) = aim.filter(|_| random.chance(SHARE)) {
            // This is the thread that has received it.
            self.world.stall_here(step(&mut random), aim.span);
        }
    }
}

/// Draws the step at which a thread stalls.
fn step(random: &mut Stream) -> u32 {
    1 + random.below(OPERATIONS) as u32
}
