//! The checks on a leader that receives no commands. Its followers may be real or modelled.

use std::time::Duration;

use harness_core::limits::{IDLE_CATCH_UP_WITHIN, IDLE_QUIET_WITHIN};
use harness_core::{Deadline, Violation, rule};
use labrpc::thread;
use raft_types::{EntryId, ServerId, Term};

/// Replication has finished once the followers get only heartbeats for this long, which is more than one interval.
const QUIET: Duration = Duration::from_millis(250);

/// The time between the commands of [`check_commands_arrive`].
const COMMAND_INTERVAL: Duration = Duration::from_millis(100);

/// The violation for a follower that does not come to store `last`, an entry in its leader's log.
pub(crate) fn still_behind(leader: ServerId, term: Term, follower: ServerId, last: EntryId) -> Violation {
    Violation::new(
        rule::IDLE_CATCH_UP,
        format_args!("S{leader}, the leader of term {term}, brings S{follower} up to date"),
        format_args!(
            "S{follower} still lacks S{leader}'s entry {last} after {} s without faults or commands",
            IDLE_CATCH_UP_WITHIN.as_secs()
        ),
    )
}

/// Checks that the traffic to `followers`, which store the leader's log, falls to heartbeats. `transfers` returns the
/// number of other requests to a follower so far.
pub(crate) fn check_traffic(
    leader: ServerId,
    followers: &[ServerId],
    deadline: &Deadline,
    transfers: impl Fn(ServerId) -> usize,
) -> Result<(), Violation> {
    loop {
        let before = Vec::from_iter(followers.iter().map(|&follower| (follower, transfers(follower))));
        thread::sleep(QUIET);
        let mut counts = before.into_iter().map(|(follower, old)| (follower, transfers(follower) - old));
        let Some((follower, count)) = counts.find(|&(_, count)| count > 0) else { return Ok(()) };
        if deadline.has_passed() {
            return Err(Violation::new(
                rule::IDLE_TRAFFIC,
                format_args!("S{leader} sends S{follower} only heartbeats"),
                format_args!(
                    "S{leader} keeps replicating to S{follower}, which has had its whole log for {} s.\nRequests \
                     with entries or a snapshot in the last {} ms: {count}.",
                    IDLE_QUIET_WITHIN.as_secs(),
                    QUIET.as_millis()
                ),
            ));
        }
    }
}

/// Distinguishes a follower that only waits for the next command, which earns a warning above, from one that stays
/// behind for good. The services must take no snapshots meanwhile, because a newer one can rescue it by accident.
///
/// `submit` gives the leader a command, and returns `None` if it is deposed. `lacking` returns a follower that lacks
/// an entry.
pub(crate) fn check_commands_arrive(
    leader: ServerId,
    deadline: &Deadline,
    mut submit: impl FnMut() -> Option<EntryId>,
    lacking: impl Fn(EntryId) -> Option<ServerId>,
) -> Result<(), Violation> {
    let Some(first) = submit() else { return Ok(()) };
    for commands in 1.. {
        thread::sleep(COMMAND_INTERVAL);
        let Some(follower) = lacking(first) else { break };
        if submit().is_none_or(|entry| entry.term != first.term) {
            break;
        }
        // A leader may backtrack by only one entry for each command.
        if deadline.has_passed() && commands > first.index {
            return Err(Violation::new(
                rule::COMMANDS_REACH_FOLLOWER,
                format_args!(
                    "S{leader}, the leader of term {}, replicates entry {first} to S{follower}",
                    first.term
                ),
                format_args!(
                    "S{follower} still lacks S{leader}'s entry {first} after {commands} more commands, and at least {} s \
                     without faults",
                    IDLE_CATCH_UP_WITHIN.as_secs()
                ),
            ));
        }
    }
    Ok(())
}
