//! The resource that the lock protects: a counter outside the store. Each holder reads it and writes it back
//! incremented, so two concurrent holders cause a lost update.
//!
//! There are two counters, and each client updates both. One is fenced by the student's `Guard`, and the other is
//! unprotected. The difference between them shows how many lost updates fencing prevented.

use labkv::{Guard, KvGuard, Token};
use serde::{Deserialize, Serialize};

use super::workload::RECOVERY_TIME;
use crate::error::{FAILED, PASSED};

/// Both counters, and the fencing check for the first.
#[derive(Default)]
pub(super) struct Resources<G = Guard> {
    guard: G,
    pub(super) guarded: Resource,
    pub(super) open: Resource,
}

/// A counter, and the number of writes to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Resource {
    number: u64,
    pub(super) updates: u64,
}

/// The values that a client reads or writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Numbers {
    /// `None` if the fencing check rejected the client.
    pub(super) guarded: Option<u64>,
    pub(super) open: u64,
}

impl Resource {
    /// The number of lost updates.
    pub(super) fn lost(&self) -> u64 {
        self.updates - self.number
    }

    fn write(&mut self, number: u64) {
        self.number = number;
        self.updates += 1;
    }
}

impl<G: KvGuard> Resources<G> {
    /// Serves a read. Reads also go through the fencing check: otherwise a stale lock holder could still write
    /// between this read and the client's own write.
    pub(super) fn read(&mut self, token: Token) -> Numbers {
        let guarded = self.guard.admits(token).then_some(self.guarded.number);
        Numbers { guarded, open: self.open.number }
    }

    pub(super) fn write(&mut self, token: Token, new: Numbers) {
        if let Some(number) = new.guarded
            && self.guard.admits(token)
        {
            self.guarded.write(number);
        }
        self.open.write(new.open);
    }
}

/// The results of the lock workload.
pub(super) struct Found {
    pub(super) guarded: Resource,
    pub(super) open: Resource,
    pub(super) obstacle: Option<Obstacle>,
}

/// Why the lock clients stopped making progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The student has not implemented this yet.
    Unimplemented(String),
    Panicked(String),
    /// No client updated the fenced counter, even after all faults were healed.
    Stuck,
}

impl Found {
    /// Returns the exit code and the lines of the verdict.
    pub(super) fn judge(&self) -> (u8, String) {
        let Found { guarded, open, obstacle } = self;
        let (updates, lost) = (guarded.updates, guarded.lost());
        let wrong = match obstacle {
            Some(Obstacle::Unimplemented(what)) => {
                return (
                    PASSED,
                    format!(
                        "      the lock was not tested, because this is not implemented yet:\n      {what}"
                    ),
                );
            }
            Some(Obstacle::Panicked(why)) => format!("FAIL  {why}"),
            Some(Obstacle::Stuck) if open.updates > 0 && updates == 0 => {
                "FAIL  the fencing check rejects every client, even the current lock holder".into()
            }
            Some(Obstacle::Stuck) => format!(
                "FAIL  all servers are up, but no client acquired the lock within {} s",
                RECOVERY_TIME.as_secs()
            ),
            None if lost > 0 => format!(
                "FAIL  {lost} of {updates} updates were lost despite the fencing check: it accepted a\n      \
                 stale lock holder, or two clients had the same fencing token"
            ),
            None => {
                let without = match open.lost() {
                    0 => "without fencing, none were lost in this run either".into(),
                    lost => format!(
                        "without fencing, {lost} of {} were lost: a client was paused, lost the\n      \
                         lock to another client, and still wrote when it resumed",
                        open.updates
                    ),
                };
                return (
                    PASSED,
                    format!(
                        "ok    with the lock and fencing, 0 of {updates} updates were lost\n      {without}"
                    ),
                );
            }
        };
        (FAILED, wrong)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rejects any token lower than the highest it has seen.
    #[derive(Default)]
    struct Latest(Token);

    impl KvGuard for Latest {
        fn admits(&mut self, token: Token) -> bool {
            self.0 = self.0.max(token);
            self.0 == token
        }
    }

    /// One client reads with token 1 and is paused. The next one reads and writes. Then the first one writes.
    #[test]
    fn a_client_that_wakes_up_late_undoes_an_update_unless_the_guard_refuses_it() {
        let mut resources = Resources::<Latest>::default();
        let higher =
            |Numbers { guarded, open }| Numbers { guarded: guarded.map(|number| number + 1), open: open + 1 };
        let [old, new] = [Token(1), Token(2)].map(|token| (token, higher(resources.read(token))));
        resources.write(new.0, new.1);
        resources.write(old.0, old.1);
        assert_eq!((resources.guarded.updates, resources.guarded.lost()), (1, 0));
        assert_eq!((resources.open.updates, resources.open.lost()), (2, 1));
        let Resources { guarded, open, .. } = resources;
        let (code, text) = Found { guarded, open, obstacle: None }.judge();
        assert_eq!(code, PASSED);
        assert!(text.contains("0 of 1 updates were lost\n      without fencing, 1 of 2 were lost"), "{text}");
        // If the fencing check had accepted the write:
        let (code, text) = Found { guarded: open, open, obstacle: None }.judge();
        assert_eq!(code, FAILED);
        assert!(text.starts_with("FAIL  1 of 2 updates were lost"), "{text}");
    }
}
