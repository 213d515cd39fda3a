//! Stage 3A checkpoints about the log: what the service appends to it, and what handlers wait for.

use std::time::Duration;

use harness::{RequestCase, Sent, ServiceScript, append_of, get_of, put_of, rule};

use super::check_value;

/// Longer than any lease that would let a leader serve reads locally.
pub(super) const LEASE_IS_OVER: Duration = Duration::from_secs(3);

pub(super) fn writes_are_logged(script: &mut ServiceScript) {
    script.raft.elect();
    script.send(&put_of(0xc1, 1, "k", "a"));
    script.next_logged("put", 0);
}

pub(super) fn answers_after_commit(script: &mut ServiceScript) {
    script.raft.elect();
    [1, 2].iter().for_each(|&peer| script.raft.silence(peer));
    let write = put_of(0xc1, 1, "k", "a");
    let sent = script.send(&write);
    script.raft.sleep(LEASE_IS_OVER);
    script.expect_of_reply(
        &sent,
        rule::ANSWERED_AFTER_COMMIT,
        "S0 does not reply Ok until it knows that a majority has stored the put",
        !matches!(sent.answer(), Some(Ok(()))),
        "S0 replied Ok to put(\"k\", \"a\"), although no acknowledgement of it had reached S0",
    );
    script.raft.release();
    script.ask(&write);
}

pub(super) fn reads_need_majority(script: &mut ServiceScript) {
    script.raft.elect();
    for (number, value) in [(1, "a"), (2, "b")] {
        script.ask(&put_of(0xc1, number, "k", value));
        let read = script.ask(&get_of(0xc2, number, "k"));
        script.raft.expect(
            rule::READS_WHAT_IS_WRITTEN,
            format_args!("get(\"k\") returns {value:?}"),
            read == value,
            format_args!("put(\"k\", {value:?}) completed; now get(\"k\") returns {read:?}"),
        );
    }
    script.write_samples();
    script.check_samples(rule::READS_WHAT_IS_WRITTEN, "all writes completed");
    script.raft.lose_requests();
    script.raft.sleep(LEASE_IS_OVER);
    let read = script.send(&get_of(0xc2, 3, "k"));
    // Skipping a put that appears to change nothing amounts to a read.
    let unchanged = script.send(&put_of(0xc1, 3, "k", "b"));
    script.raft.sleep(LEASE_IS_OVER);
    let rule = rule::OPERATION_NEEDS_MAJORITY;
    let expected = "S0 does not reply Ok: the other servers may have a new leader and newer values by now";
    let seen = |reply: &str| format!("S0 replied {reply}, although it had been isolated for 3 s");
    if let Some(Ok(value)) = read.answer() {
        script.fail_on_reply(&read, rule, expected, seen(&format!("{value:?} to get(\"k\")")));
    }
    if let Some(Ok(())) = unchanged.answer() {
        let seen = seen("Ok to a put of the value that \"k\" already had on S0");
        script.fail_on_reply(&unchanged, rule, expected, seen);
    }
    script.raft.end_rules();
    script.check_very_large_value();
}

pub(super) fn logged_twice_executed_once(script: &mut ServiceScript) {
    script.raft.elect();
    [1, 2].iter().for_each(|&peer| script.raft.silence(peer));
    let write = append_of(0xc1, 1, "k", "a");
    let copies = [script.send(&write), script.send(&write)];
    script.raft.sleep(Duration::from_millis(100));
    script.raft.release();
    script
        .raft
        .wait_until(Duration::from_secs(5), Duration::from_millis(10), || copies.iter().all(Sent::is_over));
    script.ask(&write);
    check_value(script, 1, "a", "append(\"k\", \"a\") arrived twice before it was committed");

    // The first put changes nothing, and its client then moves on to a get.
    let (unchanged, put, get) = (put_of(0xc3, 1, "k", "a"), put_of(0xc4, 1, "k", "b"), get_of(0xc3, 2, "k"));
    script.ask(&unchanged);
    script.ask(&put);
    script.ask(&get);
    script.ask(&append_of(0xc5, 1, "k", "c"));
    let mut cases = Vec::from([write, unchanged, put].map(RequestCase::any_reply));
    cases.push(RequestCase::allowing(get, |value| value == "b" || value == "bc"));
    script.check_late_duplicates(rule::EXECUTED_ONCE, &cases);
    check_value(script, 2, "bc", "duplicates of earlier writes arrived before S0 had reapplied its log");
}
