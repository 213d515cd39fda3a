//! Membership changes, as the supervisor drives them.
//!
//! A change is checked, recorded in the cluster's folder, and then sent to the leader step by step. A new leader is sent
//! the current step again, and a new supervisor starts again from the first, so nothing else has to survive a crash.

use labraft::{Configuration, Term};

use super::description::{Change, Membership};
use super::driver::Driver;
use super::wording::{describe_change, list};
use super::{Action, Cluster, SERVERS_MAX, Server, State, leader};
use crate::console::suggest::command;
use crate::error::Error;
use crate::membership::{IDS, Stage, Step, StepRequest, Voters};
use crate::node::NodeStatus;
use crate::node::supervision::SupervisorCommand;

impl Cluster {
    /// True while a membership change is in progress.
    pub(crate) fn is_changing(&self) -> bool {
        self.folder.membership().change.is_some()
    }

    /// Describes the change in progress, and what it is waiting for.
    pub(crate) fn progress(&self) -> Option<(String, &str)> {
        Some((describe_change(self.folder.membership().change?), &self.driver.waiting_for))
    }

    /// Begins a change that adds a new server, removes `remove`, or both. Does nothing if that change is in progress.
    pub(super) fn begin_change(&mut self, adds: bool, remove: Option<usize>) -> Result<(), Error> {
        let mut membership = self.folder.membership();
        match membership.change {
            Some(change)
                if (change.add.is_some(), change.remove, change.cancelled) == (adds, remove, false) =>
            {
                return Ok(());
            }
            Some(change) => {
                return Err(Error::usage(format!(
                    "another membership change is in progress: {}\nWait for it, or cancel it:\n  {}",
                    describe_change(change),
                    command("cancel")
                )));
            }
            None => self.check_change(adds, remove)?,
        }
        let add = adds.then(|| self.unused_id(membership.next)).transpose()?;
        membership.members.extend(add);
        membership.next = add.map_or(membership.next, |server| server + 1);
        membership.change = Some(Change { add, remove, cancelled: false });
        self.record(membership)?;
        self.driver.begin(0);
        let Some(server) = add else { return Ok(()) };
        self.act(&Action::Start { server }).map_err(|error| {
            let text = format!(
                "{error}\nThe change is waiting for that server. To give up:\n  {}",
                command("cancel")
            );
            Error { text, ..error }
        })
    }

    /// Stops the change in progress. A step that has already reached the log may still take effect.
    pub(super) fn cancel_change(&mut self) -> Result<(), Error> {
        let membership = self.folder.membership();
        let change = membership.change.ok_or_else(|| Error::usage("no membership change is in progress"))?;
        self.record(Membership { change: Some(Change { cancelled: true, ..change }), ..membership })?;
        self.driver.begin(0);
        Ok(())
    }

    /// Takes the change in progress further, without blocking. Returns its result once it is complete.
    pub(crate) fn advance_change(&mut self) -> Result<Option<String>, Error> {
        let Some(change) = self.folder.membership().change else { return Ok(None) };
        let (states, steps) = (self.states(), change.steps());
        let stages = states.iter().filter_map(|state| self.driver.stage_of(&state.status()?));
        let committed = stages.filter_map(|stage| match stage {
            Stage::Committed(Voters(voters)) => Some(voters),
            _ => None,
        });
        match committed.min() {
            Some(voters) if self.driver.step + 1 == steps.len() => {
                return self.finish(change, voters).map(Some);
            }
            Some(_) => self.driver.begin(self.driver.step + 1),
            None => {}
        }
        let step = steps[self.driver.step];
        self.driver.waiting_for = match (self.obstacle(step, &states), leader(&states)) {
            (Some(obstacle), _) => obstacle,
            (None, None) => "waiting for a leader".into(),
            (None, Some((leader, status))) => {
                self.request(step, leader, status.term);
                describe_stage(&self.driver, step, &status, &states)
            }
        };
        Ok(None)
    }

