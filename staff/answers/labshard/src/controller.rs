//! The model solution of the controller in lab 4. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 4a.1
//! The groups' shares of the shards differ by at most one. As few shards as
//! possible change their owner, and the same input always gives the same result.
//!
//! ## 4a.4
//! The controller appends the first configuration to the configuration log,
//! installs each shard at its group, and then marks the configuration as done.
//! It retries each step until the group replies.
//!
//! ## 4b.4
//! For each shard whose owner changes, the controller freezes it at the old
//! group, installs its data at the new one, and only then deletes the old copy.
//! If Freeze returns no data, that migration has already finished.
//!
//! Not safe yet: a controller that crashes, or a second one, can leave a change
//! half done. 4C handles both.
//!
//! ## 4c.1
//! Before it makes a change, a controller finishes the newest configuration,
//! unless that is done. It repeats all of its steps, because each can safely be
//! repeated.
//!
//! Not safe yet: two controllers can carry out different configurations with one
//! number. Task 2 lets one win.
//!
//! ## 4c.2
//! A controller carries out its configuration only if its line came first in the
//! log; otherwise it starts over from the winner's. It stops retrying a step
//! once another controller has marked that configuration as done.

//@ 4a.1 adds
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

    //@ 4a.1 adds
    fn divide(last: Option<Config>, among: &BTreeSet<GroupId>) -> Config {
        let old = last.map_or([None; SHARDS], |last| last.owners.map(Some));
        // Deal out one slot per shard. The extra slots go to the groups that own the most shards now.
        let mut groups = Vec::from_iter(among.iter().copied());
        groups.sort_by_key(|&group| Reverse(old.iter().filter(|&&owner| owner == Some(group)).count()));
        let mut slots = Vec::from_iter(groups.into_iter().cycle().take(SHARDS));

        // A shard stays where it is if its owner has a slot left.
        let mut kept = [None; SHARDS];
        for shard in 0..SHARDS {
            if let Some(slot) = slots.iter().position(|&group| Some(group) == old[shard]) {
                kept[shard] = Some(slots.remove(slot));
            }
        }
        // The other shards move to the remaining slots.
        let owners = kept.map(|owner| owner.unwrap_or_else(|| slots.remove(0)));
        Config { number: last.map_or(1, |last| last.number + 1), owners }
    }

    fn newest(&self) -> Option<Config> {
        self.remote.list().newest()
    }

    //@ 4a.4 adds
    fn change(&self, among: &BTreeSet<GroupId>) -> Config {
        //@ 4b.4 removes: if self.newest().is_some() {
        //@ 4b.4 removes:     todo!("4B: migrate the shards whose owner changes");
        //@ 4b.4 removes: }
        //@ 4b.4 adds
        //@ 4c.1 removes: let last = self.newest();
        //@ 4c.1 adds
        //@ 4c.2 removes: let list = self.remote.list();
        //@ 4c.1 adds
        //@ 4c.2 removes: self.finish_newest(&list);
        //@ 4c.1 adds
        //@ 4c.2 removes: // Build on the configuration that is now done. A newer one may not be.
        //@ 4c.2 removes: let last = list.newest();
        //@ 4b.4 replaces: let next = Self::divide(None, among);
        //@ 4c.2 removes: let next = Self::divide(last, among);
        //@ 4b.4 adds
        //@ 4c.2 removes: // If the groups are the same, no shard moves, and there is nothing to do.
        //@ 4c.2 removes: if let Some(last) = last.filter(|last| last.owners == next.owners) {
        //@ 4c.2 removes:     return last;
        //@ 4c.2 removes: }
        //@ 4c.2 removes: self.remote.add(Line::Config(next));
        //@ 4b.4 replaces: self.carry_out(next);
        //@ 4c.2 removes: self.carry_out(last, next);
        //@ 4c.2 removes: next
        //@ 4c.2 adds
        loop {
            let list = self.remote.list();
            self.finish_newest(&list);
            // Build on the configuration that is now done. A newer one may not be.
            let last = list.newest();
            let next = Self::divide(last, among);
            // If the groups are the same, no shard moves, and there is nothing to do.
            if let Some(last) = last.filter(|last| last.owners == next.owners) {
                return last;
            }
            self.remote.add(Line::Config(next));
            // If another controller's line came first, start over from that configuration.
            if self.remote.list().get(next.number) == Some(next) {
                self.carry_out(last, next);
                return next;
            }
        }
    }

    //@ 4c.1 adds
    fn finish(&self) {
        self.finish_newest(&self.remote.list());
    }
}

#[labrpc::traced]
impl Controller {
    //@ 4c.1 adds
    /// Carries out the newest configuration of `list`, unless it is done.
    fn finish_newest(&self, list: &List) {
        // Nothing records how far its controller got, but every step can safely be repeated.
        if let Some(newest) = list.newest().filter(|newest| newest.number > list.done) {
            self.carry_out(list.get(newest.number - 1), newest);
        }
    }

    //@ 4a.4 adds
    /// Brings every shard to its owner in `next`, and marks that configuration as done.
    //@ 4b.4 replaces: fn carry_out(&self, next: Config) {
    fn carry_out(&self, last: Option<Config>, next: Config) {
        let number = next.number;
        for (shard, to) in next.owners.into_iter().enumerate() {
            //@ 4b.4 removes: self.send_step(to, &InstallArgs { shard, number, content: Content::default() });
            //@ 4b.4 adds
            match last.map(|last| last.owners[shard]) {
                Some(from) if from == to => {}
                Some(from) => self.move_shard(shard, number, from, to),
                None => {
                    // The first configuration creates its shards.
                    let args = InstallArgs { shard, number, content: Content::default() };
                    //@ 4c.2 replaces: self.send_step(to, &args);
                    self.send_step(to, number, &args);
                }
            }
        }
        // This comes last, because a group without shards may be shut down from now on.
        self.remote.add(Line::Done(number));
    }

    //@ 4b.4 adds
    /// Migrates a shard for configuration `number`.
    fn move_shard(&self, shard: ShardId, number: u64, from: GroupId, to: GroupId) {
        // Without data, the migration has already finished. An empty Install would lose the shard.
        //@ 4c.2 replaces: if let Some(content) = self.send_step(from, &FreezeArgs { shard, number }) {
        if let Some(Some(content)) = self.send_step(from, number, &FreezeArgs { shard, number }) {
            //@ 4c.2 replaces: self.send_step(to, &InstallArgs { shard, number, content });
            self.send_step(to, number, &InstallArgs { shard, number, content });
            // Until the Install is acknowledged, the old group may have the only copy.
            //@ 4c.2 replaces: self.send_step(from, &DeleteArgs { shard, number });
            self.send_step(from, number, &DeleteArgs { shard, number });
        }
    }

    //@ 4a.4 adds
    //@ 4c.2 replaces: /// Retries a step until the group replies.
    /// Retries a step until the group replies. Returns `None` if configuration `number` is done first.
    //@ 4c.2 replaces: fn send_step<T, R>(&self, group: GroupId, args: &R) -> T
    fn send_step<T, R>(&self, group: GroupId, number: u64, args: &R) -> Option<T>
    where
        R: Request<Reply = Result<T, WrongLeader>>,
    {
        loop {
            if let Some(reply) = self.remote.ask(group, args) {
                //@ 4c.2 replaces: return reply;
                return Some(reply);
            }
            //@ 4c.2 adds
            // Another controller may have finished, and the group may have been shut down since.
            if self.remote.list().done >= number {
                return None;
            }
            thread::sleep(RETRY_INTERVAL);
        }
    }
}
