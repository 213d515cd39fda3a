//! What a server has in all three protocols: durable state, calls to its peers, and an election timer.

use std::fmt::{self, Debug};
use std::time::Duration;

use labrpc::sync::Arc;
use labrpc::{Disk, DiskWrite, NodeId, Peer, Request, World, channel, codec, rng, thread};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::checker::Checker;
use crate::support::{Shared, ms, shared};

/// How long a server waits for replies, and the time between a leader's proposals. A round trip takes about half.
pub(super) const ROUND: Duration = ms(20);

/// State that survives a crash. Diagrams show its `Debug` form, so that should be short.
pub(super) trait Durable:
    Clone + Debug + Default + PartialEq + Serialize + DeserializeOwned + 'static
{
}

impl<S: Clone + Debug + Default + PartialEq + Serialize + DeserializeOwned + 'static> Durable for S {}

/// A reply that grants a request, or refuses it with `None`. Its `Debug` form labels an arrow in a diagram.
#[derive(Serialize, Deserialize)]
pub(super) struct Answer<T>(pub(super) Option<T>);

impl<T: Debug> Debug for Answer<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            None => f.write_str("refused"),
            Some(_) if size_of::<T>() == 0 => f.write_str("accepted"),
            Some(content) => content.fmt(f),
        }
    }
}

impl<T> From<Answer<T>> for Option<T> {
    fn from(answer: Answer<T>) -> Option<T> {
        answer.0
    }
}

/// One incarnation of a server.
pub(super) struct Server<S> {
    pub(super) id: usize,
    pub(super) checker: Checker,
    world: World,
    nodes: Vec<NodeId>,
    state: Shared<S>,
    election_deadline: Shared<Duration>,
}

impl<S: Durable> Server<S> {
    /// Restores the state from the server's disk.
    pub(super) fn open(world: World, nodes: Vec<NodeId>, id: usize, checker: Checker) -> Arc<Server<S>> {
        let saved = Disk::simulated(nodes[id]).read().header;
        let state =
            if saved.is_empty() { S::default() } else { codec::decode(&saved).expect("it was saved here") };
        let (state, election_deadline) = (shared(state), shared(Duration::ZERO));
        Arc::new(Server { id, checker, world, nodes, state, election_deadline })
    }

    pub(super) fn read(&self) -> S {
        self.state.lock().clone()
    }

    /// Changes the state atomically. The change is on disk before this returns, so before any reply reveals it.
    pub(super) fn update<T>(&self, change: impl FnOnce(&mut S) -> T) -> T {
        let mut state = self.state.lock();
        let before = state.clone();
        let result = change(&mut state);
        if *state != before {
            let write = DiskWrite { header: codec::encode(&*state), ..DiskWrite::default() };
            Disk::simulated(self.nodes[self.id]).write(write, &*state);
        }
        result
    }

    pub(super) fn servers(&self) -> usize {
        self.nodes.len()
    }

    pub(super) fn majority(&self) -> usize {
        self.servers() / 2 + 1
    }

    /// Returns a ballot above `ballot` that no other server can use.
    pub(super) fn ballot_above(&self, ballot: u64) -> u64 {
        let servers = self.servers() as u64;
        (ballot / servers + 1) * servers + self.id as u64
    }

    /// Sends each peer its request, if it has one, and yields the replies until one [`ROUND`] has passed.
    pub(super) fn call_peers<R: Request, F: Fn(usize) -> Option<R>>(
        &self,
        request_for: F,
    ) -> impl Iterator<Item = (usize, R::Reply)> + use<R, F, S> {
        let (sender, replies) = channel::unbounded();
        for (peer, &node) in self.nodes.iter().enumerate().filter(|&(peer, _)| peer != self.id) {
            let (Some(request), sender) = (request_for(peer), sender.clone()) else { continue };
            thread::spawn(move || {
                Peer::simulated(node).call(&request).map(|reply| sender.send((peer, reply)).is_ok())
            });
        }
        let (world, end) = (self.world.clone(), self.world.now() + ROUND);
        std::iter::from_fn(move || {
            // This keeps the channel open, so that a lost message also costs the whole round.
            let _open = &sender;
            replies.recv_timeout(end.saturating_sub(world.now())).ok()
        })
    }

    /// Returns the replies of a majority that grants a request, starting with this server's `own`. A server refuses
    /// by replying `None`. The call fails after one [`ROUND`], or as soon as too many have refused.
    pub(super) fn quorum<T, R>(&self, request: R, own: Option<T>) -> Option<Vec<(usize, T)>>
    where
        R: Request<Reply: Into<Option<T>>> + Clone,
    {
        let (mut granted, mut refused) = (vec![(self.id, own?)], 0);
        let mut replies = self.call_peers(|_| Some(request.clone()));
        while granted.len() < self.majority() && self.servers() - refused >= self.majority() {
            let (peer, reply) = replies.next()?;
            match reply.into() {
                Some(reply) => granted.push((peer, reply)),
                None => refused += 1,
            }
        }
        (granted.len() == self.majority()).then_some(granted)
    }

    pub(super) fn reset_election_timer(&self) {
        *self.election_deadline.lock() = self.world.now() + rng::duration(3 * ROUND..6 * ROUND);
    }

    /// Calls `lead` whenever the election timer expires. It returns when the server has lost, or has been deposed.
    pub(super) fn run_elections(&self, lead: impl Fn() -> Option<()>) {
        loop {
            tracing::info!("follower");
            self.reset_election_timer();
            let deadline = || *self.election_deadline.lock();
            while let Some(left) = deadline().checked_sub(self.world.now()) {
                thread::sleep(left);
            }
            lead();
        }
    }
}
