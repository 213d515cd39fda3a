//! Stage 2A checkpoints about roles: when a candidate becomes a follower, when a leader remains leader, and
//! whether a leader stops its work when its term ends.
//!
//! S0 may already have started elections, so the scripts use terms far above any it could have reached.

use std::time::Duration;

use harness::{Arrived, DEPOSED_WITHIN, POLL_INTERVAL, SILENCE_MAX, Script, heartbeat, rule, vote_request};
use labraft::{AppendEntriesArgs, AppendEntriesReply, RequestVoteReply, ServerId, Term};
use labrpc::Leg;

/// A term far above any that S0 could have reached on its own.
const TERM: Term = 1_000;

/// A server that starts an election this soon after a heartbeat has not reset its timer: the shortest
/// timeouts in common use are twice as long.
const SOON: Duration = Duration::from_millis(75);

/// S0 is a candidate, and hears from the leader of its own term just before its next election is due. A server that
/// does not reset its timer then starts that election too soon: in one attempt out of four with timeouts of 300 to
/// 600 ms, and one out of thirteen with 1,000 to 2,000 ms. A correct server may have timed out just before the
/// heartbeat arrived, so only a second occurrence counts as a failure.
pub(super) fn candidate_follows(script: &mut Script) {
    script.append_entries(1, heartbeat(TERM, 1));
    let (mut stood, mut term) = stands_after(script, TERM);
    let mut gaps = Vec::new();
    for _ in 0..9 {
        let (next, next_term) = stands_after(script, term);
        gaps.push(next.saturating_sub(stood));
        (stood, term) = (next, next_term);
    }
    gaps.sort_unstable();
    let usual = gaps[gaps.len() / 2];
    let mut was_soon = false;
    for _ in 0..20 {
        script.sleep((stood + usual).saturating_sub(script.now() + SOON / 2));
        // Measured before the heartbeat is sent, so network delay can only lengthen a correct server's wait.
        let sent = script.now();
        let reply = script.append_entries(2, heartbeat(term, 2));
        script.expect(
            rule::CANDIDATE_FOLLOWS.by_action(),
            format_args!("S0, a candidate in term {term}, accepts a heartbeat from S2, which won that term"),
            reply.term != term || reply.success,
            format_args!("S0 rejected a heartbeat in term {term}, in which it is a candidate"),
        );
        let (next, next_term) = stands_after(script, term);
        let waited = next.saturating_sub(sent);
        if reply.term == term && waited < SOON {
            script.expect(
                rule::CANDIDATE_FOLLOWS,
                format_args!(
                    "S0, a candidate in term {term}, resets its election timer when it receives S2's \
                     heartbeat for that term"
                ),
                !was_soon,
                format_args!(
                    "S0 started an election in term {next_term} only {} ms after the heartbeat, for the \
                     second time: the heartbeat did not reset its timer",
                    waited.as_millis()
                ),
            );
            was_soon = true;
        }
        (stood, term) = (next, next_term);
    }
}

pub(super) fn refused_candidate_adopts(script: &mut Script) {
    script.append_entries(1, heartbeat(TERM, 1));
    let (_, term) = stands_after(script, TERM);
    let later = term + 1_000;
    script.answer_votes(move |_, args| RequestVoteReply { term: later.max(args.term), vote_granted: false });
    // S0's next vote request is rejected with that term.
    script.wait_for_candidate(term);
    let mut now = term;
    let adopts = script.wait_until(DEPOSED_WITHIN, POLL_INTERVAL, || {
        now = script.get_state().0;
        now >= later
    });
    script.expect(
        rule::LATER_TERM_IN_REPLY_ADOPTED,
        format_args!(
            "S0 moves to term {later} or higher, because S1 and S2 reject its vote requests with that term"
        ),
        adopts,
        format_args!("S0 is still in term {now}: it ignores the higher term in replies to RequestVote"),
    );
}

/// S1's denial arrives promptly in one election, and late in the next. If that does not affect the timer, the shortest
/// elections are all of the first kind in one run out of three million, whatever S0's timeouts are. S2 never replies,
/// because a candidate may give up once a majority has denied it.
///
/// The denial first comes shortly before S0's timer is likely to expire. Then it comes before a call may time out.
pub(super) fn denials_keep_timer(script: &mut Script) {
    const PROMPT: Duration = Duration::from_millis(5);
    const IN_TIME: Duration = Duration::from_millis(180);
    script.deny_votes();
    let led = script.lead(1);
    script.hold_replies(1);
    script.cut_replies(2);
    let mut last = stands_after(script, led);
    let mut cutoff = Duration::MAX;
    for _ in 0..8 {
        cutoff = cutoff.min(election(script, &mut last, PROMPT));
    }
    // An election shorter than the cutoff may have ended before a late denial, so it counts for neither kind.
    for (delay, cutoff, pairs, shortest) in
        [(cutoff * 9 / 10, cutoff, 24, 16), (IN_TIME, IN_TIME + PROMPT, 72, 21)]
    {
        // Beside long timeouts, so short a delay would not show, and the elections would use up the test's time.
        if delay == IN_TIME && script.now() > Duration::from_secs(40) {
            break;
        }
        let mut prompt = Vec::new();
        let mut late = Vec::new();
        for _ in 0..pairs {
            prompt.push(election(script, &mut last, PROMPT));
            late.push(election(script, &mut last, delay));
        }
        prompt.retain(|&lasted| lasted > cutoff);
        late.retain(|&lasted| lasted > cutoff);
        prompt.sort_unstable();
        let (Some(prompt), Some(late)) = (prompt.get(shortest - 1), late.iter().min()) else { continue };
        script.expect(
            rule::REPLY_KEEPS_TIMER,
            "S0's elections last equally long whether a denial arrives early or late",
            late <= prompt,
            format_args!(
                "a late denial postpones S0's next election: elections that lasted long enough to receive one took at \
                 least {} ms, but {shortest} of {pairs} with a prompt denial took at most {} ms",
                late.as_millis(),
                prompt.as_millis()
            ),
        );
    }
}

