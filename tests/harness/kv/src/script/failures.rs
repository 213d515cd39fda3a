//! Failures whose reports depend on what S0 did earlier: a wrong reply, or a missing snapshot.

use std::fmt::Display;

use harness_core::rule::{self, Rule};
use harness_core::{Details, Violation};
use raft_types::{Index, SavedState};

use super::{Sent, ServiceScript};

impl ServiceScript {
    /// Fails the run because of S0's reply to `sent`. The report ends at that reply.
    pub fn fail_on_reply<T>(
        &self,
        sent: &Sent<T>,
        rule: Rule,
        expected: impl Display,
        seen: impl Display,
    ) -> ! {
        self.context.end_run(self.at_reply(sent, Violation::new(rule, expected, seen)))
    }

    /// Like [`harness_raft::Script::expect`], for a condition on S0's reply to `sent`.
    pub fn expect_of_reply<T>(
        &self,
        sent: &Sent<T>,
        rule: Rule,
        expected: impl Display,
        condition: bool,
        seen: impl Display,
    ) {
        if let Err(violation) = self.context.check(rule, expected, condition, seen) {
            self.context.end_run(self.at_reply(sent, violation));
        }
    }

    /// Fails the run because S0 has acknowledged `writes` large writes after entry `end`, but `saved` has no snapshot
    /// that covers any of them. The limit must be 1,000 bytes.
    pub fn fail_without_snapshot(&self, writes: usize, end: Index, saved: &SavedState) -> ! {
        let (bytes, covered) = (self.log_bytes(), saved.last_included.index);
        let logged = (covered + saved.log.len()).saturating_sub(end);
        if bytes < 1_000 && logged < writes {
            let entries = if logged == 1 { "entry" } else { "entries" };
            self.raft.fail(
                rule::OPERATION_IS_LOGGED,
                "S0 logs every write, even one that changes no value",
                format_args!(
                    "S0 acknowledged {writes} writes, but its log on disk grew by {logged} {entries}"
                ),
            );
        }
        let seen = match covered {
            0 => format!("S0 has saved no snapshot, and its log is {bytes} bytes"),
            _ if covered > end => {
                format!("S0 discarded entries up to {covered}, but its saved snapshot is empty")
            }
            _ => format!("S0 has saved no snapshot beyond entry {covered}, and its log is {bytes} bytes"),
        };
        let expected = "S0 takes a snapshot once `log_bytes()` reaches `limit`, 1,000 bytes";
        self.raft.fail(rule::SNAPSHOT_AT_LIMIT, expected, seen)
    }

    fn at_reply<T>(&self, sent: &Sent<T>, violation: Violation) -> Violation {
        let Some(at) = self.context.replied_at(sent) else { return violation };
        Violation { at, ..violation.with(Details { by: Some(0), ..Details::default() }) }
    }
}
