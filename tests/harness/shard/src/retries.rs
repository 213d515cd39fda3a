//! Crosses each kind of request with a migration: the request gets no useful reply, and its shard moves before the retry.
//!
//! The cases rotate with the seed, so that any 20 consecutive seeds include all of them.

use harness_core::Fact;
use labcheck::KvInput;
use labrpc::{Effect, Kinds, LinkRule, LinkRuleId, Links, NodeId, Request};
use shard_types::transactions::{DecideArgs, LockHolderArgs, Operation, PrepareArgs, ResolveArgs};
use shard_types::{DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, ShardId};

use crate::{Client, Job, ShardCluster, X, Y, get};

/// Longer than the time after which a caller might be tempted to give up, or a server to forget.
pub const LONG_OUTAGE_MS: u64 = 65_000;

/// A shard of each group.
const BOTH: [ShardId; 2] = [1, 5];

/// The requests of a stage.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Retried {
    /// Gets, puts and appends.
    Operations,
    /// Freeze, Install and Delete. Another controller takes over.
    MigrationSteps,
    /// The requests of transactions on one shard and on two, and of their recovery.
    Transactions,
}

/// The call that sends the request.
#[derive(Clone, Copy, Debug)]
enum Call {
    Get,
    Put,
    Append,
    Change,
    OneShard,
    TwoShards,
    /// An append to a key that an abandoned transaction has locked.
    Recovery,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    LostReply,
    /// Like `LostReply`, but the retry comes only after [`LONG_OUTAGE_MS`].
    LongOutage,
    /// Each group's leader is isolated from its followers, but not from the caller, until the call returns.
    FormerLeader,
}

impl Retried {
    fn requests(self) -> Vec<(Call, &'static str)> {
        match self {
            Retried::Operations => {
                [Call::Get, Call::Put, Call::Append].map(|call| (call, ExecuteArgs::KIND)).into()
            }
            Retried::MigrationSteps => [FreezeArgs::KIND, InstallArgs::KIND, DeleteArgs::KIND]
                .map(|kind| (Call::Change, kind))
                .into(),
            Retried::Transactions => {
                let firsts = [
                    (Call::OneShard, PrepareArgs::KIND),
                    (Call::TwoShards, PrepareArgs::KIND),
                    (Call::Recovery, LockHolderArgs::KIND),
                ];
                let of_call =
                    |(call, first)| [first, DecideArgs::KIND, ResolveArgs::KIND].map(|kind| (call, kind));
                firsts.into_iter().flat_map(of_call).collect()
            }
        }
    }
}

impl ShardCluster {
    /// Runs this seed's cases on the groups X and Y. The latest configuration must be done.
    pub fn retry_across_migrations(&mut self, retried: Retried) {
        let faults = [Fault::LostReply, Fault::FormerLeader, Fault::LostReply, Fault::LongOutage];
        let requests = retried.requests().into_iter();
        let cases = Vec::from_iter(requests.flat_map(|(call, kind)| faults.map(|fault| (call, kind, fault))));
        let count = cases.len().div_ceil(20);
        let first = (self.seed() % cases.len() as u64) as usize * count;
        self.heal();
        let (client, other) = (self.new_client(), self.new_client());
        for &(call, kind, fault) in cases.iter().cycle().skip(first).take(count) {
            self.move_to("XXXXYYYY");
            // The client now knows the leader of each group.
            self.append(&client, BOTH);
            if self.run_case(call, &Retry { store: self, kind, fault, other: &other }, &client) {
                self.call_log
                    .context
                    .probe(format_args!("migration before a retry: {kind} of {call:?}, {fault:?}"));
            }
            self.heal();
            self.append(&client, BOTH);
            BOTH.iter().for_each(|shard| {
                _ = self.wait(self.begin_operation(&other, &format!("k{shard}"), KvInput::Get))
            });
        }
    }

