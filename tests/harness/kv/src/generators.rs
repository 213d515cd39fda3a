//! Generators of one client's operations, with values that are unique in the history.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use harness_core::{Generator, Load, Operation, Profile, Step};
use labrpc::Stream;

use crate::history::{History, Invocation};

/// Generates one client's operations from a [`Load`], on the keys `k0`, `k1` and so on.
pub struct ClientLoad {
    /// The client's index.
    pub client: usize,
    /// The mix of operations.
    pub load: Load,
    /// The history of the run.
    pub history: Rc<RefCell<History>>,
}

impl Generator for ClientLoad {
    type Operation = Invocation;
    type Output = Option<String>;

    fn next(&mut self, random: &mut Stream) -> Invocation {
        let Operation { kind, key } = self.load.next(random);
        self.history.borrow_mut().new_step(self.client, &format!("k{key}"), Step { kind, key, size: None })
    }

    fn think_time(&self) -> Duration {
        self.load.rest
    }
}

/// Generates one client's operations from a [`Profile`].
pub struct ClientProfile {
    /// The client's index.
    pub client: usize,
    /// The client's clone of the profile.
    pub profile: Profile,
    /// The names of the load's keys, followed by the key for unusual sizes.
    pub keys: Rc<[String]>,
    /// The history of the run.
    pub history: Rc<RefCell<History>>,
}

impl Generator for ClientProfile {
    type Operation = Invocation;
    type Output = Option<String>;

    fn next(&mut self, random: &mut Stream) -> Invocation {
        let step = self.profile.next(random);
        self.history.borrow_mut().new_step(self.client, &self.keys[step.key as usize], step)
    }

    fn think_time(&self) -> Duration {
        self.profile.think_time()
    }

    fn pause(&mut self, random: &mut Stream) -> Duration {
        self.profile.pause(random)
    }
}
