//! Short episodes, which together take each input of a server to each of its outcomes.

use std::time::Duration;

use harness_core::Scope;
use harness_core::preemptions::BRIEFLY;
use labrpc::Leg;

use super::peers::{Contest as Peers, PEERS};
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

pub(super) const VOTE: Step = RequestVote { is_rival: false };
pub(super) const OTHER_VOTE: Step = RequestVote { is_rival: true };
pub(super) const ENTRIES: Step =
    SendEntries { after: Anchor::Match, back: 0, count: usize::MAX, is_lost: false };
pub(super) const HEARTBEAT: Step = SendEntries { after: Anchor::End, back: 0, count: 0, is_lost: false };
pub(super) const SNAPSHOT: Step = SendSnapshot { back: 0 };
pub(super) const COMMIT: Step = Commit { without: 4 };
pub(super) const ROUND_TRIPS: Step = Sleep(Duration::from_millis(10));

/// The service is still busy when a briefly suspended thread resumes.
const BUSY: Step = BusyService(BRIEFLY.saturating_mul(2));

/// Long enough for a heartbeat and its reply.
const HEARTBEAT_ROUND: End = End::After(Duration::from_millis(160));

/// No entry of S0 reaches a majority from now on.
pub(super) const NO_MAJORITY: [Step; 3] = {
    const LOST: Option<(Fault, Leg)> = Some((Fault::Lose, Leg::Request));
    [Link(2, LOST), Link(3, LOST), Link(4, LOST)]
};

fn episode(name: &'static str, scope: Scope, [setup, inputs, next]: [&[Step]; 3]) -> Episode {
    let end = End::After(Duration::from_millis(20));
    Episode { name, scope, setup: setup.into(), inputs: inputs.into(), next: next.into(), end }
}

fn ending(end: End, episode: Episode) -> Episode {
    Episode { end, ..episode }
}

/// The episodes of stages 2A to 2D, in batches: see [`races`](super::rivals::races).
pub(super) fn core() -> [Vec<Episode>; 2] {
    let setup = &[HoldVotes, ROUND_TRIPS, Contest(Peers::Lost)];
    let pending =
        episode("times out before its votes arrive", Scope::Elections, [setup, &[], &[ReleaseVotes]]);
    [of_follower().into_iter().chain(of_leader()).collect(), vec![ending(End::Election, pending)]]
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

/// The episodes of stage 2E.
#[rustfmt::skip]
pub(super) fn of_reads() -> Vec<Episode> {
    /// Longer than any lease.
    const ISOLATED: Step = Sleep(Duration::from_secs(3));
    let ready = &[Lead(1), ROUND_TRIPS];
    let alone = &[ready, &NO_MAJORITY[..]].concat();
    let links = |fault| PEERS.map(|peer| Link(peer, fault));
    let deposed = &[ready, &links(Some((Fault::Lose, Leg::Request)))[..], &[ISOLATED, Elect(2), Append(1), COMMIT]].concat();
    let reading = |name, steps| ending(HEARTBEAT_ROUND, episode(name, Scope::Logs, steps));
    vec![
        reading("confirms a read", [ready, &[Read], &[Read]]),
        reading("confirms a read beside a command", [ready, &[Submit, Read], &[Submit, Read]]),
        reading("cannot confirm a read", [alone, &[Read], &[Read]]),
        reading("gets a read before its first commit", [&[Append(1), COMMIT, Lead(0)], &[Read], &[Submit, Read]]),
        reading("gets a read after a peer has replaced it", [deposed, &[Read], &[&links(None)[..], &[Read]].concat()]),
        episode("gets a read as a follower", Scope::Logs, [&[], &[Read], &[Read]]),
    ]
}

/// The episodes of stage 2F.
#[rustfmt::skip]
pub(super) fn of_membership() -> Vec<Episode> {
    use Scope::{Logs, Snapshots};
    let (ready, removed) = (&[Lead(1), ROUND_TRIPS], &[Configure(4, false), CatchUp]);
    let alone = &[ready, &NO_MAJORITY[..]].concat();
    let (removal, another) = (&[Change(4, false)], &[Change(3, false)]);
    let (entries, snapshot) = (&[Append(2), COMMIT, ENTRIES], &[Append(2), COMMIT, SNAPSHOT]);
    let after_change = |steps: &[Step]| [&[Configure(4, false)], steps].concat();
    let addition = &[Change(4, true), Sleep(Duration::from_millis(150)), Change(4, true)];
    vec![
        episode("removes a server", Logs, [ready, removal, another]),
        episode("removes a server without a majority", Logs, [alone, removal, another]),
        episode("gets a change before its first commit", Logs, [&[Lead(0)], removal, another]),
        ending(HEARTBEAT_ROUND, episode("adds a server", Logs, [&[&removed[..], ready].concat(), addition, another])),
        ending(End::Election, episode("wins an election after a change", Logs, [removed, &[], &[]])),
        episode("stores a change", Logs, [&[], &after_change(&[ENTRIES]), entries]),
        episode("takes a snapshot of a change", Snapshots, [&[SnapshotEvery(1)], &after_change(entries), entries]),
        episode("installs a snapshot with a change", Snapshots, [&[], &after_change(snapshot), entries]),
    ]
}

/// The episodes of stage 2F in which the voters differ by more than one change.
#[rustfmt::skip]
pub(super) fn of_several_changes() -> Vec<Episode> {
    const LOST: Option<(Fault, Leg)> = Some((Fault::Lose, Leg::Request));
    const LEARNS: Step = Sleep(Duration::from_millis(150));
    let three = [Configure(4, false), CatchUp, Configure(3, false), CatchUp, Lead(1), ROUND_TRIPS];
    // Only the learners S3 and S4 get S0's entries. With S0, they are a majority once a later leader has added both.
    let learners = [Link(1, LOST), Link(2, LOST), Lead(8), Change(4, true), LEARNS, Change(3, true), LEARNS];
    let later = &[Elect(1), Append(1), COMMIT, Configure(3, true), COMMIT, Configure(4, true), Append(12), ENTRIES];
    vec![episode("adds one of two learners", Scope::Logs, [&[&three[..], &learners].concat(), &[Change(3, true)], later])]
}
