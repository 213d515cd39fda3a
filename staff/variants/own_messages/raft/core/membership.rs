//! Single-server membership changes (thesis, chapter 4).

use super::{Core, ELECTION_TIMEOUT, Role, is_within};
use crate::{Bytes, ChangeError, Configuration, EntryId, Index, ServerId};

/// A learner has caught up once it lacks at most this many entries.
const LAG_MAX: usize = 500;

/// The configuration that a cluster starts with, and whether it can change.
#[derive(Clone, Copy)]
pub(crate) enum Membership {
    Fixed(Configuration),
    Initially(Configuration),
}

#[labrpc::traced]
impl Core {
    pub(crate) fn configuration(&self) -> Configuration {
        self.configuration_at(self.last().index)
    }

    pub(crate) fn change_configuration(&mut self, new: Configuration) -> Result<EntryId, ChangeError> {
        let Role::Leader(progress) = &self.role else { return Err(ChangeError::NotLeader) };
        let [server] = self.configuration().differences(new)[..] else { return Err(ChangeError::Invalid) };
        if server >= self.servers || matches!(self.membership, Membership::Fixed(_)) {
            return Err(ChangeError::Invalid);
        }
        if server == self.me {
            return Err(ChangeError::RemovesLeader);
        }
        if !self.is_settled() {
            return Err(ChangeError::NotReady);
        }
        let agreed = progress[server].agreed;
        let has_caught_up = agreed > 0 && agreed + LAG_MAX >= self.last().index;
        let learner = new.contains(server).then_some(server);
        if learner.is_some() && !has_caught_up {
            // The learner receives the log from the next heartbeat on.
            self.learner = learner;
            return Err(ChangeError::NotReady);
        }
        self.learner = None;
        self.start(new.to_command()).map_err(|_| ChangeError::NotLeader)
    }

    /// Whether `condition` holds for more than half of the voters.
    pub(super) fn is_majority(&self, condition: impl Fn(ServerId) -> bool) -> bool {
        let configuration = self.configuration();
        2 * configuration.voters().filter(|&voter| condition(voter)).count() > configuration.len()
    }

    /// The servers that a leader replicates to: the other voters, and the learner.
    pub(super) fn followers(&self) -> impl Iterator<Item = ServerId> + use<> {
        self.configuration().without(self.me).voters().chain(self.learner)
    }

    /// Leader stickiness (thesis 4.2.3): whether this server ignores candidates because it knows of a live leader.
    pub(super) fn is_sticky(&self) -> bool {
        let is_recent = |time| is_within(time, ELECTION_TIMEOUT.start);
        match (self.membership, &self.role) {
            (Membership::Fixed(_), _) => false,
            (_, Role::Leader(progress)) => {
                self.is_majority(|voter| voter == self.me || is_recent(progress[voter].replied_at))
            }
            _ => is_recent(self.heard_of_leader),
        }
    }

    /// Attaches the configuration as of `index` to the service's snapshot at that index.
    pub(super) fn with_configuration(&self, index: Index, snapshot: Bytes) -> Bytes {
        match self.membership {
            Membership::Fixed(_) => snapshot,
            Membership::Initially(_) => self.configuration_at(index).attach(&snapshot),
        }
    }

    fn configuration_at(&self, index: Index) -> Configuration {
        match self.membership {
            Membership::Fixed(configuration) => configuration,
            Membership::Initially(initial) => {
                let entries = &self.kept.log[..index - self.kept.last_included.index];
                let in_log = entries.iter().rev().find_map(|entry| entry.command.configuration());
                in_log.or_else(|| Configuration::attached_to(&self.snapshot)).unwrap_or(initial)
            }
        }
    }

    /// Whether no earlier change, by this leader or another, can still be in progress.
    fn is_settled(&self) -> bool {
        let uncommitted = &self.kept.log[self.commit - self.kept.last_included.index..];
        self.has_committed_in_term()
            && uncommitted.iter().all(|entry| entry.command.configuration().is_none())
    }
}
