//! The lock around the state, which persists the state on release (Figure 2, "Persistent state").
//!
//! No other file saves explicitly, so none can forget to. They change the state under the lock, and the guard saves
//! any change before releasing it. A reply or request sent afterwards reveals nothing that a crash could undo.

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use labrpc::sync::{Condvar, Mutex, MutexGuard, WaitTimeoutResult};

use super::{PersistentState, Persister, ServerId, State, Term};
use crate::EntryId;

/// The state of a server behind its lock.
pub(super) struct SharedState {
    state: Mutex<State>,
    persister: Persister,
}

/// Access to the state. Dropping it saves what has changed, then releases the lock.
pub(super) struct StateGuard<'a> {
    state: MutexGuard<'a, State>,
    persister: &'a Persister,
}

/// Identifies a version of the persistent state. The last entry identifies the whole log: if two logs agree in one
/// entry, they agree in all entries before it (5.3, Log Matching Property).
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Version {
    pub(super) current_term: Term,
    pub(super) voted_for: Option<ServerId>,
    pub(super) last_included: EntryId,
    pub(super) last_entry: EntryId,
}

#[labrpc::traced]
impl SharedState {
    #[track_caller]
    pub(super) fn new(state: State, persister: Persister) -> SharedState {
        SharedState { state: Mutex::watched(state), persister }
    }

    #[track_caller]
    pub(super) fn lock(&self) -> StateGuard<'_> {
        StateGuard { state: self.state.lock(), persister: &self.persister }
    }
}

#[labrpc::traced]
impl StateGuard<'_> {
    /// Releases the lock, waits for a notification, and reacquires the lock.
    #[track_caller]
    pub(super) fn wait(&mut self, notification: &Condvar) {
        self.save();
        notification.wait(&mut self.state);
    }

    /// Like [`StateGuard::wait`], but waits no longer than `limit`.
    #[track_caller]
    pub(super) fn wait_for(&mut self, notification: &Condvar, limit: Duration) -> WaitTimeoutResult {
        self.save();
        notification.wait_for(&mut self.state, limit)
    }

    fn save(&mut self) {
        self.state.check_invariants();
        let version = self.state.persistent.version();
        if version == self.state.saved {
            return;
        }
        if version.last_included == self.state.saved.last_included {
            self.persister.save(&self.state.persistent);
        } else {
            self.persister.save_with_snapshot(&self.state.persistent, self.state.snapshot.clone());
        }
        self.state.saved = version;
    }
}

#[labrpc::traced]
impl Drop for StateGuard<'_> {
    fn drop(&mut self) {
        // A crash can stop a thread in the middle of a change, and a partial change must not be saved.
        if !std::thread::panicking() {
            self.save();
        }
    }
}

impl Deref for StateGuard<'_> {
    type Target = State;

    #[track_caller]
    fn deref(&self) -> &State {
        &self.state
    }
}

impl DerefMut for StateGuard<'_> {
    #[track_caller]
    fn deref_mut(&mut self) -> &mut State {
        &mut self.state
    }
}

#[labrpc::traced]
impl PersistentState {
    pub(super) fn version(&self) -> Version {
        Version {
            current_term: self.current_term,
            voted_for: self.voted_for,
            last_included: self.last_included,
            last_entry: EntryId { index: self.last_index(), term: self.last_term() },
        }
    }
}
