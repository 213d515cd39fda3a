//! Runs each episode of a service against each rival, once for every point at which one of its threads can be
//! preempted.
//!
//! Every write appends a unique token to one key. After each race, the value must have each acknowledged token once and
//! no token twice, and must agree with every earlier get.

use std::time::Duration;

use harness_core::preemptions::{BRIEFLY, Preemptions};
use harness_core::{cases, rule};
use kv_types::WrongLeader;
use labrpc::Request;
use raft_types::{Index, InstallSnapshotArgs};

use super::leaders::Majority;
use super::requests::{append_of, get_of, put_of};
use super::server::{Sent, ServiceScript};

/// Each request comes from a new client, because an earlier one may still be waiting.
const FIRST_CLIENT: u64 = 0x100;

/// A lab's requests for one key.
#[doc(hidden)]
pub trait Register {
    type Write: Request<Reply = Result<Self::Written, WrongLeader>> + Clone;
    type Read: Request<Reply = Result<Self::Value, WrongLeader>> + Clone;
    type Written: Clone + 'static;
    type Value: Clone + 'static;

    /// Makes a new leader serve the key.
    fn open(_script: &ServiceScript) {}
    fn append(client: u64, token: &str) -> Self::Write;
    /// A put to another key.
    fn filler(client: u64, value: &str) -> Self::Write;
    fn get(client: u64) -> Self::Read;
    /// False for a reply that rejects the write.
    fn is_executed(_reply: &Self::Written) -> bool {
        true
    }
    fn value(reply: Self::Value) -> Option<String>;
}

pub(super) struct KvRegister;

impl Register for KvRegister {
    type Write = kv_types::PutAppendArgs;
    type Read = kv_types::GetArgs;
    type Written = ();
    type Value = String;

    fn append(client: u64, token: &str) -> Self::Write {
        append_of(client, 1, "k", token)
    }

    fn filler(client: u64, value: &str) -> Self::Write {
        put_of(client, 1, "busy", value)
    }

    fn get(client: u64) -> Self::Read {
        get_of(client, 1, "k")
    }

