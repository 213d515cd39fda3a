//! Gives a student's server, client and lock of lab 3 to the harness.

use harness_kv::{AnyClient, AnyGuard, AnyLock, Code};
use harness_raft::Holds;
use labkv::{Client, Guard, KvClient, KvGuard, KvLock, KvServer, KvService, Lock, Token};
use labrpc::sync::Arc;

pub(crate) fn link() {
    harness_kv::link(Code {
        make_server: |raft, applied, storage, limit| {
            KvServer::make(Arc::clone(raft.raft()), applied, storage.into(), limit).handlers()
        },
        make_client: |servers| Box::new(Linked(Client::make(servers))),
        make_lock: |servers, name, lease| Arc::new(Linked(Lock::make(servers, name, lease))),
        make_guard: || Box::new(Linked(Guard::default())),
        source_hash: labkv::SOURCE_HASH,
        has_read_index: labkv::HAS_READ_INDEX,
        has_guard: labkv::HAS_GUARD,
    });
}

/// This crate may implement the harness's traits only for a type of its own.
struct Linked<T>(T);

impl AnyClient for Linked<Client> {
    fn get(&self, key: &str) -> String {
        self.0.get(key)
    }

    fn put(&self, key: &str, value: &str) {
        self.0.put(key, value);
    }

    fn append(&self, key: &str, value: &str) {
        self.0.append(key, value);
    }

    fn swap(&self, key: &str, expected: &str, new: &str) -> String {
        self.0.swap(key, expected, new)
    }
}

impl AnyLock for Linked<Arc<Lock>> {
    fn acquire(&self) -> Token {
        self.0.acquire()
    }

    fn is_held(&self) -> bool {
        self.0.is_held()
    }

    fn release(&self) {
        self.0.release();
    }
}

impl AnyGuard for Linked<Guard> {
    fn admits(&mut self, token: Token) -> bool {
        self.0.admits(token)
    }
}
