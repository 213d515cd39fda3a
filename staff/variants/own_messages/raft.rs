//! An alternative correct Raft: it uses custom messages, which only its own servers can decode.
//!
//! `cargo lab bugs` substitutes this for the student's file and expects it to pass every test that checks only what
//! the service observes.
//!
//! A server starts an election only if a PreVote round (thesis 9.6) shows that it would win, so an isolated server
//! does not disrupt the cluster when it rejoins. Every reply to a leader, successful or not, reports how far the logs
//! match. A command is sent immediately, along with all entries that the follower has not acknowledged.
//!
//! All Raft logic is in `raft/core.rs` and its submodules, a passive state machine: it consumes events and produces
//! state to save, messages to send and entries to deliver. This file drives it.

use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::sync::{Arc, Condvar, Mutex, Weak};
use labrpc::time::Instant;
use labrpc::{Handlers, Request, thread};
use serde::{Deserialize, Serialize};

use self::core::{Core, Membership, Round};
use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, ChangeError, Command, Configuration, Entry,
    EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, NoReadIndex, NotLeader, Peer, Persister,
    RaftHandlers, RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

mod core;

/// How often the state machine ticks.
const TICK: Duration = Duration::from_millis(20);

/// How long a read waits for a majority.
const READ_TIMEOUT: Duration = Duration::from_millis(400);

/// Asks whether a vote would be granted in `term`, which the sender has not entered yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct PreVote {
    term: Term,
    last: EntryId,
}

/// Requests a vote in `term`.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Vote {
    term: Term,
    candidate: ServerId,
    last: EntryId,
}

#[derive(Debug, Serialize, Deserialize)]
struct Ballot {
    term: Term,
    is_granted: bool,
}

/// A leader's message with the entries after `prev`.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Replicate {
    term: Term,
    prev: EntryId,
    entries: Vec<Entry>,
    commit: Index,
}

/// A leader's message with a snapshot of everything up to `last`.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Install {
    term: Term,
    last: EntryId,
    snapshot: Bytes,
}

#[derive(Debug, Serialize, Deserialize)]
struct Agreement {
    term: Term,
    /// If the message was accepted, the logs match up to `index`. Otherwise, they differ after it.
    is_reached: bool,
    index: Index,
}

#[labrpc::traced]
impl Request for PreVote {
    type Reply = Ballot;
    const KIND: &'static str = "PreVote";
}

#[labrpc::traced]
impl Request for Vote {
    type Reply = Ballot;
    const KIND: &'static str = "Vote";
}

#[labrpc::traced]
impl Request for Replicate {
    type Reply = Agreement;
    const KIND: &'static str = "Replicate";
}

#[labrpc::traced]
impl Request for Install {
    type Reply = Agreement;
    const KIND: &'static str = "Install";
}

/// An outgoing request from the state machine.
enum Outgoing {
    PreVote(PreVote),
    Vote(Vote),
    Replicate(Replicate, Round),
    Install(Install, Round),
}

/// One Raft server.
pub struct Raft {
    this: Weak<Raft>,
    peers: Vec<Peer>,
    persister: Persister,
    core: Mutex<Core>,
    /// Signalled when there may be something to deliver.
    bell: Sender<()>,
    /// Notified when a follower has replied, which may confirm a read.
    replied: Condvar,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let membership = Membership::Fixed(Configuration::new(0..peers.len()));
        Raft::new(peers, me, membership, persister, apply)
    }

    fn get_state(&self) -> (Term, bool) {
        self.tell(|core| core.state())
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        self.tell(|core| core.start(command))
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.tell(|core| core.compact(index, snapshot));
    }

    fn read_index(self: &Arc<Self>) -> Result<Index, NoReadIndex> {
        let deadline = Instant::now() + READ_TIMEOUT;
        let read = self.tell(Core::begin_read)?;
        let mut core = self.core.lock();
        while !core.may_serve(&read)? {
            if self.replied.wait_for(&mut core, deadline - Instant::now()).timed_out() {
                return Err(NoReadIndex);
            }
        }
        Ok(read.index)
    }

    fn make_reconfigurable(
        peers: Vec<Peer>,
        me: ServerId,
        initial: Configuration,
        persister: Persister,
        apply: Sender<ApplyMsg>,
    ) -> Arc<Raft> {
        Raft::new(peers, me, Membership::Initially(initial), persister, apply)
    }

    fn configuration(&self) -> Configuration {
        self.core.lock().configuration()
    }

    fn change_configuration(self: &Arc<Self>, new: Configuration) -> Result<EntryId, ChangeError> {
        self.tell(|core| core.change_configuration(new))
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, _args: RequestVoteArgs) -> RequestVoteReply {
        unreachable!("this server asks for votes in words of its own")
    }

    fn append_entries(&self, _args: AppendEntriesArgs) -> AppendEntriesReply {
        unreachable!("this server sends entries in words of its own")
    }

    fn install_snapshot(&self, _args: InstallSnapshotArgs) -> InstallSnapshotReply {
        unreachable!("this server sends snapshots in words of its own")
    }

    fn handlers(self: &Arc<Self>) -> Handlers {
        let (asked, voter, follower, receiver) = (self.clone(), self.clone(), self.clone(), self.clone());
        Handlers::new()
            .with(move |question: PreVote| asked.tell(|core| core.pre_vote(&question)))
            .with(move |question: Vote| voter.tell(|core| core.vote(&question)))
            .with(move |message: Replicate| follower.tell(|core| core.replicate(message)))
            .with(move |message: Install| receiver.tell(|core| core.install(message)))
    }
}

