//! The rules of stage 2D, one checkpoint each, in the order in which students encounter them.
//!
//! S0 is the student's server, and the harness simulates the others: see `Script`. Comments write a log as
//! the terms of its entries: in [1, 1, 2], entry 3 has term 2.

mod hints;
mod late;
mod stale_replies;
mod terms;
mod transfers;

use std::time::Duration;

use harness::{
    AGREED_WITHIN, Arrived, FollowerLog, Graded, HeardOften, NO_ENTRY, RaftRequest, Rule, SCRIPT_POLL,
    SavedState, Script, append, command, entry_id, heartbeat, index_of, rule, snapshot, terms_of,
    vote_request_with,
};
use labgrading::Class;
use labraft::{ApplyMsg, EntryId, InstallSnapshotArgs, Term};
use labrpc::{Leg, Moment, Request};

/// The expected behaviour, the preceding entry, the entries' terms, and whether the server must accept the entries.
type Row = (&'static str, EntryId, &'static [Term], bool);

/// The service's snapshot replaces the entries that it covers, including on disk.
///
/// After a restart, the service receives the entries that follow it.
pub(super) fn snapshot_cuts_log(test: Graded) {
    test.with_script(3, |script| {
        take_snapshot(script);
        let disk = script.disk();
        script.expect(
            rule::LOG_IS_CUT.with_class(Class::Safety),
            "S0's disk has a snapshot up to entry 3 of term 2, and entries 4 and 5 of term 2",
            disk.last_included == entry_id(3, 2) && terms_of(&script.disk()) == [2, 2],
            format_args!("S0's disk has {disk:?}"),
        );
        script.restart();
        script.append_as_leader(1, append(3, 1, entry_id(5, 2), &[], 5));
        let first = &script.wait_applied(1)[0];
        script.expect(
            rule::APPLIED_AFTER_SNAPSHOT,
            "S0's service receives entry 4 first, because its snapshot covers entries up to 3",
            matches!(first, ApplyMsg::Snapshot { index: 3, .. }) || index_of(first) == 4,
            format_args!("after a restart, S0's service first received {first:?}"),
        );
    });
}

/// Compaction does not affect how the log behaves: indexes stay the same, including those in conflict hints.
pub(super) fn indexes_after_cut(test: Graded) {
    test.with_script(3, |script| {
        take_snapshot(script);
        let rows: [Row; 5] = [
            ("S0 accepts the request, because its last entry is 5 of term 2", entry_id(5, 2), &[3], true),
            // S0 may truncate its log at this mismatch, so the next request resends entry 6.
            ("S0 rejects the request, because its entry 6 has term 3", entry_id(6, 2), &[], false),
            (
                "S0 accepts the request, because its snapshot ends with entry 3 of term 2",
                entry_id(3, 2),
                &[2, 2, 3],
                true,
            ),
            ("S0 rejects the request, because it has no entry 9", entry_id(9, 3), &[], false),
            ("S0 accepts the request, because its last entry is now 6 of term 3", entry_id(6, 3), &[3], true),
        ];
        for (why, previous, terms, accepted) in rows {
            let reply = script.append_entries(1, append(5, 1, previous, terms, 0));
            let did = if reply.success { "accepted" } else { "rejected" };
            script.expect(
                rule::CONSISTENCY_CHECK,
                why,
                reply.success == accepted,
                format_args!(
                    "S0, whose snapshot covers entries up to 3, {did} AppendEntries after entry {} of term \
                     {}",
                    previous.index, previous.term
                ),
            );
        }
        check_last(script, rule::INDEXES_AFTER_CUT, entry_id(7, 3));
        hints::check_after_compaction(script);
    });
}

/// Delayed duplicates of entries covered by the snapshot count as matching and leave the log unchanged.
pub(super) fn entries_under_snapshot(test: Graded) {
    test.with_script(3, |script| {
        take_snapshot(script);
        let reply = script.append_entries(1, append(5, 1, entry_id(1, 1), &[1, 2, 2, 2, 4], 0));
        if reply.success {
            let terms = terms_of(&script.disk());
            script.expect(
                rule::OWN_INDEXES,
                "after its snapshot up to entry 3, S0 has entries 4 and 5 of term 2 and entry 6 of term 4",
                terms == [2, 2, 4],
                format_args!("after its snapshot up to entry 3, S0 has entries with terms {terms:?}"),
            );
        }
        script.append_entries(1, append(5, 1, NO_ENTRY, &[1], 0));
        let terms = terms_of(&script.disk());
        // A server that has rejected the first request lacks entry 6.
        let expected = if reply.success { vec![2, 2, 4] } else { vec![2, 2] };
        script.expect(
            if terms.len() > expected.len() { rule::OWN_INDEXES } else { rule::STORED_IS_KEPT },
            format_args!("after its snapshot, S0 still has entries with terms {expected:?}"),
            terms == expected,
            format_args!("after its snapshot, S0 has entries with terms {terms:?}"),
        );
    });
}

