//! Checkpoints on which configuration a server uses, and on the majorities that it counts.

use std::time::Duration;

use harness::cases::{LONG_TIME, MANY, is_extreme};
use harness::{
    AGREED_POLL, AGREED_WITHIN, Arrived, Graded, NO_ENTRY, SCRIPT_POLL, SILENCE_MAX, Script, append, command,
    entry_id, rule, vote_request_with,
};
use labraft::{Configuration, RequestVoteReply, ServerId, Term};

use super::steps::{
    LONG_SILENCE, change, check_accepts, check_commits, check_configuration, check_needs, check_refuses_now,
    commit_command, lead_after, only_reply,
};

/// A configuration takes effect when a follower stores it, and ends when that entry is overwritten.
pub(crate) fn latest_configuration(test: Graded) {
    test.with_membership_script(5, 0..3, |script| {
        let [three, four, five] = [3, 4, 5].map(|voters| Configuration::new(0..voters));
        check_configuration(script, three, "its log is empty, so the initial configuration applies");
        script.replicate(1, append(10, 1, NO_ENTRY, &[10], 0));
        script.replicate(1, change(10, 1, entry_id(1, 10), four));
        check_configuration(script, four, "entry 2 adds S3, and need not be committed");
        script.append_entries(2, append(20, 2, entry_id(1, 10), &[20], 1));
        check_configuration(script, three, "its only configuration entry has been overwritten");

        let (grow, grow_again) = (change(20, 2, entry_id(2, 20), four), change(20, 2, entry_id(3, 20), five));
        script.append_entries(2, grow_again.clone());
        check_configuration(script, three, "the request with that entry did not match its log");
        script.append_entries(2, grow.clone());
        script.append_entries(2, grow_again);
        script.append_entries(2, append(20, 2, entry_id(4, 20), &[20], 3));
        script.append_entries(2, grow);
        check_configuration(script, five, "entry 4 is the last configuration entry in its log");
        script.wait_applied(3);

        script.restart();
        check_configuration(script, five, "entry 4 is the last configuration entry on its disk");
        script.append_entries(1, append(30, 1, entry_id(3, 20), &[30], 3));
        check_configuration(
            script,
            four,
            "entry 4 has been overwritten, so the configuration in entry 3 applies",
        );
        if is_extreme(script.world().seed()) {
            script.replicate(1, append(30, 1, entry_id(4, 30), &[30; MANY], 3));
            let why = format!("entry 3 is its last configuration entry, and {MANY} commands follow");
            check_configuration(script, four, &why);
            script.restart();
            check_configuration(script, four, &why);
        }
    });
}

/// A server's configuration may be out of date. It votes even if neither the candidate nor the server itself is in it.
pub(crate) fn votes_for_any_candidate(test: Graded) {
    test.with_membership_script(5, 1..4, |script| {
        for (term, candidate, who) in [(1_000, 2, "S0 itself"), (2_000, 4, "S4")] {
            script.sleep(LONG_SILENCE);
            let reply = script.request_vote(candidate, vote_request_with(term, candidate, entry_id(5, 10)));
            script.expect(
                rule::VOTES_IGNORE_CONFIGURATION,
                format_args!("S0 votes for S{candidate} in term {term}"),
                reply.vote_granted,
                format_args!(
                    "S0 denied its vote, although S{candidate}'s log is longer, and S0 has never heard from a \
                     leader.\nS0's configuration lacks {who}."
                ),
            );
        }
        check_configuration(script, Configuration::new(1..4), "its log is empty, so the initial configuration applies");
    });
}

/// A candidate needs the votes of a majority of its configuration. Other servers' votes do not count.
pub(crate) fn counts_votes_of_voters(test: Graded) {
    test.with_membership_script(5, 0..3, |script| {
        check_loses(script, &[3, 4]);
        let term = check_wins(script, &[1]) + 10;
        grant_only(script, &[]);
        script.replicate(1, append(term, 1, NO_ENTRY, &[term], 0));
        script.replicate(1, change(term, 1, entry_id(1, term), Configuration::new(0..4)));
        check_loses(script, &[1, 4]);
        check_wins(script, &[1, 3]);
    });
}

