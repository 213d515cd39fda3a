//! The nemesis: injects faults into a running cluster, and waits for their effects.
//!
//! `scenarios.rs` is built on these operations. An expected effect may never occur if the code under test is buggy
//! or the machine is busy, so every wait has a timeout, after which the run continues.

use std::collections::BTreeSet;
use std::io;
use std::iter;
use std::mem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use labcheck::KvInput;
use labraft::Term;
use labrpc::Stream;
use parking_lot::{Mutex, MutexGuard, RwLockWriteGuard};

use super::client::Connection;
use super::history::Outcome;
use super::verdict::{Changes, UnansweredRead};
use super::workload::{Client, Entry, Workload};
use crate::cluster::{Action, Cluster, State};
use crate::error::{Error, WRONG_USAGE};
use crate::node::NodeStatus;

/// The polling intervals: one while waiting for a condition, one for all other times. Polls add load to the servers.
const CLOSE_LOOK_INTERVAL: Duration = Duration::from_millis(15);
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

/// How long a scenario waits for the behaviour it expects of a correct cluster. An election takes about half a
/// second.
const PATIENCE: Duration = Duration::from_secs(4);

/// How many consecutive polls must show the same logs before the cluster counts as quiescent.
const SAME_LOOKS: usize = 6;

/// The size in bytes of a value large enough to trigger a snapshot on every server (it exceeds `--snapshot-at`), and
/// the number of such values written concurrently.
const LONG_VALUE: usize = 12_000;
const LONG_VALUES: usize = 8;

/// Injects faults into a cluster, and coordinates them with its clients.
pub(super) struct Nemesis<'a> {
    pub(super) cluster: &'a Mutex<Cluster>,
    pub(super) load: &'a Workload,
    is_interrupted: &'a AtomicBool,
    pub(super) random: Stream,
    /// The killed servers and the paused servers.
    down: BTreeSet<usize>,
    paused: BTreeSet<usize>,
    /// A server that has lost its disk, and must stay down.
    pub(super) lost: Option<usize>,
    /// What the membership changes have shown.
    pub(super) changes: Changes,
    /// The number of scenarios that ended early.
    pub(super) incomplete: usize,
    /// Servers that exited unexpectedly, with their output.
    ended: Vec<String>,
    /// The appends performed by scenarios. They are checked like the clients' append logs.
    append_log: Vec<Entry>,
}

/// An action on the cluster, and its offset from the start of its part of the plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) at: Duration,
    pub(super) action: Action,
}

/// Why a scenario, or the whole run, ends early.
#[derive(Debug)]
pub(super) enum Exit {
    /// The cluster did not reach the state that the scenario needs. The run continues.
    Unmet(&'static str),
    /// A server can no longer be restarted.
    Broken,
    /// A read that had to succeed timed out.
    Unanswered(UnansweredRead),
    /// A membership change did not complete although all faults were healed.
    Stuck(String),
    /// The kit mishandled a fault. The history up to this point is still checked.
    Kit(String),
    /// Ctrl-C, or another request to stop.
    Interrupted,
    /// The machine or the kit failed.
    Error(Error),
}

impl Exit {
    /// Lets the run continue if the only problem is an unmet expectation.
    pub(super) fn or_go_on(self) -> Result<(), Exit> {
        if matches!(self, Exit::Unmet(_)) { Ok(()) } else { Err(self) }
    }
}

/// The servers' status reports; `None` for a server that is down, paused, silent or still starting.
pub(super) type NodeStatuses = [Option<NodeStatus>];

/// A leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Leader {
    pub(super) term: Term,
    pub(super) server: usize,
}

/// While this guard exists, clients start no new operations.
pub(super) struct PauseGuard<'a>(#[expect(dead_code, reason = "it is held")] RwLockWriteGuard<'a, ()>);

/// Clients of one server that send their requests concurrently.
pub(super) struct Burst<'a>(Vec<Client<'a>>);

impl Burst<'_> {
    /// Sends a read of a shared key from each client.
    pub(super) fn read(&mut self) {
        for (client, key) in self.0.iter_mut().zip(Workload::shared_keys().collect::<Vec<_>>().iter().cycle())
        {
            client.send(key, &KvInput::Get);
        }
    }

    /// Waits for the replies.
    pub(super) fn hear(&mut self) {
        self.0.iter_mut().for_each(|client| _ = client.outcome());
    }
}

