//! The rules of stage 3B, one checkpoint each, in the order in which students encounter them.
//!
//! The student's server runs on a Raft with scripted peers, and the script simulates its clients: see
//! `ServiceScript`.

use std::time::Duration;

use harness::{Graded, Rule, ServiceScript, append_of, get_of, put_of, rule};
use labraft::Term;

/// The client whose operation is covered by a snapshot.
const EARLY: u64 = 0xc1;

/// The client that reads from a leader which has only just installed a snapshot.
const LATE: u64 = 0xc8;

/// The client whose old request fills the log.
const MOVED_ON: u64 = 0xc4;

/// The client whose duplicate arrives before any snapshot.
const CONTROL: u64 = 0xc9;

/// The clients that write until the first and the second snapshot is taken.
const BUSY: u64 = 0xc2;
const BUSY_AGAIN: u64 = 0xc3;

/// A server takes a snapshot when its log reaches the limit, even if the entries change nothing.
///
/// The snapshot ends at the last entry that the service has applied.
pub(super) fn snapshot_at_limit(test: Graded) {
    test.with_service_script(3, super::LIMIT, |script| {
        script.raft.elect();
        script.make_snapshot(BUSY);
        if script.raft.world().seed() % 2 == 1 {
            script.check_log_stays_short("gets", |number, key| get_of(EARLY, number, key));
        } else {
            script.check_log_stays_short("duplicate writes", |_, key| append_of(EARLY, 1, key, ""));
            script.check_log_stays_short_with_old(|number, key| append_of(MOVED_ON, number, key, ""));
        }
        script.check_snapshot_index(|client, value| put_of(client, 1, "busy", value));
    });
}

/// After a restart, the service restores its state from its snapshot.
///
/// Frequent restarts do not make the log grow, and snapshots do not pile up while the log is reapplied.
pub(super) fn starts_from_snapshot(test: Graded) {
    test.with_service_script(3, super::LIMIT, |script| {
        restart_from_snapshot(script, ServiceScript::write_samples);
        let story = "S0 took a snapshot and restarted";
        check_early(script, rule::STARTS_FROM_SNAPSHOT, story);
        script.check_samples(rule::STARTS_FROM_SNAPSHOT, story);
        script.check_compaction(|number, value| put_of(BUSY_AGAIN, number, "busy", value));
    });
}

/// After a restart, a client retries the last append covered by the snapshot.
pub(super) fn sessions_survive_restart(test: Graded) {
    test.with_service_script(3, super::LIMIT, |script| {
        restart_from_snapshot(script, check_deduplicates);
        let later = script.age(|client| put_of(client, 1, "other", "x"));
        if !later.is_empty() {
            script.restart_as_leader();
        }
        retry_early(script);
        let story =
            format!("S0 took a snapshot and restarted, and append(\"early\", \"b\") was retried{later}");
        check_early(script, rule::SESSIONS_IN_SNAPSHOT, &story);
    });
}

/// The service replaces its state with a snapshot received from another server. Its own next snapshot preserves that
/// state.
pub(super) fn snapshot_becomes_state(test: Graded) {
    test.with_service_script(3, super::LIMIT, |script| {
        let term = receive_snapshot(script, ServiceScript::write_samples);
        check_early(script, rule::SNAPSHOT_BECOMES_STATE, "S0 started empty and received a snapshot");
        script.make_snapshot(BUSY_AGAIN);
        script.raft.restart();
        script.raft.elect_after(term);
        let story = "S0 started empty, received a snapshot, took one of its own and restarted";
        script.check_samples(rule::SNAPSHOT_BECOMES_STATE, story);
        lead_before_install(script);
    });
}

/// S0 starts empty, and wins an election before its service has received a snapshot from Raft.
fn lead_before_install(script: &mut ServiceScript) {
    script.hold_service();
    script.install_own_snapshot();
    script.release_service();
    let value = script.ask(&get_of(LATE, 1, "early"));
    script.raft.expect(
        rule::SNAPSHOT_BECOMES_STATE,
        "get(\"early\") returns \"ab\", its value in the snapshot",
        value == "ab",
        format_args!(
            "S0 became leader before its service received a snapshot; now get(\"early\") returns {value:?}, not \"ab\""
        ),
    );
}

