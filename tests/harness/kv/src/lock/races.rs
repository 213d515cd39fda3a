//! Preempts each thread of a lock's handle in turn, while that handle releases the lock and acquires it again.
//!
//! A preemption is far shorter than a lease, so the handle must then keep the lock.

use harness_core::preemptions::Preemptions;
use harness_core::{cases, rule};

use super::Programs;

const HOLDER: usize = 0;
const RIVAL: usize = 1;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Episode {
    /// The holder finds out that another client has had the lock during a pause.
    Loss,
    Release,
    Renewal,
    Acquisition,
}

impl Programs<'_> {
    /// Runs this seed's share of the races on C0, with C1 as the waiter. The lock must be free.
    pub fn enumerate_races(&mut self) {
        let context = self.kv.servers.context().clone();
        let episodes = [Episode::Loss, Episode::Release, Episode::Renewal, Episode::Acquisition];
        for episode in cases::share(&context, episodes) {
            let preemptions = Preemptions::on_client(&context, self.node(HOLDER));
            preemptions.enumerate(&format!("a lock's {episode:?}"), || self.race(&preemptions, episode));
        }
    }

    /// Runs the episode once. Returns false if it has reached no new point.
    fn race(&mut self, preemptions: &Preemptions, episode: Episode) -> bool {
        let lease = self.lease();
        if episode != Episode::Acquisition {
            self.acquire(HOLDER);
        }
        if episode == Episode::Loss {
            self.pause(HOLDER);
            self.acquire(RIVAL);
            self.release(RIVAL);
            self.resume(HOLDER);
        }
        preemptions.arm(lease / 20);
        let call = self.begin(HOLDER, move |by| match episode {
            Episode::Release => by.release(),
            Episode::Acquisition => _ = by.acquire(),
            Episode::Loss | Episode::Renewal => {}
        });
        let is_suspended = preemptions.await_suspension(lease * 2 / 3, || false);
        // A handle runs one call at a time.
        self.wait(&call);
        if episode != Episode::Release {
            self.release(HOLDER);
        }
        if is_suspended {
            self.acquire(HOLDER);
            preemptions.await_resumption();
            let waiting = self.begin_acquire(RIVAL);
            self.check_keeps(HOLDER, lease * 3 / 2, rule::LOCK_IS_KEPT);
            self.release(HOLDER);
            self.wait(&waiting);
            self.release(RIVAL);
        }
        is_suspended
    }
}
