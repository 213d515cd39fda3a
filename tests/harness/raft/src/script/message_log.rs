//! The messages between S0 and its scripted peers, as evidence of what S0 should have committed.
//!
//! When an entry fails to reach S0's service, the report explains why it should have: S0 itself advertised a higher
//! commit index, a majority acknowledged the entry, S0's leader reported it as committed, or S0 never replicated it.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::rc::Rc;

use harness_core::rule::{self, Rule};
use harness_core::{majority, names, node_of, server_of};
use labrpc::{Event, Leg, Message, NodeId, Observer, What};
use raft_types::{AppendEntriesArgs, EntryId, Index, SavedState, ServerId, Term};

use super::messages::append;
use crate::entry_id::{entry_id, last_sent_entry};
use crate::message::{RaftReply, RaftRequest};

/// Observes the messages that S0 sends and receives.
pub(crate) struct MessageLog {
    servers: usize,
    by: NodeId,
    facts: RefCell<State>,
    /// S0's current disk state, and its disk state when it last replied to a request.
    disk: RefCell<[SavedState; 2]>,
    /// The number of entries with which both of those logs are known to begin.
    shared: Cell<usize>,
}

/// The state of S0's current incarnation.
#[derive(Default)]
struct State {
    /// Requests to and from S0, keyed by call number. Excludes vote requests.
    requests: BTreeMap<u64, RaftRequest>,
    led: Option<Led>,
    /// The last request from a leader that S0 replied to.
    followed: Option<Followed>,
    /// The granted votes that S0 has received.
    votes: Vec<(Term, ServerId)>,
    /// The highest term in any reply that S0 has received.
    reply_term: Option<Term>,
}

/// State for the highest term in which S0 has sent messages as leader.
#[derive(Default)]
struct Led {
    term: Term,
    /// The highest `leader_commit` that S0 has sent.
    commit: Index,
    /// The last entry that S0 has sent.
    sent: Index,
    /// The last entry that each peer has acknowledged.
    stored: BTreeMap<ServerId, EntryId>,
    /// S0's last rejected request in this term.
    refused: Option<(ServerId, AppendEntriesArgs)>,
    /// The call of S0's last request to each peer, until its reply arrives.
    unanswered: BTreeMap<ServerId, u64>,
}

struct Followed {
    leader: ServerId,
    request: RaftRequest,
    success: bool,
    /// The commit index implied by the messages that S0 has accepted.
    commit: Index,
    /// The last index of the newest snapshot from a current leader. A reply does not say whether S0 has installed it.
    snapshot: Index,
}

/// A reason why S0's service should have received more entries.
pub(crate) struct Reason {
    /// The rule that S0 has broken.
    pub(crate) rule: Rule,
    /// The evidence.
    pub(crate) seen: String,
}

impl MessageLog {
    /// An observer for a script with `servers` servers, of which S0 is the first.
    pub(crate) fn new(servers: usize) -> Rc<MessageLog> {
        Rc::new(MessageLog {
            servers,
            by: node_of(0),
            facts: RefCell::default(),
            disk: RefCell::default(),
            shared: Cell::new(0),
        })
    }

    /// The state on S0's disk when S0 last replied to a request. Subsequent saves are too late for that reply.
    pub(crate) fn disk_when_answered(&self) -> SavedState {
        self.disk.borrow()[1].clone()
    }

    /// True if S0 has been leader in a term above `term`, without following another leader in between.
    pub(crate) fn has_led_again_after(&self, term: Term) -> bool {
        let State { led, followed, .. } = &*self.facts.borrow();
        led.as_ref().is_some_and(|led| led.term > term)
            && followed.as_ref().is_none_or(|followed| followed.request.term() <= term)
    }

    /// True if the newest snapshot that S0 has acknowledged ends at `index`.
    pub(super) fn has_acknowledged_snapshot(&self, index: Index) -> bool {
        self.facts.borrow().followed.as_ref().is_some_and(|followed| followed.snapshot == index)
    }

    /// True if a majority has replied to the last requests that S0 sent as leader of `term`.
    pub(super) fn was_followed_in(&self, term: Term) -> bool {
        let facts = self.facts.borrow();
        let led = facts.led.as_ref().filter(|led| led.term == term);
        led.is_some_and(|led| self.servers - led.unanswered.len() >= majority(self.servers))
    }

    /// The granted votes that S0 has received, each with its term.
    pub(super) fn votes(&self) -> Vec<(Term, ServerId)> {
        self.facts.borrow().votes.clone()
    }

    /// The highest term in any reply that S0 has received.
    pub(super) fn reply_term(&self) -> Option<Term> {
        self.facts.borrow().reply_term
    }

    /// S0's last term as leader, and the peers whose acknowledgement of entry `index` in that term has reached it.
    pub(super) fn acknowledged(&self, index: Index) -> Option<(Term, Vec<ServerId>)> {
        let facts = self.facts.borrow();
        let led = facts.led.as_ref()?;
        let peers = led.stored.iter().filter(|(_, last)| last.index >= index).map(|(&peer, _)| peer);
        Some((led.term, peers.collect()))
    }

