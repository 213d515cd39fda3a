//! The rules of stage 2B, one checkpoint each, in the order in which students encounter them.
//!
//! S0 is the student's server, and the harness simulates the others: see `Script`. Comments write a log as
//! the terms of its entries: in [1, 1, 2], entry 3 has term 2.

mod acknowledgements;
mod candidates;
mod commits;
mod denied_votes;
mod extremes;
mod overlaps;
mod refusals;

use std::time::Duration;

use harness::{
    AGREED_WITHIN, FollowerLog, Graded, HeardOften, NO_ENTRY, POLL_INTERVAL, RaftRequest, Script, append,
    command, entry_id, rule, vote_request_with,
};
use labraft::{AppendEntriesArgs, AppendEntriesReply, ApplyMsg, EntryId, Term};
use labrpc::Request;

/// The expected behaviour, the preceding entry, the entries' terms, and whether the server must accept the entries.
type Row = (&'static str, EntryId, &'static [Term], bool);

/// `start` accepts a command only on a leader.
pub(super) fn start_appends(test: Graded) {
    test.with_script(3, |script| {
        if let Some(started) = script.start(&command("early")) {
            script.fail(
                rule::ONLY_LEADER_STARTS,
                "S0's `start` rejects the command, because S0 has not been elected",
                format_args!("S0's `start` returned index {} in term {}", started.index, started.term),
            );
        }
        let term = script.elect();
        for index in 1..=3 {
            // Submitting the same command three times creates three entries.
            let started = script.start_as_leader(&command("c"));
            script.expect(
                rule::START_TELLS_PLACE,
                format_args!("S0's `start` returns index {index} in term {term}"),
                (started.index, started.term) == (index, term),
                format_args!("S0's `start` returned index {} in term {}", started.index, started.term),
            );
        }
    });
}

/// The leader sends each entry together with the preceding entry's index and term, and applies the entry once it is
/// committed.
pub(super) fn sends_entries(test: Graded) {
    test.with_script(3, |script| {
        script.answer_appends_truthfully(&[FollowerLog::default(), FollowerLog::default()]);
        script.check_previous_entries(&[]);
        let term = script.elect();
        for index in 1..=3 {
            let text = format!("c{index}");
            script.start_as_leader(&command(&text));
            let applied = script.wait_applied(index);
            let expected = ApplyMsg::Command { index, command: command(&text) };
            script.expect(
                rule::APPLIED_IN_ORDER,
                format_args!("S0 applies {expected:?}"),
                applied[index - 1] == expected,
                format_args!("S0 applied {:?}", applied[index - 1]),
            );
        }
        for arrived in script.arrived() {
            let RaftRequest::Append(args) = &arrived.request else { continue };
            let follows_soundly = args.prev_log_index > 0 || args.prev_log_term == 0;
            script.expect_of_request(
                &arrived,
                rule::APPEND_NAMES_PREVIOUS,
                format_args!("S0 sends term {term}, leader_id 0, and prev 0@0 before the first entry"),
                args.term == term && args.leader_id == 0 && follows_soundly,
                format_args!("S0 sent {args:?}"),
            );
        }
    });
}

