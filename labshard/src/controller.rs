//! Your controller. It assigns shards to groups, and migrates them.
//!
//! Read first: the chapter on your stage in `handouts/`.

use std::collections::BTreeSet;

use labrpc::{Request, thread};

use crate::remote::{List, RETRY_INTERVAL, Remote};
use crate::{
    Config, Content, DeleteArgs, Directory, FreezeArgs, GroupId, InstallArgs, Line, Peer, SHARDS,
    ShardController, ShardId, WrongLeader,
};

/// A controller.
pub struct Controller {
    remote: Remote,
}

#[labrpc::traced]
impl ShardController for Controller {
    fn make(store: Vec<Peer>, groups: Directory) -> Controller {
        Controller { remote: Remote::new(store, groups) }
    }

    fn divide(last: Option<Config>, among: &BTreeSet<GroupId>) -> Config {
        todo!("4A: compute each group's share of the shards, and move only the surplus")
    }

    fn newest(&self) -> Option<Config> {
        self.remote.list().newest()
    }

    fn change(&self, among: &BTreeSet<GroupId>) -> Config {
        todo!("4A: append the next configuration, install each shard at its group, then append `done`")
    }

    fn finish(&self) {
        todo!("4C: if the newest configuration is not done, repeat its migrations, then append `done`")
    }
}

#[labrpc::traced]
impl Controller {
    /// Migrates a shard for configuration `number`.
    fn move_shard(&self, shard: ShardId, number: u64, from: GroupId, to: GroupId) {
        todo!("4B: send Freeze, Install and Delete, retrying each until it succeeds")
    }
}