    /// The leader's next heartbeat, if S0 has accepted its snapshot and has not led or heard from a leader since.
    pub(crate) fn heartbeat_after_snapshot(&self) -> Option<AppendEntriesArgs> {
        let State { led, followed, .. } = &*self.facts.borrow();
        let Some(Followed { leader, request: RaftRequest::Snapshot(args), success: true, .. }) = followed
        else {
            return None;
        };
        let last = entry_id(args.last_included_index, args.last_included_term);
        led.as_ref()
            .is_none_or(|led| led.term < args.term)
            .then(|| append(args.term, *leader, last, &[], last.index))
    }

    /// The reason why S0's service should have received entries after `applied`.
    pub(crate) fn reason(&self, applied: Index) -> Reason {
        let facts = self.facts.borrow();
        let followed_in = facts.followed.as_ref().map_or(0, |followed| followed.request.term());
        match (&facts.led, &facts.followed) {
            (Some(led), _) if led.term >= followed_in => self.reason_as_leader(led, applied),
            (_, Some(Followed { snapshot, .. }))
                if *snapshot > applied.max(self.disk.borrow()[0].last_included.index) =>
            {
                Reason {
                    rule: rule::SNAPSHOT_INSTALLED.with_class(labgrading::Class::Liveness),
                    seen: format!(
                        "S0 has neither saved nor delivered its leader's snapshot up to entry {snapshot}"
                    ),
                }
            }
            (_, Some(followed)) => reason_as_follower(followed, applied),
            _ => Reason {
                rule: rule::COMMITTED_IS_APPLIED,
                seen: "S0 has neither been leader nor replied to a leader".into(),
            },
        }
    }

    fn reason_as_leader(&self, led: &Led, applied: Index) -> Reason {
        let Led { term, commit, sent, stored, refused, .. } = led;
        if *commit > applied {
            return Reason {
                rule: rule::COMMITTED_IS_APPLIED,
                seen: format!(
                    "S0 has sent nothing to `apply` after entry {applied}, although its own messages show \
                     that entries up to {commit} are committed"
                ),
            };
        }
        let have = |index: Index| -> Vec<ServerId> {
            let of_term = stored.iter().filter(|(_, last)| last.term == *term && last.index >= index);
            of_term.map(|(&peer, _)| peer).collect()
        };
        let others = majority(self.servers) - 1;
        let ends = stored.values().map(|last| last.index.min(*sent)).chain([*sent]);
        let stored_by_majority = ends.filter(|&index| index > applied && have(index).len() >= others).max();
        if let Some(index) = stored_by_majority {
            return Reason {
                rule: rule::LEADER_COMMITS,
                seen: format!(
                    "S0 has not committed entry {index}, although {} of {} servers have stored it: S0 (the \
                     leader of term {term}), {}.\nIts messages show that {}",
                    have(index).len() + 1,
                    self.servers,
                    names(&have(index)),
                    match commit {
                        0 => "nothing is committed".into(),
                        _ => format!("entries up to {commit} are committed"),
                    }
                ),
            };
        }
        let answered: Vec<String> = (1..self.servers)
            .map(|peer| match stored.get(&peer) {
                Some(last) if last.index > 0 => format!("S{peer} up to {}", last.index),
                _ => format!("S{peer} none"),
            })
            .collect();
        let has_sent = match sent {
            0 => "no entries".into(),
            last => format!("entries up to {last}"),
        };
        let refused = refused.as_ref().map(|(peer, args)| format!(".\nS{peer} rejected {args:?}"));
        Reason {
            rule: rule::SENT_UNTIL_STORED,
            seen: format!(
                "S0, leader of term {term}, has sent {has_sent}. Entries acknowledged: {}{}",
                answered.join(", "),
                refused.unwrap_or_default()
            ),
        }
    }

    fn sent(&self, message: &Message<'_>) {
        let mut facts = self.facts.borrow_mut();
        let from_s0 = message.from.node == self.by;
        if from_s0 && message.leg == Leg::Reply {
            let [now, answered] = &mut *self.disk.borrow_mut();
            copy_from(answered, now, self.shared.replace(now.log.len()));
        }
        let Some(body) = message.body else { return };
        match message.leg {
            Leg::Request => {
                let Some(request) = RaftRequest::of(body).filter(RaftRequest::is_leaders) else { return };
                if from_s0 {
                    facts.leads(&request, server_of(message.to), message.call);
                }
                facts.requests.insert(message.call, request);
            }
            Leg::Reply if from_s0 => {
                let leader = server_of(message.to);
                let Some(reply) = RaftReply::of(body) else { return };
                let Some(request) = facts.requests.get(&message.call).cloned() else { return };
                facts.follows(leader, request, &reply);
            }
            Leg::Reply => {}
        }
    }

