//! Admission control: limits the operations that a server's clients have in flight, and their bytes.
//!
//! A simple leader sends all unacknowledged entries again with each new one, so a burst costs the square of its size. Its
//! handlers then time out, the clients' retries lengthen the log, and the cluster stays overloaded after the burst. So
//! operations wait here, in order of arrival, and one that waits too long is refused before it can take effect.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

/// The total size of the operations in flight. A larger operation runs alone.
const BYTES_MAX: usize = 128 << 10;

/// The number of operations in flight that a simple Raft can bear on every server at once.
const OPERATIONS: usize = 64;

/// A faster Raft gains from larger batches. So each operation that takes less than [`FAST`] admits one more, up to this many,
/// and each slower one admits one fewer.
const EXTRA_MAX: usize = 192;
const FAST: Duration = Duration::from_millis(75);

/// A semaphore whose waiters are served in order.
#[derive(Default)]
pub(super) struct Admission(Mutex<State>);

#[derive(Default)]
struct State {
    operations: usize,
    bytes: usize,
    /// The number of operations that may be in flight besides [`OPERATIONS`].
    extra: usize,
    waiting: VecDeque<Arc<Condvar>>,
}

/// The right to have one operation in flight, until this value is dropped.
pub(super) struct Permit<'a> {
    admission: &'a Admission,
    bytes: usize,
    since: Instant,
}

impl Admission {
    /// Waits until an operation of this size may start. `None` if that is not before the `deadline`.
    pub(super) fn admit(&self, bytes: usize, deadline: Instant) -> Option<Permit<'_>> {
        let bytes = bytes.min(BYTES_MAX);
        let turn = Arc::new(Condvar::new());
        let may_start = |state: &State| {
            Arc::ptr_eq(&state.waiting[0], &turn)
                && state.operations < OPERATIONS + state.extra
                && state.bytes + bytes <= BYTES_MAX
        };
        let mut state = self.0.lock();
        state.waiting.push_back(turn.clone());
        turn.wait_while_until(&mut state, |state| !may_start(state), deadline);
        let is_admitted = may_start(&state);
        let place = state.waiting.iter().position(|other| Arc::ptr_eq(other, &turn));
        state.waiting.remove(place.expect("only this thread removes its turn"));
        if is_admitted {
            state.operations += 1;
            state.bytes += bytes;
        }
        state.wake_next();
        is_admitted.then(|| Permit { admission: self, bytes, since: Instant::now() })
    }
}

impl State {
    fn release(&mut self, bytes: usize, latency: Duration) {
        self.extra =
            if latency < FAST { EXTRA_MAX.min(self.extra + 1) } else { self.extra.saturating_sub(1) };
        // A light load says nothing about a heavy one.
        self.extra = self.extra.min(self.operations.saturating_sub(OPERATIONS / 2));
        self.operations -= 1;
        self.bytes -= bytes;
        self.wake_next();
    }

    fn wake_next(&self) {
        if let Some(next) = self.waiting.front() {
            next.notify_one();
        }
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.admission.0.lock().release(self.bytes, self.since.elapsed());
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn both_the_number_and_the_size_of_operations_are_limited() {
        let admission = Admission::default();
        for (bytes, most) in [(0, OPERATIONS), (BYTES_MAX / 2, 2), (usize::MAX, 1)] {
            let permits: Vec<_> = (0..1000).map_while(|_| admission.admit(bytes, Instant::now())).collect();
            assert_eq!(permits.len(), most);
        }
    }

    #[test]
    fn the_limit_grows_only_under_a_heavy_load_that_is_served_fast() {
        let mut state = State::default();
        for (operations, latency, extra) in
            [(300, FAST / 2, EXTRA_MAX), (300, FAST, 0), (300, FAST / 2, EXTRA_MAX), (1, FAST / 2, 0)]
        {
            for _ in 0..1000 {
                state.operations = operations;
                state.release(0, latency);
            }
            assert_eq!(state.extra, extra);
        }
    }

    #[test]
    fn a_small_operation_does_not_overtake_a_large_one() {
        let admission = Admission::default();
        let first = admission.admit(1, Instant::now());
        thread::scope(|scope| {
            let large = scope
                .spawn(|| admission.admit(BYTES_MAX, Instant::now() + Duration::from_secs(60)).is_some());
            while admission.0.lock().waiting.is_empty() {
                thread::yield_now();
            }
            assert!(admission.admit(0, Instant::now()).is_none());
            drop(first);
            assert!(large.join().expect("it does not panic"));
        });
    }
}
