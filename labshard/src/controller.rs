//! Your controller. It decides which group serves which shard, and moves the shards.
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

impl ShardController for Controller {
    fn make(store: Vec<Peer>, groups: Directory) -> Controller {
        Controller { remote: Remote::new(store, groups) }
    }

    fn divide(last: Option<Config>, among: &BTreeSet<GroupId>) -> Config {
        todo!("4A: work out how many shards each group gets, and move only those beyond that")
    }

    fn newest(&self) -> Option<Config> {
        self.remote.list().newest()
    }

    fn change(&self, among: &BTreeSet<GroupId>) -> Config {
        todo!("4A: add the next configuration to the list, bring each shard there, then add `done`")
    }

    fn finish(&self) {
        todo!("4C: if the newest configuration is not done, repeat all its moves, then add `done`")
    }
}

impl Controller {
    /// Moves a shard for the configuration with this number.
    fn move_shard(&self, shard: ShardId, number: u64, from: GroupId, to: GroupId) {
        todo!("4B: send Freeze, Install and Delete, each until it is answered")
    }
}