/// Table-driven AppendEntries requests, which the server accepts or rejects depending on whether its log matches.
pub(super) fn append_table(test: Graded) {
    test.with_script(3, |script| {
        let rows: [Row; 12] = [
            ("S0 accepts the first entries of the log, which have no predecessor", NO_ENTRY, &[1, 1], true),
            ("S0 accepts entries that follow its last one", entry_id(2, 1), &[1], true),
            ("S0 accepts entries that it already has", NO_ENTRY, &[1, 1, 1], true),
            ("S0 rejects the entry, because its log ends at entry 3", entry_id(4, 1), &[1], false),
            ("S0 rejects the heartbeat, because its log ends at entry 3", entry_id(4, 1), &[], false),
            ("S0 rejects the entry, because it lacks entries 4 and 5", entry_id(5, 1), &[1], false),
            ("S0 rejects the heartbeat, because it lacks entries 4 and 5", entry_id(5, 1), &[], false),
            ("S0 rejects the entry, because its entry 3 has term 1", entry_id(3, 2), &[3], false),
            // S0 may truncate its log at a mismatch, so the entry is resent after each one.
            ("S0 accepts entry 3 again", entry_id(2, 1), &[1], true),
            ("S0 rejects the heartbeat, because its entry 3 has term 1", entry_id(3, 2), &[], false),
            ("S0 accepts entry 3 again", entry_id(2, 1), &[1], true),
            ("S0 accepts the entry, because its entry 3 has term 1", entry_id(3, 1), &[3], true),
        ];
        for (why, previous, terms, accepted) in rows {
            let reply = script.append_entries(1, append(5, 1, previous, terms, 0));
            let did = if reply.success { "accepted" } else { "rejected" };
            let what = match terms {
                [] => "a heartbeat".into(),
                terms => format!("entries with terms {terms:?}"),
            };
            let place = match previous {
                NO_ENTRY => "at the beginning of the log".into(),
                EntryId { index, term } => format!("after entry {index} of term {term}"),
            };
            script.expect(
                rule::CONSISTENCY_CHECK,
                why,
                reply.success == accepted,
                format_args!("S0 {did} {what} {place}"),
            );
        }
        extremes::long_request(script);
    });
}

/// An AppendEntries that arrives after a newer, longer one removes no entries, even if it has some of an earlier term.
pub(super) fn old_append_after_newer(test: Graded) {
    test.with_script(3, |script| {
        append_accepted(script, append(5, 1, NO_ENTRY, &[4, 5, 5, 5], 0), "entries 1 to 4");
        append_accepted(script, append(5, 1, NO_ENTRY, &[4, 5], 0), "the older message with entries 1 and 2");
        append_accepted(script, append(5, 1, entry_id(1, 4), &[], 0), "an old heartbeat after entry 1");
        let causes = [
            (entry_id(2, 5), "entries 3 and 4 are gone after an older message and an old heartbeat"),
            (entry_id(1, 4), "entries 2 to 4 are gone after an older message and an old heartbeat"),
            (entry_id(6, 5), "the log has grown by two entries after an older message with entries 1 and 2"),
        ];
        candidates::check_last(script, entry_id(1, 4), entry_id(4, 5), &causes);
        overlaps::later_leaders_overtake(script);
    });
}

/// The server deletes a conflicting entry and all that follow it.
pub(super) fn conflict_cuts_tail(test: Graded) {
    test.with_script(3, |script| {
        append_accepted(script, append(3, 1, NO_ENTRY, &[1, 1, 1, 1], 0), "entries 1 to 4");
        let mut args = append(4, 2, entry_id(1, 1), &[2], 0);
        if script.random().chance(0.5) {
            // A client that received no reply has resubmitted the same command to the new leader.
            args.entries[0].command = command("2@1");
        }
        let reply = script.append_entries(2, args);
        script.expect(
            rule::CONFLICT_REPLACED,
            "S0 replaces its entry 2 of term 1 with the leader's entry 2 of term 2",
            reply.success,
            "S0 rejected the leader's entry",
        );
        let causes = [
            (entry_id(4, 1), "S0 kept entries 3 and 4, which followed the conflicting entry"),
            (entry_id(2, 1), "S0 kept entry 2 of term 1 and deleted only the entries after it"),
            (entry_id(1, 1), "S0 deleted entry 2 of term 1, but did not store entry 2 of term 2"),
            (entry_id(5, 2), "S0 appended the leader's entry 2 after the entries that conflict with it"),
        ];
        candidates::check_last(script, entry_id(1, 1), entry_id(2, 2), &causes);
    });
}

