//! The leader's part of a membership change: it carries out the steps that its supervisor requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use labkv::{Persister, Raft, RaftServer, Term};
use labraft::{ChangeError, Configuration};
use parking_lot::Mutex;

use crate::membership::{Stage, Step, StepRequest, Voters, hold_back};
use crate::rpc::{INTRODUCTION, Network};
use crate::service::directory::Directory;
use crate::service::no_op::NoOps;

/// How often Raft is asked again.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// How long a leader that steps down waits for its log to be committed, and then for another server's election.
const DRAIN_TIME: Duration = Duration::from_millis(500);
const ELECTION_TIME: Duration = Duration::from_secs(4);

/// How long such a server then stays out of elections or, if it is still the leader, serves clients before it retries.
const REST_TIME: Duration = Duration::from_secs(1);

/// The parts of a server that a membership change needs.
pub(crate) struct Worker {
    pub(crate) raft: Arc<Raft>,
    pub(crate) persister: Persister,
    pub(crate) applied: Arc<AtomicUsize>,
    pub(crate) no_ops: NoOps,
    pub(crate) network: Arc<Network>,
    pub(crate) directory: Arc<Directory>,
}

/// The latest request, and how far it has got.
type Report = Mutex<Option<(StepRequest, Stage)>>;

/// A handle to a running [`Worker`].
pub(crate) struct Reconfigurer {
    requests: Sender<StepRequest>,
    report: Arc<Report>,
}

impl Reconfigurer {
    /// Runs `worker` on its own thread, because its steps block.
    pub(crate) fn start(mut worker: Worker) -> Reconfigurer {
        let (requests, requested) = mpsc::channel();
        let report = Arc::<Report>::default();
        let shared = report.clone();
        thread::spawn(move || requested.iter().for_each(|first| worker.pursue(first, &requested, &shared)));
        Reconfigurer { requests, report }
    }

    /// Replaces the current request.
    pub(crate) fn request(&self, request: StepRequest) {
        self.requests.send(request).expect("the worker runs as long as its handle exists");
    }

    /// Returns the latest request, and how far it has got.
    pub(crate) fn report(&self) -> Option<(StepRequest, Stage)> {
        *self.report.lock()
    }
}

impl Worker {
    /// Works on the latest request until it is committed, or until its term is over.
    fn pursue(&mut self, mut request: StepRequest, later: &Receiver<StepRequest>, report: &Report) {
        let mut prepared = None;
        loop {
            request = later.try_iter().last().unwrap_or(request);
            if !self.leads(request.term) {
                return;
            }
            // A leader may change the configuration only after it has committed an entry in its term, and an idle
            // cluster has none. That entry also commits the previous step.
            if prepared != Some(request) {
                prepared = self.no_ops.commit().map(|()| request);
            }
            let stage = if prepared.is_some() { self.attempt(request) } else { Stage::NotReady };
            *report.lock() = Some((request, stage));
            match stage {
                Stage::Committed(_) => return,
                Stage::SteppingDown => self.step_down(request.term),
                _ => thread::sleep(RETRY_INTERVAL),
            }
        }
    }

    fn attempt(&mut self, StepRequest { term, step, .. }: StepRequest) -> Stage {
        let current = self.raft.configuration();
        let new = step.apply(current);
        if new == current {
            // A later entry of this term commits the whole log. It also rules out any configuration that an earlier
            // leader has left on other servers.
            let is_committed = self.no_ops.commit().is_some() && self.leads(term);
            return if is_committed { Stage::Committed(Voters(current)) } else { Stage::Appended };
        }
        if matches!(step, Step::Remove(_))
            && let Some(stage) = hold_back(new, self.ping(new))
        {
            return stage;
        }
        match self.raft.change_configuration(new) {
            Ok(_) => Stage::Appended,
            Err(ChangeError::NotReady | ChangeError::NotLeader) => Stage::NotReady,
            Err(ChangeError::RemovesLeader) => Stage::SteppingDown,
            Err(ChangeError::Invalid) => Stage::Rejected,
        }
    }

    /// Returns those of `servers` that this one can reach now.
    fn ping(&self, servers: Configuration) -> Vec<usize> {
        let call = |server| self.directory.transport(server)?.call(INTRODUCTION, &[]);
        let ping = |server| (server == self.network.me || call(server).is_some()).then_some(server);
        thread::scope(|scope| {
            let pings: Vec<_> = servers.voters().map(|server| scope.spawn(move || ping(server))).collect();
            pings.into_iter().filter_map(|ping| ping.join().ok()?).collect()
        })
    }

    /// Lets another server win an election. This one cannot simply stop, because its vote may be needed: in a cluster
    /// of two, it always is. It grants that vote only to a log as long as its own, so it first stops accepting writes.
    fn step_down(&self, term: Term) {
        self.network.turn_clients_away(true);
        wait_until(DRAIN_TIME, || self.applied.load(Ordering::Relaxed) >= self.persister.last_index());
        self.directory.mute_raft(true);
        wait_until(ELECTION_TIME, || !self.leads(term));
        self.network.turn_clients_away(false);
        self.directory.mute_raft(!self.leads(term));
        thread::sleep(REST_TIME);
        self.directory.mute_raft(false);
    }

    fn leads(&self, term: Term) -> bool {
        self.raft.get_state() == (term, true)
    }
}

fn wait_until(limit: Duration, is_so: impl Fn() -> bool) {
    let end = Instant::now() + limit;
    loop {
        // Sleeping first lets requests that are already being handled reach the log.
        thread::sleep(RETRY_INTERVAL);
        if is_so() || Instant::now() >= end {
            return;
        }
    }
}
