//! Stage 2B checkpoints about commits: which entries a leader may commit, and which entries its followers then
//! commit.

use std::time::Duration;

use harness::cases::is_extreme;
use harness::{
    AGREED_WITHIN, Arrived, FollowerLog, NO_ENTRY, RaftRequest, Rule, SCRIPT_POLL, Script, append, command,
    entries, entry_id, heartbeat, index_of, rule,
};
use labraft::{ApplyMsg, EntryId, Index};
use labrpc::Leg;

pub(super) fn commits_by_majority(script: &mut Script) {
    script.check_previous_entries(&[]);
    script.elect();
    [2, 3, 4].iter().for_each(|&peer| script.silence(peer));
    script.start_as_leader(&command("a"));
    script.sleep(Duration::from_secs(1));
    check_lacks_majority(script, 1, rule::COMMITTED_BY_MAJORITY);
    script.release();
    [3, 4].iter().for_each(|&peer| script.silence(peer));
    script.wait_applied(1);
}

pub(super) fn applies_in_order(script: &mut Script) {
    let expected = entries(1, &[1, 1, 1]);
    script.replicate(1, append(3, 1, NO_ENTRY, &[1], 0));
    script.append_entries(1, append(3, 1, entry_id(1, 1), &[1, 1], 2));
    script.wait_applied(2);
    script.append_entries(1, append(3, 1, entry_id(3, 1), &[], 3));
    let applied = script.wait_applied(3);
    for (message, (index, entry)) in applied.into_iter().zip((1..).zip(expected)) {
        let expected = ApplyMsg::Command { index, command: entry.command };
        script.expect_of_applied(
            index_of(&message),
            rule::APPLIED_IN_ORDER,
            format_args!("S0 applies {expected:?}"),
            message == expected,
            format_args!("S0 applied {message:?} instead of {expected:?}"),
        );
    }
}

/// S0's service has received its three entries, of term 1. It takes 2 s for the next one, while more are committed. Nothing
/// is required of S0 until that pause is over.
pub(super) fn service_pauses(script: &mut Script) {
    const PAUSE: Duration = Duration::from_secs(2);
    const HEARTBEATS: u32 = 20;
    const FIRST: Index = 4;
    const LAST: Index = FIRST + HEARTBEATS as Index;
    let term = script.get_state().0 + 10;
    let heartbeat = |commit| append(term, 1, entry_id(LAST, term), &[], commit);
    script.slow_at(FIRST, PAUSE);
    script.replicate(1, append(term, 1, entry_id(3, 1), &[term; LAST - 3], 3));
    script.append_as_leader(1, heartbeat(FIRST));
    script.wait_applied(FIRST);
    for commit in FIRST + 1..=LAST {
        script.send(1, heartbeat(commit));
        script.sleep(PAUSE / HEARTBEATS);
    }
    script.append_as_leader(1, heartbeat(LAST));
    script.wait_until(AGREED_WITHIN, SCRIPT_POLL, || script.applied().last().map(index_of) >= Some(LAST));
    for (index, message) in (1..).zip(script.applied()) {
        if index_of(&message) != index {
            script.fail_on_applied(
                &message,
                rule::APPLIED_IN_ORDER,
                format_args!("S0 applies entry {index} next, however long its service takes"),
                format_args!(
                    "S0 applied entry {} after entry {}.\nIts service had paused for {} s after entry {FIRST}.",
                    index_of(&message),
                    index - 1,
                    PAUSE.as_secs()
                ),
            );
        }
    }
    script.wait_applied(LAST);
}

pub(super) fn commits_with_leader(script: &mut Script) {
    script.replicate(1, append(3, 1, NO_ENTRY, &[1, 1, 1], 1));
    script.wait_applied(1);
    // The next leader has different entries at indexes 3 and 4. Both are committed, but it does not send them yet.
    script.append_entries(2, append(4, 2, entry_id(2, 1), &[], 4));
    script.wait_applied(2);
    // The leader keeps sending heartbeats; otherwise S0 would start an election.
    for _ in 0..3 {
        script.sleep(Duration::from_millis(100));
        script.append_entries(2, append(4, 2, entry_id(2, 1), &[], 4));
    }
    check_applied_up_to(
        script,
        2,
        rule::FOLLOWER_COMMITS_LEADERS_ENTRIES,
        "S0's entry 3 of term 1 may differ from the leader's",
    );
    script.append_entries(2, append(4, 2, entry_id(2, 1), &[2, 2], 4));
    let applied = script.wait_applied(4);
    let expected = entries(3, &[2, 2]);
    for (message, entry) in applied[2..].iter().zip(&expected) {
        script.expect_of_applied(
            index_of(message),
            rule::STATE_MACHINE_SAFETY,
            format_args!("S0 applies the command of {entry:?}"),
            matches!(message, ApplyMsg::Command { command, .. } if *command == entry.command),
            format_args!("S0 applied {message:?} instead of {entry:?}"),
        );
    }
    // An older message with a lower commit index arrives late.
    script.append_entries(2, append(4, 2, entry_id(1, 1), &[], 1));
    script.sleep(Duration::from_millis(20));
    script.append_entries(2, append(4, 2, entry_id(4, 2), &[2], 5));
    script.wait_applied(5);
    stale_suffix(script, entry_id(5, 2));
}