    fn check_change(&mut self, adds: bool, remove: Option<usize>) -> Result<(), Error> {
        if let Some(server) = remove {
            self.server(server)?;
        }
        let (states, voters) = (self.states(), self.voters);
        let after = remove.map_or(voters, |server| voters.without(server));
        if !adds && after.is_empty() {
            return Err(Error::usage("a cluster needs a voter, so its last one cannot be removed"));
        }
        if remove.is_none() && voters.len() >= SERVERS_MAX {
            return Err(Error::usage(format!("a cluster can have at most {SERVERS_MAX} servers")));
        }
        if let Some(shortage) = lacks_majority(voters, &states) {
            return Err(Error::usage(format!(
                "a membership change needs a majority, but {shortage};\nstart or resume the others first"
            )));
        }
        match lacks_majority(after, &states).filter(|_| !adds) {
            Some(shortage) => Err(Error::usage(format!(
                "that would leave no majority: {shortage};\nstart, resume, replace or remove the others first"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the lowest ID from `next` on whose ports are free, and that has no files.
    fn unused_id(&self, next: usize) -> Result<usize, Error> {
        let is_unused = |&server: &usize| self.ports.are_free(server) && !self.folder.has_files_of(server);
        (next..IDS).find(is_unused).ok_or_else(|| {
            Error::usage(format!(
                "no server can be added: each of this cluster's {IDS} IDs has been used before,\nor its ports are taken"
            ))
        })
    }

    /// Makes `membership` durable, stops the servers that it lacks, and tells the others.
    fn record(&mut self, membership: Membership) -> Result<(), Error> {
        let members = membership.members.clone();
        self.folder.set_membership(membership)?;
        for server in self.members().into_iter().filter(|server| !members.contains(server)) {
            self.servers.remove(&server);
            self.folder.retire(server);
        }
        for &server in &members {
            self.servers.entry(server).or_insert_with(|| Server::new(server));
        }
        let peers = SupervisorCommand::Peers(self.peer_addresses());
        for server in self.servers.values_mut() {
            server.cut_off(server.cut() & &members);
            server.send(&peers);
        }
        Ok(())
    }

    /// Returns what keeps `step` from being requested. Servers may have failed since the change was checked.
    fn obstacle(&self, step: Step, states: &[State]) -> Option<String> {
        match step {
            Step::Add(server) if !self.voters.contains(server) && !is_running(states, server) => {
                Some(format!("waiting for server {server} to be started or resumed"))
            }
            Step::Remove(server) if self.voters.contains(server) => {
                let shortage = lacks_majority(self.voters.without(server), states)?;
                Some(format!("waiting, because {shortage}"))
            }
            _ => None,
        }
    }

    fn request(&mut self, step: Step, leader: usize, term: Term) {
        if self.driver.sent_to.replace((leader, term)) != Some((leader, term))
            && let Some(server) = self.servers.get_mut(&leader)
        {
            server.send(&SupervisorCommand::Step(StepRequest { number: self.driver.number, term, step }));
        }
    }

    /// Ends a change with the configuration that is committed, and describes the result.
    fn finish(&mut self, change: Change, voters: Configuration) -> Result<String, Error> {
        let before = self.folder.membership();
        let next = voters.voters().map(|server| server + 1).fold(before.next, usize::max);
        self.record(Membership { members: voters.voters().collect(), next, change: None })?;
        self.voters = voters;
        let mut text = String::from(if change.cancelled { "the change is cancelled\n" } else { "" });
        if let Some(server) = change.add.filter(|&server| voters.contains(server)) {
            text += &format!("server {server} has joined, and serves clients at {}\n", self.address(server));
        }
        if let Some(server) = change.remove.filter(|&server| !voters.contains(server)) {
            text += &format!("server {server} is removed; you can delete its folder, {server}.removed\n");
        }
        Ok(text + &format!("voters: {}\n", list(voters.voters())))
    }
}

/// Describes what the leader is doing about `step`.
fn describe_stage(driver: &Driver, step: Step, leader: &NodeStatus, states: &[State]) -> String {
    let stored = |server: usize| states[server].status().map_or(0, |status| status.last);
    match (driver.stage_of(leader), step) {
        (Some(Stage::NotReady), Step::Add(server)) if stored(server) < leader.commit => {
            format!("server {server} is catching up: it has {} of {} entries", stored(server), leader.last)
        }
        (Some(Stage::SteppingDown), _) => "the leader is stepping down, so that it can be removed".into(),
        (Some(Stage::Rejected), _) => "your `change_configuration` rejects this change as `Invalid`".into(),
        (Some(Stage::Appended), _) => "waiting for the configuration to be committed".into(),
        _ => "waiting for the leader to commit an entry".into(),
    }
}

fn is_running(states: &[State], server: usize) -> bool {
    matches!(states.get(server), Some(State::Up { .. } | State::Starting { .. }))
}

/// If no majority of `voters` is running, says how many are.
fn lacks_majority(voters: Configuration, states: &[State]) -> Option<String> {
    let running = voters.voters().filter(|&server| is_running(states, server)).count();
    let verb = if running == 1 { "is" } else { "are" };
    (2 * running <= voters.len()).then(|| format!("{running} of the voters {voters} {verb} running"))
}
