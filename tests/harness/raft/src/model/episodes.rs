//! Short episodes, which together take each input of a server to each of its outcomes, and the rivals that interrupt
//! them.

use std::time::Duration;

use harness_core::Scope;
use harness_core::preemptions::BRIEFLY;
use labrpc::Leg;

use super::plan::Step::{self, *};
use super::plan::{Anchor, Fault};

pub(super) struct Episode {
    pub(super) name: &'static str,
    pub(super) scope: Scope,
    /// It starts from an up-to-date follower of S1.
    pub(super) setup: Vec<Step>,
    /// The inputs. None of these steps waits for S0.
    pub(super) inputs: Vec<Step>,
    /// The next input of the same kind. The replies to S0's other calls arrive without any step.
    pub(super) next: Vec<Step>,
    pub(super) end: End,
}

/// When an episode is over.
#[derive(Clone, Copy)]
pub(super) enum End {
    After(Duration),
    /// Shortly after S0 has started an election.
    Election,
}

/// What happens while a thread is suspended.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Rival {
    HigherTerm,
    NextInput,
    NextEntry,
    Snapshot,
    Election,
}

const VOTE: Step = RequestVote { is_rival: false };
pub(super) const OTHER_VOTE: Step = RequestVote { is_rival: true };
const ENTRIES: Step = SendEntries { after: Anchor::Match, back: 0, count: usize::MAX, is_lost: false };
const HEARTBEAT: Step = SendEntries { after: Anchor::End, back: 0, count: 0, is_lost: false };
const SNAPSHOT: Step = SendSnapshot { back: 0 };
const COMMIT: Step = Commit { without: 4 };
const ROUND_TRIPS: Step = Sleep(Duration::from_millis(10));

/// The service is still busy when a briefly suspended thread resumes.
const BUSY: Step = BusyService(BRIEFLY.saturating_mul(2));

/// Long enough for a heartbeat and its reply.
const HEARTBEAT_ROUND: End = End::After(Duration::from_millis(160));

/// No entry of S0 reaches a majority from now on.
const NO_MAJORITY: [Step; 3] = {
    const LOST: Option<(Fault, Leg)> = Some((Fault::Lose, Leg::Request));
    [Link(2, LOST), Link(3, LOST), Link(4, LOST)]
};