/// S0's log ends with an entry that the leader of the very next term lacks. That leader's commit index lies beyond it, and
/// arrives in requests that S0 rejects, and in batches of entries that S0 already has.
fn stale_suffix(script: &Script, committed: EntryId) {
    /// A server may treat a full batch differently, so these include the likely limits.
    const LONG_BATCHES: [usize; 7] = [200, 250, 256, 500, 512, 1_000, 1_024];
    let batches = match is_extreme(script.world().seed()) {
        true => Vec::from_iter((1..=128).chain(LONG_BATCHES)),
        false => vec![1, 2],
    };
    let (old, shared) = (script.lead(1), batches[batches.len() - 1]);
    script.replicate(1, append(old, 1, committed, &vec![old; shared + 1], committed.index));
    let (mut term, stale) = (old + 1, committed.index + shared + 1);
    let mut send = |previous, count| {
        term = script.append_as_leader(2, append(term, 2, previous, &vec![old; count], stale + 1)).term;
    };
    send(entry_id(stale + 1, old + 1), 0);
    batches.into_iter().for_each(|count| send(committed, count));
    // This one comes last, because S0 may delete the conflicting entry.
    send(entry_id(stale, old + 1), 0);
    script.wait_until(AGREED_WITHIN, SCRIPT_POLL, || script.applied().len() >= stale - 1);
    script.sleep(Duration::from_millis(30));
    check_applied_up_to(
        script,
        stale - 1,
        rule::FOLLOWER_COMMITS_LEADERS_ENTRIES,
        &format!("no request of S2 has confirmed entry {stale}, which is from term {old}"),
    );
}

pub(super) fn commit_travels(script: &mut Script) {
    script.check_previous_entries(&[]);
    script.answer_appends_truthfully(&[FollowerLog::default(), FollowerLog::default()]);
    script.elect();
    script.start_as_leader(&command("a"));
    script.wait_applied(1);
    script.forget();
    let tells =
        |arrived: &Arrived| matches!(&arrived.request, RaftRequest::Append(args) if args.leader_commit == 1);
    let told = script.next_request(Duration::from_secs(1), tells);
    script.expect(
        rule::COMMIT_INDEX_TRAVELS,
        "S0 sends AppendEntries with leader_commit 1 within a second",
        told.is_some(),
        "S0 has applied entry 1, but has sent no AppendEntries with leader_commit 1 since",
    );
}

/// S0 has committed entry 1 as leader. As a follower, it commits entries 2 to 4, and then receives a request that could
/// lower its commit index. Its requests reveal that index when it is leader again.
pub(super) fn commit_index_stays(script: &mut Script) {
    let first = script.get_state().0;
    let term = first + 10;
    script.replicate(1, append(term, 1, NO_ENTRY, &[first, term, term, term], 4));
    script.wait_applied(4);
    let log = FollowerLog::new(&[first, term, term, term]);
    script.answer_appends_truthfully(&[log.clone(), log]);
    // An older commit index, a newer one in a request that ends early, and an older one in a rejected request.
    let rows = [(entry_id(4, term), 1), (entry_id(2, term), 6), (entry_id(6, term), 1)];
    let (previous, leader_commit) = rows[script.world().seed() as usize % rows.len()];
    let term = script.append_as_leader(1, append(term, 1, previous, &[], leader_commit)).term;
    let led = script.elect_after(term);
    script.sleep(Duration::from_millis(250));
    for arrived in script.arrived() {
        let RaftRequest::Append(args) = &arrived.request else { continue };
        // A leader may limit the index to the entries that this request covers.
        let is_limited = args.leader_commit >= args.prev_log_index + args.entries.len();
        script.expect_of_request(
            &arrived,
            rule::LEADER_COMMIT_NEVER_FALLS,
            "S0, which has applied entry 4, sends leader_commit 4",
            args.term < led || args.leader_commit >= 4 || is_limited,
            format_args!(
                "S0 has applied entry 4, but sent leader_commit {}.\nBefore its election, it received a \
                 heartbeat with prev_log_index {} and leader_commit {leader_commit}.",
                args.leader_commit, previous.index
            ),
        );
    }
}