impl<'a> Nemesis<'a> {
    pub(super) fn new(
        cluster: &'a Mutex<Cluster>,
        load: &'a Workload,
        is_interrupted: &'a AtomicBool,
        random: Stream,
    ) -> Nemesis<'a> {
        let (down, paused, lost, changes, ended, append_log) = Default::default();
        Nemesis {
            cluster,
            load,
            is_interrupted,
            random,
            down,
            paused,
            lost,
            changes,
            incomplete: 0,
            ended,
            append_log,
        }
    }

    /// Locks the cluster, which is shared with the thread that measures gaps without a leader.
    pub(super) fn cluster(&self) -> MutexGuard<'a, Cluster> {
        self.cluster.lock()
    }

    /// Returns the servers that exited unexpectedly, with their output.
    pub(super) fn ended(self) -> Vec<String> {
        self.ended
    }

    /// Returns the appends made by scenarios.
    pub(super) fn append_log(&mut self) -> Vec<Entry> {
        mem::take(&mut self.append_log)
    }

    /// Executes each step at its scheduled time.
    pub(super) fn execute(&mut self, steps: &[Step]) -> Result<(), Exit> {
        let begun = Instant::now();
        for step in steps {
            while let left = step.at.saturating_sub(begun.elapsed())
                && !left.is_zero()
            {
                self.look(left.min(LOOK_INTERVAL))?;
            }
            self.act(step.action.clone())?;
        }
        Ok(())
    }

    /// Heals all faults.
    pub(super) fn restore(&mut self) -> Result<(), Exit> {
        for server in self.paused.clone() {
            self.resume(server)?;
        }
        self.heal()?;
        let down = &self.down - &BTreeSet::from_iter(self.lost);
        down.into_iter().try_for_each(|server| self.start(server))
    }

    pub(super) fn kill(&mut self, server: usize) -> Result<(), Exit> {
        self.act(Action::Kill { server })
    }

    pub(super) fn start(&mut self, server: usize) -> Result<(), Exit> {
        self.act(Action::Start { server })
    }

    /// Kills a server and restarts it immediately.
    pub(super) fn restart(&mut self, server: usize) -> Result<(), Exit> {
        self.kill(server)?;
        self.start(server)
    }

    pub(super) fn pause(&mut self, server: usize) -> Result<(), Exit> {
        self.act(Action::Pause { server })
    }

    pub(super) fn resume(&mut self, server: usize) -> Result<(), Exit> {
        self.act(Action::Resume { server })
    }

    pub(super) fn cut(&mut self, one: usize, other: usize) -> Result<(), Exit> {
        self.act(Action::Cut { one, other })
    }

    /// Partitions a server from all other running servers.
    pub(super) fn isolate(&mut self, server: usize) -> Result<(), Exit> {
        let mut others = self.others(&[server]);
        // A call to a server that is down fails fast, whereas a call across a partition waits for the timeout.
        others.retain(|other| !self.down.contains(other));
        others.into_iter().try_for_each(|other| self.cut(server, other))
    }

    pub(super) fn heal(&mut self) -> Result<(), Exit> {
        self.act(Action::Heal)
    }

    /// Makes a server leader by partitioning it from the current leader, so that it starts an election. Clients must
    /// be idle: otherwise it would lack their latest writes and lose the election.
    pub(super) fn lead(&mut self, server: usize) -> Result<(), Exit> {
        let present = self.leader()?;
        if present.server != server && self.cluster().len() > 2 {
            self.cut(present.server, server)?;
            self.until(|statuses| leader(statuses).is_some_and(|leader| leader.server == server))?;
            self.heal()?;
            // Let the partition heal first: a call that still hits it would take a second to time out.
            self.look(CLOSE_LOOK_INTERVAL)?;
        }
        Ok(())
    }

    /// Makes the servers take many snapshots in a row, and returns once they have started.
    pub(super) fn take_snapshots(&mut self, leader: usize) -> Result<(), Exit> {
        let long = "x".repeat(LONG_VALUE);
        let write = |_| {
            let mut connection = Connection::open(self.load.servers[leader])?;
            connection.send(&["SET", "long", &long]).map(|()| connection)
        };
        let writing: io::Result<Vec<Connection>> = (0..LONG_VALUES).map(write).collect();
        let written = writing.and_then(|mut writing| writing[0].answer());
        written.map(drop).map_err(|_| Exit::Unmet("a long value could not be written"))
    }

    /// Pauses the clients until the returned guard is dropped, and waits until all servers have the same log.
    pub(super) fn quiet(&mut self) -> Result<PauseGuard<'a>, Exit> {
        let quiet = self.load.quiet().ok_or(Exit::Unmet("the clients did not finish their operations"))?;
        // A server keeps retrying an operation whose client has timed out, and a late retry would add a log entry that
        // the scenario does not expect. A buggy server may never finish, so the scenario goes on after a timeout.
        self.until(|statuses| statuses.iter().flatten().all(|status| status.pending == 0))?;
        let (mut before, mut times) = (None, 0);
        let is_quiet = self.until(|statuses| {
            let log = |status: &Option<NodeStatus>| status.map(|NodeStatus { term, last, .. }| (term, last));
            let logs: BTreeSet<_> = statuses.iter().map(log).collect();
            let is_same = logs.len() == 1 && before.as_ref() == Some(&logs) && leader(statuses).is_some();
            times = if is_same { times + 1 } else { 0 };
            before = Some(logs);
            times == SAME_LOOKS
        })?;
        if is_quiet { Ok(PauseGuard(quiet)) } else { Err(Exit::Unmet("the servers' logs differ")) }
    }

    /// Reads the shared keys with each server as leader in turn, because a leader replies from its own state.
    pub(super) fn compare(&mut self, _: &PauseGuard<'_>) -> Result<(), Exit> {
        for server in self.others(&[]) {
            self.lead(server)?;
            let mut client = Client::at(self.load, server);
            Workload::shared_keys().for_each(|key| _ = client.perform(&key, &KvInput::Get));
        }
        Ok(())
    }

    /// Returns one client per server. Each has completed a read, so the server's pooled client has found the leader.
    pub(super) fn clients(&mut self) -> Vec<Client<'a>> {
        let servers = self.cluster().members();
        let client = |server| {
            let mut client = Client::at(self.load, server);
            client.perform(&self.key(), &KvInput::Get);
            client
        };
        servers.into_iter().map(client).collect()
    }

    /// Returns `size` clients of one server, each of which has completed a read.
    pub(super) fn burst(&mut self, size: usize, server: usize) -> Burst<'a> {
        let mut burst = Burst((0..size).map(|_| Client::at(self.load, server)).collect());
        burst.read();
        burst.hear();
        burst
    }

    /// Sends a write from every client, runs `then` as soon as the first client gets its reply, and waits for the
    /// rest.
    pub(super) fn amid_writes(
        &mut self,
        burst: &mut Burst<'_>,
        then: impl FnOnce(&mut Self) -> Result<(), Exit>,
    ) -> Result<(), Exit> {
        let key = format!("ledger-scenes-{}", self.append_log.len());
        let texts: Vec<String> = burst.0.iter().map(Client::new_value).collect();
        for (client, text) in burst.0.iter_mut().zip(&texts) {
            client.send(&key, &KvInput::Append(text.clone()));
        }
        let first = burst.0[0].outcome();
        let done = then(self);
        if matches!(done, Err(Exit::Interrupted)) {
            return done;
        }
        let others = burst.0[1..].iter_mut().map(Client::outcome);
        for (outcome, text) in iter::once(first).chain(others).zip(texts) {
            let is_acknowledged = outcome != Outcome::Unknown;
            self.append_log.push(Entry { key: key.clone(), text, is_acknowledged });
        }
        done
    }

    /// Makes an isolated leader append an entry to its log.
    pub(super) fn leave_entry(&mut self, client: &mut Client<'_>, server: usize) -> Result<(), Exit> {
        let last = |statuses: &NodeStatuses| statuses[server].map(|status| status.last);
        let before = last(&self.look(CLOSE_LOOK_INTERVAL)?);
        client.send(&self.key(), &KvInput::Append(client.new_value()));
        match self.until(|statuses| last(statuses) > before)? {
            true => Ok(()),
            false => Err(Exit::Unmet("the leader did not append an entry")),
        }
    }

    /// Returns one of the keys that all clients share.
    fn key(&mut self) -> String {
        let keys: Vec<String> = Workload::shared_keys().collect();
        self.random.pick(&keys).expect("there are shared keys").clone()
    }

    /// Returns all servers except the given ones, in random order.
    pub(super) fn others(&mut self, than: &[usize]) -> Vec<usize> {
        let mut others = self.cluster().members();
        others.retain(|server| !than.contains(server));
        self.random.shuffle(&mut others);
        others
    }

    /// Waits for a leader, and returns the one with the highest term.
    pub(super) fn leader(&mut self) -> Result<Leader, Exit> {
        self.leader_after(0)
    }

    /// Waits for a leader in a term higher than `term`.
    pub(super) fn leader_after(&mut self, term: Term) -> Result<Leader, Exit> {
        self.leader_within(PATIENCE, term)
    }

    /// Like [`Nemesis::leader_after`], with a custom timeout.
    pub(super) fn leader_within(&mut self, limit: Duration, term: Term) -> Result<Leader, Exit> {
        let mut found = None;
        self.within(limit, |statuses| {
            found = leader(statuses).filter(|leader| leader.term > term);
            found.is_some()
        })?;
        found.ok_or(Exit::Unmet("no leader was elected"))
    }

    /// Waits until the cluster has applied `operations` more operations.
    pub(super) fn work(&mut self, operations: usize) -> Result<(), Exit> {
        let mut end = None;
        let is_done = self.until(|statuses| {
            let applied = statuses.iter().flatten().map(|status| status.applied).max().unwrap_or_default();
            applied >= *end.get_or_insert(applied + operations)
        })?;
        if is_done { Ok(()) } else { Err(Exit::Unmet("the clients received no replies")) }
    }

    /// Waits until the servers' reports satisfy `is_so`. Returns false on timeout.
    pub(super) fn until(&mut self, is_so: impl FnMut(&NodeStatuses) -> bool) -> Result<bool, Exit> {
        self.within(PATIENCE, is_so)
    }

    /// Like [`Nemesis::until`], with a custom timeout.
    pub(super) fn within(
        &mut self,
        limit: Duration,
        mut is_so: impl FnMut(&NodeStatuses) -> bool,
    ) -> Result<bool, Exit> {
        let begun = Instant::now();
        while begun.elapsed() < limit {
            if is_so(&self.look(CLOSE_LOOK_INTERVAL)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The time since the run started.
    pub(super) fn elapsed(&self) -> Duration {
        self.load.record.elapsed()
    }

    /// Adds a line to the history.
    pub(super) fn note(&self, text: &str) {
        self.load.record.comment(text);
    }

    /// Requests a report from each server, and returns those that arrive within `interval`. Servers that have exited
    /// unexpectedly are recorded and restarted, and any membership change is taken further.
    pub(super) fn look(&mut self, interval: Duration) -> Result<Vec<Option<NodeStatus>>, Exit> {
        self.cluster().turn();
        thread::sleep(interval);
        self.start_ended()?;
        self.note_change();
        Ok(self.cluster().view.statuses())
    }

    /// Takes note of a membership change that has ended.
    fn note_change(&mut self) {
        let Some(result) = self.cluster().finished.take() else { return };
        result.lines().for_each(|line| self.note(line));
        let members = self.cluster().members();
        self.down.retain(|server| members.contains(server));
        self.paused.retain(|server| members.contains(server));
        self.load.use_servers(members);
        self.changes.completed += 1;
    }

    /// Records the servers that have exited unexpectedly, and restarts them.
    fn start_ended(&mut self) -> Result<(), Exit> {
        self.cluster().turn();
        let down = self.cluster().view.members_that(|state| state == State::Down);
        // Ctrl-C also ends the servers.
        if self.is_interrupted.load(Ordering::Relaxed) {
            return Err(Exit::Interrupted);
        }
        for server in down {
            if self.down.insert(server) {
                self.note(&format!("server {server} exited unexpectedly"));
                self.ended
                    .push(format!("server {server} exited unexpectedly:{}", self.last_log_lines(server)));
                self.start(server)?;
            }
        }
        Ok(())
    }

    /// Returns the last output of an exited server, excluding log lines (which begin with a date).
    fn last_log_lines(&self, server: usize) -> String {
        let is_log = |line: &str| line.starts_with(|first: char| first.is_ascii_digit());
        let cluster = self.cluster();
        let said = cluster.last_lines(server).iter().filter(|line| !is_log(line));
        said.map(|line| format!("\n      {line}")).collect()
    }

    fn act(&mut self, action: Action) -> Result<(), Exit> {
        // A server that has just exited unexpectedly must not be mistaken for one that was killed.
        self.start_ended()?;
        self.note(&action.to_string());
        let done = self.cluster().act(&action);
        match (done, action) {
            (Ok(()), Action::Kill { server }) => {
                self.down.insert(server);
                self.paused.remove(&server);
            }
            (Ok(()), Action::Start { server }) => _ = self.down.remove(&server),
            (Ok(()), Action::Pause { server }) => _ = self.paused.insert(server),
            (Ok(()), Action::Resume { server }) => _ = self.paused.remove(&server),
            (Ok(()), _) => {}
            _ if self.is_interrupted.load(Ordering::Relaxed) => return Err(Exit::Interrupted),
            // The server has just exited unexpectedly. The next poll will detect it.
            (Err(error), _) if error.code == WRONG_USAGE => {}
            (Err(error), Action::Start { server }) => {
                let said = self.last_log_lines(server);
                // Only a panic is attributed to the code under test.
                if !said.contains("panicked") {
                    return Err(Exit::Error(Error { text: format!("{error}{said}"), ..error }));
                }
                self.ended.push(format!("server {server} failed to restart:{said}"));
                return Err(Exit::Broken);
            }
            (Err(error), _) => return Err(Exit::Error(error)),
        }
        Ok(())
    }
}

/// Returns the leader with the highest term. A stale leader may not yet know that it has been deposed.
fn leader(statuses: &NodeStatuses) -> Option<Leader> {
    let leads = |(server, status): (usize, &Option<NodeStatus>)| {
        status.filter(|status| status.leads).map(|NodeStatus { term, .. }| Leader { term, server })
    };
    statuses.iter().enumerate().filter_map(leads).max()
}