/// Releases the held replies `delay` after the start of S0's `last` election, which is given with its term. Waits for the
/// next election, and returns how long that one has lasted.
fn election(script: &mut Script, last: &mut (Duration, Term), delay: Duration) -> Duration {
    let (begun, term) = *last;
    script.sleep((begun + delay).saturating_sub(script.now()));
    script.release_held();
    *last = stands_after(script, term);
    last.0.saturating_sub(begun)
}

/// The votes for S0 arrive in time, but the threads that count them stall while S2 wins a higher term. A
/// stall occurs between any two given steps in about one round out of eight.
pub(super) fn stalled_votes(script: &mut Script) {
    const STALL: Duration = Duration::from_millis(50);
    const DELIVERY: Duration = Duration::from_millis(5);
    let mut term = TERM;
    for _ in 0..24 {
        script.hold_replies(1);
        script.hold_replies(2);
        // S0 may have timed out during the last round's stalls, and won that election.
        term = script.append_as_leader(2, heartbeat(term, 2)).term;
        let (_, granted) = stands_after(script, term);
        script.sleep(DELIVERY);
        script.stall_over(Leg::Reply, "RequestVote", STALL, || {
            script.release();
            script.sleep(DELIVERY);
        });
        term += 100;
        script.wait_for_stalls(|| {
            script.append_entries(2, heartbeat(term, 2));
        });
        let claims = |arrived: &Arrived| arrived.request.is_leaders() && arrived.request.term() == term;
        let Some(claim) = script.arrived().into_iter().find(claims) else { continue };
        script.fail_on_request(
            &claim,
            rule::VOTE_COUNTS_IN_ITS_TERM,
            format_args!("S0 does not become leader in term {term}, which S2 has won"),
            format_args!("S0 sent AppendEntries in term {term}, but was a candidate in term {granted}"),
        );
    }
}

/// S2 requests S0's vote while S1's vote for S0 is still on its way. If S0 grants it, S0 must not win as well.
pub(super) fn rival_asks_first(script: &mut Script) {
    script.answer_votes(|peer, args| RequestVoteReply { term: args.term, vote_granted: peer == 1 });
    let led = script.lead(2);
    script.hold_replies(1);
    let (_, term) = stands_after(script, led);
    if !script.request_vote(2, vote_request(term, 2)).vote_granted {
        return;
    }
    script.release();
    let claims = |arrived: &Arrived| arrived.request.is_leaders() && arrived.request.term() == term;
    if let Some(claim) = script.next_request(Duration::from_secs(1), claims) {
        script.fail_on_request(
            &claim,
            rule::ONE_VOTE,
            format_args!("S0, a candidate in term {term}, denies its vote to S2"),
            format_args!("S0 voted for S0 and for S2 in term {term}, and became leader"),
        );
    }
}

/// In a cluster of five, S1 and S2 have elected S0. S4 was a candidate in the same term, and its request arrives
/// late.
pub(super) fn leader_stays(script: &mut Script) {
    script.append_entries(1, heartbeat(TERM, 1));
    let term = elect_by(script, 2, TERM);
    script.expect(
        rule::ONE_VOTE,
        format_args!("S0, which voted for itself and is leader in term {term}, denies its vote to S4"),
        !script.request_vote(4, vote_request(term, 4)).vote_granted,
        format_args!("S0 granted its vote in term {term} to S4"),
    );
    let deadline = script.now() + Duration::from_secs(1);
    while script.now() < deadline {
        let (now, is_leader) = script.get_state();
        script.expect(
            rule::LEADER_STAYS,
            format_args!("S0 remains leader in term {term} after S4 requests its vote in the same term"),
            (now, is_leader) == (term, true),
            format_args!(
                "S0's `get_state` returned ({now}, {is_leader}), but S0 should still be leader in term {term}"
            ),
        );
        script.sleep(Duration::from_millis(10));
    }
    // Now all peers stop responding. S0 may step down, but it has already used its vote in this term.
    (1..5).for_each(|peer| script.silence(peer));
    while script.now() < deadline + Duration::from_secs(2) {
        let reply = script.request_vote(4, vote_request(term, 4));
        script.expect(
            rule::ONE_VOTE,
            format_args!(
                "S0, which was leader in term {term} and now receives no replies, still denies its vote to S4"
            ),
            !reply.vote_granted,
            format_args!("S0 granted its vote in term {term} to S4, although it had voted for itself"),
        );
        script.sleep(POLL_INTERVAL);
    }
}

