//! Stage 2D checkpoints about late arrivals: an older commit index, an older snapshot, or
//! entries for a slow service.
//!
//! S0 may start elections of its own, so the scripts use terms far above any it could have reached.

use std::time::Duration;

use harness::{NO_ENTRY, Rule, Script, append, entry_id, index_of, rule, snapshot};
use labraft::{ApplyMsg, EntryId, Index, InstallSnapshotArgs, Term};

/// The leader's term, far above any that S0 could have reached on its own.
const TERM: Term = 100;

/// The next leader's term.
const NEXT: Term = 200;

/// A slow service's delay: long enough for a message or two to arrive, but too short for an election.
const SLOW: Duration = Duration::from_millis(60);

/// A leader that sends nothing for this long is blocked by a stall: no heartbeat interval is nearly as long.
const SILENCED: Duration = Duration::from_secs(1);

/// The commit index is not visible, but a server whose commit index has decreased takes an old snapshot for a new
/// one. It then rolls back its service or, if it has a newer snapshot, its disk.
pub(super) fn commit_index_stays(script: &mut Script) {
    script.snapshot_at(7);
    script.replicate(1, append(TERM, 1, NO_ENTRY, &[TERM; 6], 6));
    script.wait_applied(6);
    // Any server that rolls back to an old snapshot fails here.
    script.install_snapshot(1, snapshot(TERM, 1, entry_id(2, TERM)));
    script.sleep(Duration::from_millis(20));
    check_ignores_snapshot(
        script,
        2,
        rule::SERVICE_NEVER_GOES_BACK,
        "S0, which has committed entry 6, ignores a snapshot up to entry 2",
    );
    let term = check_commit_index_stays(script, TERM, 6);
    let term = script.append_as_leader(1, append(term, 1, entry_id(6, TERM), &[TERM], 7)).term;
    wait_for(script, 7, "committed entry 7");
    script.wait_for_cut(7);
    let term = check_commit_index_stays(script, term, 7);
    script.append_as_leader(1, append(term, 1, entry_id(7, TERM), &[TERM], 8));
    wait_for(script, 8, "committed entry 8");
    check_not_back(script, rule::APPLIED_IN_ORDER, "S0's service receives entries 1 to 8 once each");
}

/// Sends every kind of AppendEntries that could lower S0's commit index, which is `committed`: in the current `term`
/// and in a higher one, each followed by an old snapshot. Returns the last term.
fn check_commit_index_stays(script: &Script, mut term: Term, committed: Index) -> Term {
    // The leader's log has twelve entries, all from `TERM`.
    let requests: [(EntryId, &[Term]); 4] = [
        (NO_ENTRY, &[TERM; 3]),
        (entry_id(2, TERM), &[]),
        (entry_id(committed, TERM), &[]),
        // S0 lacks this entry, and rejects the request.
        (entry_id(11, TERM), &[]),
    ];
    let old = committed - 1;
    for (previous, terms) in requests {
        for leader_commit in [0, 3, committed, 12] {
            for ahead in [0, 10] {
                let saved = script.disk().last_included.index;
                let args = append(term + ahead, 1, previous, terms, leader_commit);
                term = script.append_as_leader(1, args).term;
                script.install_snapshot(1, snapshot(term, 1, entry_id(old, TERM)));
                script.sleep(Duration::from_millis(20));
                let expected = format!(
                    "S0, which knows that entry {committed} is committed, ignores a snapshot up to entry {old} \
                     even after an AppendEntries that ends at entry {} and has leader_commit {leader_commit}",
                    previous.index + terms.len()
                );
                check_ignores_snapshot(script, old, rule::COMMIT_INDEX_NEVER_FALLS, &expected);
                let now = script.disk().last_included.index;
                script.expect(
                    rule::COMMIT_INDEX_NEVER_FALLS,
                    expected,
                    now >= saved,
                    format_args!("S0 replaced its snapshot up to entry {saved} with one up to entry {now}"),
                );
            }
        }
    }
    term
}

/// Checks the order of the service's messages. `rule` is violated only if they include the snapshot up to `old`.
fn check_ignores_snapshot(script: &Script, old: Index, rule: Rule, expected: &str) {
    if script
        .applied()
        .iter()
        .any(|message| matches!(message, ApplyMsg::Snapshot { index, .. } if *index == old))
    {
        check_not_back(script, rule, expected);
    }
    script.setup(|| {
        check_not_back(script, rule::APPLIED_IN_ORDER, "each message takes S0's service to a higher index")
    });
}

