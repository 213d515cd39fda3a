//! The supervisor's decisions, as pure functions of the desired state and the servers' reports.
//!
//! The next step of a membership change follows from the leader's voters. A new leader or a new supervisor therefore
//! needs nothing but the change itself, which is recorded in the cluster's folder.

#[cfg(test)]
mod tests;

use labraft::Configuration;

use super::action::Action;
use super::description::{Change, Membership};
use super::folder::SERVERS_MAX;
use super::wording::{describe_change, list};
use crate::console::suggest::command;
use crate::error::Error;
use crate::membership::{Stage, Step, StepRequest, Voters};
use crate::node::NodeStatus;

/// A server's state, as seen by the supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Down,
    /// It has not sent its first report.
    Starting,
    Up(NodeStatus),
    /// Its report is overdue.
    Silent,
    Paused,
    /// It has been killed, but has not exited yet.
    Stopping,
}

impl State {
    /// The server's report, if it is up.
    pub(crate) fn status(self) -> Option<NodeStatus> {
        if let State::Up(status) = self { Some(status) } else { None }
    }

    fn is_alive(self) -> bool {
        !matches!(self, State::Down | State::Stopping)
    }
}

/// Everything that a decision depends on.
#[derive(Debug)]
pub(crate) struct View {
    pub(super) membership: Membership,
    /// Counts the updates of `membership`, so that a report on an earlier change is ignored.
    pub(super) generation: u64,
    pub(super) is_stopping: bool,
    /// Indexed by ID.
    pub(crate) states: Vec<State>,
    /// True if all reports are newer than the last command.
    pub(super) is_current: bool,
}

/// One step towards the desired state.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Idle,
    Kill(usize),
    /// The membership change cannot proceed, for this reason.
    Wait(String),
    /// Send this request to this leader.
    Request(usize, StepRequest),
    /// The membership change has ended with these voters.
    Finish(Change, Configuration),
}

impl View {
    pub(super) fn set_membership(&mut self, membership: Membership) {
        self.states.resize(membership.next, State::Down);
        self.membership = membership;
        self.generation += 1;
    }

    /// Returns the next step.
    pub(super) fn decide(&self) -> Decision {
        if self.is_stopping {
            return self
                .states
                .iter()
                .position(|state| state.is_alive())
                .map_or(Decision::Idle, Decision::Kill);
        }
        let Some(change) = self.membership.change else { return Decision::Idle };
        let (steps, voters) = (change.steps(), self.voters());
        let last = steps[steps.len() - 1];
        for (server, _) in self.reports() {
            if let Some(Stage::Committed(Voters(voters))) = self.stage(server, last) {
                return Decision::Finish(change, voters);
            }
        }
        let step = steps.into_iter().find(|step| step.apply(voters) != voters).unwrap_or(last);
        match (self.obstacle(step), self.leader()) {
            (Some(obstacle), _) => Decision::Wait(obstacle),
            (None, None) => Decision::Wait("waiting for a leader".into()),
            (None, Some((leader, NodeStatus { term, .. }))) => {
                Decision::Request(leader, StepRequest { generation: self.generation, term, step })
            }
        }
    }

    /// Returns the reason to refuse a command, if there is one.
    pub(super) fn admit(&self, action: &Action) -> Result<(), String> {
        let refuse_if = |is_so: bool, why: &str| if is_so { Err(why.into()) } else { Ok(()) };
        match *action {
            Action::Status | Action::Stop | Action::Heal => Ok(()),
            _ if self.is_stopping => Err("the cluster is stopping".into()),
            Action::Start { server } => match self.member(server)? {
                State::Down => Ok(()),
                State::Paused => Err(format!(
                    "server {server} is paused\nTo resume it:\n  {}",
                    command(&format!("resume {server}"))
                )),
                _ => Err(format!("server {server} is running")),
            },
            Action::Kill { server } => {
                refuse_if(!self.member(server)?.is_alive(), &format!("server {server} is already down"))
            }
            Action::Pause { server } | Action::Resume { server } => {
                refuse_if(!self.member(server)?.is_alive(), &format!("server {server} is down"))
            }
            Action::Cut { one, other } => {
                self.member(one).and(self.member(other))?;
                refuse_if(one == other, "a server cannot be partitioned from itself")
            }
            Action::Add => self.admit_change(true, None),
            Action::Remove { server } => self.admit_change(false, Some(server)),
            Action::Replace { server } => self.admit_change(true, Some(server)),
            Action::Cancel => {
                refuse_if(self.membership.change.is_none(), "no membership change is in progress")
            }
        }
    }

    fn admit_change(&self, adds: bool, remove: Option<usize>) -> Result<(), String> {
        if let Some(change) = self.membership.change {
            // Repeating a command waits for its change again.
            if (change.add.is_some(), change.remove, change.cancelled) == (adds, remove, false) {
                return Ok(());
            }
            return Err(format!(
                "another membership change is in progress: {}\nWait for it, or cancel it:\n  {}",
                describe_change(change),
                command("cancel")
            ));
        }
        remove.map(|server| self.member(server)).transpose()?;
        let voters = self.voters();
        let after = remove.filter(|_| !adds).map_or(voters, |server| voters.without(server));
        if after.is_empty() {
            Err("a cluster needs a voter, so its last one cannot be removed".into())
        } else if remove.is_none() && voters.len() >= SERVERS_MAX {
            Err(format!("a cluster can have at most {SERVERS_MAX} servers"))
        } else if let Some(shortage) = self.lacks_majority(voters) {
            Err(format!(
                "a membership change needs a majority, but {shortage};\nstart or resume the others first"
            ))
        } else if let Some(shortage) = self.lacks_majority(after) {
            Err(format!(
                "that would leave no majority: {shortage};\nstart, resume, replace or remove the others first"
            ))
        } else {
            Ok(())
        }
    }

