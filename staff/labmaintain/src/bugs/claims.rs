//! Compares what a report says with its trace. The wording is what is tested, so these checks read it.
//!
//! For example, "S0, leader of term 3, has sent no entries" is rejected if the trace never has S0 as that leader.

use std::collections::BTreeSet;

use labtrace::report::{Report, Row, SectionKind};
use labtrace::{Diagnosis, Kind, StateSpan, TraceFile, Verdict, micros};

/// The value of [`StateSpan::role`] for a leader.
const LEADER: usize = 2;

/// What a phrase says about the server before it, and the term after it.
#[derive(Clone, Copy)]
enum Claim {
    HasLed,
    Leads,
    IsInTerm,
}

const PHRASES: [(&str, Claim); 7] = [
    (", leader of term ", Claim::HasLed),
    (" (the leader of term ", Claim::HasLed),
    (" became leader in term ", Claim::HasLed),
    (" is leader in term ", Claim::Leads),
    (" is leader of term ", Claim::Leads),
    (" is in term ", Claim::IsInTerm),
    (" is still in term ", Claim::IsInTerm),
];

/// Reports round their times, so a sum may be off by this share.
const ROUNDING: f64 = 0.05;

/// A report, with the trace that must support it.
pub(super) struct Claims<'a> {
    pub(super) trace: &'a TraceFile,
    pub(super) verdict: &'a Verdict,
    pub(super) diagnosis: &'a Diagnosis,
    pub(super) report: &'a Report,
}

impl Claims<'_> {
    /// The first claim that the trace does not support.
    pub(super) fn unsupported(&self) -> Option<String> {
        let observed = self.sentences(SectionKind::Observed).join(" ");
        self.foreign_code()
            .or_else(|| self.false_premise())
            .or_else(|| self.wrong_state(&observed))
            .or_else(|| self.wrong_time(&observed))
    }

    fn rows(&self, kind: SectionKind) -> impl Iterator<Item = &Row> {
        self.report
            .sections
            .iter()
            .filter(move |section| section.kind == kind)
            .flat_map(|section| &section.rows)
    }

    fn sentences(&self, kind: SectionKind) -> Vec<&str> {
        let mut sentences = Vec::new();
        for row in self.rows(kind) {
            match row {
                Row::Sentence { text, .. } => sentences.push(text.as_str()),
                Row::Detail(detail) => sentences.push(&detail.text),
                _ => {}
            }
        }
        sentences
    }

    /// Code of a node that the check has not named, and that has no part in the messages on the way to the failure.
    fn foreign_code(&self) -> Option<String> {
        let mut messages = self.verdict.chain.clone();
        for row in self.rows(SectionKind::Follower) {
            if let Row::Event { index, .. } = row {
                messages.extend(index);
            }
        }
        // The events of a service's report follow one request, or one value, from server to server.
        if self.trace.names.len() > self.trace.servers + 1 {
            messages.extend(self.verdict.told.iter().map(|(index, _)| index));
        }
        let events = self.trace.rows();
        let mut involved: BTreeSet<usize> = self.diagnosis.nodes.iter().copied().collect();
        for index in messages {
            involved.extend([events[index].node, events[index].other]);
        }
        // A damaged snapshot or shard has come from the server that made the copy.
        if let Some(copy) = self.report.section(SectionKind::Copy) {
            involved.extend(
                self.trace.names.iter().position(|name| copy.title.starts_with(&format!("{name}'s "))),
            );
        }
        for row in self.rows(SectionKind::Code) {
            if let Row::Excerpt(excerpt) = row
                && let Some(node) = excerpt.outline.node.filter(|node| !involved.contains(node))
            {
                return Some(format!("it shows code of {}, which is not involved", self.trace.names[node]));
            }
        }
        None
    }

    /// The states of a server up to the failure.
    fn states(&self, node: usize) -> Vec<StateSpan> {
        let end = self.trace.rows().partition_point(|event| micros(event.at) <= self.verdict.at_us);
        let spans = self.trace.stretches(node).into_iter();
        spans.filter(|(first, _)| *first < end.max(1)).map(|(_, state)| state).collect()
    }

    /// A rule that does not apply in the server's state.
    fn false_premise(&self) -> Option<String> {
        let node = *self.diagnosis.nodes.first()?;
        let name = &self.trace.names[node];
        match self.report.rule.as_deref()? {
            "STANDS_WITHOUT_LEADER" if self.states(node).last()?.role == LEADER => {
                Some(format!("it expects an election of {name}, which is leader"))
            }
            "CANDIDATES_HEARD" if !self.has_heard_a_leader(node) => {
                Some(format!("it says that {name} hears from a leader, but no leader has sent anything"))
            }
            _ => None,
        }
    }

    fn has_heard_a_leader(&self, node: usize) -> bool {
        self.trace.rows().iter().any(|event| {
            let is_own = event.node == node && micros(event.at) <= self.verdict.at_us;
            is_own && event.kind == Kind::Received && event.word() == "AppendEntries"
        })
    }

    fn wrong_state(&self, observed: &str) -> Option<String> {
        for node in 1..=self.trace.servers {
            for (phrase, claim) in PHRASES {
                let start = format!("{}{phrase}", self.trace.names[node]);
                for rest in observed.split(&start).skip(1) {
                    let Some(term) = leading_number(rest) else { continue };
                    if !holds(claim, term, &self.states(node)) {
                        return Some(format!("the trace does not show this: {start}{term}"));
                    }
                }
            }
        }
        None
    }

    /// A wait that is longer than the run, or the parts of an operation if they disagree with the whole.
    fn wrong_time(&self, observed: &str) -> Option<String> {
        let run = self.verdict.at_us as f64 / 1e6;
        for text in self.sentences(SectionKind::Threads) {
            if seconds_in(text).is_some_and(|wait| exceeds(wait, run)) {
                return Some(format!("this is longer than the run: {text}"));
            }
        }
        let whole = took(&self.report.section(SectionKind::Time)?.title)?;
        let parts: f64 = self.sentences(SectionKind::Time).into_iter().filter_map(seconds_in).sum();
        if exceeds(parts, whole) {
            return Some(format!("the waits add up to {parts:.3} s, but the operation took {whole:.3} s"));
        }
        // A median is about other runs too.
        if observed.contains("half of the runs") {
            return None;
        }
        let said = took(observed)?;
        (exceeds(said, whole) || exceeds(whole, said))
            .then(|| format!("the operation is said to take both {said:.3} s and {whole:.3} s"))
    }
}