/// A snapshot that is ahead of the server's state is delivered to its service and persisted.
pub(super) fn snapshot_is_installed(test: Graded) {
    test.with_script(3, |script| {
        script.replicate(1, append(2, 1, NO_ENTRY, &[1, 1], 1));
        script.wait_applied(1);
        let sent = snapshot(3, 1, entry_id(10, 2));
        script.install_snapshot(1, sent.clone());
        // Only in this test does the leader send no heartbeats after its snapshot.
        let is_delivered = script.wait_until(AGREED_WITHIN, SCRIPT_POLL, || script.applied().len() > 1);
        if !is_delivered && script.disk().last_included.index == 10 {
            script.fail(
                rule::SNAPSHOT_DELIVERED_AT_ONCE,
                "S0's service receives the snapshot, even if no other message arrives",
                "S0 saved the snapshot up to entry 10, but has not sent it to `apply`",
            );
        }
        match script.wait_applied(2).last().expect("there are two") {
            ApplyMsg::Snapshot { index: 10, term, snapshot } if *snapshot == sent.snapshot => script.expect(
                rule::DELIVERED_SNAPSHOT_TERM,
                "S0's service receives the snapshot with term 2, the term of entry 10",
                *term == 2,
                format_args!("S0 delivered a snapshot up to entry 10 with term {term} instead of 2"),
            ),
            other => script.fail_on_applied(
                other,
                rule::SNAPSHOT_INSTALLED,
                "S0's service receives the snapshot up to entry 10",
                format_args!("S0's service received {other:?}, which is not the leader's snapshot"),
            ),
        }
        let disk = script.disk();
        script.expect(
            rule::SNAPSHOT_INSTALLED,
            "S0's disk has the snapshot up to entry 10 of term 2, and an empty log",
            disk.last_included == entry_id(10, 2) && disk.log.is_empty(),
            format_args!("S0's disk has {disk:?}"),
        );
        let (term, _) = script.get_state();
        script.expect(
            rule::TERM_NEVER_FALLS,
            "S0 is in term 3, the leader's term, although the snapshot ends with an entry of term 2",
            term >= 3,
            format_args!("S0 installed a snapshot from the leader of term 3, and is now in term {term}"),
        );
        // The log continues after the snapshot.
        script.expect(
            rule::SNAPSHOT_INSTALLED,
            "S0 accepts entry 11, which follows the snapshot's last entry, 10 of term 2",
            script.append_entries(1, append(3, 1, entry_id(10, 2), &[3], 11)).success,
            "S0 rejected entry 11",
        );
        script.wait_applied(3);
    });
}

/// A snapshot that covers only entries the server has already applied, or has in a newer snapshot, has no effect.
pub(super) fn old_snapshot_ignored(test: Graded) {
    test.with_script(3, |script| {
        script.snapshot_at(7);
        script.replicate(1, append(3, 1, NO_ENTRY, &[3; 6], 5));
        script.wait_applied(5);
        script.install_snapshot(1, snapshot(3, 1, entry_id(2, 3)));
        script.sleep(Duration::from_millis(200));
        // A server with short timeouts may have started an election in the meantime.
        let term = script.lead(1);
        script.append_entries(1, append(term, 1, entry_id(6, 3), &[term], 7));
        let applied = script.wait_applied(7);
        let expected = "S0's service receives entries 1 to 7, in order";
        late::check_not_back(script, rule::SERVICE_NEVER_GOES_BACK, expected);
        let indexes: Vec<usize> = applied.iter().map(index_of).collect();
        script.expect(
            rule::SERVICE_NEVER_GOES_BACK,
            expected,
            indexes == [1, 2, 3, 4, 5, 6, 7],
            format_args!("S0's service received {indexes:?} instead of entries 1 to 7"),
        );
        script.wait_for_cut(7);
        script.restart();
        late::check_old_snapshot_after_restart(script);
        late::older_snapshot_while_busy(script, entry_id(7, term));
    });
}

