//! Parks a connection while its operations run, and times them out.
//!
//! An operation runs on the thread that read its request, and blocks while no majority is available. The thread
//! therefore parks the connection here, where other threads can reach it. The thread that completes the last
//! operation resumes the connection; usually that is the thread that parked it. If the timeout expires first, a new
//! thread resumes the connection and reports that the outcome is unknown.

use std::sync::Weak;
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::reply::Reply;

/// How long a connection waits for an operation. An election takes about a second after a server crashes.
///
/// redis-py gives up after five seconds and sends the command again, so the reply must arrive before that.
const OPERATION_TIME: Duration = Duration::from_secs(4);

/// A slot for one connection.
pub(super) struct Parking<C>(Mutex<Option<Parked<C>>>);

/// A connection that is waiting for a group of operations.
struct Parked<C> {
    connection: C,
    group: u64,
    since: Instant,
    /// The replies, in request order. Each defaults to "outcome unknown" until its operation completes.
    replies: Vec<Reply>,
    running: usize,
}

impl<C> Parking<C> {
    pub(super) fn new() -> Parking<C> {
        Parking(Mutex::new(None))
    }

    /// Parks the connection until `operations` operations have completed or the timeout expires.
    pub(super) fn park(&self, connection: C, group: u64, operations: usize) {
        let unknown = Reply::error("timed out waiting for a majority; the outcome is unknown");
        let (replies, since) = (vec![unknown; operations], Instant::now());
        *self.0.lock() = Some(Parked { connection, group, since, replies, running: operations });
    }

    /// Records the reply to an operation. If it is the last of its group, returns the connection and all replies; the
    /// caller must then resume the connection.
    pub(super) fn end(&self, group: u64, operation: usize, reply: Reply) -> Option<(C, Vec<Reply>)> {
        let mut place = self.0.lock();
        // The connection may have timed out and resumed without this operation.
        let parked = place.as_mut().filter(|parked| parked.group == group)?;
        parked.replies[operation] = reply;
        parked.running -= 1;
        if parked.running > 0 {
            return None;
        }
        place.take().map(|parked| (parked.connection, parked.replies))
    }
}

/// Calls `go_on` for each connection that times out, passing the replies collected so far. Never returns.
pub(super) fn watch<C>(places: &Mutex<Vec<Weak<Parking<C>>>>, go_on: impl Fn(C, Vec<Reply>)) {
    loop {
        let now = Instant::now();
        // No operation that starts after this point can time out sooner.
        let mut next = now + OPERATION_TIME;
        let mut late = Vec::new();
        places.lock().retain(|place| {
            let Some(place) = place.upgrade() else { return false };
            let mut parked = place.0.lock();
            match parked.as_ref().map(|parked| parked.since + OPERATION_TIME) {
                Some(end) if end <= now => late.extend(parked.take()),
                Some(end) => next = next.min(end),
                None => {}
            }
            true
        });
        late.into_iter().for_each(|parked| go_on(parked.connection, parked.replies));
        thread::sleep(next.saturating_duration_since(Instant::now()));
    }
}