/// A leader commits what a majority of its configuration has stored, even a configuration that it has inherited.
pub(crate) fn counts_replicas_of_voters(test: Graded) {
    test.with_membership_script(5, 0..3, |script| {
        script.elect();
        only_reply(script, &[1]);
        commit_command(script);
        only_reply(script, &[1, 3, 4]);
        script.hold_replies(1);
        let entry = script.start_as_leader(&command("second"));
        check_needs(script, entry, 1, "S3 and S4 are not voters");

        script.end_rules();
        let term = entry.term + 10;
        script.append_entries(1, append(term, 1, entry, &[term], 2));
        script.append_entries(1, change(term, 1, entry_id(3, term), Configuration::new(0..4)));
        script.elect_after(term);
        only_reply(script, &[1, 3, 4]);
        script.hold_replies(3);
        let entry = script.start_as_leader(&command("after the change"));
        check_needs(script, entry, 3, "since entry 4, the voters are S0 to S3");
    });
}

/// A server starts elections only between the entry that adds it and the commit of the entry that removes it. It starts
/// them again when it is added again, with or without a restart in between.
pub(crate) fn non_voter_waits(test: Graded) {
    test.with_membership_script(4, 1..4, |script| {
        check_waits(script, 0, "it is not in the initial configuration");
        script.replicate(1, append(10, 1, NO_ENTRY, &[10], 0));
        script.replicate(1, change(10, 1, entry_id(1, 10), Configuration::new(0..4)));
        let term = script.wait_for_candidate(10).1.term + 10;
        script.append_entries(2, append(term, 2, entry_id(2, 10), &[term], 2));
        script.append_entries(2, change(term, 2, entry_id(3, term), Configuration::new(1..4)));
        script.append_entries(2, append(term, 2, entry_id(4, term), &[], 4));
        check_waits(script, term, "entry 4 has removed it, and is committed");
        if script.world().seed() % 2 == 1 {
            script.restart();
        }
        script.replicate(2, change(term + 10, 2, entry_id(4, term), Configuration::new(0..4)));
        script.wait_for_candidate(term + 10);
    });
}

/// A read is confirmed by a majority of the voters. Learners and other servers do not count.
pub(crate) fn reads_count_voters(test: Graded) {
    test.with_membership_script(5, 0..3, |script| {
        lead_after(script, 0);
        check_reads(script, &[1]);
        let four = Configuration::new(0..4);
        check_refuses_now(script, four, rule::LEARNER_CATCHES_UP, "it cannot hear from S3");
        check_reads(script, &[1]);
        script.end_rules();
        check_commits(script, check_accepts(script, four));
        check_reads(script, &[1, 3]);
        check_refuses_now(script, four.with(4), rule::LEARNER_CATCHES_UP, "it cannot hear from S4");
        only_reply(script, &[1, 2, 4]);
        script.sleep(LONG_SILENCE / 3);
        only_reply(script, &[1, 4]);
        script.sleep(LONG_SILENCE / 3);
        script.expect(
            rule::MAJORITY_OF_VOTERS,
            "S0's `read_index` returns an error",
            script.read_index().is_none(),
            format_args!(
                "S0's `read_index` returned an index, although of the voters {four} only S1 can reach S0"
            ),
        );
    });
}

/// Replies that arrive late keep a leader sticky, but they do not confirm a read: the followers may have moved on.
pub(crate) fn stickiness_is_no_lease(test: Graded) {
    test.with_membership_script(5, 0..3, |script| {
        lead_after(script, 0);
        check_reads(script, &[1]);
        script.hold_replies(1);
        script.sleep(LONG_SILENCE / 6);
        script.lose_requests();
        script.sleep(LONG_SILENCE);
        script.release_held();
        script.sleep(AGREED_POLL);
        script.expect(
            rule::READ_NEEDS_MAJORITY,
            "S0's `read_index` returns an error",
            script.read_index().is_none(),
            "S0's `read_index` returned an index, although no request of S0 has reached a peer for 3 s",
        );
        read_after_short_delay(script);
    });
}

