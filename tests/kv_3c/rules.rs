//! The rules of stage 3C, one checkpoint each, in the order in which students encounter them.
//!
//! S0 runs the student's Raft and service; the harness simulates its peers and clients: see `ServiceScript`.

use std::time::Duration;

use harness::{Graded, ServiceScript, get_of, node_of, put_of, rule};
use labkv::GetArgs;
use labrpc::Request;

/// The number of gets whose log entries are counted together.
const GETS: u64 = 20;

/// A leader whose peers all respond serves a get without appending a log entry, even while it commits a write.
pub(super) fn gets_leave_no_entry(test: Graded) {
    test.with_service_script(3, None, |script| {
        script.raft.elect();
        script.ask(&put_of(1, 1, "k", "a"));
        check_gets_skip_log(script, 0, false);
        check_gets_skip_log(script, GETS, true);
    });
}

/// Runs gets with the sequence numbers after `last`. If `has_puts`, a put to another key arrives just before each.
fn check_gets_skip_log(script: &ServiceScript, last: u64, has_puts: bool) {
    let before = script.raft.disk().log.len();
    for number in last + 1..=last + GETS {
        let put = has_puts.then(|| script.send(&put_of(3, number - last, "other", "x")));
        check_value(script, number, "a", "put(\"k\", \"a\") completed");
        if let Some(put) = put {
            _ = script.wait_let_go(&put, "it can reach its peers");
        }
    }
    let (puts, beside) = if has_puts { (GETS as usize, ", each concurrent with a put,") } else { (0, "") };
    let entries = (script.raft.disk().log.len() - before).saturating_sub(puts);
    // A leader may occasionally fail to reach a majority in time.
    script.raft.expect(
        rule::GETS_LEAVE_NO_ENTRY,
        format_args!("S0, whose peers reply immediately, appends few or none of the {GETS} gets to its log"),
        entries <= GETS as usize / 4,
        format_args!("{GETS} gets{beside} appended {entries} entries to S0's log"),
    );
}

/// A new leader has no read index until it commits an entry in its own term. The get itself can be that entry. An
/// isolated leader has none either, even if an earlier get is still about to obtain one, or its last replies were delayed.
pub(super) fn falls_back_to_log(test: Graded) {
    test.with_service_script(3, None, |script| {
        script.raft.elect();
        check_value(script, 1, "", "S0 was just elected");
        script.ask(&put_of(1, 1, "k", "a"));
        check_value(script, 2, "a", "put(\"k\", \"a\") completed");
        overlap_gets(script);
        script.sweep_late_replies(
            |client| put_of(client, 1, "k", "b"),
            |client| get_of(client, 1, "k"),
            |_| true,
        );
    });
}

/// S0's peers confirm its leadership for one get, and then become unreachable. That get is still pending when a second
/// one arrives, because its confirmations are held or because its handler stalls.
fn overlap_gets(script: &ServiceScript) {
    /// Longer than any lease.
    const ISOLATED: Duration = Duration::from_secs(3);
    /// Longer than a round trip.
    const MOMENT: Duration = Duration::from_millis(30);
    script.raft.hold_all_replies();
    let first = script.send(&get_of(3, 1, "k"));
    script.raft.sleep(MOMENT);
    script.raft.lose_requests();
    if !script.raft.world().seed().is_multiple_of(3) {
        script.raft.world().stall_handlers(node_of(0), GetArgs::KIND, ISOLATED + 2 * MOMENT);
        script.raft.release_held();
    }
    script.raft.sleep(ISOLATED);
    if !first.is_over() {
        script.probe("get beside a confirmed get at an isolated leader");
    }
    let second = script.send(&get_of(4, 1, "k"));
    script.raft.sleep(MOMENT);
    script.raft.release_held();
    script.raft.sleep(10 * MOMENT);
    if let Some(Ok(value)) = second.answer() {
        script.fail_on_reply(
            &second,
            rule::OPERATION_NEEDS_MAJORITY,
            "S0 does not reply Ok to the second get: the other servers may have a new leader and newer values by now",
            format_args!(
                "S0 replied {value:?} to a get that arrived after S0 had been isolated for {} s",
                ISOLATED.as_secs()
            ),
        );
    }
}

/// S0 has restarted, and its service has not yet received the entries that Raft has committed. On even seeds, that
/// lasts longer than a handler waits.
pub(super) fn waits_until_executed(test: Graded) {
    test.with_service_script(3, None, |script| {
        let term = script.raft.elect();
        script.ask(&put_of(1, 1, "k", "a"));
        script.ask(&put_of(1, 2, "k", "b"));
        script.hold_service();
        script.raft.restart();
        script.raft.elect_after(term);
        // This write commits all earlier entries, but gets no reply yet.
        script.send(&put_of(3, 1, "other", "c"));
        script.raft.sleep(Duration::from_millis(50));
        let get = script.send(&get_of(4, 1, "k"));
        let is_long = script.raft.world().seed().is_multiple_of(2);
        script.raft.sleep(if is_long { Duration::from_secs(6) } else { Duration::from_millis(20) });
        script.release_service();
        script.raft.wait_until(Duration::from_secs(5), Duration::from_millis(1), || get.is_over());
        let value = get.answer().and_then(Result::ok);
        script.expect_of_reply(
            &get,
            rule::READS_WHAT_WAS_WRITTEN,
            "get(\"k\") returns \"b\" or WrongLeader",
            value.as_deref().is_none_or(|value| value == "b"),
            format_args!(
                "put(\"k\", \"b\") had completed, but get(\"k\") returned {:?}; it arrived before \
                 S0's service had reapplied the put",
                value.as_deref().unwrap_or_default()
            ),
        );
        check_value(script, 1, "b", "put(\"k\", \"b\") completed");
    });
}

/// Reads `k` as client 2 with sequence number `number`, and checks the value. `after` describes the preceding events.
fn check_value(script: &ServiceScript, number: u64, expected: &str, after: &str) {
    let value = script.ask(&get_of(2, number, "k"));
    script.raft.expect(
        rule::READS_WHAT_WAS_WRITTEN,
        format_args!("get(\"k\") returns {expected:?}"),
        value == expected,
        format_args!("{after}; now get(\"k\") returns {value:?}"),
    );
}
