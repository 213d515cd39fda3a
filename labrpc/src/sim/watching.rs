//! The methods of [`World`] with which a test watches variables and source lines.

use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use super::World;
use crate::channel::Receiver;
use crate::units::nanos;
use crate::watcher::{Provenance, Watcher};
use crate::{Body, NodeId, What};

#[doc(hidden)]
impl World {
    /// Passes every value that is watched from now on to `watcher`.
    ///
    /// # Panics
    ///
    /// If the run already has a watcher.
    pub fn set_watcher(&self, watcher: Rc<dyn Watcher>) {
        self.sim().kernel.set_watcher(watcher);
    }

    /// In a recorded run, notes a fact on `node` for each message that is received from `channel`. The run is not
    /// affected.
    pub fn note_receipts<T: 'static, B: Body>(&self, node: NodeId, channel: &Receiver<T>, fact: fn(&T) -> B) {
        if self.is_recording() {
            channel.observe(move |message| {
                if let Some(sim) = super::here() {
                    sim.tell(&What::Fact { node, body: &fact(message) });
                }
            });
        }
    }

    /// The line of the running thread's last call into labrpc.
    pub fn last_operation(&self) -> &'static Location<'static> {
        self.sim().kernel.last_operation()
    }

    /// The running thread's provenance.
    pub fn provenance(&self) -> Provenance {
        self.sim().kernel.provenance()
    }

    /// Sets the running thread's [`Provenance::cause`].
    pub fn set_cause(&self, cause: u32) {
        self.sim().kernel.update_provenance(|provenance| provenance.cause = Some(cause));
    }

    /// The serial number of the running thread, or 0.
    pub fn running_thread(&self) -> u32 {
        self.sim().kernel.running_serial()
    }

    /// Makes [`World::function_at`] know the functions that are called from now on.
    pub fn follow_functions(&self) {
        self.sim().kernel.follow_probes();
    }

    /// The name of the [`traced`](crate::traced) function that contains a line.
    pub fn function_at(&self, at: &Location<'_>) -> Option<&'static str> {
        self.sim().kernel.function_at(at)
    }

    /// Wakes a thread at time `at`, if it is then waiting on a condition variable. The run is the same until then.
    pub fn wake_spuriously(&self, thread: u32, at: Duration) {
        let world = self.clone();
        self.sim()
            .kernel
            .after(nanos(at.saturating_sub(self.now())), move || world.sim().kernel.wake_spuriously(thread));
    }
}
