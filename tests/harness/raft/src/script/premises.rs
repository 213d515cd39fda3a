//! Before a wait that has run out blames S0, asks whether S0 is still in the state in which the awaited rule applies.
//!
//! For example, a script waits in vain for an election, because S0 is leader. If S0 has won that term with a majority, the script
//! deposes it and waits again. If S0 has counted a vote from an earlier term, the report is about that vote.

use std::collections::BTreeSet;

use harness_core::{Violation, majority, rule};
use raft_types::{ServerId, Term};

use super::Script;

impl Script {
    /// The term in which S0 claims to be leader. A server that cannot answer has none, so the report stays about the wait.
    pub(super) fn claimed_leadership(&self) -> Option<Term> {
        let (term, is_leader) = self.server.get_state(self.world()).ok()??;
        is_leader.then_some(term)
    }

    /// Fails the run if S0 has no right to lead `term`.
    pub(super) fn check_may_lead(&self, term: Term) {
        let heard = self.expected_term.highest_heard();
        if heard > term {
            self.fail(
                rule::LEADER_STEPS_DOWN,
                format_args!("S0 steps down on seeing term {heard}"),
                format_args!(
                    "S0 still claims to be leader in term {term}, although it was sent term {heard}"
                ),
            );
        }
        if self.contacted_in.get() == term && term > 0 {
            self.fail(
                rule::ONE_LEADER.judging(&"get_state"),
                format_args!("S0 follows the leader of term {term}"),
                format_args!(
                    "S0 claims to be leader in term {term}, although another server leads that term"
                ),
            );
        }
        self.check_majority(term);
    }

    fn check_majority(&self, term: Term) {
        let votes: BTreeSet<(Term, ServerId)> = self.message_log.votes().into_iter().collect();
        let needed = majority(self.servers());
        let received = 1 + votes.iter().filter(|(voted_in, _)| *voted_in == term).count();
        // 2F's checkpoints count the votes of a changing membership themselves.
        if received >= needed || !self.server.has_fixed_membership() {
            return;
        }
        let has_older = votes.iter().any(|(voted_in, _)| *voted_in < term);
        self.fail(
            if has_older { rule::VOTE_COUNTS_IN_ITS_TERM } else { rule::MAJORITY_OF_VOTES },
            format_args!("S0 becomes leader only with {needed} votes of its current term"),
            format_args!("S0 claims to be leader in term {term}; it received {}", self.describe_votes(..)),
        );
    }

    /// The violation for S0, if it has left the term in which the script elected it, without a reason.
    ///
    /// A leader may step down if no majority answers it. A report then only notes the new term.
    pub(super) fn needless_step_down(&self) -> Option<Violation> {
        let (led, higher) = self.expected_term.left_leadership()?;
        self.message_log.was_followed_in(led).then(|| {
            Violation::new(
                rule::LEADER_STAYS,
                format_args!("S0 remains leader of term {led}"),
                format_args!(
                    "S0 gave up term {led} and moved on to term {higher}, although a majority answered its last requests"
                ),
            )
        })
    }
}
