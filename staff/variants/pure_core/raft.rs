//! Raft: a pure `Core`, and the threads that drive it.
//!
//! warns: WAITS_AFTER_STEPPING_DOWN

mod core;
mod log;

use std::time::Duration;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::thread;
use labrpc::time::Instant;

use self::core::{Core, Outgoing};
use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, EntryId, Index, InstallSnapshotArgs,
    InstallSnapshotReply, NotLeader, Peer, Persister, RaftHandlers, RaftServer, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};

const HEARTBEAT: Duration = Duration::from_millis(50);
const TICK: Duration = Duration::from_millis(10);

pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    core: Mutex<Core>,
    /// Signalled when the log grows.
    appended: Condvar,
    /// Signalled when the commit index may have moved.
    committed: Condvar,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let core = Mutex::watched(Core::new(me, peers.len(), persister.load(), persister.snapshot()));
        let raft = Arc::new(Raft {
            me,
            peers,
            persister,
            core,
            appended: Condvar::new(),
            committed: Condvar::new(),
        });
        let ticker = raft.clone();
        thread::spawn(move || ticker.ticker());
        let applier = raft.clone();
        thread::spawn(move || applier.applier(apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let core = self.core.lock();
        (core.hard.term, core.is_leader())
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let id = self.with_core(|core| core.propose(command))?;
        self.appended.notify_all();
        self.committed.notify_one();
        Ok(id)
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.with_core(|core| core.compact(index, snapshot));
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        self.with_core(|core| core.on_request_vote(&args))
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let reply = self.with_core(|core| core.on_append_entries(&args));
        self.committed.notify_one();
        reply
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let reply = self.with_core(|core| core.on_install_snapshot(&args));
        self.committed.notify_one();
        reply
    }
}

#[labrpc::traced]
impl Raft {
    /// Runs one step of the core, and persists it before anyone can see the result.
    fn step<T>(&self, core: &mut Core, f: impl FnOnce(&mut Core) -> T) -> T {
        let before = (core.hard, core.log.last());
        let base = core.log.base();
        let out = f(core);
        if base != core.log.base() {
            self.persister.save_with_snapshot(&core.to_disk(), core.snapshot.clone());
        } else if before != (core.hard, core.log.last()) {
            self.persister.save(&core.to_disk());
        }
        out
    }

    fn with_core<T>(&self, f: impl FnOnce(&mut Core) -> T) -> T {
        self.step(&mut self.core.lock(), f)
    }

    fn others(&self) -> impl Iterator<Item = ServerId> {
        (0..self.peers.len()).filter(|&id| id != self.me)
    }

    fn ticker(self: Arc<Self>) {
        loop {
            thread::sleep(TICK);
            let mut core = self.core.lock();
            if core.is_leader() || Instant::now() < core.deadline {
                continue;
            }
            let args = self.step(&mut core, Core::campaign);
            if core.try_win() {
                continue;
            }
            drop(core);
            for id in self.others() {
                let raft = self.clone();
                let args = args.clone();
                thread::spawn(move || {
                    let Some(reply) = raft.peers[id].call(&args) else { return };
                    if raft.with_core(|core| core.on_vote(id, &reply)) {
                        raft.lead(args.term);
                    }
                });
            }
        }
    }

    fn lead(self: Arc<Self>, term: Term) {
        for id in self.others() {
            let raft = self.clone();
            thread::spawn(move || raft.replicator(id, term));
        }
    }

    /// One per follower and term. Keeps one request in flight, but never skips a heartbeat.
    fn replicator(self: Arc<Self>, peer: ServerId, term: Term) {
        let mut core = self.core.lock();
        let mut due = Instant::now();
        while let Some(progress) = core.progress(peer, term) {
            let behind = progress.next <= core.log.last().index;
            let now = Instant::now();
            if now < due && (progress.inflight || !behind) {
                self.appended.wait_for(&mut core, due - now);
                continue;
            }
            due = now + HEARTBEAT;
            let message = core.message_for(peer);
            let raft = self.clone();
            thread::spawn(move || raft.send(peer, message));
        }
    }

    fn send(&self, peer: ServerId, message: Outgoing) {
        match message {
            Outgoing::Append(args) => {
                let Some(reply) = self.peers[peer].call(&args) else { return };
                self.with_core(|core| core.on_append_reply(peer, &args, &reply));
            }
            Outgoing::Snapshot(args) => {
                let Some(reply) = self.peers[peer].call(&args) else { return };
                self.with_core(|core| core.on_snapshot_reply(peer, &args, &reply));
            }
        }
        self.committed.notify_one();
        self.appended.notify_all();
    }

    fn applier(&self, apply: Sender<ApplyMsg>) {
        loop {
            let mut core = self.core.lock();
            let msg = loop {
                match core.next_to_apply() {
                    Some(msg) => break msg,
                    None => self.committed.wait(&mut core),
                }
            };
            drop(core);
            if apply.send(msg).is_err() {
                return;
            }
        }
    }
}