    fn saved(&self, state: &SavedState, kept: usize) {
        let disk = &mut self.disk.borrow_mut()[0];
        let kept = if disk.last_included == state.last_included { kept } else { 0 };
        self.shared.update(|shared| shared.min(kept));
        copy_from(disk, state, kept);
    }

    fn delivered(&self, message: &Message<'_>) {
        if message.leg != Leg::Reply || message.to != self.by {
            return;
        }
        let mut facts = self.facts.borrow_mut();
        let peer = server_of(message.from.node);
        let reply = message.body.and_then(RaftReply::of);
        if let Some(reply) = &reply {
            facts.reply_term = facts.reply_term.max(Some(reply.term()));
            if reply.grants_vote() {
                facts.votes.push((reply.term(), peer));
            }
        }
        let State { requests, led: Some(led), .. } = &mut *facts else { return };
        if led.unanswered.get(&peer) == Some(&message.call) {
            led.unanswered.remove(&peer);
        }
        let acknowledged = match (requests.get(&message.call), reply) {
            (Some(RaftRequest::Append(args)), Some(RaftReply::Append(reply)))
                if args.term == led.term && reply.success =>
            {
                last_sent_entry(args)
            }
            (Some(RaftRequest::Append(args)), Some(RaftReply::Append(_))) if args.term == led.term => {
                led.refused = Some((peer, args.clone()));
                return;
            }
            (Some(RaftRequest::Snapshot(args)), Some(RaftReply::Snapshot(_))) if args.term == led.term => {
                entry_id(args.last_included_index, 0)
            }
            _ => return,
        };
        let last = led.stored.entry(peer).or_default();
        *last = acknowledged.max(*last);
    }
}

fn reason_as_follower(followed: &Followed, applied: Index) -> Reason {
    let Followed { leader, request, success, commit, .. } = followed;
    let args: &dyn Debug = match request {
        RaftRequest::Vote(args) => args,
        RaftRequest::Append(args) => args,
        RaftRequest::Snapshot(args) => args,
    };
    if *commit > applied {
        return Reason {
            rule: rule::FOLLOWER_COMMITS,
            seen: format!(
                "S0 accepted messages showing that entries up to {commit} are committed, but has sent \
                 nothing to `apply` after entry {applied}.\nThe last message came from S{leader}: {args:?}"
            ),
        };
    }
    let (rule, answer) = if *success {
        (rule::COMMITTED_IS_APPLIED, "accepted")
    } else {
        (rule::FOLLOWER_ACCEPTS_AND_COMMITS, "rejected")
    };
    Reason { rule, seen: format!("S0 {answer} the last message from its leader S{leader}: {args:?}") }
}

impl State {
    fn leads(&mut self, request: &RaftRequest, peer: ServerId, call: u64) {
        let term = request.term();
        if self.led.as_ref().is_none_or(|led| led.term < term) {
            self.led = Some(Led { term, ..Led::default() });
        }
        let Some(led) = self.led.as_mut().filter(|led| led.term == term) else { return };
        led.unanswered.insert(peer, call);
        if let RaftRequest::Append(args) = request {
            led.commit = led.commit.max(args.leader_commit);
            led.sent = led.sent.max(last_sent_entry(args).index);
        }
    }

    fn follows(&mut self, leader: ServerId, request: RaftRequest, reply: &RaftReply) {
        let before = self.followed.as_ref().map_or(0, |followed| followed.commit);
        let (told, success) = match &request {
            RaftRequest::Append(args) => {
                (args.leader_commit.min(last_sent_entry(args).index), reply.is_positive())
            }
            RaftRequest::Snapshot(args) => (args.last_included_index, reply.term() <= args.term),
            RaftRequest::Vote(_) => return,
        };
        let commit = if success { told.max(before) } else { before };
        let offered = if success && matches!(request, RaftRequest::Snapshot(_)) { told } else { 0 };
        let snapshot = offered.max(self.followed.as_ref().map_or(0, |followed| followed.snapshot));
        self.followed = Some(Followed { leader, request, success, commit, snapshot });
    }
}

/// Copies only the entries after the first `kept`, or a log that grows without bound would take quadratic time.
fn copy_from(copy: &mut SavedState, state: &SavedState, kept: usize) {
    let mut log = std::mem::take(&mut copy.log);
    log.truncate(kept);
    log.extend_from_slice(&state.log[log.len()..]);
    *copy = SavedState { log, ..*state };
}

impl Observer for MessageLog {
    fn observe(&self, event: &Event<'_>) {
        match event.what {
            What::Sent(message) => self.sent(message),
            What::Delivered(message) => self.delivered(message),
            What::Saved { node, body, kept, .. } if *node == self.by => {
                if let Some(state) = body.as_any().downcast_ref::<SavedState>() {
                    self.saved(state, *kept);
                }
            }
            What::NodeCrashed { node, .. } if *node == self.by => {
                *self.facts.borrow_mut() = State::default();
            }
            _ => {}
        }
    }
}
