//! Targeted stalls: a thread stalls between two steps of handling a certain kind of message.
//!
//! Random stalls rarely hit the few microseconds in which a server handles a vote or an entry.

use std::cell::RefCell;
use std::time::Duration;

use labrpc::{Event, Leg, NodeId, Observer, Stream, What, World};

/// The fraction of targeted messages that trigger a stall.
const SHARE: f64 = 0.5;

/// After receiving a message, a thread stalls at one of its first `OPERATIONS` operations, such as acquiring a lock.
/// Few threads perform more operations than this.
const OPERATIONS: u64 = 8;

/// Stalls the threads that faults target.
pub struct TargetedStalls {
    world: World,
    random: RefCell<Stream>,
    targets: RefCell<Vec<StallTarget>>,
    /// Chooses the stalls of the threads that run next; `None` if only the receiving threads stall.
    next_threads: Option<RefCell<Stream>>,
}

/// The threads that a fault targets: a server's threads that receive one kind of message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StallTarget {
    /// The server's node.
    pub node: NodeId,
    /// The kind of message.
    pub kind: &'static str,
    /// Whether the message is a request or a reply.
    pub leg: Leg,
    /// How long a thread stalls.
    pub span: Duration,
}

impl TargetedStalls {
    /// Starts with no targets.
    pub fn new(world: World, random: Stream) -> TargetedStalls {
        TargetedStalls {
            world,
            random: RefCell::new(random),
            targets: RefCell::default(),
            next_threads: None,
        }
    }

    /// Starts stalling these threads.
    pub fn begin(&self, target: StallTarget) {
        self.targets.borrow_mut().push(target);
    }

    /// The number of active targets.
    pub(super) fn count(&self) -> usize {
        self.targets.borrow().len()
    }

    /// Makes the stalls follow a reply: if the thread that receives it does not stall, the server's next thread may. In
    /// a design with timeouts or an event loop, that is the one that acts on the reply.
    pub fn with_next_threads(self, random: Stream) -> TargetedStalls {
        TargetedStalls { next_threads: Some(RefCell::new(random)), ..self }
    }

    /// Stalls the running thread at one of its next steps.
    pub fn stall_here(&self, span: Duration) {
        self.world.stall_here(step(&mut self.random.borrow_mut()), span);
    }

    /// Stops stalling these threads.
    pub fn end(&self, target: StallTarget) {
        let mut targets = self.targets.borrow_mut();
        if let Some(place) = targets.iter().position(|other| *other == target) {
            targets.remove(place);
        }
    }
}

impl Observer for TargetedStalls {
    fn observe(&self, event: &Event<'_>) {
        let What::Delivered(message) = event.what else { return };
        let targets = self.targets.borrow();
        let is_hit = |target: &&StallTarget| {
            (target.node, target.kind, target.leg) == (message.to, message.kind, message.leg)
        };
        let Some(target) = targets.iter().find(is_hit) else { return };
        let mut random = self.random.borrow_mut();
        if random.chance(SHARE) {
            // The observer runs on the thread that received the message.
            self.world.stall_here(step(&mut random), target.span);
        } else if let Some(random) = &self.next_threads
            && target.leg == Leg::Reply
        {
            self.world.stall_next_thread(step(&mut random.borrow_mut()), target.span);
        }
    }
}

/// Picks a random step at which a thread stalls.
fn step(random: &mut Stream) -> u32 {
    1 + random.below(OPERATIONS) as u32
}
