//! Your client of the sharded store.
//!
//! Read first: the chapter on your stage in `handouts/`.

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

#[labrpc::traced]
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

#[labrpc::traced]
impl Client {
    /// Sends an operation to the key's group, and returns the result.
    fn execute(&self, key: &str, action: Action) -> String {
        todo!("4A: call the key's group; on `NotHere` or no reply, refresh the configuration and retry")
    }
}
