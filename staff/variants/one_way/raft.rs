//! An alternative correct Raft: every message is an opaque byte string, and all replies are empty.
//!
//! `cargo lab bugs` substitutes this for the student's file and expects it to pass every test that checks only what
//! the service observes. It is structured like a Raft library: `raft/core.rs` is a state machine that exchanges
//! one-way messages, and this file provides the transport.
//!
//! A new leader appends a no-op entry, so log positions differ from the service's indexes: see `raft/log.rs`. A
//! separate thread persists changes. Messages that make a promise wait for the save; a leader's messages do not.

use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::{Request, Handlers, thread};
use serde::{Deserialize, Serialize};

use self::core::{Core, Message};
use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, EntryId, Index, InstallSnapshotArgs,
    InstallSnapshotReply, NotLeader, Peer, Persister, RaftHandlers, RaftServer, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

mod core;
mod log;

/// How often the state machine ticks.
const TICK: Duration = Duration::from_millis(20);

/// A message, encoded together with its sender.
#[derive(Debug, Serialize, Deserialize)]
struct Blob(Vec<u8>);

#[labrpc::traced]
impl Request for Blob {
    type Reply = ();
    const KIND: &'static str = "Blob";
}

/// One Raft server.
pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    core: Mutex<Core>,
    /// Signalled when there is state to save, or messages to send after the save.
    writer: Sender<()>,
    /// Signalled when there may be something to deliver.
    courier: Sender<()>,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let core = Core::new(me, peers.len(), persister.load(), persister.snapshot());
        let (writer, to_write) = channel::bounded(1);
        let (courier, to_deliver) = channel::bounded(1);
        let raft = Arc::new(Raft { me, peers, persister, core: Mutex::new(core), writer, courier });
        let (clock, saver, server) = (raft.clone(), raft.clone(), raft.clone());
        thread::spawn(move || {
            loop {
                thread::sleep(TICK);
                clock.tell(Core::tick);
            }
        });
        thread::spawn(move || saver.save(&to_write));
        thread::spawn(move || server.deliver(&to_deliver, &apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        self.core.lock().state()
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        self.tell(|core| core.start(command))
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.tell(|core| core.compact(index, snapshot));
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
        let server = self.clone();
        Handlers::new().with(move |Blob(bytes)| {
            let (from, message) = decode(&bytes).expect("a server of this kind has sent it");
            server.tell(|core| core.receive(from, message));
        })
    }
}

#[labrpc::traced]
impl Raft {
    /// Feeds an event to the state machine, sends the messages that are ready, and wakes the other threads.
    fn tell<T>(&self, happen: impl FnOnce(&mut Core) -> T) -> T {
        let mut core = self.core.lock();
        let answer = happen(&mut core);
        let messages = core.take_ready();
        let (has_work, has_deliveries) = (core.has_unsaved(), core.has_deliveries());
        drop(core);
        self.send(messages);
        // If a signal is already pending, there is no need for another.
        if has_work {
            let _ = self.writer.try_send(());
        }
        if has_deliveries {
            let _ = self.courier.try_send(());
        }
        answer
    }

    fn send(&self, messages: Vec<(ServerId, Message)>) {
        // A server's own vote counts once it is saved.
        for (to, message) in messages.into_iter().filter(|(to, _)| *to != self.me) {
            let (peer, blob) = (self.peers[to].clone(), Blob(encode(&(self.me, message))));
            thread::spawn(move || peer.call(&blob));
        }
    }

    /// Saves the changes, then sends the messages that were waiting for them.
    fn save(&self, rings: &Receiver<()>) {
        for () in rings.iter() {
            loop {
                let Some(work) = self.core.lock().take_unsaved() else { break };
                match (&work.state, work.snapshot.clone()) {
                    (Some(state), Some(snapshot)) => self.persister.save_with_snapshot(state, snapshot),
                    (Some(state), None) => self.persister.save(state),
                    (None, _) => {}
                }
                self.tell(|core| core.saved(&work));
                self.send(work.promises);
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
