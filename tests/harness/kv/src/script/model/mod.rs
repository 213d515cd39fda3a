//! The model-based test for services: one real server gets random requests, and its state is moved between them.
//!
//! A lab supplies a [`Workload`], which acts as its clients, and a [`Model`] of its contract, which judges each reply.
//! `plan.rs` draws the steps, `run.rs` sends the requests, and `moves.rs` restarts and replaces the server. `oracle.rs` follows the
//! model while the outcome of a request is unknown. Both labs use `client.rs` and `store.rs`; `kv.rs` is the rest of lab 3.

mod client;
mod kv;
mod moves;
mod oracle;
mod plan;
mod run;
mod store;

use std::fmt::Debug;

use kv_types::WrongLeader;
use labrpc::Stream;

pub use self::client::SequentialClient;
pub use self::kv::KvWorkload;
pub use self::plan::{draw_write, limit_for};
pub use self::run::run_service_model;
pub use self::store::Store;

/// The name of a Raft group. S0 acts as the leader of one group at a time.
pub type Group = char;

/// The group in which S0 starts. Lab 3 has no other.
pub const FIRST_GROUP: Group = 'X';

/// A sequential specification of a service. It knows nothing of logs, snapshots or crashes.
pub trait Model: Clone + Default + PartialEq + 'static {
    /// Any of the service's requests.
    type Request: Clone + PartialEq + Debug;
    /// Any reply except `WrongLeader`.
    type Reply: Clone + PartialEq + Debug;

    /// Sends `request` to S0, and waits for the reply.
    fn call(request: &Self::Request) -> Option<Result<Self::Reply, WrongLeader>>;

    /// True if `request` must have no effect, and may get any reply or none: its sender has moved on.
    fn is_stale(&self, group: Group, request: &Self::Request) -> bool;

    /// Each reply that the contract allows to a request that is not stale, with the state afterwards.
    fn outcomes(&self, group: Group, request: &Self::Request) -> Vec<(Self::Reply, Self)>;

    /// True for a reply that a server may give from outdated state, because the client will ask again.
    fn may_be_outdated(_reply: &Self::Reply) -> bool {
        false
    }

    /// The state after `request` has got such a reply. It differs only in what it knows about the sender.
    fn after_outdated(&self, _request: &Self::Request) -> Self {
        self.clone()
    }

    /// For coverage: the kind of `request`.
    fn kind_of(request: &Self::Request) -> &'static str;

    /// For coverage: the kinds of state that `group` has to remember.
    fn kinds_of_state(&self, group: Group) -> Vec<&'static str>;

    /// For coverage: the situations that arise if `request` itself moves state.
    fn situations(&self, _group: Group, _request: &Self::Request) -> Vec<String> {
        Vec::new()
    }
}

/// A service's clients. They send only what the chapters' clients could.
pub trait Workload<M: Model> {
    /// What a client does next. It must make sense after any earlier steps, because shrinking removes some.
    type Step;

    /// The groups that get requests.
    const GROUPS: &'static [Group] = &[FIRST_GROUP];

    /// The requests that prepare the first group.
    fn setup(&self) -> Vec<M::Request> {
        Vec::new()
    }

    /// Draws a step. If it writes, `token` makes its value unique.
    fn draw(&self, random: &mut Stream, token: &str) -> Self::Step;

    /// Draws the steps of a migration, if the service has any. After the first, the state is in transit.
    fn draw_migration(&self, _random: &mut Stream) -> Vec<Self::Step> {
        Vec::new()
    }

    /// Steps that ask for each client's last result again.
    fn retries(&self) -> Vec<Self::Step>;

    /// Steps that ask for everything that the service should remember, and that complete all unfinished work.
    fn audit(&self) -> Vec<Self::Step>;

    /// The request of `step` and its destination, unless there is nothing to do. `model` is one possible state.
    fn request(&mut self, step: &Self::Step, current: Group, model: &M) -> Option<(Group, M::Request)>;

    /// Delivers a reply.
    fn receive(&mut self, request: &M::Request, reply: &M::Reply);

    /// A put of `value` to a key that no step uses, unless `group` serves no key.
    fn filler(&mut self, group: Group, value: &str) -> Option<M::Request>;

    /// A request that `group` must log and that affects no step, to follow an outdated reply to `request`.
    fn catch_up(&mut self, group: Group, _request: &M::Request) -> Option<M::Request> {
        self.filler(group, "")
    }

    /// Like [`Workload::filler`], for a get of a key that begins with `prefix`.
    fn filler_get(&mut self, _group: Group, _prefix: &str) -> Option<M::Request> {
        None
    }
}
