//! Stages 4D to 4F: runs in which clients also coordinate transactions.
//!
//! `checks.rs` checks the messages of two-phase commit, and `recording.rs` checks what the clients observe. Groups,
//! controllers, the workload profile and the nemesis are those of the earlier stages.

mod attempts;
mod checks;
mod faults;
mod history;
mod observed;
mod recording;
mod script;
mod witness;
mod workload;

use std::cell::Ref;
use std::time::Duration;

use harness_core::limits::SHARD_CALL_WITHIN;
use harness_core::{Context, OperationKind, Step, Violation, rule};
use labcheck::KvInput;
use labrpc::Request;
use labtrace::requests::message_name;
use shard_types::transactions::{
    DecideArgs, Decision, Operation, PrepareArgs, ResolveArgs, Served, TransactionId, Vote,
};
use shard_types::{ClientId, ShardId, Write, WrongLeader, shard_of};

use self::attempts::Attempts;
pub(crate) use self::attempts::TransactionRequest;
pub use self::attempts::{Attempt, Decisions};
use self::checks::served_value;
pub use self::history::Returned;
pub(crate) use self::observed::Transactions;
pub use self::script::{append, attempt_of, expect, get, prepare_of, put};
use self::witness::witness_of;
pub use self::workload::Coordinators;
use crate::{Client, Job, Setup, ShardCluster};

impl Client {
    /// Runs a transaction on the current thread and records it.
    fn transact(&self, operations: &[Operation]) -> Returned {
        self.call_log.context.probe_operation("transaction");
        let call = || self.call_log.context.call("transact", || self.code.transact(operations));
        self.call_log.record(self.node, operations, None, call)
    }
}

/// The student's coordinators.
impl ShardCluster {
    /// Like [`ShardCluster::run`], but checks that the history is strictly serializable.
    pub fn run_transactions(
        context: &Context,
        setup: Setup,
        decisions: Decisions,
        body: fn(&mut ShardCluster),
    ) {
        let mut store = ShardCluster::new(context, setup, Some(Transactions::new(decisions)), None);
        body(&mut store);
        store.conclude();
    }

    /// An append of a unique value to a key.
    pub fn unique_append(&self, key: &str) -> Operation {
        let step = Step { kind: OperationKind::Append, key: 0, size: None };
        let operation = self.history.borrow_mut().new_step(0, key, step);
        Operation::Write(key.into(), Write::Append(operation.value().expect("it is a write").clone()))
    }

    /// Appends of unique values to the keys of these shards, such as `k3`.
    pub fn appends(&self, shards: &[ShardId]) -> Vec<Operation> {
        shards.iter().map(|shard| self.unique_append(&format!("k{shard}"))).collect()
    }

    /// Starts transactions on a client, each as soon as the previous one returns. The job returns the last result.
    pub fn begin_transactions(&self, client: &Client, transactions: Vec<Vec<Operation>>) -> Job<Returned> {
        let client = client.clone();
        self.begin(client.node, "transact", rule::TRANSACTION_RETURNS, move || {
            let mut results =
                Vec::from_iter(transactions.iter().map(|operations| client.transact(operations)));
            results.pop().expect("there is a transaction")
        })
    }

    /// Starts a transaction without waiting.
    pub fn begin_transaction(&self, client: &Client, operations: Vec<Operation>) -> Job<Returned> {
        self.begin_transactions(client, vec![operations])
    }

    /// Runs a transaction.
    pub fn transact(&self, client: &Client, operations: Vec<Operation>) -> Returned {
        self.wait(self.begin_transaction(client, operations))
    }

    /// Reads the keys of these shards one at a time, outside a transaction.
    pub fn read(&self, client: &Client, shards: &[ShardId]) {
        for shard in shards {
            self.wait(self.begin_operation(client, &format!("k{shard}"), KvInput::Get));
        }
    }

