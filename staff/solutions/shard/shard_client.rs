//! The reference client of the sharded store.
//!
//! Its cached configuration is only a hint, because a group rejects keys that it does not serve. So the client
//! refreshes it only when a group rejects a request or does not respond; that group may have been decommissioned.

use labrpc::sync::Mutex;
use labrpc::{rng, thread};

use crate::remote::{RETRY_INTERVAL, Remote};
use crate::{Action, ClientId, Config, Directory, ExecuteArgs, Outcome, Peer, ShardClient, Write, shard_of};

/// A client of the sharded store.
pub struct Client {
    remote: Remote,
    id: ClientId,
    state: Mutex<State>,
}

/// The state that a client keeps from one operation to the next.
#[derive(Default)]
struct State {
    /// The cached configuration.
    config: Option<Config>,
    /// The sequence number of the last operation.
    number: u64,
}

impl ShardClient for Client {
    fn make(store: Vec<Peer>, groups: Directory) -> Client {
        Client { remote: Remote::new(store, groups), id: ClientId(rng::next_u64()), state: Mutex::default() }
    }

    fn get(&self, key: &str) -> String {
        self.execute(key, Action::Get)
    }

    fn put(&self, key: &str, value: &str) {
        self.execute(key, Action::Write(Write::Put(value.into())));
    }

    fn append(&self, key: &str, value: &str) {
        self.execute(key, Action::Write(Write::Append(value.into())));
    }
}

impl Client {
    /// Sends an operation to the key's group, and returns the result.
    fn execute(&self, key: &str, action: Action) -> String {
        // A client runs one operation at a time, so this lock is uncontended.
        let mut state = self.state.lock();
        state.number += 1;
        let args = ExecuteArgs { key: key.into(), action, client: self.id, number: state.number };
        loop {
            let owner = state.config.map(|config| config.owners[shard_of(key)]);
            let outcome = owner.and_then(|group| self.remote.ask(group, &args));
            if let Some(Outcome::Executed(value)) = outcome {
                return value;
            }
            let newest = self.remote.list().newest();
            if newest == state.config {
                thread::sleep(RETRY_INTERVAL);
            }
            state.config = newest;
        }
    }
}
