//! Runs one real group server, S0, with scripted Raft peers. The script also acts as client and controller.

use std::fmt::Debug;
use std::ops::{Deref, DerefMut};
use std::time::Duration;

use harness_core::limits::{OPERATION_WITHIN, SCRIPT_POLL};
use harness_core::rule::{self, Rule};
use harness_core::{cases, node_of};
use harness_kv::ServiceScript;
use harness_raft::heartbeat;
use labrpc::{Request, Stalls};
use raft_types::{AppendEntriesArgs, InstallSnapshotArgs, SavedState, Term};
use shard_types::{
    Action, ClientId, Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome, SHARDS, ShardId,
    Write, WrongLeader,
};

use crate::call_log::call_of;
use crate::keys::ODD_KEYS;

/// The IDs of the clients that write samples and read, and of the first client that fills the log.
const SAMPLER: u64 = 0xcd;
const READER: u64 = 0xce;
const FILLER: u64 = 0xcf;

/// The shard whose writes fill the log.
const FILLED: ShardId = SHARDS - 1;

/// The number of attempts per operation. A server may reject a request without going through the log, so spurious
/// rejections are possible while it catches up.
const ATTEMPTS: usize = 3;

/// S0 as the leader of a group.
pub struct GroupScript<'a> {
    script: &'a mut ServiceScript,
    /// The term in which S0 is leader.
    pub term: Term,
    /// The last sequence number used by the script's own clients.
    number: u64,
    /// The role that S0 has had since its disk was wiped; `None` if the disk was never wiped.
    role: Option<&'static str>,
    /// S0's disk just after its first shards were installed.
    first_state: SavedState,
    /// What [`GroupScript::make_snapshot`] has appended.
    filling: String,
}

/// A client's append to a shard's key, such as `k3`.
pub fn append_to(shard: ShardId, value: &str, client: u64, number: u64) -> ExecuteArgs {
    let action = Action::Write(Write::Append(value.into()));
    ExecuteArgs { key: format!("k{shard}"), action, client: ClientId(client), number }
}

/// A client's put to a shard's key, such as `k3`.
pub fn put_to(shard: ShardId, value: &str, client: u64, number: u64) -> ExecuteArgs {
    ExecuteArgs { action: Action::Write(Write::Put(value.into())), ..append_to(shard, "", client, number) }
}

/// Keys of a shard, with values that a careless encoding would mishandle. The last one's size rotates with the seed.
fn samples(shard: ShardId, seed: u64) -> [(String, String); 3] {
    let size = [130, 300, 1_100, 100_000, 200, 5_000, 600][seed as usize % 7];
    [
        (ODD_KEYS[shard].into(), " a=\"b\",\n\0é ".into()),
        (format!("empty{shard}"), String::new()),
        (format!("sized{shard}"), "v".repeat(size)),
    ]
}

