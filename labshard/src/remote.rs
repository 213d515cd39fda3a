//! Code that your client and controller share: reading the configuration log, and calling a group. The tests never
//! call it directly, so you can change anything here.
//!
//! Read first: the chapter on your stage in `handouts/`.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::Request;
use labrpc::sync::Mutex;

use crate::{CONFIGURATIONS, Config, Directory, GroupId, KvClient, Line, Peer, WrongLeader};

/// The delay before retrying a group.
pub const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// One client's or controller's access to the configuration store and the groups.
pub struct Remote {
    /// A client runs one operation at a time. If several threads share it, put it in a `Mutex`.
    store: labkv::Client,
    groups: Directory,
    /// The last known leader of each group.
    leaders: Mutex<BTreeMap<GroupId, usize>>,
}

/// The parsed configuration log.
#[derive(Default)]
pub struct List {
    /// The winning configurations, in order.
    pub configs: Vec<Config>,
    /// The highest configuration number that is marked done.
    pub done: u64,
}

#[labrpc::traced]
impl Remote {
    pub fn new(store: Vec<Peer>, groups: Directory) -> Remote {
        Remote { store: labkv::Client::make(store), groups, leaders: Mutex::default() }
    }

    /// Reads the configuration log.
    pub fn list(&self) -> List {
        todo!("4A: get `CONFIGURATIONS` from the store; the first line per configuration number wins")
    }

    /// Appends a line to the configuration log.
    pub fn add(&self, line: Line) {
        self.store.append(CONFIGURATIONS, &line.to_text());
    }

    /// Tries each server of a group at most once. Returns `None` if none replies Ok.
    pub fn ask<T, R: Request<Reply = Result<T, WrongLeader>>>(&self, group: GroupId, args: &R) -> Option<T> {
        todo!("4A: try each server in turn, starting with the last known leader")
    }
}

#[labrpc::traced]
impl List {
    /// The configuration with this number.
    pub fn get(&self, number: u64) -> Option<Config> {
        self.configs.get(number.checked_sub(1)? as usize).copied()
    }

    pub fn newest(&self) -> Option<Config> {
        self.configs.last().copied()
    }
}
