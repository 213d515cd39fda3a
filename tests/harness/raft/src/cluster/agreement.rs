//! Agreement: submitting commands and waiting until services have received them.

use std::time::Duration;

use harness_core::limits::{
    AGREED_AT_LAST, AGREED_POLL, AGREED_WITHIN, PER_ENTRY_OF_CONFLICT, POLL_INTERVAL,
};
use harness_core::{Scope, Violation, rule};
use labrpc::Disk;
use labtrace::analysis::Input;
use raft_types::{Command, Configuration, EntryId, Index, SavedState, ServerId, Storage, Term};

use super::Cluster;

/// The outcome of waiting for an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Waited {
    Applied,
    /// A different command was applied at its index, or its leader was deposed.
    Lost,
}

/// A point in the run at which every log ends with the latest submitted command, and every server has applied it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Everywhere {
    /// The index of that entry; 0 before the first command.
    pub index: Index,
    /// The number of commands that servers had accepted.
    taken: usize,
}

impl Cluster {
    /// Submits `command` to a server. Returns `None` if the server is down or reports that it is not the leader.
    pub fn start(&mut self, server: ServerId, command: &Command) -> Option<EntryId> {
        self.require_server(server);
        let of = self.incarnation(server);
        let asked = self.monitor.offered(server, command);
        let started = self.members[server].server.start_command(self.world(), command.clone());
        let started = started.unwrap_or_else(|violation| self.end_run(violation));
        if let Some(started) = started {
            self.monitor.started(of, asked, started, command);
        }
        started
    }

    /// Submits several commands to a server concurrently, each on its own thread. Waits for all calls to return, and
    /// returns the entries that the server accepted.
    pub fn start_together(&mut self, server: ServerId, commands: &[Command]) -> Vec<EntryId> {
        let of = self.incarnation(server);
        // Use the first of these moments, which precedes all of the calls.
        let asked: Vec<_> = commands.iter().map(|command| self.monitor.offered(server, command)).collect();
        let asked = asked.first().copied().flatten();
        let started = self.members[server].server.start_together(self.world(), commands);
        let started = started.unwrap_or_else(|violation| self.end_run(violation));
        let taken = started.into_iter().zip(commands).filter_map(|(started, command)| {
            self.monitor.started(of, asked, started?, command);
            started
        });
        taken.collect()
    }

    /// Submits several fresh commands to a server in sequence. Returns the last accepted entry.
    pub fn start_many(&mut self, server: ServerId, commands: usize) -> Option<EntryId> {
        let mut last = None;
        for _ in 0..commands {
            let command = self.fresh_command();
            last = self.start(server, &command).or(last);
        }
        last
    }

    /// Submits several fresh commands to each connected server that claims to be leader. Returns the last accepted
    /// entry.
    pub fn start_with_leaders(&mut self, commands: usize) -> Option<EntryId> {
        let mut last = None;
        for server in self.connected() {
            if matches!(self.get_state(server), Some((_, true))) {
                last = self.start_many(server, commands).or(last);
            }
        }
        last
    }

    /// Submits a fresh command to every server that is up and not paused. Returns the last server that accepted one.
    pub fn start_everywhere(&mut self) -> Option<ServerId> {
        let mut taker = None;
        for server in 0..self.len() {
            if self.is_up(server) && !self.control.is_paused(server) {
                let command = self.fresh_command();
                if self.start(server, &command).is_some() {
                    taker = Some(server);
                }
            }
        }
        taker
    }

    /// The number of commands that servers have accepted so far, including those lost in a leader change.
    pub fn n_taken(&self) -> usize {
        self.monitor.n_started()
    }

    /// The number of voters whose services have received entry `index`.
    pub fn n_committed(&self, index: Index) -> usize {
        (0..self.len())
            .filter(|&server| self.services.applied(server) >= index && self.is_voter(server))
            .count()
    }

    /// The last index that any service has received.
    pub fn last_applied(&self) -> Index {
        self.services.last()
    }

    /// The last index that the server's service has received.
    pub fn applied(&self, server: ServerId) -> Index {
        self.services.applied(server)
    }

    /// The size in bytes of a server's persisted state, excluding the snapshot.
    pub fn log_bytes(&self, server: ServerId) -> usize {
        Disk::simulated(self.node(server)).bytes_without_blob()
    }

