//! Deviations from Figure 2: those that scripts must tolerate, and one that the contract rules out.

use std::time::Duration;

use harness_core::limits::SCRIPT_POLL;
use harness_core::{Violation, rule};
use raft_types::{RequestVoteArgs, RequestVoteReply};

use super::{STANDS_WITHIN, Script, command};

/// After this long without a leader, no server ignores vote requests. This exceeds any election timeout in use.
const SILENCE: Duration = Duration::from_secs(3);

impl Script {
    /// True if S0 has stepped down since it accepted the script's last command, and is now leader again.
    ///
    /// A leader may step down when it does not hear from a majority. After winning a higher term, it can commit its
    /// existing entries only together with a new entry (5.4.2), so this method submits a command.
    pub(super) fn leads_again(&self) -> bool {
        let Some(term) = self.started_in.get() else { return false };
        let has_won = || self.message_log.has_led_again_after(term);
        self.get_state() != (term, true)
            && self.wait_until(STANDS_WITHIN, SCRIPT_POLL, has_won)
            && self.start(&command("of its new term")).is_some()
    }

    /// Returns the violation to report, which is `violation` unless S0's design explains the failure.
    pub(super) fn explained(&self, violation: Violation) -> Violation {
        if violation.rule.is_about_timeout()
            && let Some(excuse) = self.waiting_since.get().and_then(|began| self.own_requests.excuse(began))
        {
            return excuse;
        }
        if violation.rule.is_about_timeout()
            && violation.rule != rule::LEADER_STAYS
            && self.waiting_since.get().is_some()
            && let Some(step) = self.needless_step_down()
        {
            return step;
        }
        // `ignores_candidates` takes time, and changes S0's term. The note is about now, not about an earlier violation.
        let note = self.expected_term.note().filter(|_| violation.at.is_zero());
        let at = if violation.at.is_zero() { self.now() } else { violation.at };
        self.ignores_candidates().unwrap_or_else(|| with_note(Violation { at, ..violation }, note))
    }

    /// Records whether S0's reply shows that it ignored a vote request after hearing from a leader, although its membership is fixed.
    pub(super) fn note_answer(&self, args: &RequestVoteArgs, reply: &RequestVoteReply) {
        let is_ignored = reply.term < args.term && !reply.vote_granted;
        let has_leader = self.contacted_in.get() > 0 || self.message_log.has_led_again_after(0);
        self.ignored
            .set((is_ignored && has_leader && self.server.has_fixed_membership()).then_some(args.term));
    }

    /// Returns a replacement violation if the failure is caused by the rule at the end of section 6 of the paper: a
    /// server that has recently heard from its leader ignores vote requests.
    ///
    /// S0 implements that rule if it ignored the last vote request, but handles a request sent after a long period
    /// without a leader.
    fn ignores_candidates(&self) -> Option<Violation> {
        let ignored = self.ignored.take()?;
        let at = self.now();
        self.deny_votes();
        self.sleep(SILENCE);
        let later = ignored + 1_000;
        let late = super::vote_request(later, 1);
        (self.try_ask(1, late)?.term >= later).then(|| Violation {
            at,
            ..Violation::new(
                rule::CANDIDATES_HEARD,
                format_args!("S0 adopts term {ignored} and votes according to Figure 2"),
                format_args!(
                    "S0 ignores vote requests while it hears from a leader: it ignored a request in term \
                     {ignored}, but not one sent after {} s without a leader",
                    SILENCE.as_secs()
                ),
            )
        })
    }
}

/// Appends `note` to what the report says has happened, on its own line.
fn with_note(mut violation: Violation, note: Option<String>) -> Violation {
    if let Some(note) = note {
        if !violation.seen.ends_with(['.', '?']) {
            violation.seen.push('.');
        }
        violation.seen.push_str(&format!("\n{note}"));
    }
    violation
}
