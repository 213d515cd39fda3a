//! What a supervisor and a leader tell each other about a membership change.

pub(crate) mod probe;

use labraft::{Configuration, Term};
use serde::{Deserialize, Serialize};

/// The number of server IDs. Raft gets a peer for each of them, so that a change restarts no server. An ID is never
/// used twice, and each has its own ports within the cluster's range.
pub(crate) const IDS: usize = 48;

/// One step of a membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Step {
    Add(usize),
    Remove(usize),
    /// Changes nothing, but settles whether an earlier step has taken effect.
    Settle,
}

/// Asks the leader of `term` to carry out a step. It replaces any earlier request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StepRequest {
    /// Distinguishes the changes of a supervisor.
    pub(crate) generation: u64,
    pub(crate) term: Term,
    pub(crate) step: Step,
}

/// How far a leader has got with a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// Raft is not ready, usually because the new server has not caught up.
    NotReady,
    /// The leader cannot reach these servers, without which a removal would leave no majority.
    Unreachable(Voters),
    /// Raft has rejected a valid change.
    Rejected,
    /// The leader cannot remove itself, and is letting another server win an election.
    SteppingDown,
    /// The new configuration is in the leader's log.
    Appended,
    /// This configuration is committed, and no other one can still take effect.
    Committed(Voters),
}

/// A serializable [`Configuration`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<usize>", into = "Vec<usize>")]
pub(crate) struct Voters(pub(crate) Configuration);

impl Step {
    /// Returns the configuration after this step.
    pub(crate) fn apply(self, configuration: Configuration) -> Configuration {
        match self {
            Step::Add(server) => configuration.with(server),
            Step::Remove(server) => configuration.without(server),
            Step::Settle => configuration,
        }
    }
}

/// Holds back a removal that would leave the voters `new`, unless the leader has just `reached` a majority of them. A
/// configuration takes effect once it is in the log, so without that majority, it could not even be undone.
pub(crate) fn hold_back(new: Configuration, reached: impl IntoIterator<Item = usize>) -> Option<Stage> {
    let missing = reached.into_iter().fold(new, Configuration::without);
    (2 * missing.len() >= new.len()).then_some(Stage::Unreachable(Voters(missing)))
}

impl From<Vec<usize>> for Voters {
    fn from(servers: Vec<usize>) -> Voters {
        Voters(Configuration::new(servers))
    }
}

impl From<Voters> for Vec<usize> {
    fn from(voters: Voters) -> Vec<usize> {
        voters.0.voters().collect()
    }
}
