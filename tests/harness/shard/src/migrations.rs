//! Tracks and checks the configuration log and the shard migrations it requires.
//!
//! A step may take effect as soon as a controller *sends* it, and has certainly taken effect once a group
//! *acknowledges* it. Each check uses whichever of the two events is more permissive, so delayed and duplicate
//! messages and concurrent controllers never cause a false alarm.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};

use harness_core::{Violation, rule};
use shard_types::{Config, Content, DeleteArgs, FreezeArgs, GroupId, InstallArgs, Line, ShardId};

use crate::balance::check_change;

/// A migration step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// The old group stops serving the shard.
    Freeze,
    /// The new group starts serving the shard.
    Install,
    /// The old group drops the shard.
    Delete,
}

impl Step {
    /// Its name in coverage reports.
    pub(super) fn name(self) -> &'static str {
        match self {
            Step::Freeze => "Freeze",
            Step::Install => "Install",
            Step::Delete => "Delete",
        }
    }
}

/// A controller's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MoveRequest {
    pub(super) number: u64,
    pub(super) shard: ShardId,
    pub(super) step: Step,
    pub(super) group: GroupId,
}

/// The migration step in `body`, with the shard data if it is an Install.
pub(super) fn move_request_in(body: &dyn Any, group: GroupId) -> Option<(MoveRequest, Option<&Content>)> {
    let freeze = body.downcast_ref().map(|&FreezeArgs { shard, number }| (Step::Freeze, shard, number, None));
    let install = body
        .downcast_ref()
        .map(|args: &InstallArgs| (Step::Install, args.shard, args.number, Some(&args.content)));
    let delete = body.downcast_ref().map(|&DeleteArgs { shard, number }| (Step::Delete, shard, number, None));
    let (step, shard, number, content) = freeze.or(install).or(delete)?;
    Some((MoveRequest { number, shard, step, group }, content))
}

impl Display for MoveRequest {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}(shard {}, config {})", self.step, self.shard, self.number)
    }
}

/// The contents of the configuration log, and the progress of its migrations.
#[derive(Default)]
pub(super) struct Migrations {
    /// The winning configuration for each configuration number.
    configs: Vec<Config>,
    /// The highest configuration number that is done.
    pub(super) done: u64,
    sent: BTreeSet<MoveRequest>,
    pub(super) answered: BTreeSet<MoveRequest>,
    /// The replies to Freeze, by configuration number and shard ID. Two servers may encode the same shard
    /// differently.
    contents: BTreeMap<(u64, ShardId), Vec<Content>>,
}

impl Migrations {
    pub(super) fn config(&self, number: u64) -> Option<Config> {
        self.configs.get(number.checked_sub(1)? as usize).copied()
    }

    pub(super) fn newest(&self) -> Option<Config> {
        self.configs.last().copied()
    }

    /// The latest configuration number, if that configuration is done.
    pub(super) fn settled(&self) -> Option<u64> {
        self.newest().map(|config| config.number).filter(|&number| number == self.done)
    }

    /// All requests that configuration `number` requires, shard by shard.
    pub(super) fn requests(&self, number: u64) -> Vec<MoveRequest> {
        let of_shard = |(shard, to): (ShardId, GroupId)| {
            let steps = match self.config(number - 1).map(|old| old.owners[shard]) {
                None => vec![(Step::Install, to)],
                Some(from) if from == to => Vec::new(),
                Some(from) => vec![(Step::Freeze, from), (Step::Install, to), (Step::Delete, from)],
            };
            steps.into_iter().map(move |(step, group)| MoveRequest { number, shard, step, group })
        };
        self.config(number)
            .into_iter()
            .flat_map(|config| config.owners)
            .enumerate()
            .flat_map(of_shard)
            .collect()
    }

    /// The first unacknowledged request for this configuration. It is a Delete only if every shard has arrived.
    pub(super) fn missing(&self, number: u64) -> Option<MoveRequest> {
        let missing = self.requests(number).into_iter().filter(|request| !self.answered.contains(request));
        missing.min_by_key(|request| request.step == Step::Delete)
    }

    /// True if only Deletes are unacknowledged. That merely wastes space, because a frozen copy serves nobody.
    pub(super) fn lacks_only_deletes(&self, number: u64) -> bool {
        self.missing(number).is_some_and(|request| request.step == Step::Delete)
    }

    /// The shard data that Freeze returned in the migration that `request` belongs to.
    pub(super) fn contents(&self, request: MoveRequest) -> &[Content] {
        self.contents.get(&(request.number, request.shard)).map_or(&[], Vec::as_slice)
    }

    /// The latest acknowledged request of this kind for a shard.
    pub(super) fn last_answered(&self, step: Step, shard: ShardId) -> Option<MoveRequest> {
        self.answered.iter().rfind(|request| (request.step, request.shard) == (step, shard)).copied()
    }

    /// True if a group may have served a shard at some point after the Freeze for configuration `frozen`.
    pub(super) fn may_serve(&self, group: GroupId, shard: ShardId, frozen: u64) -> bool {
        let install = |number| MoveRequest { number, shard, step: Step::Install, group };
        (frozen..=self.configs.len() as u64).any(|number| self.sent.contains(&install(number)))
    }

