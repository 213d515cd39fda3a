//! Runs one real group server, S0, with scripted Raft peers. The script also acts as client and controller.

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use harness_core::rule::{self, Rule};
use harness_kv::ServiceScript;
use harness_raft::heartbeat;
use labraft::{InstallSnapshotArgs, Term};
use labshard::{
    Action, ClientId, Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome, SHARDS, ShardId,
    Write,
};

use crate::call_log::call_of;

/// The IDs of the client that reads and the client that fills the log.
const READER: u64 = 0xce;
const FILLER: u64 = 0xcf;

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
}

/// A client's append to a shard's key, such as `k3`.
pub fn append_to(shard: ShardId, value: &str, client: u64, number: u64) -> ExecuteArgs {
    let action = Action::Write(Write::Append(value.into()));
    ExecuteArgs { key: format!("k{shard}"), action, client: ClientId(client), number }
}

impl GroupScript<'_> {
    /// Makes S0 the leader, and installs these new shards for configuration 1.
    pub fn serving<'a>(script: &'a mut ServiceScript, shards: &[ShardId]) -> GroupScript<'a> {
        let group = GroupScript { term: script.raft.elect(), script, number: 0, role: None };
        shards.iter().for_each(|&shard| group.install(shard, 1, &Content::default()));
        group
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
        for _ in 0..ATTEMPTS {
            match self.ask(args) {
                Outcome::Executed(value) => return value,
                Outcome::NotHere => self.raft.sleep(Duration::from_millis(500)),
            }
        }
        let call = call_of(args);
        self.raft.fail(
            rule::OWNER_SERVES,
            format!("S0 executes {call}"),
            self.with_role(format!("{story}; now {call} is rejected with `NotHere`")),
        )
    }

    /// Checks the value of a shard's key. `story` describes the preceding events.
    pub fn check_value(&mut self, shard: ShardId, expected: &str, rule: Rule, story: &str) {
        let get = self.get(shard);
        let (value, call) = (self.execute_after(story, &get), call_of(&get));
        let seen = self.with_role(format!("{story}; now {call} returns {value:?}"));
        self.raft.expect(rule, format!("{call} returns {expected:?}"), value == expected, seen);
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

    /// Writes to the last shard until a snapshot covers all earlier entries. The limit must be 1,000 bytes.
    pub fn make_snapshot(&mut self) {
        const SHARD: ShardId = SHARDS - 1;
        self.install(SHARD, 1, &Content::default());
        let saved = self.raft.disk();
        let end = saved.last_included.index + saved.log.len();
        for _ in 0..50 {
            let action = Action::Write(Write::Put("x".repeat(200)));
            let put = ExecuteArgs { action, ..append_to(SHARD, "", FILLER, self.next_number()) };
            self.execute(&put);
            if self.raft.disk().last_included.index > end {
                return;
            }
        }
        let seen = format!("S0 has not taken a snapshot, although its log is {} bytes", self.log_bytes());
        self.raft.fail(
            rule::SNAPSHOT_AT_LIMIT,
            "a snapshot once `log_bytes()` reaches `limit`, 1,000 bytes",
            seen,
        );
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

    /// Replaces S0 with a new server in the same group, which receives S0's snapshot and then becomes leader.
    pub fn next_server(&mut self) {
        self.raft.crash();
        let (last, snapshot) = (self.raft.disk().last_included, self.raft.disk_snapshot());
        self.start_anew("another server in the same group");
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
    fn with_role(&self, seen: String) -> String {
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