#[labrpc::traced]
impl Raft {
    fn new(
        peers: Vec<Peer>,
        me: ServerId,
        membership: Membership,
        persister: Persister,
        apply: Sender<ApplyMsg>,
    ) -> Arc<Raft> {
        let snapshot = persister.snapshot_with_configuration();
        let core = Core::new(me, peers.len(), membership, persister.load(), snapshot);
        let (bell, rings) = channel::bounded(1);
        let raft = Arc::new_cyclic(|this| Raft {
            this: this.clone(),
            peers,
            persister,
            core: Mutex::new(core),
            bell,
            replied: Condvar::new(),
        });
        let (clock, courier) = (raft.clone(), raft.clone());
        thread::spawn(move || {
            loop {
                thread::sleep(TICK);
                clock.tell(Core::tick);
            }
        });
        thread::spawn(move || courier.deliver(&rings, &apply));
        raft
    }

    /// Feeds an event to the state machine and performs the resulting actions. The state is persisted before any
    /// message can reveal it.
    fn tell<T>(&self, happen: impl FnOnce(&mut Core) -> T) -> T {
        let mut core = self.core.lock();
        let answer = happen(&mut core);
        match core.take_unsaved() {
            Some((state, Some(snapshot))) => self.persister.save_with_snapshot(state, snapshot),
            Some((state, None)) => self.persister.save(state),
            None => {}
        }
        let (outgoing, has_deliveries) = core.take_outgoing();
        drop(core);
        if has_deliveries {
            // If a signal is already pending, there is no need for another.
            let _ = self.bell.try_send(());
        }
        if let Some(raft) = self.this.upgrade() {
            for (to, message) in outgoing {
                let raft = raft.clone();
                thread::spawn(move || raft.send(to, message));
            }
        }
        answer
    }

    fn send(&self, to: ServerId, message: Outgoing) {
        let peer = &self.peers[to];
        match message {
            Outgoing::PreVote(question) => {
                if let Some(ballot) = peer.call(&question) {
                    self.tell(|core| core.pre_voted(to, question.term, &ballot));
                }
            }
            Outgoing::Vote(question) => {
                if let Some(ballot) = peer.call(&question) {
                    self.tell(|core| core.voted(to, question.term, &ballot));
                }
            }
            Outgoing::Replicate(message, round) => {
                if let Some(agreement) = peer.call(&message) {
                    self.tell(|core| core.agreed(to, message.term, message.prev.index, round, &agreement));
                    self.replied.notify_all();
                }
            }
            Outgoing::Install(message, round) => {
                if let Some(agreement) = peer.call(&message) {
                    self.tell(|core| core.agreed(to, message.term, 0, round, &agreement));
                    self.replied.notify_all();
                }
            }
        }
    }

    /// Delivers pending messages to the service on each signal.
    fn deliver(&self, rings: &Receiver<()>, service: &Sender<ApplyMsg>) {
        for () in rings.iter() {
            loop {
                let next = self.core.lock().next_delivery();
                let Some(message) = next else { break };
                if service.send(message).is_err() {
                    return;
                }
            }
        }
    }
}