    /// True if a line takes effect, that is, if no earlier line takes precedence over it.
    pub(super) fn counts(&self, line: Line) -> bool {
        match line {
            Line::Config(config) => self.config(config.number).is_none(),
            Line::Done(number) => number > self.done,
        }
    }

    /// Checks and records a line that takes effect.
    pub(super) fn add(&mut self, by: &str, line: Line) -> Result<(), Violation> {
        match line {
            Line::Config(config) => {
                if let Some(last) = self.newest().filter(|last| last.number > self.done) {
                    let expected = format!("{by} first finishes configuration {}", last.number);
                    let seen = format!("{by} appended `{config}`, but `{last}` is not done");
                    return Err(Violation::new(rule::ONE_CHANGE_AT_A_TIME, expected, seen));
                }
                // The run continues after an unbalanced configuration, so it is recorded in any case.
                let last = self.newest();
                self.configs.push(config);
                check_change(last, config)?;
            }
            Line::Done(number) => {
                let missing = self
                    .missing(number)
                    .map(|request| format!("{} has not acknowledged {request}", request.group));
                let unknown =
                    || self.config(number).is_none().then(|| "there is no such configuration".into());
                if let Some(why) = missing.or_else(unknown) {
                    let expected = format!("{by} retries each migration step until the group replies Ok");
                    let seen = format!("{by} appended `{number} done`, but {why}");
                    if self.lacks_only_deletes(number) {
                        self.done = number;
                        return Err(Violation::new(rule::OLD_COPY_DELETED, expected, seen));
                    }
                    return Err(Violation::new(rule::DONE_COMES_LAST, expected, seen));
                }
                self.done = number;
            }
        }
        Ok(())
    }

    /// Checks and records a request that a controller sends. `content` is the shard data of an Install.
    pub(super) fn send(
        &mut self,
        by: &str,
        request: MoveRequest,
        content: Option<&Content>,
    ) -> Result<(), Violation> {
        let broken = |rule, expected: &str, why: &str| {
            Err(Violation::new(
                rule,
                expected,
                format!("{by} sent {request} to {}, but {why}", request.group),
            ))
        };
        let mut needed = self.requests(request.number);
        needed.retain(|other| other.shard == request.shard);
        if !needed.contains(&request) {
            let (expected, why) = self.instead_of(request, &needed);
            return broken(rule::LIST_DECIDES, &expected, &why);
        }
        match (content, &needed[..]) {
            (Some(content), [_]) if !content.0.is_empty() => {
                return broken(
                    rule::CONTENT_ARRIVES,
                    "empty shard data",
                    "with data, although the shard is new",
                );
            }
            (Some(content), [freeze, _, _]) if !self.contents(request).contains(content) => {
                let why = format!("with {content:?} that {} did not return for {freeze}", freeze.group);
                // A group that has installed the shard ignores the request.
                let is_ignored = self.answered.contains(&request);
                return broken(
                    if is_ignored { rule::NO_INSTALL_WITHOUT_DATA } else { rule::CONTENT_ARRIVES },
                    "the shard data from Freeze, or no Install if Freeze returned `None`",
                    &why,
                );
            }
            (_, [_, install, delete]) if request == *delete && !self.answered.contains(install) => {
                let why = format!("{} has not acknowledged Install", install.group);
                return broken(
                    rule::INSTALL_BEFORE_DELETE,
                    "Freeze, Install and Delete, each sent after the previous step is acknowledged",
                    &why,
                );
            }
            _ => {}
        }
        self.sent.insert(request);
        Ok(())
    }

    /// Returns what was expected instead of `request`, and why. `needed` lists the steps that the configuration
    /// requires for the request's shard.
    fn instead_of(&self, request: MoveRequest, needed: &[MoveRequest]) -> (String, String) {
        let Some(config) = self.config(request.number) else {
            let why = format!("the configuration log has no configuration {}", request.number);
            return ("a configuration is appended before its first migration step".into(), why);
        };
        match needed {
            [MoveRequest { group: from, .. }, MoveRequest { group: to, .. }, _] => (
                format!("Freeze and Delete go to {from}, and Install to {to}"),
                format!("`{config}` moves it from {from} to {to}"),
            ),
            [MoveRequest { group: to, .. }] => (
                format!("Install goes to {to}; a new shard needs no other step"),
                format!("`{config}` only installs it on {to}"),
            ),
            _ => (
                format!("no step for that shard; the first line for configuration {} wins", request.number),
                format!("`{config}` does not move that shard"),
            ),
        }
    }

    /// Checks the reply to a Freeze. Returns the step that, given this reply, must have taken effect.
    pub(super) fn frozen(
        &mut self,
        by: &str,
        request: MoveRequest,
        content: Option<&Content>,
    ) -> Result<MoveRequest, Violation> {
        if let Some(content) = content {
            self.contents.entry((request.number, request.shard)).or_default().push(content.clone());
            return Ok(request);
        }
        let delete = MoveRequest { step: Step::Delete, ..request };
        if !self.sent.contains(&delete) {
            // A copy that was never deleted is replaced when its shard moves back.
            if request.number <= self.done {
                return Ok(request);
            }
            let seen = format!("{by} replied `None` to {request}, but {delete} has not been sent");
            return Err(Violation::new(rule::CONTENT_KEPT, "the shard data", seen));
        }
        Ok(delete)
    }
}