    /// Makes every service take a snapshot after every `commands` commands; 0 disables snapshots.
    pub fn snapshot_every(&self, commands: usize) {
        self.require_stage(Scope::Snapshots, "2d", "takes snapshots");
        self.services.snapshot_every(commands, None);
    }

    /// From now on, each service takes its snapshots at indexes of its own, and sometimes twice.
    pub fn stagger_snapshots(&self) {
        self.services.stagger_snapshots();
    }

    /// Makes one server's service take a snapshot after each command, and disables snapshots on the others.
    pub fn snapshots_on(&self, server: ServerId) {
        self.services.snapshot_every(1, Some(server));
    }

    /// Makes every service call `get_state` on its server after each message that it receives.
    pub fn services_call_back(&self) {
        self.services.call_back();
    }

    /// Commits a fresh command, and returns its index once at least `servers` services have received it.
    ///
    /// The command goes to the connected leader with the highest term. If it is lost in a leader change, a new command
    /// is submitted.
    ///
    /// # Preconditions
    ///
    /// That leader must be able to reach a majority, and at least `servers` servers, itself included. Otherwise a correct
    /// Raft fails. A leader on the minority side of a [partition](Cluster::partition) still counts as connected, so
    /// [disconnect](Cluster::disconnect) it instead. In a test of your own, this method avoids such a leader by itself.
    pub fn one(&mut self, servers: usize) -> Index {
        self.one_of_size(servers, 0)
    }

    /// Like [`Cluster::one`], with a command of at least `bytes` bytes.
    pub fn one_of_size(&mut self, servers: usize, bytes: usize) -> Index {
        self.commit(servers, |cluster| cluster.sized_command(bytes)).1.index
    }

    /// Like [`Cluster::one`], with the commands that `make` returns. Returns the leader, and its entry.
    pub(super) fn commit(
        &mut self,
        servers: usize,
        make: impl Fn(&mut Cluster) -> Command,
    ) -> (ServerId, EntryId) {
        let (deadline, mut attempts) = (self.deadline(AGREED_AT_LAST), 0);
        loop {
            let (command, snapshots) = (make(self), self.services.snapshotted());
            if let Some((leader, started)) = self.start_with_a_leader(&command, servers) {
                attempts += 1;
                if self.wait_applied(leader, started, &command, servers) == Waited::Applied {
                    let servers = self.required(servers);
                    self.context()
                        .note_checked(format_args!("{servers} servers have applied entry {started}"));
                    self.check_compacted(&snapshots, started.index);
                    return (leader, started);
                }
            } else {
                let connected = self.connected();
                self.check_progress_of(&connected);
                self.sleep(POLL_INTERVAL);
            }
            if deadline.has_passed() {
                self.fail(
                    self.involve_awaited(rule::AGREEMENT),
                    format_args!("{} servers apply a fresh command", self.required(servers)),
                    format_args!(
                        "failed to reach agreement after {} s; commands submitted: {attempts}; {}",
                        AGREED_AT_LAST.as_secs(),
                        self.applied_indexes()
                    ),
                );
            }
        }
    }

    /// Checks that no service has received entry `index`. `why` is the reason it cannot be committed.
    pub fn check_nothing_at(&self, index: Index, why: &str) {
        let servers = self.n_committed(index);
        let who = if servers == 1 { "1 server has".into() } else { format!("{servers} servers have") };
        self.expect(
            self.about(rule::ONLY_STARTED_IS_COMMITTED, self.servers_past(index)),
            format_args!("no server applies entry {index}: {why}"),
            servers == 0,
            format_args!("{who} applied entry {index}"),
        );
    }

    /// Checks that a command that cannot have reached a majority was not applied by any service. `why` describes what
    /// prevented its replication.
    pub fn check_not_committed(&self, started: EntryId, why: &str) {
        let EntryId { index, term } = started;
        let (servers, all) = (self.n_committed(index), self.len());
        self.expect(
            self.about(rule::COMMITTED_BY_MAJORITY, self.servers_past(index)),
            format_args!("entry {index} is not committed, because {why}"),
            servers == 0,
            format_args!(
                "{servers} of {all} services received entry {index} of term {term}, which cannot have \
                 reached a majority"
            ),
        );
    }