fn holds(claim: Claim, term: u64, states: &[StateSpan]) -> bool {
    let leads = |state: &StateSpan| state.role == LEADER && state.term == term;
    match claim {
        Claim::HasLed => states.iter().any(leads),
        Claim::Leads => states.last().is_some_and(leads),
        Claim::IsInTerm => states.last().is_some_and(|state| state.term == term),
    }
}

fn leading_number(text: &str) -> Option<u64> {
    text.split(|character: char| !character.is_ascii_digit()).next()?.parse().ok()
}

fn exceeds(time: f64, limit: f64) -> bool {
    time > limit * (1.0 + ROUNDING)
}

/// The duration after the first "took".
fn took(text: &str) -> Option<f64> {
    seconds_in(text.split_once(" took ")?.1)
}

/// The first duration in a text, such as `11 ms` or `4.9 s`.
fn seconds_in(text: &str) -> Option<f64> {
    let words: Vec<&str> = text.split([' ', ',', ';']).collect();
    words.windows(2).find_map(|pair| {
        let number: f64 = pair[0].parse().ok()?;
        match pair[1].trim_end_matches('.') {
            "s" => Some(number),
            "ms" => Some(number / 1e3),
            _ => None,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_is_about_the_past_or_about_the_moment_of_the_failure() {
        let state = |term, role| StateSpan { is_up: true, term, role, is_cut_off: false };
        let deposed = [state(3, LEADER), state(4, 0)];
        assert!(holds(Claim::HasLed, 3, &deposed) && holds(Claim::IsInTerm, 4, &deposed));
        assert!(!holds(Claim::HasLed, 4, &deposed));
        assert!(!holds(Claim::Leads, 3, &deposed) && !holds(Claim::IsInTerm, 3, &deposed));
    }

    #[test]
    fn durations_are_read_with_their_units() {
        assert_eq!(took("that began at 0.65 and took 500 ms"), Some(0.5));
        assert_eq!(seconds_in("S2 'Get handler' waited 4.5 s, and timed out (3 waits)"), Some(4.5));
        assert_eq!(seconds_in("entries applied: 1 just before this wait"), None);
    }
}