/// Like AppendEntries, snapshots from the current leader reset the election timer, even if they contain nothing new.
pub(super) fn snapshots_hold_off(test: Graded) {
    test.with_script(3, |script| {
        script.check_holds_off(
            rule::SNAPSHOT_HOLDS_OFF,
            &HeardOften {
                happens: "its leader sends its snapshot",
                meanwhile: ", while its leader was sending it a snapshot",
            },
            |script, term| {
                script.install_snapshot(1, snapshot(term, 1, entry_id(4, term)));
            },
        );
    });
}

/// A delayed snapshot covers only a prefix of the log. The server has acknowledged the entries after that prefix, so
/// it must keep them.
pub(super) fn snapshot_keeps_suffix(test: Graded) {
    test.with_script(3, |script| {
        // S0 has acknowledged entries 1 to 6, but knows only the first to be committed.
        script.replicate(1, append(3, 1, NO_ENTRY, &[3; 6], 1));
        script.wait_applied(1);
        let (covered, suffix) = match script.world().seed() % 3 {
            1 => (4, "entries 5 and 6"),
            2 => (5, "entry 6"),
            _ => (2, "entries 3 to 6"),
        };
        script.install_snapshot(1, snapshot(3, 1, entry_id(covered, 3)));
        script.sleep(Duration::from_millis(50));
        let disk = script.disk();
        let last = disk.last_included.index + disk.log.len();
        script.expect_of_save(
            rule::SUFFIX_STAYS,
            format_args!("S0 keeps {suffix}, which it has acknowledged, on disk"),
            last == 6,
            format_args!("S0's disk has {disk:?}"),
        );
        check_last_installed(script, rule::SUFFIX_STAYS, &disk, entry_id(6, 3));
    });
}

/// A snapshot that conflicts with the log replaces the whole log, including the entries after the snapshot.
pub(super) fn snapshot_replaces_log(test: Graded) {
    test.with_script(3, |script| {
        // S0's entries come from a term that is either lower or higher than the term of the snapshot's last entry.
        let old = *script.random().pick(&[1, 3]).expect("there are two");
        script.replicate(1, append(old, 1, NO_ENTRY, &[old; 6], 0));
        script.install_snapshot(2, snapshot(4, 2, entry_id(4, 2)));
        script.wait_applied(1);
        let disk = script.disk();
        let kept = terms_of(&disk);
        script.expect(
            rule::CONFLICTING_LOG_REPLACED,
            format_args!(
                "S0 discards its whole log, because its entry 4 has term {old} and the snapshot's entry 4 has term 2"
            ),
            kept.is_empty(),
            format_args!(
                "after the snapshot, S0's disk still has its old entries with terms {kept:?}, which the \
                 leader may not have"
            ),
        );
        check_last_installed(script, rule::CONFLICTING_LOG_REPLACED, &disk, entry_id(4, 2));
    });
}

/// An AppendEntries carries a lower commit index, or ends before the server's. The server keeps its own commit index,
/// so an old snapshot still has no effect.
pub(super) fn commit_index_stays(test: Graded) {
    test.with_script(3, late::commit_index_stays);
}

/// The server installs a snapshot while its service is taking an older one, and the service then calls `snapshot`.
pub(super) fn newer_snapshot_stays(test: Graded) {
    test.with_script(3, late::newer_snapshot_stays);
}

/// The server installs a snapshot while entries are queued for a slow service.
pub(super) fn snapshot_overtakes_entries(test: Graded) {
    test.with_script(3, late::snapshot_overtakes_entries);
}

/// A leader that has discarded the entries a follower needs sends its snapshot, followed by the remaining entries.
/// It steps down if an InstallSnapshot request or reply has a higher term.
///
/// It resends a snapshot that is lost, and a reply acknowledges only the snapshot that was sent. A stale reply leaves no
/// follower behind.
pub(super) fn leader_sends_snapshot(test: Graded) {
    test.with_script(3, |script| {
        // As a follower, S0 receives either the covered entries or the snapshot. None of its own messages has them.
        let bytes = if script.world().seed() % 4 < 2 {
            script.snapshot_at(4);
            script.replicate(2, append(2, 2, NO_ENTRY, &[2; 6], 6));
            script.wait_applied(6);
            "everything up to 4"
        } else {
            script.install_snapshot(2, snapshot(2, 2, entry_id(4, 2)));
            script.wait_applied(1);
            script.replicate(2, append(2, 2, entry_id(4, 2), &[2; 2], 6));
            script.wait_applied(3);
            "state at 4"
        };
        script.wait_for_cut(4);
        script.answer_appends_truthfully(&[FollowerLog::with_hints(&[]), FollowerLog::with_hints(&[2; 6])]);
        script.check_previous_entries(&[2; 6]);
        let term = script.elect_after(2);
        check_snapshot_sent(script, bytes, term);
        let goes_on =
            |request: &RaftRequest| matches!(request, RaftRequest::Append(args) if args.prev_log_index >= 4);
        let sent = script
            .next_request(Duration::from_secs(2), |arrived| arrived.peer == 1 && goes_on(&arrived.request));
        script.expect(
            rule::SENT_AFTER_SNAPSHOT,
            "S0 sends S1 an AppendEntries that continues after entry 4",
            sent.is_some(),
            "S0 sent S1 the snapshot, but no AppendEntries that continues after it",
        );
        terms::higher_terms(script);
        transfers::lost_and_overtaken(script);
        script.check_recovery_beside_dead_follower(InstallSnapshotArgs::KIND, rule::SNAPSHOT_SENT);
        stale_replies::rejection_after_repair(script);
        stale_replies::snapshot_of_earlier_term(script);
    });
}