    /// Waits until at least `servers` services have received entry `index`.
    ///
    /// # Preconditions
    ///
    /// That many servers must be able to reach the leader, and the entry must be committed. If it may still be lost, use
    /// [`Cluster::wait_in_term`].
    pub fn wait(&mut self, index: Index, servers: usize) {
        let begun = self.now();
        while self.n_committed(index) < self.required(servers) {
            self.check_in_time(begun, index, servers, || "the command was submitted".into());
            self.sleep(AGREED_POLL);
        }
    }

    /// Like [`Cluster::wait`], but returns early if any server's term differs from `term`, since the entry may then
    /// be lost.
    pub fn wait_in_term(&mut self, index: Index, term: Term, servers: usize) {
        let begun = self.now();
        while self.n_committed(index) < self.required(servers) {
            let connected = self.connected_voters();
            if connected.iter().any(|&server| self.get_state(server).is_some_and(|(now, _)| now != term)) {
                return;
            }
            self.check_in_time(begun, index, servers, || {
                format!("the command was submitted in term {term}, which is still current")
            });
            self.sleep(AGREED_POLL);
        }
    }

    /// Submits `command` to the leader with the highest term.
    fn start_with_a_leader(&mut self, command: &Command, servers: usize) -> Option<(ServerId, EntryId)> {
        let leader = self.latest_leader_of(&self.possible_leaders(servers))?;
        Some((leader, self.start(leader, command)?))
    }

    fn wait_applied(
        &mut self,
        leader: ServerId,
        started: EntryId,
        command: &Command,
        servers: usize,
    ) -> Waited {
        let begun = self.now();
        let mut looked = begun;
        loop {
            if let Some(applied) = self.services.command(started.index) {
                if applied != *command {
                    return Waited::Lost;
                }
                if self.n_committed(started.index) >= self.required(servers) {
                    return Waited::Applied;
                }
            }
            if self.now() - looked >= POLL_INTERVAL {
                looked = self.now();
                if !self.still_leads(leader, started.term) {
                    return Waited::Lost;
                }
            }
            let what = || {
                let (command, term) = (describe(command), started.term);
                format!("S{leader} accepted {command} and has remained leader in term {term}")
            };
            self.check_in_time(begun, started.index, servers, what);
            self.sleep(AGREED_POLL);
        }
    }

    fn still_leads(&mut self, leader: ServerId, term: Term) -> bool {
        self.connected().contains(&leader) && self.get_state(leader) == Some((term, true))
    }

    /// Fails the run if a test has been waiting for an entry since `begun`, and a correct cluster would have applied
    /// the entry on every server by now.
    fn check_in_time(&mut self, begun: Duration, index: Index, servers: usize, what: impl Fn() -> String) {
        let since = self.fault_free_since().map(|fair| fair.max(begun));
        if since.is_some_and(|since| self.now() - since > self.bound_for(index)) {
            self.end_run(self.not_agreed(index, self.required(servers), &what()));
        }
    }

    /// The time within which a correct cluster applies an entry everywhere: two seconds, plus four round trips for
    /// each entry at which the logs may differ. There are at most `index` such entries.
    pub(super) fn bound_for(&self, index: Index) -> Duration {
        AGREED_WITHIN + PER_ENTRY_OF_CONFLICT * index as u32
    }

    /// The servers whose services have received entry `index`.
    fn servers_past(&self, index: Index) -> impl Iterator<Item = ServerId> {
        (0..self.len()).filter(move |&server| self.services.applied(server) >= index)
    }

    /// The leader of the highest term that has had one.
    #[doc(hidden)]
    pub fn last_leader(&self) -> Option<ServerId> {
        self.monitor.elections(|elections| elections.leader)
    }

    /// The last leader, and the latest configuration on its disk; `None` if the membership is fixed.
    fn members(&self) -> Option<(ServerId, Configuration)> {
        let leader = self.last_leader()?;
        Some((leader, self.saved_configuration(leader)?))
    }

    /// Names the servers that a commit waits for: one that has applied less than another, the leader, and the other voters.
    /// Returns the rule to report.
    fn involve_awaited(&self, mut rule: rule::Rule) -> rule::Rule {
        let members = self.members();
        let mut voters = self.connected();
        voters.retain(|&server| members.is_none_or(|(_, voters)| voters.contains(server)));
        let applied = |server: &ServerId| self.services.applied(*server);
        let slowest = voters.iter().copied().min_by_key(applied);
        let behind = slowest.filter(|slowest| voters.iter().any(|other| applied(other) > applied(slowest)));
        if members.is_some() && behind.is_none() {
            // The leader's last acknowledgement is the input that should have committed the entry.
            rule = rule.after(Input::Acknowledgement);
        }
        let mut awaited: Vec<ServerId> = behind.into_iter().chain(self.last_leader()).collect();
        if behind.is_none() {
            awaited.extend(voters);
        }
        self.about(rule, awaited)
    }

