//! Scripts for a server whose election timeouts are unknown.
//!
//! Students choose their own timeouts, and a dozen samples may not include a short one. Suppose the timeouts range
//! from 150 to 1,500 ms and the server sleeps until an old deadline before checking the new one: in one run out of
//! four, the shortest of twelve samples is then 600 ms or more. A script therefore always sends messages often
//! enough for the shortest timeouts in common use. The observed timeouts can only raise that rate, which happens
//! when they are unusually short.

use std::time::Duration;

use harness_core::rule::Rule;
use raft_types::{ServerId, Term};

use super::messages::heartbeat;
use super::{STANDS_WITHIN, Script};

/// The shortest timeout in common use. This is the paper's value, which the chapter also mentions.
const SHORTEST_IN_USE: Duration = Duration::from_millis(150);

/// The number of election timeouts to sample.
const TRIES: usize = 12;

/// A server's observed election timeouts.
#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    shortest: Duration,
    longest: Duration,
    /// The last term observed on S0. S0 may have started another election since then.
    pub term: Term,
}

impl Timeouts {
    /// A server that hears from its leader at this interval never starts an election. The interval is a quarter of
    /// the shortest timeout, whether in common use or observed.
    ///
    /// A correct server with timeouts of 150 ms or more cannot time out: 38 ms plus a 4 ms round trip is less than a
    /// third of that. A server could time out only if it has timeouts below 42 ms but no sample was below 150 ms.
    pub fn interval(&self) -> Duration {
        self.shortest.min(SHORTEST_IN_USE) / 4
    }

    /// The number of intervals for which a script suppresses elections. Together they last twice the longest observed
    /// timeout, so a timer that is never reset expires in that time.
    pub fn rounds(&self) -> u32 {
        let needed = 2 * self.longest.as_micros() / self.interval().as_micros().max(1);
        u32::try_from(needed).unwrap_or(u32::MAX).clamp(80, 4_000)
    }
}

/// Report text describing the message that should reset a follower's election timer.
#[derive(Clone, Copy, Debug)]
pub struct HeardOften {
    /// "a heartbeat arrives"
    pub happens: &'static str,
    /// `, while its leader ...`, or empty.
    pub meanwhile: &'static str,
}

impl Script {
    /// Takes a dozen samples of how long S0 takes to start an election after a leader's heartbeat.
    pub fn watch_timeouts(&mut self) -> Timeouts {
        let mut seen = Timeouts { shortest: STANDS_WITHIN, longest: Duration::ZERO, term: 1_000 };
        for _ in 0..TRIES {
            self.append_entries(1, heartbeat(seen.term, 1));
            let message_log = self.now();
            self.forget();
            let (stood, args) = self.wait_for_candidate(seen.term);
            let waited = stood.saturating_sub(message_log);
            seen.shortest = seen.shortest.min(waited);
            seen.longest = seen.longest.max(waited);
            seen.term = args.term + 10;
        }
        seen
    }

    /// Checks that S0 does not start an election while S1 is leader and `speak` sends messages to S0. The messages
    /// arrive often enough to suppress any election, and for longer than S0's longest observed timeout. `rule` and
    /// `what` are used in the report.
    pub fn check_holds_off(&mut self, rule: Rule, what: &HeardOften, speak: impl Fn(&Script, Term)) {
        let timeouts = self.watch_timeouts();
        let (interval, term) = (timeouts.interval(), timeouts.term + 10);
        self.append_entries(1, heartbeat(term, 1));
        self.forget();
        let mut spoken = vec![self.now()];
        for _ in 0..timeouts.rounds() {
            self.sleep(interval);
            speak(self, term);
            spoken.push(self.now());
        }
        let stand = self.arrived().into_iter().find(|arrived| arrived.is_candidacy_after(term));
        if let Some(stand) = stand {
            let last = spoken.iter().rfind(|&&spoken| spoken <= stand.at).copied().unwrap_or_default();
            let waited = (stand.at - last).as_millis();
            self.fail_on_request(
                &stand,
                rule,
                format_args!("S0 stays in term {term}, because {} every {interval:.0?}", what.happens),
                format_args!(
                    "S0 started an election in term {}, {waited} ms after hearing from its leader{}",
                    stand.request.term(),
                    what.meanwhile
                ),
            );
        }
    }

    /// Checks that the requests that `speak` sends do not reset S0's election timer. They arrive often enough to
    /// suppress every election if they did. `speak` is given S0's current term, and `what` names the requests in the
    /// report. The peers must deny their votes.
    ///
    /// S0 must start two elections, so that the requests also reach it as a candidate.
    pub fn check_keeps_timer(
        &mut self,
        rule: Rule,
        timeouts: &Timeouts,
        what: &str,
        speak: impl Fn(&Script, Term),
    ) {
        let mut term = self.get_state().0;
        self.forget();
        for election in ["an", "another"] {
            let mut stand = None;
            let began = self.now();
            self.deadline(STANDS_WITHIN).wait_until(timeouts.interval(), || {
                speak(self, self.get_state().0);
                stand = self.arrived().into_iter().find(|arrived| arrived.is_candidacy_after(term));
                stand.is_some()
            });
            let Some(stand) = stand else {
                self.note_wait(began);
                if let Some(term) = self.claimed_leadership() {
                    self.check_may_lead(term);
                }
                self.fail(
                    rule,
                    format_args!("S0 starts {election} election, because it hears from no current leader"),
                    format_args!(
                        "S0 has requested no votes in a new term for {} s, while receiving only {what}",
                        STANDS_WITHIN.as_secs()
                    ),
                );
            };
            term = stand.request.term();
        }
    }

    /// Makes `peer` the leader of a term above S0's, and returns that term. Scripts call this after a restart,
    /// because S0 may have started an election immediately and would then reject messages from lower terms.
    /// Afterwards, S0 is a follower with a freshly reset election timer.
    pub fn lead(&self, peer: ServerId) -> Term {
        let term = self.get_state().0 + 10;
        self.append_entries(peer, heartbeat(term, peer));
        term
    }
}