    /// True once the reports show that an admitted command has taken effect. A membership change has then only begun.
    ///
    /// # Errors
    ///
    /// If the command started a server that has exited since.
    pub(super) fn shows(&self, action: &Action) -> Result<bool, Error> {
        Ok(match *action {
            Action::Start { server } => match self.member(server).map_err(Error::usage)? {
                State::Down => return Err(Error::failed(format!("server {server} did not start"))),
                state => state.status().is_some(),
            },
            Action::Kill { server } => self.states[server] != State::Stopping,
            Action::Pause { server } => matches!(self.states[server], State::Paused | State::Down),
            Action::Stop => self.states.iter().all(|state| *state == State::Down),
            Action::Status | Action::Cut { .. } | Action::Heal => self.is_current,
            _ => true,
        })
    }

    /// The leader with the highest term. An earlier one may not yet know that it has been deposed.
    pub(super) fn leader(&self) -> Option<(usize, NodeStatus)> {
        self.reports().filter(|(_, status)| status.leads).max_by_key(|(_, status)| status.term)
    }

    /// The voters according to the leader, or else to the longest log, or else to the cluster's folder.
    pub(crate) fn voters(&self) -> Configuration {
        let report = self.leader().or_else(|| self.reports().max_by_key(|(_, status)| status.last));
        let recorded = self.membership.members.iter().copied().filter(|&id| Some(id) != self.joining());
        report.and_then(|(_, status)| status.voters).map_or(Configuration::new(recorded), |voters| voters.0)
    }

    /// The reports of the servers that are up, indexed by ID.
    pub(crate) fn statuses(&self) -> Vec<Option<NodeStatus>> {
        self.states.iter().map(|state| state.status()).collect()
    }

    /// The server that is being added.
    pub(super) fn joining(&self) -> Option<usize> {
        self.membership.change?.add
    }

    /// The members whose state satisfies `is_so`.
    pub(crate) fn members_that(&self, is_so: impl Fn(State) -> bool) -> Vec<usize> {
        self.membership.members.iter().copied().filter(|&server| is_so(self.states[server])).collect()
    }

    /// Describes what the leader is doing about `step`.
    pub(super) fn describe_stage(&self, leader: usize, step: Step) -> String {
        let of = |server: usize| self.states[server].status().unwrap_or_default();
        match (self.stage(leader, step), step) {
            (Some(Stage::NotReady), Step::Add(new)) if of(new).last < of(leader).commit => {
                format!("server {new} is catching up: it has {} of {} entries", of(new).last, of(leader).last)
            }
            (Some(Stage::Unreachable(Voters(missing))), _) => {
                format!("waiting for the leader to reach {}; try `heal` or `cancel`", list(missing.voters()))
            }
            (Some(Stage::SteppingDown), _) => "the leader is stepping down, so that it can be removed".into(),
            (Some(Stage::Rejected), _) => {
                "your `change_configuration` rejects this change as `Invalid`".into()
            }
            (Some(Stage::Appended), _) => "waiting for the configuration to be committed".into(),
            _ => "waiting for the leader to commit an entry".into(),
        }
    }

    /// Returns what keeps `step` from being requested. Servers may have failed since the change was admitted.
    fn obstacle(&self, step: Step) -> Option<String> {
        let voters = self.voters();
        match step {
            Step::Add(server) if !voters.contains(server) && self.states[server].status().is_none() => {
                Some(format!("waiting for server {server} to be started or resumed"))
            }
            Step::Remove(server) if voters.contains(server) => {
                Some(format!("waiting, because {}", self.lacks_majority(voters.without(server))?))
            }
            _ => None,
        }
    }

    /// If no majority of `voters` is up, says how many are.
    fn lacks_majority(&self, voters: Configuration) -> Option<String> {
        let up = self.reports().filter(|&(server, _)| voters.contains(server)).count();
        let verb = if up == 1 { "is" } else { "are" };
        (2 * up <= voters.len()).then(|| format!("{up} of the voters {voters} {verb} running"))
    }

    fn stage(&self, server: usize, step: Step) -> Option<Stage> {
        let (request, stage) = self.states[server].status()?.step?;
        (request.generation == self.generation && request.step == step).then_some(stage)
    }

    fn reports(&self) -> impl Iterator<Item = (usize, NodeStatus)> {
        self.membership.members.iter().filter_map(|&server| Some((server, self.states[server].status()?)))
    }

    fn member(&self, server: usize) -> Result<State, String> {
        let members = &self.membership.members;
        match members.len() - 1 {
            _ if members.contains(&server) => Ok(self.states[server]),
            last if members.last() == Some(&last) => {
                Err(format!("there is no server {server}; the servers are 0 to {last}"))
            }
            _ => Err(format!("there is no server {server}; the cluster has {}", list(members.clone()))),
        }
    }
}
