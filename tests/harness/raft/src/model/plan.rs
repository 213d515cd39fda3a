//! The steps of a model-based test, drawn from the seed before the run.
//!
//! Every step is legal in every state, so any subset of a plan is a plan too. Shrinking relies on this.

use std::time::Duration;

use harness_core::Scope;
use labrpc::{Leg, Stream};
use raft_types::ServerId;

use super::peers::{Contest, PEERS};

/// How often S0 follows and then leads.
const EPISODES: usize = 20;

/// "The leader" is a peer. A step that needs one, or needs S0 to lead, first holds the election.
#[derive(Clone, Copy)]
pub(super) enum Step {
    /// This peer wins a new term, or another if its log is too old.
    Elect(ServerId),
    /// The leader's vote request reaches S0, or that of the candidate that lost to it.
    RequestVote {
        is_rival: bool,
    },
    /// Two candidates ask S0 for its vote in a new term, and neither wins.
    SplitVote,
    /// The leader appends this many entries.
    Append(usize),
    /// The leader replicates its log to this peer.
    Replicate(ServerId),
    /// The leader replicates its log to a majority.
    Commit {
        without: ServerId,
    },
    /// The leader sends S0 up to `count` entries. A lost request can still be repeated.
    SendEntries {
        after: Anchor,
        back: usize,
        count: usize,
        is_lost: bool,
    },
    /// The leader sends S0 a snapshot that ends this far before its commit index.
    SendSnapshot {
        back: usize,
    },
    /// S0 receives an earlier request; 0 is the latest.
    Repeat(usize),
    /// S0 must reply to every request so far.
    AwaitReplies,
    /// The leader commits an entry, which S0 must accept and apply.
    CatchUp,
    /// S0 leads, and receives this many commands.
    Lead(usize),
    /// S0 receives a command, whatever its role. The test does not wait for `start` to return.
    Submit,
    /// Likewise for `get_state`.
    Query,
    /// S0's service takes this long for its next message.
    BusyService(Duration),
    /// Replaces the fault that affects S0's replication to this peer.
    Link(ServerId, Option<(Fault, Leg)>),
    /// The messages that are held between S0 and this peer arrive.
    Release(ServerId),
    /// S0 leads without faults or commands, and replication must finish.
    Idle,
    Sleep(Duration),
    /// The thread that receives S0's next message stalls at its nth operation.
    Stall(u32),
    DiskDelay(Duration),
    Restart,
    /// S0's service takes a snapshot at every multiple of this index.
    SnapshotEvery(usize),
    /// How the peers treat the elections that S0 starts from now on.
    Contest(Contest),
    /// A peer sends this kind of request in the term that S0 has now, if any peer can legally do so.
    InOwnTerm(RequestKind),
    /// S0 starts an election, and the replies are held.
    HoldVotes,
    ReleaseVotes,
    /// S0 is asked for a read index. The test does not wait for it.
    Read,
    /// S0 is asked to make this peer a voter, or to remove it. The test does not wait for the result.
    Change(ServerId, bool),
    /// The leader appends such a change.
    Configure(ServerId, bool),
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum RequestKind {
    Vote,
    Entries,
    Snapshot,
}

impl Step {
    /// The first scope that has this step. In an earlier one, it does nothing.
    pub(super) fn scope(self) -> Scope {
        match self {
            Step::SendSnapshot { .. } | Step::SnapshotEvery(_) => Scope::Snapshots,
            Step::DiskDelay(_) | Step::Restart => Scope::Disk,
            Step::Append(_) | Step::CatchUp | Step::Submit | Step::BusyService(_) | Step::Lead(1..) => {
                Scope::Logs
            }
            _ => Scope::Elections,
        }
    }
}

/// The index from which a request's `prev_log_index` is counted back.
#[derive(Clone, Copy)]
pub(super) enum Anchor {
    /// The last entry that S0 shares with the leader.
    Match,
    /// The leader's last entry.
    End,
    /// The last entry of S0's snapshot.
    Snapshot,
}

#[derive(Clone, Copy)]
pub(super) enum Fault {
    Lose,
    Hold,
}

/// A plan that needs nothing beyond `scope`.
pub(super) fn draw(random: Stream, scope: Scope) -> Vec<Step> {
    let mut plan = Plan { random, scope, steps: Vec::new() };
    for _ in 0..EPISODES {
        let (delay, interval) = (plan.pick(&[1, 4, 16]), plan.pick(&[1, 1, 2, 3, 7]));
        plan.add(Step::DiskDelay(Duration::from_millis(delay)));
        plan.add(Step::SnapshotEvery(interval));
        plan.follow();
        plan.lead();
    }
    plan.steps
}

struct Plan {
    random: Stream,
    scope: Scope,
    steps: Vec<Step>,
}

impl Plan {
    /// Peers take turns as leader. Often there are only two, and S0 hears from only one, so that a former leader
    /// returns with a different log.
    fn follow(&mut self) {
        let peers = self.shuffled_peers();
        let leaders = &peers[..self.pick(&[2, 2, 4])];
        let unheard = self.random.chance(0.5).then_some(peers[1]);
        for &leader in leaders.iter().cycle().take(self.pick(&[1, 2, 8, 20])) {
            let is_heard = unheard != Some(leader);
            self.maybe(0.1, Step::SplitVote);
            self.add(Step::Elect(leader));
            for _ in 0..2 {
                if is_heard && self.random.chance(0.25) {
                    let is_rival = self.random.chance(0.5);
                    self.request(Step::RequestVote { is_rival });
                }
            }
            (0..self.pick(&[1, 2])).for_each(|_| self.replication(is_heard));
            self.maybe(0.4, Step::AwaitReplies);
        }
        self.maybe(0.5, Step::CatchUp);
    }

