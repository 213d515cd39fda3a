//! The reference controller.
//!
//! It is stateless: the configuration log records what must be done, and every migration step is idempotent. So any
//! controller can finish what another has started, even while that one is still running.

use std::cmp::Reverse;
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
        let old = last.map_or([None; SHARDS], |last| last.owners.map(Some));
        // One slot per shard. Any extra slots go to the groups that own the most shards now.
        let mut groups = Vec::from_iter(among.iter().copied());
        groups.sort_by_key(|&group| Reverse(old.iter().filter(|&&owner| owner == Some(group)).count()));
        let mut places: Vec<GroupId> = groups.into_iter().cycle().take(SHARDS).collect();
        let kept = old.map(|owner| {
            let place = places.iter().position(|&group| Some(group) == owner)?;
            Some(places.remove(place))
        });
        let owners = kept.map(|owner| owner.unwrap_or_else(|| places.remove(0)));
        Config { number: last.map_or(1, |last| last.number + 1), owners }
    }

    fn newest(&self) -> Option<Config> {
        self.remote.list().newest()
    }

    fn change(&self, among: &BTreeSet<GroupId>) -> Config {
        loop {
            let list = self.remote.list();
            self.carry_out(&list);
            let next = Self::divide(list.newest(), among);
            if let Some(last) = list.newest().filter(|last| last.owners == next.owners) {
                return last;
            }
            self.remote.add(Line::Config(next));
            // Another controller's line may have won.
            let list = self.remote.list();
            if list.get(next.number) == Some(next) {
                self.carry_out(&list);
                return next;
            }
        }
    }

    fn finish(&self) {
        self.carry_out(&self.remote.list());
    }
}

#[labrpc::traced]
impl Controller {
    /// Migrates every shard to its owner in the newest configuration of `list`, unless that configuration is done.
    fn carry_out(&self, list: &List) {
        let Some(Config { number, owners }) = list.newest().filter(|new| new.number > list.done) else {
            return;
        };
        for (shard, to) in owners.into_iter().enumerate() {
            match list.get(number - 1).map(|old| old.owners[shard]) {
                None => {
                    _ = self.insist(to, number, &InstallArgs { shard, number, content: Content::default() })
                }
                Some(from) if from != to => self.move_shard(shard, number, from, to),
                Some(_) => {}
            }
        }
        self.remote.add(Line::Done(number));
    }

    /// Migrates a shard, unless another controller already has.
    fn move_shard(&self, shard: ShardId, number: u64, from: GroupId, to: GroupId) {
        if let Some(content) = self.insist(from, number, &FreezeArgs { shard, number }).flatten() {
            self.insist(to, number, &InstallArgs { shard, number, content });
            self.insist(from, number, &DeleteArgs { shard, number });
        }
    }

    /// Retries a request until the group replies. Returns `None` if configuration `number` is done first, because the
    /// group may then have been decommissioned.
    fn insist<T, R>(&self, group: GroupId, number: u64, args: &R) -> Option<T>
    where
        R: Request<Reply = Result<T, WrongLeader>>,
    {
        loop {
            let answer = self.remote.ask(group, args);
            if answer.is_some() || self.remote.list().done >= number {
                return answer;
            }
            thread::sleep(RETRY_INTERVAL);
        }
    }
}