/// The snapshot survives a restart: the service receives only the entries after it, and a follower receives
/// the same bytes.
pub(super) fn snapshot_survives(test: Graded) {
    test.with_script(3, |script| {
        let term = lead_with_snapshot(script);
        script.restart();
        // The scripted peers take no snapshots, so S1 needs S0's snapshot.
        script
            .answer_appends_truthfully(&[FollowerLog::with_hints(&[]), FollowerLog::with_hints(&[term; 6])]);
        script.forget();
        let next = script.elect_after(term);
        check_snapshot_sent(script, "everything up to 4", next);
        script.start_as_leader(&command("after"));
        let applied = script.wait_applied(1);
        let first = &applied[0];
        script.expect(
            rule::APPLIED_AFTER_SNAPSHOT,
            "S0's service receives entry 5 first, because its snapshot covers entries up to 4",
            matches!(first, ApplyMsg::Snapshot { index: 4, .. }) || index_of(first) == 5,
            format_args!("S0's service first received {first:?}"),
        );
    });
}

/// A server crashes while installing a snapshot, after any one of its saves. The log and the snapshot on its disk
/// remain consistent, and the server recovers from them.
pub(super) fn crash_in_install(test: Graded) {
    test.with_script(3, |script| {
        script.replicate(1, append(3, 1, NO_ENTRY, &[3; 4], 2));
        script.wait_applied(2);
        let nth = 1 + script.random().below(2) as u32;
        script.crash_at(Moment::AfterSave, nth);
        let sent = snapshot(3, 1, entry_id(8, 3));
        script.try_ask(1, sent.clone());
        script.restart();
        let (disk, snapshot) = (script.disk(), script.disk_snapshot());
        let covered = if snapshot == sent.snapshot { 8 } else { 0 };
        let cut = disk.last_included.index;
        script.expect_of_save(
            rule::NO_HOLE,
            "S0 saves the compacted log and the snapshot in one `save_with_snapshot`",
            cut <= covered,
            format_args!(
                "S0 saved a log that begins at entry {}, but has not saved the leader's snapshot",
                cut + 1
            ),
        );
        let term = script.lead(1);
        script.install_snapshot(1, InstallSnapshotArgs { term, ..sent });
        script.append_entries(1, append(term, 1, entry_id(8, 3), &[3], 9));
        let goes_on = script.wait_until(Duration::from_secs(2), Duration::from_millis(10), || {
            script.applied().iter().any(|message| index_of(message) == 9)
        });
        script.expect(
            rule::SNAPSHOT_INSTALLED.with_class(Class::Liveness),
            "after the crash, S0's service receives entry 9",
            goes_on,
            format_args!("S0's service has not received entry 9, only {:?}", script.applied()),
        );
        terms::term_is_saved(script);
    });
}

