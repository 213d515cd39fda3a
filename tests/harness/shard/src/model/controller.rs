//! A scripted controller, which moves one shard at a time between two groups.

use harness_kv::model::{FIRST_GROUP, Group};
use shard_types::{Content, DeleteArgs, FreezeArgs, InstallArgs, SHARDS, ShardId};

use super::messages::{Opaque, Reply, Request};

pub(super) const SECOND_GROUP: Group = 'Y';

fn other(group: Group) -> Group {
    if group == FIRST_GROUP { SECOND_GROUP } else { FIRST_GROUP }
}

/// The Install of a new shard.
pub(super) fn first_install(shard: ShardId) -> Request {
    Request::Install(InstallArgs { shard, number: 1, content: Content::default() })
}

pub(super) struct Controller {
    /// The latest configuration number.
    number: u64,
    /// The last group that has acknowledged each shard's Install.
    pub(super) owners: [Group; SHARDS],
    /// The next step of the current migration.
    pub(super) next: Option<(Group, Request)>,
}

impl Default for Controller {
    fn default() -> Controller {
        Controller { number: 1, owners: [FIRST_GROUP; SHARDS], next: None }
    }
}

impl Controller {
    /// Begins to move `shard`, unless a migration is in progress.
    pub(super) fn begin(&mut self, shard: ShardId) {
        if self.next.is_none() {
            self.number += 1;
            self.next =
                Some((self.owners[shard], Request::Freeze(FreezeArgs { shard, number: self.number })));
        }
    }

    /// Goes back from Install to Freeze, like a controller that takes over. It then installs the data of the new reply.
    pub(super) fn take_over(&mut self) {
        if let Some((group, Request::Install(args))) = &self.next {
            self.next =
                Some((other(*group), Request::Freeze(FreezeArgs { shard: args.shard, number: args.number })));
        }
    }

    /// True if `group` certainly serves `shard`.
    pub(super) fn serves(&self, group: Group, shard: ShardId) -> bool {
        let is_leaving = match &self.next {
            None | Some((_, Request::Delete(_))) => false,
            Some((_, step)) => step.shard() == shard,
        };
        self.owners[shard] == group && !is_leaving
    }

    pub(super) fn receive(&mut self, request: &Request, reply: &Reply) {
        let Some((group, _)) = self.next.take_if(|(_, step)| step == request) else { return };
        let shard = request.shard();
        let number = self.number;
        if let Reply::Frozen(Some(Opaque(content))) = reply {
            self.next = Some((
                other(group),
                Request::Install(InstallArgs { shard, number, content: content.clone() }),
            ));
        } else if let Request::Install(_) = request {
            self.owners[shard] = group;
            self.next = Some((other(group), Request::Delete(DeleteArgs { shard, number })));
        }
    }
}