/// A client retries the last append covered by another server's snapshot.
///
/// A race phase follows: the server must stay safe if one of its threads is preempted at any point.
pub(super) fn sessions_arrive_with_snapshot(test: Graded) {
    test.with_service_script(3, super::LIMIT, |script| {
        receive_snapshot(script, check_deduplicates);
        retry_early(script);
        let story = "S0 started empty and received a snapshot, and append(\"early\", \"b\") was retried";
        check_early(script, rule::SESSIONS_IN_SNAPSHOT, story);
        script.enumerate_races();
    });
}

/// As leader, S0 executes two appends and takes a snapshot. It then restarts, possibly without a limit, and is
/// re-elected.
fn restart_from_snapshot(script: &mut ServiceScript, write: fn(&ServiceScript)) {
    let term = lead_with_snapshot(script, write);
    if script.raft.random().chance(0.5) {
        script.limit.set(None);
    }
    script.raft.restart();
    script.raft.elect_after(term);
}

/// S0 starts empty, receives a snapshot that covers two appends, and is elected. Returns its term.
fn receive_snapshot(script: &mut ServiceScript, write: fn(&ServiceScript)) -> Term {
    lead_with_snapshot(script, write);
    script.install_own_snapshot()
}

/// S0 is elected, executes `write` and two appends, and takes a snapshot that covers them. Returns its term.
fn lead_with_snapshot(script: &mut ServiceScript, write: fn(&ServiceScript)) -> Term {
    let mut term = script.raft.elect();
    write(script);
    script.ask(&append_of(EARLY, 1, "early", "a"));
    script.ask(&append_of(EARLY, 2, "early", "b"));
    if reads_last(script) {
        // A new leader has no read index, so this get goes through the log even after stage 3C.
        script.raft.restart();
        term = script.raft.elect_after(term);
        script.ask(&get_of(EARLY, 3, "early"));
    }
    script.make_snapshot(BUSY);
    term
}

/// The control for the tests of sessions. A service that repeats this duplicate has a bug of 3A, whatever its snapshots
/// contain.
fn check_deduplicates(script: &ServiceScript) {
    let append = append_of(CONTROL, 1, "control", "a");
    script.ask(&append);
    if reads_last(script) {
        script.ask(&append_of(CONTROL, 2, "later", "b"));
    }
    let late = script.send(&append);
    script.raft.wait_until(Duration::from_secs(2), Duration::from_millis(10), || late.is_over());
    let value = script.ask(&get_of(CONTROL, 2 + u64::from(reads_last(script)), "control"));
    script.raft.expect(
        rule::EXECUTED_ONCE,
        "get(\"control\") returns \"a\"",
        value == "a",
        format_args!("append(\"control\", \"a\") arrived twice; now get(\"control\") returns {value:?}"),
    );
}

/// True if the client's last operation before the snapshot is a get, which follows its appends.
fn reads_last(script: &ServiceScript) -> bool {
    script.raft.world().seed().is_multiple_of(2)
}

/// Sends a duplicate of the last append. If its client has moved on, the duplicate needs no particular reply.
fn retry_early(script: &ServiceScript) {
    let duplicate = append_of(EARLY, 2, "early", "b");
    if reads_last(script) {
        let late = script.send(&duplicate);
        script.raft.wait_until(Duration::from_secs(2), Duration::from_millis(10), || late.is_over());
    } else {
        script.ask(&duplicate);
    }
}

/// Checks that each append covered by the snapshot took effect exactly once. `story` describes subsequent events.
fn check_early(script: &ServiceScript, rule: Rule, story: &str) {
    let value = script.ask(&get_of(EARLY, 3 + u64::from(reads_last(script)), "early"));
    script.raft.expect(
        rule,
        "get(\"early\") returns \"ab\": the snapshot covers append(\"early\", \"a\") and append(\"early\", \"b\")",
        value == "ab",
        format_args!("{story}; now get(\"early\") returns {value:?}, not \"ab\""),
    );
}