impl Rival {
    pub(super) const ALL: [(Rival, Scope, &'static str); 5] = [
        (Rival::HigherTerm, Scope::Elections, "a peer wins a higher term"),
        (Rival::NextInput, Scope::Elections, "the next such input arrives"),
        (Rival::NextEntry, Scope::Logs, "another entry is committed"),
        (Rival::Snapshot, Scope::Snapshots, "a newer snapshot replaces its log"),
        (Rival::Election, Scope::Elections, "it follows a new leader, and then wins an election"),
    ];

    /// Its steps. Only those of an election wait for S0, which may depend on the suspended thread.
    pub(super) fn steps(self, episode: &Episode, is_leader: bool) -> Vec<Step> {
        let higher_term = [Elect(3), VOTE, Append(1), COMMIT, ENTRIES, ROUND_TRIPS];
        match self {
            Rival::HigherTerm => higher_term.into(),
            Rival::NextInput => episode.next.clone(),
            Rival::NextEntry if is_leader => vec![Submit],
            Rival::NextEntry => vec![Append(1), COMMIT, ENTRIES],
            Rival::Snapshot if is_leader => vec![SnapshotEvery(1), Submit, Submit],
            Rival::Snapshot => vec![Append(2), COMMIT, SNAPSHOT],
            // A stale acknowledgement would commit the new entries.
            Rival::Election => [&higher_term[..], &NO_MAJORITY, &[Lead(0), Lead(3)]].concat(),
        }
    }
}

fn episode(name: &'static str, scope: Scope, [setup, inputs, next]: [&[Step]; 3]) -> Episode {
    let end = End::After(Duration::from_millis(20));
    Episode { name, scope, setup: setup.into(), inputs: inputs.into(), next: next.into(), end }
}

pub(super) fn all() -> impl Iterator<Item = Episode> {
    of_follower().into_iter().chain(of_leader())
}

#[rustfmt::skip]
fn of_follower() -> [Episode; 14] {
    use Scope::{Elections, Logs, Snapshots};
    let (entries, snapshot) = (&[Append(2), COMMIT, ENTRIES], &[Append(2), COMMIT, SNAPSHOT]);
    let uncommitted = &[Append(3), ENTRIES, AwaitReplies];
    let busy = &[BUSY, Append(2), COMMIT, ENTRIES, AwaitReplies];
    [
        episode("grants a vote", Elections, [&[Elect(2)], &[VOTE], &[OTHER_VOTE]]),
        episode("denies a vote", Elections, [&[Elect(2), VOTE, AwaitReplies], &[OTHER_VOTE], &[VOTE]]),
        episode("follows a new leader", Elections, [&[Elect(2)], &[HEARTBEAT], &[HEARTBEAT]]),
        episode("rejects stale requests", Elections,
            [&[VOTE, HEARTBEAT, Elect(2), HEARTBEAT, AwaitReplies], &[Repeat(1), Repeat(2)], &[HEARTBEAT]]),
        episode("is asked for its state", Elections, [&[], &[Query, Submit], &[Query]]),
        episode("stores entries", Logs, [&[], entries, entries]),
        episode("stores uncommitted entries", Logs,
            [&[], &[Append(3), ENTRIES], &[Repeat(0), Append(1), ENTRIES]]),
        episode("stores entries for a busy service", Logs, [busy, entries, entries]),
        episode("replaces entries", Logs, [uncommitted, &[Elect(2), Append(1), ENTRIES], entries]),
        episode("rejects entries", Logs, [uncommitted, &[Elect(2), Append(2), HEARTBEAT], entries]),
        episode("takes a snapshot", Snapshots, [&[SnapshotEvery(1)], entries, entries]),
        episode("installs a snapshot", Snapshots, [&[], snapshot, &[Repeat(0), Append(2), ENTRIES]]),
        episode("installs a snapshot for a busy service", Snapshots,
            [busy, snapshot, &[Repeat(0), Append(2), ENTRIES]]),
        episode("receives snapshots of entries that it has", Snapshots,
            [uncommitted, &[SNAPSHOT, COMMIT, SendSnapshot { back: 1 }], &[SNAPSHOT]]),
    ]
}

#[rustfmt::skip]
fn of_leader() -> [Episode; 12] {
    use Scope::{Elections, Logs, Snapshots};
    let ending = |end, episode| Episode { end, ..episode };
    let alone = &[&NO_MAJORITY[..], &[Lead(0)]].concat();
    // S4 lacks two entries, and its first rejection is held.
    let lagging = &[Append(2), COMMIT, Link(4, Some((Fault::Hold, Leg::Reply))), Lead(0)];
    let compacted = &[&[SnapshotEvery(1)], &lagging[..]].concat();
    let (rejection, lost) = (&[Link(4, None), Release(4)], Link(4, Some((Fault::Lose, Leg::Request))));
    [
        ending(End::Election, episode("wins an election", Elections, [&[], &[], &[]])),
        ending(End::Election, episode("asks for votes in a stale term", Elections,
            [&[Elect(2)], &[], &[VOTE]])),
        ending(End::Election, episode("is denied votes", Logs, [&[Append(1), COMMIT], &[], &[]])),
        ending(HEARTBEAT_ROUND, episode("sends heartbeats, and loses some", Elections,
            [alone, &[Query], &[Query]])),
        ending(HEARTBEAT_ROUND, episode("is deposed by a reply", Elections,
            [&[Lead(0)], &[Elect(2)], &[HEARTBEAT]])),
        episode("is deposed by a request", Elections, [&[Lead(0)], &[Elect(2), VOTE], &[OTHER_VOTE]]),
        episode("commits a command", Logs, [&[Lead(0)], &[Submit], &[Submit, Submit]]),
        episode("commits a command for a busy service", Logs,
            [&[Lead(0), BUSY, Lead(2), ROUND_TRIPS], &[Submit], &[Submit]]),
        episode("replicates to a minority", Logs, [alone, &[Submit, Submit, Submit], &[Submit]]),
        ending(HEARTBEAT_ROUND, episode("backtracks", Logs, [lagging, rejection, &[Submit, Submit]])),
        ending(HEARTBEAT_ROUND, episode("sends a snapshot", Snapshots,
            [compacted, rejection, &[Submit, Submit]])),
        ending(HEARTBEAT_ROUND, episode("loses a snapshot", Snapshots,
            [compacted, &[lost, Release(4)], &[Link(4, None), Submit]])),
    ]
}