pub(super) fn figure_8_rule(script: &mut Script) {
    // (a) S0 has [1, 2, 2]: entries 2 and 3 came from S1, the leader of term 2.
    script.replicate(1, append(2, 1, NO_ENTRY, &[1, 2, 2], 1));
    script.wait_applied(1);
    // (b) S4 was leader in term 3. (c) S0 wins a higher term and sends its entries to the others.
    script.append_entries(4, heartbeat(3, 4));
    let short = FollowerLog::with_hints(&[1]);
    let old = FollowerLog::with_hints(&[1, 2, 2]);
    let logs = script.answer_appends_truthfully(&[old, short.clone(), short.clone(), short]);
    // S4 is excluded, because a leader may treat an entry that all servers have stored as committed (5.4.2).
    script.lose_requests_to(4);
    let term = script.elect();
    script.sleep(Duration::from_secs(2));
    let stored = logs.lock().iter().filter(|log| log.terms.get(1) == Some(&2)).count();
    let is_committed = claims_commit(script, 2) || script.applied().len() > 1;
    script.expect_of_applied(
        2,
        rule::FIGURE_8,
        format_args!(
            "S0, leader of term {term}, does not commit entry 2 of term 2 by counting replicas: a server \
             with an entry of term 3 could still win and overwrite it"
        ),
        !is_committed,
        format_args!(
            "S0, leader of term {term}, committed entry 2 from previous term 2, which reached \
             {stored} of the other four servers"
        ),
    );
    if script.random().chance(0.5) {
        old_entries_are_replaced(script);
    } else {
        // (e) Committing an entry from S0's own term also commits everything before it.
        script.start_as_leader(&command("own"));
        script.wait_applied(4);
    }
}

/// (d) S4, whose entry 2 is from term 3, wins and replaces S0's entries after entry 1. S0 may still be counting
/// replicas, or appending a command that no other server receives.
fn old_entries_are_replaced(script: &mut Script) {
    let stall = Duration::from_secs(1);
    script.stall_over(Leg::Reply, "AppendEntries", stall, || script.sleep(Duration::from_millis(300)));
    let term = script.get_state().0 + 1;
    script.lose_requests();
    script.stall_over_start(command("own"), stall);
    script.sleep(Duration::from_millis(1));
    let last = entry_id(3, term);
    let mut term = script.append_as_leader(4, append(term, 4, entry_id(1, 1), &[3, term], 1)).term;
    let heartbeat = |term, commit| script.append_as_leader(4, append(term, 4, last, &[], commit)).term;
    script.wait_for_stalls(|| term = heartbeat(term, 1));
    check_applied_up_to(
        script,
        1,
        rule::COMMITTED_BY_MAJORITY,
        &format!("S4, the leader of term {term}, reports that only entry 1 is committed"),
    );
    heartbeat(term, 3);
    script.wait_applied(3);
}

/// Checks that the leader S0 has not applied entry `index`, which too few peers can have acknowledged.
pub(super) fn check_lacks_majority(script: &Script, index: Index, rule: Rule) {
    if let Some(message) = script.applied().get(index - 1) {
        let servers = script.servers();
        script.fail_on_applied(
            message,
            rule,
            format_args!(
                "S0 applies entry {index} once it knows that {} of {servers} servers have it",
                servers / 2 + 1
            ),
            format_args!("S0 applied {message:?}, although {}", script.describe_acks(index_of(message))),
        );
    }
}

/// Checks that S0 has applied at most `most` entries; `why` gives the reason.
fn check_applied_up_to(script: &Script, most: usize, rule: Rule, why: &str) {
    if let Some(message) = script.applied().get(most) {
        if harness::index_of(message) <= most {
            let seen =
                format!("S0 applied {message:?}, although its service had already received {most} messages");
            script.fail_on_applied(
                message,
                rule::APPLIED_IN_ORDER,
                "S0 applies each entry once, in order",
                seen,
            );
        }
        script.fail_on_applied(
            message,
            rule,
            format_args!("S0 applies no entry after index {most}, because {why}"),
            format_args!("S0 applied {message:?}, although {why}"),
        );
    }
}

/// True if one of S0's messages shows `index` as committed.
fn claims_commit(script: &mut Script, index: Index) -> bool {
    let claims = |arrived: &Arrived| matches!(&arrived.request, RaftRequest::Append(args) if args.leader_commit >= index);
    script.arrived().iter().any(claims)
}