impl GroupScript<'_> {
    /// Makes S0 the leader, and installs these new shards for configuration 1.
    pub fn serving<'a>(script: &'a mut ServiceScript, shards: &[ShardId]) -> GroupScript<'a> {
        let (term, first_state) = (script.raft.elect(), SavedState::default());
        let mut group =
            GroupScript { term, script, number: 0, role: None, first_state, filling: String::new() };
        group.raft.setup(|| shards.iter().for_each(|&shard| group.install(shard, 1, &Content::default())));
        group.first_state = group.raft.disk();
        group
    }

    /// Like [`GroupScript::serving`], for a script that calls [`GroupScript::make_snapshot`]. That needs one more shard,
    /// which no controller would install once a later configuration has begun.
    pub fn for_snapshots<'a>(script: &'a mut ServiceScript, shards: &[ShardId]) -> GroupScript<'a> {
        GroupScript::serving(script, &[shards, &[FILLED]].concat())
    }

    /// Retries Install until it is acknowledged.
    pub fn install(&self, shard: ShardId, number: u64, content: &Content) {
        self.ask(&InstallArgs { shard, number, content: content.clone() });
    }

    /// Retries Freeze until it is acknowledged, and expects shard data in the reply.
    pub fn freeze(&self, shard: ShardId, number: u64) -> Content {
        let args = FreezeArgs { shard, number };
        self.ask(&args).unwrap_or_else(|| {
            let seen = format!(
                "S0 replied `None` to {args:?}, but {:?} has not been sent",
                DeleteArgs { shard, number }
            );
            self.raft.fail(rule::CONTENT_KEPT, "the shard data", seen)
        })
    }

    /// Freezes a shard and deletes it. Returns its data.
    pub fn give_away(&self, shard: ShardId, number: u64) -> Content {
        let content = self.freeze(shard, number);
        self.ask(&DeleteArgs { shard, number });
        content
    }

    /// Executes an operation on a shard that S0 must serve, and returns the value.
    pub fn execute(&self, args: &ExecuteArgs) -> String {
        self.execute_after("the shard was installed", args)
    }

    fn execute_after(&self, story: &str, args: &ExecuteArgs) -> String {
        self.insist(args, &call_of(args), story, |outcome| match outcome {
            Outcome::Executed(value) => Some(value),
            Outcome::NotHere => None,
        })
    }

    /// Retries a request, named `call`, that S0 must not reject. `executed` maps a reply to its value, or to `None` for
    /// `NotHere`.
    pub(super) fn insist<T: Clone + 'static, U, R>(
        &self,
        args: &R,
        call: &str,
        story: &str,
        executed: fn(T) -> Option<U>,
    ) -> U
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone + Debug,
    {
        for _ in 0..ATTEMPTS {
            match executed(self.ask(args)) {
                Some(value) => return value,
                None => self.raft.sleep(Duration::from_millis(500)),
            }
        }
        self.raft.fail(
            rule::OWNER_SERVES,
            format!("S0 executes {call}"),
            self.with_role(format!("{story}; now {call} is rejected with `NotHere`")),
        )
    }

    /// Checks the value of a shard's key. `story` describes the preceding events.
    pub fn check_value(&mut self, shard: ShardId, expected: &str, rule: Rule, story: &str) {
        self.check_key(format!("k{shard}"), expected, rule, story);
    }

    /// Like [`GroupScript::check_value`], for any key.
    pub fn check_key(&mut self, key: String, expected: &str, rule: Rule, story: &str) {
        let get = ExecuteArgs { key, ..self.get(0) };
        let (value, call) = (self.execute_after(story, &get), call_of(&get));
        let seen = self.with_role(format!("{story}; now {call} returns {value:?}"));
        self.raft.expect(rule, format!("{call} returns {expected:?}"), value == expected, seen);
    }

    /// The keys and values that [`GroupScript::write_samples`] writes.
    pub fn samples(&self, shard: ShardId) -> [(String, String); 3] {
        samples(shard, self.raft.world().seed())
    }

    /// Writes an odd key, and empty, odd and large values to a shard.
    pub fn write_samples(&mut self, shard: ShardId) {
        for (key, value) in self.samples(shard) {
            let put = ExecuteArgs { key, ..put_to(shard, &value, SAMPLER, self.next_number()) };
            self.execute(&put);
        }
    }

    /// Checks the values that [`GroupScript::write_samples`] wrote. `story` describes the events since then.
    pub fn check_samples(&mut self, shard: ShardId, rule: Rule, story: &str) {
        for (key, value) in self.samples(shard) {
            let story = format!("{value:?} was written to {key:?}; {story}");
            self.check_key(key, &value, rule, &story);
        }
    }

    /// Writes a dozen keys of a shard, or on one seed in ten, over a thousand. Returns them.
    pub fn write_many_keys(&mut self, shard: ShardId) -> Vec<String> {
        let count = if cases::is_extreme(self.raft.world().seed()) { cases::MANY + 100 } else { 12 };
        let keys: Vec<String> = (1..=count).map(|number| format!("{number:04}-{shard}")).collect();
        for key in &keys {
            let put = ExecuteArgs { key: key.clone(), ..put_to(shard, "v", SAMPLER, self.next_number()) };
            self.execute(&put);
        }
        keys
    }

    /// Checks the last of these keys, and a sample of the others. `story` describes the events since they were written.
    pub fn check_many_keys(&mut self, keys: &[String], rule: Rule, story: &str) {
        let story = format!("{} keys of a shard were written; {story}", keys.len());
        for key in keys.iter().rev().step_by(keys.len().div_ceil(100)).chain(keys.first()) {
            self.check_key(key.clone(), "v", rule, &story);
        }
    }

    /// Checks that S0 rejects both reads and writes of a shard. `story` explains why it must.
    pub fn check_not_here(&mut self, shard: ShardId, rule: Rule, story: &str) {
        let get = self.get(shard);
        for args in [get, append_to(shard, "z", READER, self.next_number())] {
            let (call, is_refused) = (call_of(&args), self.ask(&args) == Outcome::NotHere);
            self.raft.expect(
                rule,
                format!("{call} is rejected with `NotHere`"),
                is_refused,
                self.with_role(format!("{story}, but S0 executed {call}")),
            );
        }
    }

    /// Appends to the last shard until a snapshot covers all earlier entries. The appends arrive in bursts while S0's
    /// threads stall briefly, so that they race with the snapshot. The limit must be 1,000 bytes.
    pub fn make_snapshot(&mut self) {
        const STALLS: Stalls =
            Stalls { one_in: 4, span: Duration::from_micros(200)..Duration::from_millis(4) };
        const BURSTS: usize = 12;
        self.install(FILLED, 1, &Content::default());
        let (mut saved, value) = (self.raft.disk(), "x".repeat(300));
        let end = saved.last_included.index + saved.log.len();
        self.raft.world().stall(node_of(0), Some(STALLS));
        for _ in 0..BURSTS {
            let writes =
                [0, 1, 2].map(|client| append_to(FILLED, &value, FILLER + client, self.next_number()));
            for (write, sent) in writes.each_ref().map(|write| (write, self.send(write))) {
                self.raft.wait_until(OPERATION_WITHIN, SCRIPT_POLL, || sent.is_over());
                if !matches!(sent.answer(), Some(Ok(Outcome::Executed(_)))) {
                    self.execute(write);
                }
                self.filling += &value;
            }
            saved = self.raft.disk();
            if saved.last_included.index > end {
                return self.raft.world().stall(node_of(0), None);
            }
        }
        self.fail_without_snapshot(3 * BURSTS, end, &saved);
    }

    /// Checks that each append of [`GroupScript::make_snapshot`] has taken effect once. `story` describes the events
    /// since then.
    pub fn check_filling(&mut self, rule: Rule, story: &str) {
        let story = format!("concurrent appends led to a snapshot; {story}");
        self.check_value(FILLED, &self.filling.clone(), rule, &story);
    }

    /// Checks that requests which change nothing do not make the log grow without bound. Their kind rotates with the
    /// seed. The limit must be 1,000 bytes.
    pub fn check_idle_requests(&mut self, served: ShardId, absent: ShardId) {
        let (get, put) = (self.get(served), put_to(served, "a", FILLER, self.next_number()));
        let on = |shard, key: &str, args: &ExecuteArgs| ExecuteArgs {
            key: format!("{key}{shard}"),
            ..args.clone()
        };
        match self.raft.world().seed() % 3 {
            0 => self.check_log_stays_short("duplicate writes", |_, key| on(served, key, &put)),
            1 => self.check_log_stays_short("rejected writes", |_, key| on(absent, key, &put)),
            _ => self.check_log_stays_short("gets", |more, key| ExecuteArgs {
                number: get.number + more,
                ..on(served, key, &get)
            }),
        }
    }

    /// Restarts S0, and makes it the leader again.
    pub fn restart(&mut self) {
        self.raft.restart();
        self.term = self.script.raft.elect_after(self.term);
    }

    /// Replaces S0 with the leader of a new group.
    pub fn next_group(&mut self) {
        self.start_anew("the new group");
        self.term = self.script.raft.elect_after(self.term);
    }

    /// Replaces S0 with a lagging server in the same group, which has applied only the first Installs. It receives S0's
    /// snapshot and then becomes leader.
    pub fn next_server(&mut self) {
        self.raft.crash();
        let (last, snapshot) = (self.raft.disk().last_included, self.raft.disk_snapshot());
        self.start_anew("another server in the same group");
        if self.first_state.last_included.index == 0 {
            let (entries, leader_commit) = (self.first_state.log.clone(), self.first_state.log.len());
            self.raft
                .append_entries(1, AppendEntriesArgs { entries, leader_commit, ..heartbeat(self.term, 1) });
            self.raft.sleep(Duration::from_millis(50));
        }
        self.raft.install_snapshot(
            1,
            InstallSnapshotArgs { snapshot, ..harness_raft::snapshot(self.term, 1, last) },
        );
        self.term = self.script.raft.elect_after(self.term);
    }

    fn start_anew(&mut self, role: &'static str) {
        self.replace();
        self.role = Some(role);
        self.term += 10;
        self.raft.append_entries(1, heartbeat(self.term, 1));
    }

    /// Appends S0's role to a failure message. Otherwise the report's events would read as if Raft had lost its
    /// state.
    pub(super) fn with_role(&self, seen: String) -> String {
        let Some(role) = self.role else { return seen };
        format!("{seen}\nThe test wiped S0's disk, and S0 now acts as {role}.")
    }

    fn get(&mut self, shard: ShardId) -> ExecuteArgs {
        ExecuteArgs { action: Action::Get, ..append_to(shard, "", READER, self.next_number()) }
    }

    fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }
}

impl Deref for GroupScript<'_> {
    type Target = ServiceScript;

    fn deref(&self) -> &ServiceScript {
        self.script
    }
}

impl DerefMut for GroupScript<'_> {
    fn deref_mut(&mut self) -> &mut ServiceScript {
        self.script
    }
}