/// S0 has entry 1 of term 5. A stale leader keeps sending a snapshot that is ahead of that log, or one that is not.
pub(super) fn stale_snapshots_keep_timer(script: &mut Script) {
    script.deny_votes();
    let timeouts = script.watch_timeouts();
    for last in [entry_id(10, 5), entry_id(1, 5)] {
        script.lead(1);
        let what = "snapshots from a stale leader";
        script.check_keeps_timer(rule::OLD_LEADER_KEEPS_TIMER, &timeouts, what, |script, term| {
            script.install_snapshot(1, snapshot(term - 1, 1, last));
        });
    }
}

pub(super) fn newer_snapshot_stays(script: &mut Script) {
    script.slow_at(4, SLOW);
    script.snapshot_at(4);
    script.replicate(1, append(TERM, 1, NO_ENTRY, &[TERM; 6], 4));
    script.wait_applied(4);
    // The service is busy with its snapshot up to entry 4.
    let newer = snapshot(TERM, 1, entry_id(10, TERM));
    script.install_snapshot(1, newer.clone());
    let was_saved = script.disk_when_answered().last_included.index == 10;
    wait_for(script, 10, "the snapshot up to entry 10");
    script.sleep(SLOW * 2);
    let check = |late: &str| {
        let (disk, bytes) = (script.disk(), script.disk_snapshot());
        let last = disk.last_included;
        let is_kept = last == entry_id(10, TERM) && bytes == newer.snapshot;
        let seen = format!(
            "S0's disk has the snapshot {:?}, and its log begins at entry {}",
            String::from_utf8_lossy(&bytes),
            last.index + 1
        );
        // Only a snapshot that was saved can have been replaced.
        if !is_kept && (bytes.is_empty() || !was_saved) {
            let expected = "S0 saves the installed snapshot together with its index, 10";
            script.setup(|| script.expect_of_save(rule::SNAPSHOT_INSTALLED, expected, false, &seen));
        }
        script.expect_of_save(
            rule::NEWER_SNAPSHOT_STAYS,
            format_args!("S0 keeps its snapshot up to entry 10 after {late}"),
            is_kept,
            seen,
        );
    };
    check("its slow service makes a late call to `snapshot` with index 4");
    script.install_snapshot(1, snapshot(NEXT, 1, entry_id(8, TERM)));
    script.sleep(SLOW * 2);
    check("a delayed InstallSnapshot up to entry 8");
}

/// S0 has restarted with a snapshot up to entry 7. It knows of no later commit, but the entries in the snapshot are
/// guaranteed to be committed.
pub(super) fn check_old_snapshot_after_restart(script: &Script) {
    let before = script.disk_snapshot();
    let term = script.lead(1);
    script.install_snapshot(1, snapshot(term, 1, entry_id(5, 3)));
    script.sleep(Duration::from_millis(50));
    let covered = script.disk().last_included.index;
    let rule = rule::SERVICE_NEVER_GOES_BACK;
    let expected = "S0, restarted with a snapshot up to entry 7, ignores one up to entry 5";
    script.expect_of_save(
        rule,
        expected,
        covered == 7,
        format_args!("S0, which had a snapshot up to entry 7, now has one up to entry {covered}"),
    );
    script.expect_of_save(
        rule,
        expected,
        script.disk_snapshot() == before,
        "S0's snapshot still ends with entry 7, but its bytes have changed",
    );
    if let Some(older) = script.applied().iter().find(|message| index_of(message) < 7) {
        script.fail_on_applied(older, rule, expected, format_args!("S0's service received {older:?} again"));
    }
}

/// S0's log ends with `last`. Two snapshots arrive, the older one second, while its service is too busy to take either.
pub(super) fn older_snapshot_while_busy(script: &Script, last: EntryId) {
    let busy_at = last.index + 1;
    let older = entry_id(last.index + 10, TERM);
    let newer = entry_id(last.index + 12, TERM);
    let has_received = |index| script.applied().iter().any(|message| index_of(message) == index);
    script.slow_at(busy_at, SLOW);
    let term = script.append_as_leader(1, append(TERM, 1, last, &[TERM; 8], last.index + 8)).term;
    // Other checkpoints charge for entries and snapshots that never reach the service, or the disk.
    script.wait_for_service(Duration::from_millis(5), || has_received(busy_at));
    script.install_snapshot(1, snapshot(term, 1, newer));
    script.install_snapshot(1, snapshot(term, 1, older));
    script.wait_for_service(Duration::from_millis(5), || {
        has_received(older.index) || has_received(newer.index)
    });
    script.sleep(SLOW);
    let rule = rule::SERVICE_NEVER_GOES_BACK;
    let expected = format!(
        "S0, which has a snapshot up to entry {} for its busy service, ignores one up to entry {}",
        newer.index, older.index
    );
    script.expect_of_save(
        rule,
        &expected,
        script.disk().last_included != older && script.disk_snapshot() != snapshot(term, 1, older).snapshot,
        format_args!(
            "S0 acknowledged a snapshot up to entry {}, but then saved one up to entry {}",
            newer.index, older.index
        ),
    );
    let applied = script.applied();
    if let Some(message) = applied.last().filter(|message| index_of(message) == older.index) {
        let seen =
            format!("S0's service received the snapshot up to entry {}, not the newer one", older.index);
        script.fail_on_applied(message, rule, expected, seen);
    }
}

