//! What your client and your controller share: reading the list, and asking a group. The tests never call it, so you
//! can change everything here.
//!
//! Read first: the chapter on your stage in `handouts/`.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::Request;
use labrpc::sync::Mutex;

use crate::{CONFIGURATIONS, Config, Directory, GroupId, KvClient, Line, Peer, WrongLeader};

/// The pause before a group is asked again.
pub const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The list and the groups, as one client or controller reaches them.
pub struct Remote {
    store: labkv::Client,
    groups: Directory,
    /// The server of each group that answered last.
    leaders: Mutex<BTreeMap<GroupId, usize>>,
}

/// What the list said when it was read.
#[derive(Default)]
pub struct List {
    /// The configurations that count, in order.
    pub configs: Vec<Config>,
    /// The highest number that is done.
    pub done: u64,
}

impl Remote {
    pub fn new(store: Vec<Peer>, groups: Directory) -> Remote {
        Remote { store: labkv::Client::make(store), groups, leaders: Mutex::default() }
    }

    /// Reads the list.
    pub fn list(&self) -> List {
        todo!("4A: get `CONFIGURATIONS` from the store; of the lines with one number, the first counts")
    }

    /// Appends a line to the list.
    pub fn add(&self, line: Line) {
        self.store.append(CONFIGURATIONS, &line.to_text());
    }

    /// Asks each server of a group at most once. Returns `None` if none has answered Ok.
    pub fn ask<T, R: Request<Reply = Result<T, WrongLeader>>>(&self, group: GroupId, args: &R) -> Option<T> {
        todo!("4A: ask one server after another, beginning with the one that answered last")
    }
}

impl List {
    /// The configuration with this number.
    pub fn get(&self, number: u64) -> Option<Config> {
        self.configs.get(number.checked_sub(1)? as usize).copied()
    }

    pub fn newest(&self) -> Option<Config> {
        self.configs.last().copied()
    }
}