/// The server votes only for candidates whose log is at least as up to date as its own, [1, 1, 2]. The term of the
/// last entry is compared first, then the length.
pub(super) fn vote_restriction(test: Graded) {
    test.with_script(3, |script| {
        let rows = [
            (entry_id(1, 2), false, "a candidate with a single entry, of term 2"),
            (entry_id(9, 1), false, "a candidate with a longer log whose last entry has a lower term"),
            (entry_id(2, 2), false, "a candidate with a shorter log whose last entry has the same term"),
            (NO_ENTRY, false, "a candidate with an empty log"),
            (entry_id(3, 2), true, "a candidate with an identical log"),
            (entry_id(4, 2), true, "a candidate with a longer log whose last entry has the same term"),
            (entry_id(1, 3), true, "a candidate with a shorter log whose last entry has a higher term"),
        ];
        candidates::store_three_entries(script);
        let mut term = script.get_state().0.max(10);
        for (last, granted, what) in rows {
            term += 10;
            let reply = script.request_vote(2, vote_request_with(term, 2, last));
            let does = if granted { "votes for" } else { "denies its vote to" };
            let did = if reply.vote_granted { "voted for" } else { "denied its vote to" };
            script.expect(
                rule::UP_TO_DATE_VOTE,
                format_args!("S0 {does} {what}"),
                reply.vote_granted == granted,
                format_args!(
                    "S0, which had accepted entries with terms [1, 1, 2], {did} {what}: the candidate's log \
                     ends with {last}"
                ),
            );
        }
        // S0's own vote requests must carry the information that other servers need to apply the same rule.
        candidates::check_names_last(script, term, entry_id(3, 2));
        overlaps::entries_overtake_votes(script);
    });
}

/// Three of five servers can commit an entry; two cannot.
pub(super) fn commits_by_majority(test: Graded) {
    test.with_script(5, commits::commits_by_majority);
}

/// A follower's service receives the entries that the leader has committed, in log order, even if it pauses.
pub(super) fn applies_in_order(test: Graded) {
    test.with_script(3, |script| {
        commits::applies_in_order(script);
        commits::service_pauses(script);
    });
}

/// A follower applies the entries that its leader has committed, but only those known to match the leader's log. It
/// does not apply entries left over from a previous leader.
pub(super) fn commits_with_leader(test: Graded) {
    test.with_script(3, commits::commits_with_leader);
}

/// Heartbeats carry the commit index to followers, even if no new command arrives. That index never decreases.
pub(super) fn commit_travels(test: Graded) {
    test.with_script(3, |script| {
        commits::commit_travels(script);
        commits::commit_index_stays(script);
    });
}

/// A leader resends lost entries without waiting for another command.
pub(super) fn resends(test: Graded) {
    test.with_script(3, |script| {
        script.answer_appends_truthfully(&[FollowerLog::default(), FollowerLog::default()]);
        script.elect();
        script.lose_requests();
        script.start_as_leader(&command("a"));
        script.sleep(Duration::from_millis(20));
        script.end_rules();
        script.wait_applied(1);
    });
}