    /// Returns false if the call sends no such request.
    fn run_case(&self, call: Call, retry: &Retry<'_>, client: &Client) -> bool {
        let operate = |input| retry.run(client.node, || self.begin_operation(client, "k1", input));
        let transact = |shards: &[ShardId]| {
            let first: Vec<Operation> = [get("k1")].into_iter().chain(self.appends(shards)).collect();
            // The next transaction can replace a decision that a participant still needs.
            let next = shards.iter().map(|shard| self.unique_append(&format!("other{shard}"))).collect();
            retry.run(client.node, || self.begin_transactions(client, vec![first, next]))
        };
        match call {
            Call::Get => operate(KvInput::Get),
            Call::Put => operate(KvInput::Put(())),
            Call::Append => operate(KvInput::Append(())),
            Call::OneShard => transact(&BOTH[..1]),
            Call::TwoShards => transact(&BOTH),
            Call::Recovery => {
                self.leave_in_doubt(&BOTH);
                operate(KvInput::Append(()))
            }
            Call::Change => {
                let controller = self.new_controller();
                retry.run(controller.node, || self.begin_change(&controller, &[Y]))
            }
        }
    }

    /// Appends and completes the next configuration. `owners` has a letter for each shard.
    pub(crate) fn move_to(&self, owners: &str) {
        self.configure(&format!("{} {owners}", self.listed().map_or(1, |config| config.number + 1)));
    }
}

/// One case.
struct Retry<'a> {
    store: &'a ShardCluster,
    kind: &'static str,
    fault: Fault,
    /// A client that uses the shard between the request and its retry.
    other: &'a Client,
}

impl Retry<'_> {
    fn run<T>(&self, caller: NodeId, begin: impl FnOnce() -> Job<T>) -> bool {
        let (store, world) = (self.store, &self.store.world);
        let holding = match self.fault {
            Fault::FormerLeader => self.rule(Links::From(caller), Effect::Hold),
            Fault::LostReply | Fault::LongOutage => self.rule(Links::To(caller), Effect::Hold),
        };
        let (before, call) = (store.listed(), begin());
        store.wait_until(&call, || call.is_over() || !world.held().is_empty());
        let is_sent = !world.held().is_empty();
        world.remove_rule(holding);
        world.note_fact(NodeId::TESTER, || Fact::FaultsEnded("no further messages are held"));
        let mut outage = vec![self.rule(Links::To(caller), Effect::Lose(1.0))];
        if self.fault == Fault::FormerLeader {
            for group in [X, Y] {
                let leader = store.group(group).check_one_leader();
                store.group(group).disconnect(leader);
            }
            world.release(|_| true);
        } else {
            // The held reply may be a follower's rejection, so the caller gets the time to reach the leader.
            world.drop_held(|_| true);
            store.sleep_ms(30);
        }
        outage.push(self.rule(Links::From(caller), Effect::Lose(1.0)));
        if store.listed() != before {
            store.take_over();
        }
        self.migrate();
        if self.fault == Fault::LongOutage {
            store.sleep_ms(LONG_OUTAGE_MS);
        }
        if store.random().chance(0.7) {
            store.append(self.other, BOTH);
        }
        outage.into_iter().for_each(|rule| _ = world.remove_rule(rule));
        world.note_network(&format!(
            "{}'s {} calls get through again",
            store.call_log.name(caller),
            self.kind
        ));
        store.wait(call);
        is_sent
    }

    /// Moves the first of [`BOTH`] shards, or both, or the first one there and back.
    fn migrate(&self) {
        let routes = [&["XYXXYYYY"][..], &["XYXXYXYY"], &["XYXXYXYY", "XXXXYXYY"]];
        let route = *self.store.random().pick(&routes).expect("there are routes");
        route.iter().for_each(|owners| self.store.move_to(owners));
    }

    fn rule(&self, links: Links, effect: Effect) -> LinkRuleId {
        let rule = LinkRule { links, kinds: Kinds::Only(self.kind), leg: None, effect };
        self.store.world.note_network(&rule.describe(|node| self.store.call_log.name(node)));
        self.store.world.add_rule(rule)
    }
}