/// A server ignores a snapshot from a stale leader, and does not reset its election timer for it.
pub(super) fn old_leaders_snapshot(test: Graded) {
    test.with_script(3, |script| {
        script.replicate(1, append(5, 1, NO_ENTRY, &[5], 0));
        let reply = script.install_snapshot(2, snapshot(4, 2, entry_id(10, 4)));
        script.expect(
            rule::OLD_TERMS_SNAPSHOT_REJECTED,
            "S0 replies with its own term, 5, so that the stale leader steps down",
            reply.term >= 5,
            format_args!("S0, in term 5, replied with term {} to a snapshot sent in term 4", reply.term),
        );
        script.sleep(Duration::from_millis(100));
        if let Some(message) = script.applied().first() {
            let rule = rule::OLD_TERMS_SNAPSHOT_REJECTED;
            script.reject_last_reply(rule);
            script.fail(
                rule,
                "S0, in term 5, ignores a snapshot sent in term 4",
                format_args!("S0's service received {message:?}"),
            );
        }
        script.append_entries(1, heartbeat(5, 1));
        // A snapshot from term 5 arrives late: S0 is leader in a higher term, or becomes leader while handling it.
        script.stall_over(Leg::Request, "InstallSnapshot", Duration::from_millis(1_500), || {
            for _ in 0..4 {
                script.send(1, snapshot(5, 1, entry_id(1, 5)));
            }
            script.sleep(Duration::from_millis(5));
        });
        late::check_leader_ignores(script, &snapshot(5, 1, entry_id(1, 5)));
        late::stale_snapshots_keep_timer(script);
    });
}

/// S0 receives entries [1, 1, 2, 2, 2], all committed, and its service takes a snapshot up to entry 3.
fn take_snapshot(script: &Script) {
    script.snapshot_at(3);
    script.replicate(1, append(2, 1, NO_ENTRY, &[1, 1, 2, 2, 2], 5));
    script.wait_applied(5);
    script.wait_for_cut(3);
}

/// Makes S0 leader, with six entries and a snapshot up to entry 4; S1, which was unreachable, has an empty log.
/// Returns S0's term.
fn lead_with_snapshot(script: &mut Script) -> Term {
    script.snapshot_at(4);
    script.answer_appends_truthfully(&[FollowerLog::with_hints(&[]), FollowerLog::with_hints(&[])]);
    script.lose_requests_to(1);
    script.grant_votes();
    let term = script.elect();
    for index in 1..=6 {
        script.start_as_leader(&command(&format!("c{index}")));
    }
    script.wait_applied(6);
    script.wait_for_cut(4);
    script.forget();
    script.end_rules();
    term
}

/// Waits until S1 receives the snapshot up to entry 4, and checks it.
fn check_snapshot_sent(script: &mut Script, bytes: &str, term: Term) {
    let at_1 = |arrived: &Arrived| arrived.peer == 1 && matches!(&arrived.request, RaftRequest::Snapshot(_));
    let Some(Arrived { request: RaftRequest::Snapshot(args), .. }) =
        script.next_request(Duration::from_secs(3), at_1)
    else {
        script.fail(
            rule::SNAPSHOT_SENT,
            "S0 sends InstallSnapshot to S1, whose log is empty",
            "S0 has a snapshot up to entry 4, but did not send it to S1",
        );
    };
    let is_whole = &*args.snapshot == bytes.as_bytes();
    script.expect_of_last_request(
        rule::SNAPSHOT_SENT_WHOLE,
        format_args!("S0 sends the service's snapshot up to entry 4, in term {term}"),
        is_whole && args.last_included_index == 4 && args.last_included_term != 0 && args.term == term,
        format_args!("S0 sent {args:?}; data matches the service's snapshot: {is_whole}"),
    );
}

/// Checks that S0's last entry is `last`, as `rule` requires. Requests S0's vote twice, first with a log that is
/// one entry too short and then with a log that is long enough. The replies reveal S0's last entry (Raft 5.4.1).
fn check_last(script: &Script, rule: Rule, last: EntryId) {
    let EntryId { index, term } = last;
    let rows = [
        (100, index - 1, false, "voted for", "ended there or earlier"),
        (200, index, true, "denied its vote to", "were longer or ended in a higher term"),
    ];
    for (asked_in, theirs, is_due, did, as_if) in rows {
        let reply = script.request_vote(2, vote_request_with(asked_in, 2, entry_id(theirs, term)));
        if reply.vote_granted != is_due {
            let does = if is_due { "grants" } else { "denies" };
            script.fail(
                rule,
                format_args!("S0 {does} its vote, because its last entry is {index} of term {term}"),
                format_args!(
                    "S0 {did} a candidate whose log ends with entry {theirs} of term {term}, as if its own log {as_if}"
                ),
            );
        }
    }
}

/// Like [`check_last`], after InstallSnapshot. If the log on S0's `disk` is right, a wrong vote breaks only the voting rule.
fn check_last_installed(script: &Script, rule: Rule, disk: &SavedState, last: EntryId) {
    let saved = match disk.log.last() {
        Some(entry) => entry_id(disk.last_included.index + disk.log.len(), entry.term),
        None => disk.last_included,
    };
    check_last(script, if saved == last { rule::UP_TO_DATE_VOTE } else { rule }, last);
}
