//! The kernel's part of watching: it holds the watcher, and the running thread's provenance.

use std::fmt::Debug;
use std::rc::Rc;

use super::Kernel;
use crate::location::CallSite;
use crate::watcher::{Access, AccessKind, Provenance, ValueId, Watcher};

impl Kernel {
    pub(crate) fn set_watcher(&self, watcher: Rc<dyn Watcher>) {
        assert!(self.watcher.set(watcher).is_ok(), "a simulation has at most one watcher");
    }

    #[inline]
    pub(crate) fn watcher(&self) -> Option<&dyn Watcher> {
        self.watcher.get().map(|watcher| &**watcher)
    }

    /// Passes an access by the running thread to the watcher, if there is one.
    pub(crate) fn access(&self, id: ValueId, kind: AccessKind, at: CallSite, value: &dyn Debug) {
        if let Some(watcher) = self.watcher().filter(|_| !self.is_outside()) {
            watcher.access(&Access { node: self.my_node(), id, kind, at, value });
        }
    }

    /// The line of the running thread's last operation.
    pub(crate) fn last_operation(&self) -> CallSite {
        self.running.at.get()
    }

    #[inline]
    pub(crate) fn provenance(&self) -> Provenance {
        self.running.provenance.get()
    }

    #[inline]
    pub(crate) fn update_provenance(&self, update: impl FnOnce(&mut Provenance)) {
        let mut provenance = self.provenance();
        update(&mut provenance);
        self.running.provenance.set(provenance);
    }
}