    fn value(reply: String) -> Option<String> {
        Some(reply)
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Episode {
    Write,
    Get,
    Duplicate,
    /// A write that reaches no peer.
    LostWrite,
    /// A write to a follower.
    RejectedWrite,
    /// Committed writes that have queued up for the service.
    Backlog,
    TakenSnapshot,
    InstalledSnapshot,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Rival {
    HigherTerm,
    Retry,
    NextEntry,
    Election,
    Snapshot,
}

impl ServiceScript {
    /// Replaces S0 with a new server, and runs this seed's share of the races of lab 3's service on it.
    pub fn enumerate_races(&mut self) {
        self.enumerate_races_of::<KvRegister>();
    }

    #[doc(hidden)]
    pub fn enumerate_races_of<R: Register>(&mut self) {
        use Episode::*;
        let mut episodes = vec![Write, Get, Duplicate, LostWrite, RejectedWrite, Backlog];
        let mut rivals = vec![Rival::HigherTerm, Rival::Retry, Rival::NextEntry, Rival::Election];
        if self.limit.get().is_some() {
            episodes.extend([TakenSnapshot, InstalledSnapshot]);
            rivals.push(Rival::Snapshot);
        }
        let context = self.context.clone();
        let preemptions = Preemptions::install(&context, Some(vec![R::Write::KIND, R::Read::KIND]));
        let races = rivals.iter().flat_map(|&rival| episodes.iter().map(move |&episode| (episode, rival)));
        let mut race = Race::<R>::new(self);
        for (episode, rival) in cases::share(&context, races) {
            preemptions.enumerate(&format!("{episode:?} against {rival:?}"), || {
                race.run(&preemptions, episode, rival)
            });
        }
    }
}

type Call<T> = Sent<Result<T, WrongLeader>>;

struct Race<'a, R: Register> {
    script: &'a mut ServiceScript,
    majority: Majority,
    /// A time within which S0 wins an election.
    election_time: Duration,
    requests: u64,
    /// Each attempt to append a token, since the last check.
    writes: Vec<(u64, Call<R::Written>)>,
    reads: Vec<Call<R::Value>>,
    /// The tokens whose writes have returned, and the value at the last check.
    acknowledged: Vec<u64>,
    value: String,
    /// The snapshots that S0 has yet to receive, oldest first, and the end of the last one that it has received.
    snapshots: Vec<InstallSnapshotArgs>,
    installed: Option<Index>,
}

fn token(request: u64) -> String {
    format!("({request})")
}

impl<'a, R: Register> Race<'a, R> {
    fn new(script: &'a mut ServiceScript) -> Race<'a, R> {
        script.raft.crash();
        script.raft.release();
        // The messages in flight are lost.
        script.raft.sleep(BRIEFLY);
        script.raft.world().set_unreachable(BRIEFLY / 5..BRIEFLY / 4);
        script.hold_service();
        script.release_service();
        script.replace();
        let (majority, begun) = (Majority::of(&script.raft), script.raft.now());
        script.raft.elect();
        // Timeouts rarely vary by more than a factor of two.
        let election_time = (2 * (script.raft.now() - begun)).clamp(16 * BRIEFLY, 50 * BRIEFLY) + BRIEFLY;
        R::open(script);
        let (requests, writes, reads, acknowledged, value, snapshots, installed) = Default::default();
        Race {
            script,
            majority,
            election_time,
            requests,
            writes,
            reads,
            acknowledged,
            value,
            snapshots,
            installed,
        }
    }

    /// Runs the episode once. Returns false if it has reached no new point.
    fn run(&mut self, preemptions: &Preemptions, episode: Episode, rival: Rival) -> bool {
        let earlier = self.prepare(episode);
        let request = if episode == Episode::Duplicate { earlier } else { self.next_request() };
        preemptions.arm(if rival == Rival::Election { self.election_time } else { BRIEFLY });
        self.begin(episode, request);
        // A handler whose entry is lost may take a second to give up.
        let is_over =
            || self.writes.iter().all(|(_, sent)| sent.is_over()) && self.reads.iter().all(Sent::is_over);
        let is_suspended = preemptions.await_suspension(Duration::from_secs(1), is_over);
        if is_suspended {
            self.interrupt(episode, rival, request);
            preemptions.await_resumption();
        }
        self.check();
        if self.script.limit.get().is_some() {
            // A wrong snapshot shows only after a restart.
            self.script.raft.sleep(BRIEFLY);
            self.script.raft.restart();
            self.check();
        }
        is_suspended
    }

    /// Returns a write that has completed.
    fn prepare(&mut self, episode: Episode) -> u64 {
        let earlier = self.write();
        match episode {
            Episode::LostWrite => self.script.raft.lose_requests(),
            Episode::RejectedWrite => self.depose(),
            Episode::Backlog => {
                self.script.hold_service();
                [self.next_request(), self.next_request()]
                    .into_iter()
                    .for_each(|request| self.send_write(request));
                self.script.raft.sleep(BRIEFLY / 4);
            }
            // Only the student's service knows its snapshot format, so an earlier incarnation of S0 takes them.
            Episode::InstalledSnapshot => {
                self.snapshots = (0..2).filter_map(|_| self.take_snapshot()).collect();
                self.script.replace();
                self.installed = Some(0);
            }
            _ => {}
        }
        earlier
    }

    /// Delivers the episode's input, and does not wait for the service.
    fn begin(&mut self, episode: Episode, request: u64) {
        match episode {
            Episode::Get => self.reads.push(self.script.send(&R::get(FIRST_CLIENT + request))),
            Episode::Backlog => self.script.release_service(),
            Episode::TakenSnapshot => self.fill_log(),
            Episode::InstalledSnapshot => self.install(),
            _ => self.send_write(request),
        }
    }

    fn interrupt(&mut self, episode: Episode, rival: Rival, request: u64) {
        let (next, is_installing) = (self.next_request(), episode == Episode::InstalledSnapshot);
        match rival {
            Rival::Retry => self.begin(episode, request),
            Rival::HigherTerm => self.depose(),
            Rival::NextEntry if is_installing => self.depose(),
            Rival::NextEntry => self.send_write(next),
            Rival::Snapshot if is_installing => {
                self.install();
                self.depose();
            }
            Rival::Snapshot => {
                self.send_write(next);
                self.fill_log();
            }
            Rival::Election => {
                self.depose();
                self.lead();
                self.send_write(next);
            }
        }
    }

    fn next_request(&mut self) -> u64 {
        self.requests += 1;
        self.requests
    }

    fn send_write(&mut self, request: u64) {
        self.writes.push((request, self.script.send(&R::append(FIRST_CLIENT + request, &token(request)))));
    }

    fn write(&mut self) -> u64 {
        let request = self.next_request();
        let reply = self.script.ask(&R::append(FIRST_CLIENT + request, &token(request)));
        self.acknowledged.extend(R::is_executed(&reply).then_some(request));
        request
    }

    fn fill_log(&mut self) {
        let filler =
            R::filler(FIRST_CLIENT + self.next_request(), &"x".repeat(self.script.limit.get().unwrap_or(0)));
        self.script.send(&filler);
    }

    /// Returns a snapshot that is followed by a write, unless S0 takes none.
    fn take_snapshot(&mut self) -> Option<InstallSnapshotArgs> {
        self.fill_log();
        self.script.raft.sleep(3 * BRIEFLY);
        let (last, snapshot) = (self.script.raft.disk().last_included, self.script.raft.disk_snapshot());
        let is_atomic = self.script.raft.disk().last_included == last;
        self.write();
        (last.index > 0 && is_atomic)
            .then(|| InstallSnapshotArgs { snapshot, ..harness_raft::snapshot(0, 1, last) })
    }

    fn install(&mut self) {
        if !self.snapshots.is_empty() {
            let args = InstallSnapshotArgs {
                term: self.majority.take_over(&self.script.raft),
                ..self.snapshots.remove(0)
            };
            self.installed = Some(args.last_included_index);
            self.script.raft.install_snapshot(1, args);
        }
    }

    fn depose(&mut self) {
        self.majority.depose(&self.script.raft, self.installed.take());
    }

    /// Ends all faults, and makes S0 the leader.
    fn lead(&mut self) {
        self.script.raft.end_rules();
        if self.installed.is_some() {
            self.depose();
        }
        if !self.script.raft.get_state().1 {
            self.script.raft.elect_after(self.majority.term());
        }
    }

    fn check(&mut self) {
        self.lead();
        // A get that began before any of these writes need only contain the earlier ones.
        let before = self.acknowledged.clone();
        for (request, sent) in self.writes.drain(..) {
            self.acknowledged
                .extend(sent.answer().and_then(Result::ok).filter(R::is_executed).map(|_| request));
        }
        let reads = Vec::from_iter(self.reads.drain(..).filter_map(|sent| R::value(sent.answer()?.ok()?)));
        let get = R::get(FIRST_CLIENT + self.next_request());
        let Some(value) = R::value(self.script.ask(&get)) else {
            self.script.raft.fail(
                rule::OWNER_SERVES,
                "S0 executes the get",
                format_args!("S0 rejected {get:?}"),
            );
        };
        self.check_value(&value, &self.acknowledged);
        reads.iter().for_each(|read| self.check_value(read, &before));
        for earlier in reads.iter().chain([&self.value]) {
            self.script.raft.expect(
                rule::LINEARIZABLE,
                "a value that only grows, because all writes are appends",
                value.starts_with(earlier),
                format_args!("a get returned {earlier:?}, and a later one {value:?}"),
            );
        }
        self.value = value;
    }

    fn check_value(&self, value: &str, acknowledged: &[u64]) {
        let mut tokens = Vec::from_iter(value.split_inclusive(')'));
        tokens.sort_unstable();
        if let Some([twice, _]) = tokens.windows(2).find(|pair| pair[0] == pair[1]) {
            let seen = format!("one client appended {twice:?}, but a get returned it twice");
            self.script.raft.fail(rule::EXECUTED_ONCE, "the append takes effect once", seen);
        }
        if let Some(lost) = acknowledged
            .iter()
            .map(|&request| token(request))
            .find(|token| tokens.binary_search(&token.as_str()).is_err())
        {
            let seen = format!("S0 replied Ok to the append of {lost:?}, but a later get lacks it");
            self.script.raft.fail(rule::WRITES_STAY, "every later get contains it", seen);
        }
    }
}