/// A leader finds where a follower's log diverges from its own, with or without conflict hints, and repairs it.
pub(super) fn backs_up(test: Graded) {
    test.with_script(3, |script| {
        // The conflicts from Figure 7 of the paper, plus a term that only the follower has.
        let leaders: &[Term] = &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
        let followers: [&[Term]; 7] = [
            &[1, 1, 1, 4, 4, 5, 5, 6, 6],
            &[1, 1, 1, 4],
            &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
            &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
            &[1, 1, 1, 4, 4, 4, 4],
            &[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
            &[],
        ];
        let which = script.random().below(7) as usize;
        let hints = script.random().chance(0.5);
        script.replicate(1, append(6, 1, NO_ENTRY, leaders, 0));
        // S0's own term must be higher than the term that only S1 has.
        script.replicate(1, append(8, 1, entry_id(10, 6), &[], 0));
        let log = |terms| FollowerLog { hints, ..FollowerLog::new(terms) };
        let logs = script.answer_appends_truthfully(&[log(followers[which]), log(leaders)]);
        script.check_previous_entries(leaders);
        let term = script.elect();
        script.start_as_leader(&command("a"));
        let wanted: Vec<Term> = leaders.iter().copied().chain([term]).collect();
        let mut log = Vec::new();
        let is_repaired = script.wait_until(Duration::from_secs(5), Duration::from_millis(10), || {
            log = logs.lock()[0].terms.clone();
            log == wanted
        });
        script.expect(
            rule::LEADER_BACKS_UP,
            format_args!("S0 repairs S1's log, so that its entries have terms {wanted:?}"),
            is_repaired,
            format_args!(
                "S0 has not repaired S1's log after 5 s\nIts terms were {:?}, and are now {log:?}. S1 is \
                 scripted: in this run, it rejects {} a ConflictHint.",
                followers[which],
                if hints { "with" } else { "without" }
            ),
        );
        script.check_recovery_beside_dead_follower(AppendEntriesArgs::KIND, rule::LEADER_BACKS_UP);
    });
}

/// A leader does not backtrack past the beginning of the log, even if many delayed rejections arrive together.
///
/// Nor does it give up on a follower that is unreachable for minutes.
pub(super) fn late_refusals(test: Graded) {
    test.with_script(3, |script| {
        script.replicate(1, append(3, 1, NO_ENTRY, &[1], 0));
        // S1's log is empty, so it rejects every heartbeat; the rejections reach S0 only later.
        let logs = script.answer_appends_truthfully(&[FollowerLog::default(), FollowerLog::new(&[1])]);
        script.hold_replies(1);
        script.check_previous_entries(&[1]);
        let term = script.elect();
        script.sleep(Duration::from_secs(1));
        script.release();
        script.sleep(Duration::from_millis(50));
        script.start_as_leader(&command("a"));
        script.wait_applied(2);
        script.wait(Duration::from_secs(1));
        let log = logs.lock()[0].terms.clone();
        script.expect(
            rule::LEADER_BACKS_UP,
            format_args!("S0 repairs S1's log, so that its entries have terms [1, {term}]"),
            log == [1, term],
            format_args!("S1's log has entries with terms {log:?}"),
        );
        extremes::long_outage(script, &log);
    });
}

/// Figure 8 on a single server: S0 is leader and has an entry from a previous term. That entry is not committed even
/// when a majority has stored it; committing an entry from S0's own term commits both.
pub(super) fn figure_8_rule(test: Graded) {
    test.with_script(5, commits::figure_8_rule);
}

/// A reply acknowledges only the entries in its request, not those that the leader has appended since.
pub(super) fn ack_for_what_was_sent(test: Graded) {
    test.with_script(3, acknowledgements::ack_for_what_was_sent);
}

/// A reply from a previous term in which S0 was leader does not count in its current term, whether it leads or follows.
pub(super) fn ack_of_earlier_term(test: Graded) {
    test.with_script(5, |script| {
        if script.world().seed().is_multiple_of(3) {
            acknowledgements::ack_reaches_a_follower(script);
        } else {
            acknowledgements::ack_of_earlier_term(script);
        }
    });
}

/// A leader whose entries are rejected in a reply with a higher term steps down instead of backtracking.
pub(super) fn refused_by_later_term(test: Graded) {
    test.with_script(3, |script| {
        let term = script.elect();
        script.start_as_leader(&command("a"));
        let later = term + 7;
        script.deny_votes();
        script.answer_appends(move |_, _| AppendEntriesReply { term: later, success: false, conflict: None });
        script.wait(Duration::from_secs(1));
        let (now, is_leader) = script.get_state();
        script.expect(
            rule::LEADER_STEPS_DOWN_AT_ONCE,
            format_args!("S0 is in term {later} or higher, and is no longer the leader of term {term}"),
            now >= later && !(is_leader && now == term),
            format_args!(
                "S0's `get_state` returned ({now}, {is_leader}) after one second; {}",
                script.describe_reply_term()
            ),
        );
    });
}

/// Candidates that the server rejects, for any reason and in any term, do not prevent it from starting an election.
/// Neither does a service that keeps calling it.
pub(super) fn refused_votes_keep_timer(test: Graded) {
    test.with_script(3, denied_votes::refused_votes_keep_timer);
}

/// Messages from the current leader reset the election timer even when the logs do not match.
pub(super) fn rejected_appends_hold_off(test: Graded) {
    test.with_script(3, |script| {
        // This checkpoint must already pass before the task that compares the logs.
        script.excuse(rule::CONSISTENCY_CHECK);
        script.check_holds_off(
            rule::MISMATCH_HOLDS_OFF,
            &HeardOften {
                happens: "its leader sends AppendEntries",
                meanwhile: ", while its leader was backtracking to find where their logs match",
            },
            |script, term| {
                script.append_entries(1, append(term, 1, entry_id(5, 1), &[], 0));
            },
        );
    });
}

/// A rejected request neither appends nor commits entries, whatever the reason for the rejection.
pub(super) fn refusal_changes_nothing(test: Graded) {
    test.with_script(3, refusals::refusal_changes_nothing);
}

/// A conflict hint, if present, gives an index from which the leader can resume replication.
pub(super) fn hints_are_in_range(test: Graded) {
    test.with_script(3, refusals::hints_are_in_range);
}

/// A leader that rejects a request still steps down if the request carries a higher term.
pub(super) fn refusing_leader_steps_down(test: Graded) {
    test.with_script(3, refusals::refusing_leader_steps_down);
}

/// A follower's acknowledgements count only in the term in which they were sent: a new leader starts with none.
pub(super) fn match_of_earlier_term(test: Graded) {
    test.with_script(5, acknowledgements::match_of_earlier_term);
}

/// A leader does not resend acknowledged entries, even if the follower is intermittently unresponsive.
pub(super) fn acknowledged_once(test: Graded) {
    test.with_script(3, acknowledgements::acknowledged_once);
}

/// A leader's message rate to an unresponsive follower does not keep growing.
pub(super) fn silent_follower(test: Graded) {
    test.with_script(3, acknowledgements::silent_follower);
}

/// A single server commits and applies its entries without receiving any reply.
pub(super) fn single_server(test: Graded) {
    test.with_script(1, |script| {
        script.elect_alone();
        let mut expected = Vec::new();
        for burst in [1, 1, 50] {
            for index in expected.len() + 1..=expected.len() + burst {
                let command = command(&format!("c{index}"));
                script.start_as_leader(&command);
                expected.push(ApplyMsg::Command { index, command });
            }
            let last = expected.len();
            let is_applied =
                script.wait_until(AGREED_WITHIN, POLL_INTERVAL, || script.applied().len() >= last);
            let applied = script.applied();
            if let Some((wanted, got)) = expected.iter().zip(&applied).find(|(wanted, got)| wanted != got) {
                let (expected, seen) = (format!("S0 applies {wanted:?}"), format!("S0 applied {got:?}"));
                script.fail_on_applied(got, rule::APPLIED_IN_ORDER, expected, seen);
            }
            script.expect(
                rule::SINGLE_SERVER_COMMITS,
                format_args!("S0 applies entry {last} within {} s", AGREED_WITHIN.as_secs()),
                is_applied,
                format_args!(
                    "S0, the only server, accepted a command at index {last} but has not applied it"
                ),
            );
            // Long enough for a leader that waits for heartbeat replies to step down.
            script.sleep(Duration::from_secs(2));
        }
    });
}

/// Sends `args` from S1 as leader, and checks that S0 accepts the request. `what` describes the request.
fn append_accepted(script: &Script, args: AppendEntriesArgs, what: &str) {
    let text = format!("{args:?}");
    script.expect(
        rule::CONSISTENCY_CHECK,
        format_args!("S0 accepts {what}, because the logs match up to that point"),
        script.append_entries(1, args).success,
        format_args!("S0 rejected {text}"),
    );
}