    /// The last applied index of each member.
    fn applied_indexes(&self) -> String {
        let members = self.members();
        let mut indexes = Vec::new();
        for server in 0..self.len() {
            if members.is_none_or(|(leader, voters)| server == leader || voters.contains(server)) {
                indexes.push(format!("S{server} {}", self.services.applied(server)));
            }
        }
        let voters = members
            .map(|(leader, voters)| format!("the latest configuration on S{leader}'s disk is {voters}; "));
        format!("{}last applied indexes: {}", voters.unwrap_or_default(), indexes.join(", "))
    }

    fn not_agreed(&self, index: Index, servers: usize, what: &str) -> Violation {
        let who = if servers == 1 { "a server applies".into() } else { format!("{servers} servers apply") };
        let applied = match self.n_committed(index) {
            0 => "no server has".into(),
            count => format!("only {count} of {servers} servers have"),
        };
        Violation::new(
            self.involve_awaited(rule::COMMAND_APPLIED_EVERYWHERE),
            format!("{who} entry {index} within {:?}", self.bound_for(index)),
            format!(
                "failed to reach agreement on entry {index}: {what}, but {applied} applied it; {}{}",
                self.applied_indexes(),
                self.needs_snapshot(index).unwrap_or_default()
            ),
        )
    }

    /// Describes a server that needs a snapshot, because every server that applied `index` has compacted its log past
    /// the end of this server's log.
    fn needs_snapshot(&self, index: Index) -> Option<String> {
        if self.context().scope() < Scope::Snapshots {
            return None;
        }
        let saved = |server: ServerId| Storage::new(Disk::simulated(self.node(server))).load();
        let (done, behind): (Vec<ServerId>, Vec<ServerId>) =
            self.connected_voters().into_iter().partition(|&server| self.services.applied(server) >= index);
        let covered = done.into_iter().map(|server| saved(server).last_included.index).min()?;
        let end = |state: SavedState| state.last_included.index + state.log.len();
        let (server, last) =
            behind.into_iter().map(|server| (server, end(saved(server)))).min_by_key(|&(_, last)| last)?;
        (last < covered).then(|| {
            format!(
                ". S{server} has entries up to {last}, and the other logs begin after {covered}: it needs a snapshot"
            )
        })
    }
}

impl Everywhere {
    /// Captures the current point. Call this immediately after [`Cluster::one`] returns `index` for all servers.
    pub fn now(cluster: &Cluster, index: Index) -> Everywhere {
        Everywhere { index, taken: cluster.n_taken() }
    }

    /// Checks the index of a command accepted since this point. A log can have grown by at most one entry for each
    /// command accepted since then.
    pub fn check_next(self, cluster: &Cluster, index: Index) {
        let Everywhere { index: last, taken } = self;
        let since = cluster.n_taken() - taken;
        cluster.expect(
            cluster.about(rule::INDEX_AFTER_LAST, cluster.last_leader()),
            format_args!("an index above {last}, because every server has applied entries up to {last}"),
            index > last,
            format_args!(
                "a new command got index {index}, although entry {index} had been applied long before"
            ),
        );
        let range = match since {
            1 => format!("index {}", last + 1),
            _ => format!("an index from {} to {}", last + 1, last + since),
        };
        let (commands, have) = if since == 1 { ("command", "has") } else { ("commands", "have") };
        cluster.expect(
            cluster.about(rule::INDEXES_COUNT_COMMANDS, cluster.last_leader()),
            format_args!(
                "{range}: every server had entries up to {last}, and {since} {commands} {have} been \
                 submitted since"
            ),
            index <= last + since,
            format_args!(
                "a command got index {index}, although only {since} {commands} {have} been submitted since \
                 entry {last}"
            ),
        );
    }
}

/// Names a command in a report, with its size if that is unusual.
fn describe(command: &Command) -> String {
    match command.0.len() {
        0 => "an empty command".into(),
        1..1_000 => "the command".into(),
        bytes => format!("a command of {bytes} bytes"),
    }
}
