//! The methods of [`World`] with which a test watches variables and source lines.

use std::panic::Location;
use std::rc::Rc;

use super::World;
use crate::watcher::{Provenance, Watcher};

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
}
