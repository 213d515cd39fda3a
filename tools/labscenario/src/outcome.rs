//! What became of a scenario's steps.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use raft_types::{EntryId, ServerId};
use serde::{Deserialize, Serialize};

use crate::nodes::Target;

/// Shared, because the tester does not return from a run that fails.
pub(crate) type Outcomes = Arc<Mutex<Vec<Outcome>>>;

/// What became of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// When its action fired, or why it was skipped.
    pub fired: Result<Duration, String>,
    /// The servers that its action names; empty if they were never resolved.
    pub servers: Vec<ServerId>,
    /// The servers and clients that its action names, numbered as in the trace.
    pub nodes: Vec<u32>,
    /// The path and line of the lock after which a thread stalled.
    pub source: Option<String>,
    /// The name of the message that it intercepted.
    pub message: Option<String>,
    /// Why it was skipped, for programs.
    pub skip: Option<Skip>,
    /// The number of the server that `leader` meant, if the step uses that word.
    pub leader: Option<ServerId>,
    /// The entry that `start` returned for its command.
    pub accepted: Option<EntryId>,
    /// The clocks that its action set.
    pub clocks: Vec<ClockReading>,
}

impl Outcome {
    /// The outcome of a step that is not due yet.
    pub(crate) fn pending() -> Outcome {
        Outcome {
            fired: Err(Skip::RunEnded.to_string()),
            servers: Vec::new(),
            nodes: Vec::new(),
            source: None,
            message: None,
            skip: Some(Skip::RunEnded),
            leader: None,
            accepted: None,
            clocks: Vec::new(),
        }
    }

    pub(crate) fn set(&mut self, fired: Result<Duration, Skip>) {
        (self.fired, self.skip) = (fired.map_err(|skip| skip.to_string()), fired.err());
    }
}

/// A server's clock, just after an action has stopped, started or advanced it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockReading {
    /// The server.
    pub(crate) server: ServerId,
    /// The time of the reading, in microseconds.
    pub at_us: u64,
    /// The time on the server's clock.
    pub(crate) local_us: u64,
    /// True if the clock is stopped.
    pub(crate) held: bool,
}

/// Why an action was skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "reason", content = "server", rename_all = "snake_case")]
#[allow(missing_docs, reason = "`Display` describes each variant")]
pub enum Skip {
    RunEnded,
    NoLeader,
    Down(Target),
    Paused(Target),
    NotPaused(Target),
    NotLeader(Target),
    IsLeader(Target),
    NotSent,
    NotInFlight,
    NothingHeld,
    NoSuchMessage,
    DidNotSave(Target),
    DidNotSend(Target),
    NoElection(Target),
    #[serde(rename = "needs_2b")]
    NeedsCommands,
    #[serde(rename = "needs_2c")]
    NeedsPersistence,
    DidNotUnlock(Target),
    #[serde(rename = "needs_2e")]
    NeedsReadIndex,
    IsVoter(Target),
    NotVoter(Target),
    RemovesLeader(Target),
    InvalidChange(Target),
    NotAcquired(Target),
    NotReleased(Target),
    NoConnectedMajority,
}

impl Display for Skip {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Skip::RunEnded => write!(f, "the run ended first"),
            Skip::NoLeader => write!(f, "there is no leader"),
            Skip::Down(server) => write!(f, "{server} is down"),
            Skip::Paused(server) => write!(f, "{server} is paused"),
            Skip::NotPaused(server) => write!(f, "{server} is not paused"),
            Skip::NotLeader(server) => write!(f, "{server} is not the leader"),
            Skip::IsLeader(server) => write!(f, "{server} is itself the leader"),
            Skip::NotSent => write!(f, "the message has not been sent"),
            Skip::NotInFlight => write!(f, "the message is no longer in flight"),
            Skip::NothingHeld => write!(f, "no message is held"),
            Skip::NoSuchMessage => write!(f, "no such message was sent"),
            Skip::DidNotSave(server) => write!(f, "{server} did not save"),
            Skip::DidNotSend(server) => write!(f, "{server} did not send"),
            Skip::DidNotUnlock(server) => write!(f, "{server} released no lock that was taken at that line"),
            Skip::NoElection(server) => write!(f, "no timer made {server} request votes"),
            Skip::NeedsCommands => write!(f, "commands need stage 2B"),
            Skip::NeedsReadIndex => write!(f, "reads need stage 2E"),
            Skip::IsVoter(server) => write!(f, "{server} is already a voter"),
            Skip::NotVoter(server) => write!(f, "{server} is not a voter"),
            Skip::RemovesLeader(server) => write!(f, "{server} returned RemovesLeader; ask another leader"),
            Skip::InvalidChange(server) => write!(f, "{server} returned Invalid"),
            Skip::NotAcquired(client) => write!(f, "{client} has not called `acquire`"),
            Skip::NotReleased(client) => {
                write!(f, "{client} has not called `release` since its last `acquire`")
            }
            Skip::NoConnectedMajority => write!(f, "no majority has all of its links"),
            Skip::NeedsPersistence => write!(f, "restarts need stage 2C"),
        }
    }
}
