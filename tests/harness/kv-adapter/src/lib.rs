//! The harness's calls into a student's server, client and lock of lab 3. `raft-adapter` explains why this is a crate.

use std::any::Any;
use std::time::Duration;

use labkv::{
    ApplyMsg, Client, Guard, KvClient, KvGuard, KvLock, KvServer, KvService, Lock, Peer, Persister, Raft,
    Token,
};
use labrpc::Handlers;
use labrpc::channel::Receiver;
use labrpc::sync::Arc;

/// Creates a student's server on top of a Raft instance, and returns its handlers.
pub type MakeService = fn(Arc<Raft>, Receiver<ApplyMsg>, Persister, Option<usize>) -> Handlers;

/// The [`MakeService`] of lab 3.
pub fn make_server(
    raft: Arc<Raft>,
    applied: Receiver<ApplyMsg>,
    persister: Persister,
    limit: Option<usize>,
) -> Handlers {
    KvServer::make(raft, applied, persister, limit).handlers()
}

/// Calls `make` with a clone of `raft`.
pub fn start_service(
    make: MakeService,
    raft: &Arc<Raft>,
    applied: Receiver<ApplyMsg>,
    persister: Persister,
    limit: Option<usize>,
) -> Handlers {
    make(raft.clone(), applied, persister, limit)
}

/// A student's client. The methods are those of [`KvClient`].
pub struct ClientHandle(Box<dyn Any + Send + Sync>);

#[allow(missing_docs)]
impl ClientHandle {
    pub fn make(servers: Vec<Peer>) -> ClientHandle {
        ClientHandle(Box::new(Client::make(servers)))
    }

    fn client(&self) -> &Client {
        self.0.downcast_ref().expect("`make` has stored this type")
    }

    pub fn get(&self, key: &str) -> String {
        self.client().get(key)
    }

    pub fn put(&self, key: &str, value: &str) {
        self.client().put(key, value);
    }

    pub fn append(&self, key: &str, value: &str) {
        self.client().append(key, value);
    }

    pub fn swap(&self, key: &str, expected: &str, new: &str) -> String {
        self.client().swap(key, expected, new)
    }
}

/// A student's lock. The methods are those of [`KvLock`].
#[derive(Clone)]
pub struct LockHandle(Arc<dyn Any + Send + Sync>);

#[allow(missing_docs)]
impl LockHandle {
    pub fn make(servers: Vec<Peer>, name: &str, lease: Duration) -> LockHandle {
        LockHandle(Arc::new(Lock::make(servers, name, lease)))
    }

    fn lock(&self) -> &Arc<Lock> {
        self.0.downcast_ref().expect("`make` has stored this type")
    }

    pub fn acquire(&self) -> Token {
        self.lock().acquire()
    }

    pub fn is_held(&self) -> bool {
        self.lock().is_held()
    }

    pub fn release(&self) {
        self.lock().release();
    }
}

/// A student's fencing check.
pub struct GuardHandle(Box<dyn Any + Send>);

impl GuardHandle {
    /// Creates the check; `None` while it is still a stub.
    pub fn make() -> Option<GuardHandle> {
        labkv::HAS_GUARD.then(|| GuardHandle(Box::new(Guard::default())))
    }

    /// See [`KvGuard::admits`].
    pub fn admits(&mut self, token: Token) -> bool {
        self.0.downcast_mut::<Guard>().expect("`make` has stored this type").admits(token)
    }
}
