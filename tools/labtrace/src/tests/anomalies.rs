//! Each anomaly is reported when the trace proves it, and not otherwise.

use std::time::Duration;

use super::{NO_ENTRY, Script};
use crate::event::Term;
use crate::{Entries, EventKind, Outline, Saved};

impl Script {
    fn add(&mut self, ms: u64, server: usize, kind: EventKind) {
        self.writer.add(Duration::from_millis(ms), server + 1, "", kind);
    }

    fn save(&mut self, ms: u64, server: usize, terms: &[Term]) {
        let log = terms.iter().map(|&term| (term, [].into())).collect();
        let saved = Saved { term: 2, vote: None, covered: NO_ENTRY, kept: 0, log };
        self.add(ms, server, EventKind::Saved(Box::new(saved)));
    }

    /// The anomalies reported for S0.
    fn anomalies(self) -> Vec<String> {
        self.finish().anomalies(1..2, Duration::MAX, true)
    }
}

fn vote(term: Term) -> Outline {
    Outline::Vote { term, last: NO_ENTRY }
}

fn append(term: Term, terms: &[Term]) -> Outline {
    Outline::Append { term, entries: Entries::new(NO_ENTRY, terms.iter().copied(), None), commit: 0 }
}

#[test]
fn a_leader_must_have_requested_votes_in_its_term() {
    let with_term = |term| {
        let mut script = Script::new();
        script.send(1, 0, 1, &vote(1));
        script.send(2, 0, 1, &append(term, &[]));
        script.anomalies()
    };
    assert_eq!(with_term(1), [""; 0]);
    let expected = "At 0.002000, S0 sent AppendEntries with term 2, in which it had not requested votes.";
    assert_eq!(with_term(2), [expected]);
}

#[test]
fn a_truncation_is_reported_only_without_a_conflict() {
    let after_receiving = |terms: &[Term]| {
        let mut script = Script::new();
        script.save(1, 0, &[1, 1, 1]);
        let call = script.send(2, 1, 0, &append(2, terms));
        script.writer.request_arrived(Duration::from_millis(3), 1, call, call);
        script.save(4, 0, terms);
        script.anomalies()
    };
    assert_eq!(after_receiving(&[1, 2]), [""; 0]);
    let expected = "At 0.004000, S0 saved its log without entries 1 to 3, after a heartbeat that did not \
                    conflict with it.";
    assert_eq!(after_receiving(&[]), [expected]);
}

#[test]
fn a_disk_that_a_test_wipes_is_no_truncation() {
    let mut script = Script::new();
    script.save(1, 0, &[1, 1, 1]);
    let call = script.send(2, 1, 0, &append(2, &[]));
    script.writer.request_arrived(Duration::from_millis(3), 1, call, call);
    script.add(4, 0, EventKind::Crashed);
    script.save(5, 0, &[]);
    assert_eq!(script.anomalies(), [""; 0]);
}

#[test]
fn stale_requests_are_reported_unless_a_fault_explains_them() {
    let with_fault_at = |ms| {
        let mut script = Script::new();
        script.send(1, 0, 1, &vote(5));
        script.add(ms, 0, EventKind::Fault);
        (1..=3).for_each(|term| _ = script.send(1_000, 0, 1, &vote(term)));
        script.anomalies()
    };
    assert_eq!(with_fault_at(999), [""; 0]);
    let expected = "S0 sent 3 requests with a term that it had left more than 200ms earlier. At 1.000000, it \
                    sent S1 RequestVote with term 3 while it was in term 5.";
    assert_eq!(with_fault_at(2), [expected]);
}

#[test]
fn only_a_reachable_follower_is_neglected() {
    let partitioned_from = |peers: &[usize]| {
        let mut script = Script::new();
        (0..3).for_each(|server| script.add(0, server, EventKind::Started(1)));
        script.add(0, 0, EventKind::CutOffFrom(peers.to_vec()));
        (1..=11).for_each(|round| _ = script.send(round * 100, 0, 1, &append(1, &[])));
        script.anomalies()
    };
    assert_eq!(partitioned_from(&[2]), [""; 0]);
    let expected = "S0, leader of term 1, sent S2 no request with that term, not even a heartbeat, for 1.0 s from 0.100000.";
    assert_eq!(partitioned_from(&[]), [expected]);
}

#[test]
fn terms_are_unannounced_only_without_messages() {
    let with_requests = |sends: bool| {
        let mut script = Script::new();
        for term in 1..=4 {
            script.add(term, 0, EventKind::State { term, is_leader: false });
            if sends {
                script.send(term, 0, 1, &vote(term));
            }
        }
        script.anomalies()
    };
    assert_eq!(with_requests(true), [""; 0]);
    let expected =
        "Since 0.001000, S0's term has risen from 1 to 4 without any message to or from another server.";
    assert_eq!(with_requests(false), [expected]);
}
