//! Detects thread leaks by counting a server's threads, excluding those that make calls or handle requests.

use harness_core::limits::THREADS_MAX;
use harness_core::{Details, Violation, rule};
use labrpc::{NodeId, World};
use raft_types::ServerId;

/// The threads of one server, counted periodically.
#[derive(Debug, Default)]
pub(super) struct ThreadCount {
    /// The total number of calls that the server had made and received as of each of the last two thread counts.
    calls: (u64, u64),
    /// The peak number of threads, excluding those that are waiting for a reply or handling a request, and those that
    /// may be left over from a recent call.
    pub(super) most: usize,
}

impl ThreadCount {
    /// Counts a server's threads during a fault-free period. Each recent call may have left a thread that has yet to
    /// exit.
    pub(super) fn count(&mut self, server: ServerId, node: NodeId, world: &World) -> Result<(), Violation> {
        let calls = calls_of(node, world);
        let recent = calls - self.calls.1;
        self.calls = (calls, self.calls.0);
        let threads = world.started_threads(node);
        let unexplained = threads.saturating_sub(recent as usize);
        self.most = self.most.max(unexplained);
        if unexplained > THREADS_MAX { Err(too_many(server, node, threads, recent, world)) } else { Ok(()) }
    }
}

/// The number of calls that a server has made and received so far.
pub(super) fn calls_of(node: NodeId, world: &World) -> u64 {
    let traffic = world.traffic(node);
    traffic.calls_made + traffic.calls_received
}

#[cold]
fn too_many(server: ServerId, node: NodeId, threads: usize, recent: u64, world: &World) -> Violation {
    let waiting = world.waiting_threads(node);
    let alike = |line: &str| waiting.iter().filter(|stuck| stuck.place.line == line).count();
    // Pick the source line where the most threads are waiting, and show the oldest thread there.
    let most = waiting.iter().rev().max_by_key(|stuck| alike(&stuck.place.line));
    let shown = most.map_or_else(String::new, |stuck| {
        format!("\n{} of them are waiting at the same line:\n  {stuck}", alike(&stuck.place.line))
    });
    let violation = Violation::new(
        rule::THREADS_END,
        format!(
            "at most {THREADS_MAX} threads, excluding those that are calling a server or handling a request"
        ),
        format!(
            "S{server} has {threads} threads that are neither calling a server nor handling a request, \
             although there were only {recent} recent calls{shown}"
        ),
    );
    violation.with(Details { line: most.map(|stuck| stuck.place.line.clone()), ..Details::default() })
}
