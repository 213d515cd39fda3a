//! The model solution of the code that lab 4's client and controller share. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.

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

    //@ 4a.4 adds
    /// Reads the configuration log.
    pub fn list(&self) -> List {
        let mut list = List::default();
        for line in self.store.get(CONFIGURATIONS).lines().filter_map(Line::parse) {
            match line {
                // The first line with a number wins.
                Line::Config(config) if list.get(config.number).is_none() => list.configs.push(config),
                Line::Config(_) => {}
                // A slow controller may append an old `done` after a newer one.
                Line::Done(number) => list.done = list.done.max(number),
            }
        }
        list
    }

    /// Appends a line to the configuration log.
    pub fn add(&self, line: Line) {
        self.store.append(CONFIGURATIONS, &line.to_text());
    }

    //@ 4a.4 adds
    /// Tries each server of a group at most once. Returns `None` if none replies Ok.
    pub fn ask<T, R: Request<Reply = Result<T, WrongLeader>>>(&self, group: GroupId, args: &R) -> Option<T> {
        let servers = &self.groups[&group];
        let first = self.leaders.lock().get(&group).copied().unwrap_or(0);
        for offset in 0..servers.len() {
            let server = (first + offset) % servers.len();
            if let Some(Ok(reply)) = servers[server].call(args) {
                self.leaders.lock().insert(group, server);
                return Some(reply);
            }
        }
        // The group may have been shut down for good, so the caller decides whether to retry.
        None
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
