//! Membership changes: adding and removing servers, and waiting only for those that vote.
//!
//! The checks verify every change, election and commit against the configuration in effect. A removed server keeps
//! running unless a test crashes it.

use std::time::Duration;

use harness_core::limits::{AGREED_AT_LAST, AGREED_POLL, AGREED_WITHIN, POLL_INTERVAL, QUIET_AFTER};
use harness_core::rule;
use labrpc::Disk;
use raft_types::{ChangeError, Configuration, EntryId, Index, ServerId, Storage, Term};

use super::Cluster;

impl Cluster {
    /// The last configuration that any service has received, or else the initial one.
    pub fn voters(&self) -> Configuration {
        let initial = || self.monitor.initial().unwrap_or_else(|| Configuration::new(0..self.len()));
        self.services.configuration().unwrap_or_else(initial)
    }

    /// True if `server` is one of the [`Cluster::voters`]. Without membership changes, every server is.
    pub(super) fn is_voter(&self, server: ServerId) -> bool {
        self.monitor.initial().is_none() || self.voters().contains(server)
    }

    /// The voters that are up and not isolated.
    pub fn connected_voters(&self) -> Vec<ServerId> {
        self.connected().into_iter().filter(|&server| self.is_voter(server)).collect()
    }

    /// The voters other than `server`.
    pub fn other_voters(&self, server: ServerId) -> Vec<ServerId> {
        self.voters().without(server).voters().collect()
    }

    /// The number of services to wait for if a test asks for `servers`. With membership changes, only the connected
    /// voters are certain to receive a command.
    pub(super) fn required(&self, servers: usize) -> usize {
        self.monitor.initial().map_or(servers, |_| servers.min(self.connected_voters().len()))
    }

    /// Commits a fresh command on all connected voters, and checks their configurations. Returns the leader that has
    /// committed it, which may therefore make a change.
    pub fn check_agreement(&mut self) -> ServerId {
        let (leader, EntryId { index, .. }) = self.commit(self.len(), Cluster::fresh_command);
        let voters = self.voters();
        for server in self.connected_voters() {
            let Some(used) = self.configuration_of(server) else { continue };
            self.expect(
                self.about(rule::LATEST_CONFIGURATION, [server]),
                format_args!("S{server} uses the configuration {voters}"),
                used == voters,
                format_args!(
                    "S{server}'s `configuration` returned {used}, but S{server} has applied entry {index}, and the \
                     configuration as of that entry is {voters}"
                ),
            );
        }
        leader
    }

    /// The result of a server's `configuration`; `None` if it is down, or if the membership is fixed.
    #[doc(hidden)]
    pub fn configuration_of(&self, server: ServerId) -> Option<Configuration> {
        self.monitor.initial()?;
        self.members[server]
            .server
            .configuration(self.world())
            .unwrap_or_else(|violation| self.end_run(violation))
    }

    /// Calls `change_configuration` on a server. One that is down counts as not being the leader.
    pub fn change_configuration(
        &mut self,
        server: ServerId,
        new: Configuration,
    ) -> Result<EntryId, ChangeError> {
        let (of, command) = (self.incarnation(server), new.to_command());
        let asked = self.monitor.offered(server, &command);
        let changed = self.members[server].server.change_configuration(self.world(), new);
        let entry = changed.unwrap_or_else(|violation| self.end_run(violation))?;
        self.monitor.started(of, asked, entry, &command);
        Ok(entry)
    }

    /// Asks `leader` for a change until it accepts. Gives up if it is deposed, or not ready within a few seconds.
    pub fn try_change(&mut self, leader: ServerId, new: Configuration) -> Option<EntryId> {
        let mut changed = Err(ChangeError::NotReady);
        self.deadline(AGREED_WITHIN).wait_until(AGREED_POLL, || {
            changed = self.change_configuration(leader, new);
            changed != Err(ChangeError::NotReady)
        });
        changed.ok()
    }

    /// Makes `server` a voter while commands arrive, and waits until that is committed.
    pub fn add_server(&mut self, server: ServerId) {
        self.reconfigure(self.voters().with(server));
    }

    /// Removes `server` while commands arrive, and waits until that is committed. A leader that cannot remove itself
    /// is restarted, so that another server can take over.
    pub fn remove_server(&mut self, server: ServerId) {
        self.reconfigure(self.voters().without(server));
    }

    /// Changes to the configuration `new`. No other change may be under way.
    fn reconfigure(&mut self, new: Configuration) {
        let deadline = self.deadline(AGREED_AT_LAST);
        loop {
            let (leader, own) = self.commit(1, Cluster::fresh_command);
            if self.voters() == new {
                return self.context().note_checked(format_args!("the configuration {new} is committed"));
            }
            if self.insist(leader, own, new) == Err(ChangeError::RemovesLeader) {
                self.restart(leader);
            }
            if deadline.has_passed() {
                self.fail(
                    self.about(rule::CHANGE_IS_ACCEPTED, [leader]),
                    format_args!("the cluster changes to the configuration {new}"),
                    format_args!("no leader has committed that change in {} s", AGREED_AT_LAST.as_secs()),
                );
            }
        }
    }