/// S0 sends as many requests when all nine servers vote for it as when only five do. The test compares two counts
/// from the same server, so its heartbeat interval does not matter. A server that becomes leader again on each of the
/// four surplus votes sends five times as many. The round with all votes comes first, because threads left over from
/// an earlier term as leader are covered by another rule.
pub(super) fn wins_once(script: &mut Script) {
    script.append_entries(1, heartbeat(TERM, 1));
    let term = elect_by(script, 8, TERM);
    let by_all = idle_requests(script);
    script.append_entries(8, heartbeat(term + 10, 8));
    elect_by(script, 4, term + 10);
    let by_majority = idle_requests(script);
    script.expect(
        rule::WINS_ONCE,
        format_args!(
            "S0 sends about {by_majority} requests in {IDLE_S} idle seconds, as it does with only five of \
             nine votes"
        ),
        by_all <= 2 * by_majority,
        format_args!("S0 sent {by_all} requests when no peer denied its vote"),
    );
}

/// S0 is leader in nine terms, and sends no more requests in the last term than in the first. Twice as many would be
/// harmless, but threads left over from all nine terms send nine times as many.
pub(super) fn leadership_ends(script: &mut Script) {
    script.append_entries(1, heartbeat(TERM, 1));
    let mut term = elect_by(script, 2, TERM);
    let first = idle_requests(script);
    for _ in 0..8 {
        script.append_entries(2, heartbeat(term + 10, 2));
        term = elect_by(script, 2, term + 10);
    }
    let last = idle_requests(script);
    script.expect(
        rule::LEADERSHIP_ENDS,
        format_args!(
            "S0 sends about {first} requests in {IDLE_S} idle seconds of its ninth term as leader, as in its \
             first"
        ),
        last <= 2 * first,
        format_args!("S0 sent {last} requests in its ninth term as leader"),
    );
}

/// The number of seconds over which requests are counted.
const IDLE_S: u64 = 2;

/// The number of requests that S0 sends as an idle leader.
fn idle_requests(script: &mut Script) -> usize {
    script.sleep(Duration::from_secs(1));
    script.forget();
    script.sleep(Duration::from_secs(IDLE_S));
    script.arrived().len()
}

/// Waits until S0 starts an election in a term above `term`, and returns the time and the new term.
fn stands_after(script: &mut Script, term: Term) -> (Duration, Term) {
    let (at, args) = script.wait_for_candidate(term);
    (at, args.term)
}

/// Elects S0 in a term above `after`, with its own vote and those of servers 1 through `last`.
fn elect_by(script: &mut Script, last: ServerId, after: Term) -> Term {
    script.answer_votes(move |peer, args| RequestVoteReply { term: args.term, vote_granted: peer <= last });
    script.forget();
    let leads = |arrived: &Arrived| arrived.request.is_leaders() && arrived.request.term() > after;
    match script.next_request(SILENCE_MAX * 2, leads) {
        Some(arrived) => arrived.request.term(),
        None => script.fail(
            rule::WINNER_SPEAKS,
            format_args!(
                "S0 becomes leader in a term above {after} and sends AppendEntries, because S1 to S{last} \
                 vote for it"
            ),
            format_args!("S0 received {}, and sent no AppendEntries", script.describe_votes(after + 1..)),
        ),
    }
}

/// A leader whose election deadline stays in the past deposes its successor. With a timer that keeps running, a single
/// election can follow just as quickly, but ten in a row do so in fewer than one run in 100,000.
pub(super) fn waits_after_stepping_down(script: &mut Script) {
    const ROUNDS: usize = 10;
    const AT_ONCE: Duration = Duration::from_millis(60);
    let reply = |ahead: Term| {
        move |_, args: &AppendEntriesArgs| AppendEntriesReply {
            term: args.term + ahead,
            success: ahead == 0,
            conflict: None,
        }
    };
    let stands_at_once = (0..ROUNDS).all(|_| {
        script.answer_appends(reply(0));
        let followed = script.lead(1);
        let term = script.elect_after(followed);
        // This is longer than any election timeout in use.
        script.sleep(Duration::from_secs(3));
        script.forget();
        script.deny_votes();
        script.answer_appends(reply(5));
        script.next_request(DEPOSED_WITHIN, |arrived| arrived.request.is_leaders());
        script.next_request(AT_ONCE, |arrived| arrived.is_candidacy_after(term)).is_some()
    });
    script.expect(
        rule::WAITS_AFTER_STEPPING_DOWN,
        "S0 does not always start an election right after it steps down",
        !stands_at_once,
        format_args!(
            "S0 started an election within {} ms of stepping down, {ROUNDS} times in a row",
            AT_ONCE.as_millis()
        ),
    );
}