pub(super) fn snapshot_overtakes_entries(script: &mut Script) {
    script.slow_at(1, SLOW);
    script.replicate(1, append(TERM, 1, NO_ENTRY, &[TERM; 8], 8));
    script.wait_applied(1);
    // Entry 1 keeps the service busy, and entries 2 to 8 are committed.
    if script.world().seed().is_multiple_of(2) {
        // A snapshot that the service has yet to receive must not make S0 drop a newer one.
        script.install_snapshot(1, snapshot(TERM, 1, entry_id(10, TERM)));
    }
    script.install_snapshot(1, snapshot(TERM, 1, entry_id(12, TERM)));
    wait_for(script, 12, "the snapshot up to entry 12");
    script.append_entries(1, append(NEXT, 1, entry_id(12, TERM), &[NEXT], 13));
    wait_for(script, 13, "committed entry 13");
    check_not_back(
        script,
        rule::SNAPSHOT_IN_ORDER,
        "S0's slow service receives the queued entries before the snapshot up to entry 12, or not at all",
    );
}

/// Elects S0, and checks that neither `stale` nor the stalled handlers of earlier copies of it depose S0.
pub(super) fn check_leader_ignores(script: &mut Script, stale: &InstallSnapshotArgs) {
    let (term, stalled) = (script.elect_after(stale.term), script.stalled_time());
    let mut active = vec![script.now()];
    script.install_snapshot(1, stale.clone());
    let mut deposed_at = None;
    script.wait_for_stalls(|| {
        if deposed_at.is_none() && script.get_state() != (term, true) {
            deposed_at = Some(script.now());
        }
    });
    let (now, is_leader) = script.get_state();
    if let Some(deposed_at) = deposed_at.filter(|_| script.stalled_time() > stalled) {
        // A leader that a stall has silenced may step down, because it has not heard from a majority.
        let sent = script.arrived().into_iter().filter(|arrived| arrived.request.term() == term);
        active.extend(sent.map(|arrived| arrived.at).filter(|&at| at < deposed_at).chain([deposed_at]));
        if active.windows(2).any(|pair| pair[1].saturating_sub(pair[0]) >= SILENCED) {
            let later = script.lead(2);
            return check_leader_ignores(script, &InstallSnapshotArgs { term: later, ..stale.clone() });
        }
    }
    script.expect(
        rule::OLD_TERMS_SNAPSHOT_REJECTED,
        format_args!(
            "S0 remains leader in term {term} after receiving a snapshot sent in term {}",
            stale.term
        ),
        (now, is_leader) == (term, true),
        format_args!("S0 is in term {now} and {}", if is_leader { "is leader" } else { "is not leader" }),
    );
}

/// Waits until the service has received `index`.
fn wait_for(script: &Script, index: usize, what: &str) {
    let receives = script.wait_for_service(Duration::from_millis(5), || {
        script.applied().iter().any(|message| index_of(message) == index)
    });
    script.expect(
        rule::COMMITTED_OR_COVERED_IS_APPLIED,
        format_args!("S0's service receives {what}"),
        receives,
        format_args!("S0's service has not received {what}; it has received {}", told(&script.applied())),
    );
}

/// Checks that each message picks up where the previous one left off.
pub(super) fn check_not_back(script: &Script, rule: Rule, expected: &str) {
    let applied = script.applied();
    let mut last = 0;
    for message in &applied {
        let index = index_of(message);
        let goes_on = match message {
            ApplyMsg::Command { .. } => index == last + 1,
            ApplyMsg::Snapshot { .. } => index > last,
        };
        if !goes_on {
            script.fail_on_applied(
                message,
                rule,
                expected,
                format_args!(
                    "S0's service received {} after entry {last}; the full sequence was: {}",
                    told(std::slice::from_ref(message)),
                    told(&applied)
                ),
            );
        }
        last = index;
    }
}

/// A short description of the messages.
fn told(messages: &[ApplyMsg]) -> String {
    let word = |message: &ApplyMsg| match message {
        ApplyMsg::Command { index, .. } => format!("entry {index}"),
        ApplyMsg::Snapshot { index, .. } => format!("a snapshot up to entry {index}"),
    };
    match messages {
        [] => "nothing".into(),
        some => some.iter().map(word).collect::<Vec<_>>().join(", "),
    }
}