    /// Asks `leader`, which has committed its entry `own`, for a change until it accepts, is deposed, or refuses to
    /// remove itself.
    fn insist(&mut self, leader: ServerId, own: EntryId, new: Configuration) -> Result<EntryId, ChangeError> {
        let begun = self.now();
        loop {
            let error = match self.change_configuration(leader, new) {
                Ok(entry) => return Ok(entry),
                Err(ChangeError::RemovesLeader) if !new.contains(leader) => {
                    return Err(ChangeError::RemovesLeader);
                }
                Err(error) => error,
            };
            if self.get_state(leader) != Some((own.term, true)) {
                return Err(ChangeError::NotLeader);
            }
            let limit = self.bound_for(own.index);
            if self.fault_free_since().is_some_and(|since| self.now() - since.max(begun) > limit) {
                let learner = new.voters().find(|&server| !self.is_voter(server));
                self.fail(
                    self.about(rule::CHANGE_IS_ACCEPTED, [leader].into_iter().chain(learner)),
                    format_args!("S{leader} accepts the change from {} to {new}", self.voters()),
                    format_args!(
                        "S{leader}'s `change_configuration` still returns {error:?} after {:.1} s, although S{leader} \
                         is leader and has committed entry {} in its term{}",
                        (self.now() - begun).as_secs_f64(),
                        own.index,
                        self.describe_learner(learner)
                    ),
                );
            }
            self.start_many(leader, 1);
            self.sleep(POLL_INTERVAL);
        }
    }

    /// A sentence on the server that a change adds, if any.
    fn describe_learner(&self, learner: Option<ServerId>) -> String {
        learner.map_or_else(String::new, |learner| match self.last_saved(learner) {
            0 => format!(".\nS{learner} has stored no entries."),
            last => format!(".\nS{learner} has stored entries up to {last}."),
        })
    }

    /// The index of the last entry on a server's disk.
    pub fn last_saved(&self, server: ServerId) -> Index {
        Storage::new(Disk::simulated(self.node(server))).last_index()
    }

    /// Waits until the voters follow one leader, and calls `disrupt`. Then checks that this leader stays in its term
    /// for `span`, whatever the other servers do.
    pub fn check_leader_stays(&mut self, span: Duration, disrupt: impl FnOnce(&mut Cluster)) {
        self.check_settled();
        self.sleep(QUIET_AFTER);
        let leader = self.check_settled();
        let Some((term, _)) = self.get_state(leader) else { return };
        disrupt(self);
        let end = self.now() + span;
        while self.now() < end {
            self.sleep(POLL_INTERVAL);
            for voter in self.connected_voters() {
                if let Some((now, _)) = self.get_state(voter).filter(|&(now, _)| now != term) {
                    self.fail(
                        self.about(rule::LEADER_STICKINESS, [voter]),
                        format_args!("S{leader} remains leader in term {term}, because no voter has failed"),
                        format_args!(
                            "voter S{voter} has moved to term {now}{}",
                            self.describe_non_voters(term)
                        ),
                    );
                }
            }
        }
        self.context().note_checked(format_args!("S{leader} has remained leader in term {term}"));
    }

    /// A sentence on each connected server that is not a voter, and has moved beyond `term`.
    fn describe_non_voters(&self, term: Term) -> String {
        let describe = |server: ServerId| {
            let (now, _) = self.get_state(server).filter(|&(now, _)| now > term)?;
            Some(format!(".\nS{server}, which is not a voter, is in term {now}"))
        };
        self.connected().into_iter().filter(|&server| !self.is_voter(server)).filter_map(describe).collect()
    }

    /// A sentence on a voter whose own configuration excludes it, if there is one.
    pub(super) fn describe_outsider(&self, voters: &[ServerId]) -> String {
        let outsider = |&server: &ServerId| {
            let saved = self.saved_configuration(server).filter(|saved| !saved.contains(server))?;
            Some(format!(".\nThe latest configuration on S{server}'s disk is {saved}."))
        };
        voters.iter().find_map(outsider).unwrap_or_default()
    }

    /// The latest configuration on a server's disk; `None` if the membership is fixed.
    pub(super) fn saved_configuration(&self, server: ServerId) -> Option<Configuration> {
        let initial = self.monitor.initial()?;
        let persister = Storage::new(Disk::simulated(self.node(server)));
        let in_log = persister.load().log.iter().rev().find_map(|entry| entry.command.configuration());
        let in_snapshot = || Configuration::attached_to(&persister.snapshot_with_configuration());
        Some(in_log.or_else(in_snapshot).unwrap_or(initial))
    }

    /// Lets an unsafe change go on until it does harm, so that a report shows why it is unsafe.
    pub fn check_only_outcomes_of_changes(&self) {
        self.monitor.allow_unsafe_changes();
    }
}