    /// The latest attempt that a client has begun to prepare.
    pub fn last_attempt(&self, client: &Client) -> Option<Ref<'_, Attempt>> {
        Ref::filter_map(self.attempts(), |attempts| attempts.last_of(client.node)).ok()
    }

    /// What the harness has observed of an attempt.
    pub fn attempt(&self, id: TransactionId) -> Ref<'_, Attempt> {
        Ref::map(self.attempts(), |attempts| &attempts.all[&id])
    }

    /// Waits until `is` holds for a client's latest attempt or its call returns, and returns that attempt.
    pub fn wait_attempt<T>(
        &self,
        client: &Client,
        call: &Job<T>,
        is: impl Fn(&Attempt) -> bool,
    ) -> TransactionId {
        self.wait_until(call, || {
            call.is_over() || self.last_attempt(client).is_some_and(|attempt| is(&attempt))
        });
        self.last_attempt(client).expect("it has begun").id
    }

    /// How often a client's attempts have got the vote that `holder` has locked a key.
    pub fn conflicts_with(&self, client: &Client, holder: TransactionId) -> usize {
        self.attempts().of(client.node).map(|attempt| attempt.count_votes(&Vote::Locked(holder))).sum()
    }

    /// Waits at most `limit` for a client to propose a decision for `holder`.
    pub fn recovers_within(&self, client: &Client, holder: TransactionId, limit: Duration) -> bool {
        let has_proposed = || self.attempt(holder).has_proposal_of(client.node);
        self.call_log.context.wait_until(limit, Duration::from_millis(1), has_proposed)
    }

    /// Makes the report on a violation of `rule` show the code with which a client last sent this kind of request.
    pub fn reject_request<R: Request>(&self, rule: rule::Rule, client: &Client) {
        self.call_log.context.involve(rule, [client.node]);
        self.call_log.context.reject_event(rule, |event| {
            event.node == client.node.0 as usize
                && event.message().is_some_and(|message| message.kind == message_name(R::KIND))
        });
    }

    /// Makes the report on a violation of `rule` show what a client keeps doing.
    pub fn involve(&self, rule: rule::Rule, client: &Client) {
        self.call_log.context.involve(rule, [client.node]);
    }

    /// Waits for a client's Resolves, which may follow the end of its call, and checks that none is missing.
    pub fn check_resolved(&self, client: &Client) {
        let missing = || self.attempts().unresolved(client.node);
        self.call_log
            .context
            .wait_until(SHARD_CALL_WITHIN, Duration::from_millis(10), || missing().is_none());
        if let Some((id, shard)) = missing() {
            let seen = format!("`transact` returned, but {id:?} was never resolved on shard {shard}");
            let expected = "Resolve after every Prepare, whatever the vote, retried until it is executed";
            self.call_log.context.involve(rule::ATTEMPT_IS_RESOLVED, [client.node]);
            let violation = Violation::new(rule::ATTEMPT_IS_RESOLVED, expected, seen);
            self.call_log.fail_with(violation, witness_of(&[id]), Some(shard));
        }
    }

    /// Like [`ShardCluster::expect`], but the report shows the events of these attempts.
    pub fn expect_of(
        &self,
        attempts: &[TransactionId],
        rule: rule::Rule,
        expected: &str,
        condition: bool,
        seen: &str,
    ) {
        let checked = self.call_log.context.check(rule, expected, condition, seen);
        checked.unwrap_or_else(|violation| self.call_log.fail_transaction(violation, attempts));
    }

    fn attempts(&self) -> Ref<'_, Attempts> {
        self.call_log.observed().attempts.borrow()
    }
}

/// The harness as a coordinator.
impl ShardCluster {
    /// Prepares appends to the keys of these shards, and leaves them in doubt. The first shard is the primary.
    pub fn leave_in_doubt(&self, shards: &[ShardId]) -> TransactionId {
        self.prepare_and_leave(self.appends(shards))
    }

    /// Like [`ShardCluster::leave_in_doubt`], for at most one operation on each shard.
    pub fn prepare_and_leave(&self, operations: Vec<Operation>) -> TransactionId {
        let number = self.attempts().of(self.kit).count() as u64 + 1;
        let id = TransactionId { client: ClientId(number), number, primary: shard_of(operations[0].key()) };
        self.call_log.invoked(self.kit, &operations, None);
        for operation in operations {
            let args = PrepareArgs {
                id,
                shard: shard_of(operation.key()),
                operations: vec![operation],
                one_phase: false,
            };
            let vote = self.ask_owner(args.shard, args.clone());
            let seen = format!("the vote on {args:?} is {vote:?}, although its key is free");
            self.expect_of(
                &[id],
                rule::VOTE_IS_EVALUATED,
                "the vote Yes",
                matches!(vote, Vote::Yes(_)),
                &seen,
            );
        }
        id
    }

    /// Proposes a decision for any attempt, and returns the one that won.
    pub fn decide(&self, id: TransactionId, proposal: Decision) -> Decision {
        self.ask_owner(id.primary, DecideArgs { id, proposal })
    }

    /// Resolves any attempt on a shard.
    pub fn resolve(&self, id: TransactionId, shard: ShardId, decision: Decision) {
        self.ask_owner(shard, ResolveArgs { id, shard, decision });
    }

    /// Retries a request until the shard's owner in the newest configuration executes it.
    fn ask_owner<T: 'static, R>(&self, shard: ShardId, args: R) -> T
    where
        R: Request<Reply = Result<Served<T>, WrongLeader>>,
    {
        let servers = self.nodes[&self.listed().expect("there is a configuration").owners[shard]].peers();
        self.call_until(servers, args, served_value)
    }
}