/// The same for a reply that is so little late that its call has not given up. The read begins as soon as a new leader
/// could have committed an entry.
fn read_after_short_delay(script: &mut Script) {
    const DELAY: Duration = Duration::from_millis(150);
    let mut failover = Duration::MAX;
    script.release();
    for _ in 0..6 {
        let deposed = script.now();
        let term = script.depose();
        lead_after(script, term);
        failover = failover.min(script.now() - deposed);
    }
    script.hold_all_replies();
    script.wait_until(AGREED_WITHIN, SCRIPT_POLL, || !script.world().held().is_empty());
    script.lose_requests();
    script.sleep(DELAY.min(failover));
    script.release_held();
    script.sleep(failover.saturating_sub(DELAY) + AGREED_POLL);
    script.expect(
        rule::READ_NEEDS_MAJORITY,
        "S0's `read_index` returns an error",
        script.read_index().is_none(),
        format_args!(
            "S0's `read_index` returned an index, although no peer had heard from S0 for {} ms.\nEarlier in this run, \
             that was long enough to elect a leader and commit an entry.",
            failover.as_millis()
        ),
    );
}

/// Makes `peers` grant their votes, and the others deny them.
fn grant_only(script: &Script, peers: &'static [ServerId]) {
    script
        .answer_votes(|peer, args| RequestVoteReply { term: args.term, vote_granted: peers.contains(&peer) });
}

fn leads_from(arrived: &Arrived, term: Term) -> bool {
    arrived.request.is_leaders() && arrived.request.term() >= term
}

/// Checks that S0 is elected with the votes of `peers`, and returns its term.
fn check_wins(script: &mut Script, peers: &'static [ServerId]) -> Term {
    let (term, voters) = (script.get_state().0, script.configuration());
    grant_only(script, peers);
    match script.next_request(SILENCE_MAX, |arrived| leads_from(arrived, term)) {
        Some(arrived) => arrived.request.term(),
        None => script.fail(
            rule::VOTERS_SUFFICE.after(rule::Input::GrantedVote),
            format_args!("S0 is elected by a majority of the voters {voters}"),
            format_args!(
                "S0 has not become leader in {} s, and received {}",
                SILENCE_MAX.as_secs(),
                script.describe_votes(term..)
            ),
        ),
    }
}

/// Checks that S0 does not win an election with the votes of `peers`.
pub(super) fn check_loses(script: &mut Script, peers: &'static [ServerId]) {
    let (term, voters) = (script.get_state().0, script.configuration());
    grant_only(script, peers);
    let is_over = |arrived: &Arrived| leads_from(arrived, term) || arrived.is_candidacy_after(term + 1);
    let Some(arrived) = script.next_request(SILENCE_MAX, is_over) else {
        script.fail(
            rule::STANDS_WITHOUT_LEADER,
            "S0 keeps starting elections, because it is a voter and has no leader",
            format_args!(
                "S0 has requested no votes after term {} within {} s",
                term + 1,
                SILENCE_MAX.as_secs()
            ),
        );
    };
    let won = arrived.request.term();
    script.expect_of_request(
        &arrived,
        rule::MAJORITY_OF_VOTERS,
        format_args!("S0 is not elected without a majority of the voters {voters}"),
        !arrived.request.is_leaders(),
        format_args!("S0 became leader in term {won}; it received {}", script.describe_votes(won..=won)),
    );
}

/// Checks that S0, which is in `term`, starts no election. `why` says why it is not a voter.
fn check_waits(script: &mut Script, term: Term, why: &str) {
    let span = if is_extreme(script.world().seed()) { LONG_TIME } else { 2 * LONG_SILENCE };
    let requested = script.next_request(span, |arrived| arrived.request.term() > term);
    let (expected, seen) = (
        "S0 starts no election, because it is not a voter",
        format!("S0 started an election, although {why}"),
    );
    if let Some(request) = requested {
        script.fail_on_request(&request, rule::ONLY_VOTERS_START_ELECTIONS, expected, seen);
    }
    script.expect(rule::ONLY_VOTERS_START_ELECTIONS, expected, !script.get_state().1, seen);
}

/// Checks that S0 returns a read index while only `peers` reply.
fn check_reads(script: &Script, peers: &[ServerId]) {
    only_reply(script, peers);
    script.sleep(LONG_SILENCE / 3);
    if !script.wait_until(AGREED_WITHIN, AGREED_POLL, || script.read_index().is_some()) {
        script.fail(
            rule::VOTERS_SUFFICE.judging(&"read_index"),
            "S0's `read_index` returns an index",
            format_args!(
                "S0's `read_index` returned only errors for {} s, although {} is a majority of the voters.\n\
                 Its `configuration` returns {}.",
                AGREED_WITHIN.as_secs(),
                Configuration::new(peers.iter().copied()).with(0),
                script.configuration()
            ),
        );
    }
}
