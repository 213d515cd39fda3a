//! The threads of a server, beside the calls and the requests that keep them busy.

use labraft::ServerId;
use labrpc::{NodeId, World};

use crate::finding::{Finding, Further};
use crate::limits::THREADS_MAX;
use crate::rule;

/// The threads of one server, counted now and then.
#[derive(Debug, Default)]
pub(super) struct Crew {
    /// The number of calls that the server had made and received at the last count, and at the one before.
    calls: (u64, u64),
    /// The most threads that neither wait for a reply, nor handle a request, nor can be the rest of either.
    pub(super) most: usize,
}

impl Crew {
    /// Counts the threads of a server at a moment at which nothing is wrong. Each of its last calls may have left a thread
    /// that ends later.
    pub(super) fn count(&mut self, server: ServerId, node: NodeId, world: &World) -> Result<(), Finding> {
        let calls = calls_of(node, world);
        let lately = calls - self.calls.1;
        self.calls = (calls, self.calls.0);
        let threads = world.started_threads(node);
        self.most = self.most.max(threads.saturating_sub(lately as usize));
        if self.most > THREADS_MAX { Err(too_many(server, node, threads, lately, world)) } else { Ok(()) }
    }
}

/// The number of calls that a server has made and received so far.
pub(super) fn calls_of(node: NodeId, world: &World) -> u64 {
    let traffic = world.traffic(node);
    traffic.calls_made + traffic.calls_received
}

#[cold]
fn too_many(server: ServerId, node: NodeId, threads: usize, lately: u64, world: &World) -> Finding {
    let waiting = world.waiting_threads(node);
    let alike = |line: &str| waiting.iter().filter(|stuck| stuck.place.line == line).count();
    // The oldest of those at the line where most threads wait.
    let most = waiting.iter().rev().max_by_key(|stuck| alike(&stuck.place.line));
    let shown = most.map_or_else(String::new, |stuck| {
        format!("\n{} of them wait at the same line:\n  {stuck}", alike(&stuck.place.line))
    });
    let finding = Finding::new(
        rule::THREADS_END,
        format!("at most {THREADS_MAX} threads, beside those that call a server or handle a request"),
        format!(
            "S{server} has {threads} threads that neither call a server nor handle a request, though there were \
             only {lately} calls lately{shown}"
        ),
    );
    finding.with(Further { line: most.map(|stuck| stuck.place.line.clone()), ..Further::default() })
}