    fn replication(&mut self, is_heard: bool) {
        let (count, peer) = (self.pick(&[1, 1, 2, 4]), self.pick(&PEERS));
        self.maybe(0.8, Step::Append(count));
        self.maybe(0.1, Step::Replicate(peer));
        self.maybe(if is_heard { 0.25 } else { 0.6 }, Step::Commit { without: peer });
        for _ in 0..if is_heard { self.pick(&[1, 2, 3]) } else { 0 } {
            let back = self.pick(&[0, 0, 0, 1, 2]);
            let after = match self.pick(&[Anchor::Match, Anchor::Match, Anchor::End, Anchor::Snapshot]) {
                Anchor::Snapshot if self.scope < Scope::Snapshots => Anchor::Match,
                anchor => anchor,
            };
            let count = self.pick(&[0, 1, 2, usize::MAX, usize::MAX, usize::MAX]);
            let is_lost = self.random.chance(0.1);
            if self.random.chance(0.12) {
                self.request(Step::SendSnapshot { back });
            }
            self.request(Step::SendEntries { after, back, count, is_lost });
        }
    }

    /// Adds a request, and what may happen while S0 handles it.
    fn request(&mut self, request: Step) {
        self.stall();
        self.add(request);
        let (pause, age) = (self.pick(&[1, 2, 5]), self.pick(&[0, 0, 0, 1, 2, 3, 5, 8]));
        self.maybe(0.6, Step::Sleep(Duration::from_millis(pause)));
        self.maybe(0.02, Step::Restart);
        self.maybe(0.3, Step::Repeat(age));
    }

    /// S0 leads over faulty links. Unless the episode ends idle, held messages stay held into later terms.
    fn lead(&mut self) {
        let peers = self.shuffled_peers();
        let faulty = &peers[..self.pick(&[2, 2, 2, 3])];
        // A command can repair a wrong index by accident, so some episodes have none.
        let commands: &[usize] = self.pick(&[&[0][..], &[0, 1, 2], &[1, 2], &[1, 3]]);
        for _ in 0..self.pick(&[2, 3, 4, 5]) {
            for &peer in faulty {
                let [lose, hold] = [(Fault::Lose, Leg::Request), (Fault::Hold, Leg::Reply)].map(Some);
                let rare = self.pick(&[(Fault::Lose, Leg::Reply), (Fault::Hold, Leg::Request)]);
                let fault = self.pick(&[None, None, lose, lose, hold, hold, hold, Some(rare)]);
                self.add(Step::Link(peer, fault));
            }
            let (count, pause) = (self.pick(commands), self.pick(&[10, 120, 120]));
            self.add(Step::Lead(count));
            self.stall();
            self.add(Step::Sleep(Duration::from_millis(pause)));
            PEERS.iter().for_each(|&peer| self.maybe(0.1, Step::Release(peer)));
            self.maybe(0.1, Step::SplitVote);
            self.maybe(0.03, Step::Restart);
        }
        faulty.iter().for_each(|&peer| self.add(Step::Link(peer, None)));
        if self.random.chance(0.7) {
            // The held messages arrive before or after the peers have caught up.
            self.maybe(if commands == [0] { 0.8 } else { 0.2 }, Step::Sleep(Duration::from_millis(150)));
            self.add(Step::Idle);
        }
    }

    fn stall(&mut self) {
        let nth = self.random.range(1..8) as u32;
        self.maybe(0.15, Step::Stall(nth));
    }

    fn add(&mut self, step: Step) {
        if step.scope() <= self.scope {
            self.steps.push(step);
        }
    }

    fn maybe(&mut self, chance: f64, step: Step) {
        if self.random.chance(chance) {
            self.add(step);
        }
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *self.random.pick(choices).expect("there is a choice")
    }

    fn shuffled_peers(&mut self) -> [ServerId; 4] {
        let mut peers = PEERS;
        self.random.shuffle(&mut peers);
        peers
    }
}
