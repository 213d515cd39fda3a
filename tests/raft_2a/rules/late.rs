//! Stage 2A: a candidate's term or role changes, or should not change, while its votes are on their way.
//!
//! A server may give up on a call, so the votes here are only a few milliseconds late.

use std::time::Duration;

use harness::{Arrived, SILENCE_MAX, Script, heartbeat, node_of, rule, vote_request};
use labraft::{RequestVoteReply, Term};
use labrpc::Leg;

/// Long enough for a message to arrive.
const DELIVERY: Duration = Duration::from_millis(5);

/// A request from S2 with this term.
type Request = fn(&Script, Term);

const REQUESTS: [(&str, Request); 2] = [
    ("a heartbeat", |script, term| _ = script.append_entries(2, heartbeat(term, 2))),
    ("a vote request", |script, term| _ = script.request_vote(2, vote_request(term, 2))),
];

/// A higher term reaches S0 just before its votes do.
pub(super) fn votes_reach_a_follower(script: &mut Script) {
    for (request, send) in REQUESTS {
        let granted = hold_votes(script);
        script.deny_votes();
        send(script, granted + 10);
        script.release();
        let claims = |arrived: &Arrived| arrived.request.is_leaders() && arrived.request.term() >= granted;
        if let Some(claim) = script.next_request(Duration::from_millis(200), claims) {
            script.fail_on_request(
                &claim,
                rule::VOTE_COUNTS_IN_ITS_TERM,
                format_args!("S0 ignores the votes of term {granted}, because {request} has ended that term"),
                format_args!(
                    "S0 sent AppendEntries in term {}. Its votes were for term {granted}, and arrived after \
                     {request} of term {}",
                    claim.request.term(),
                    granted + 10
                ),
            );
        }
    }
}

/// S1's vote arrives in time, but the thread that counts it stalls until S0 has started another election. In most
/// rounds, a second thread stalls meanwhile, which may be halfway through starting that election.
pub(super) fn vote_stalls_past_its_election(script: &mut Script) {
    /// Longer than any election timeout in use.
    const STALL: Duration = Duration::from_millis(2_500);
    for skipped in [None, Some(0), Some(1), Some(2)] {
        let led = script.append_as_leader(2, heartbeat(script.get_state().0 + 10, 2)).term;
        let granted = led + 1;
        script.answer_votes(move |peer, args| RequestVoteReply {
            term: args.term,
            vote_granted: peer == 1 && args.term == granted,
        });
        script.hold_replies(1);
        script.wait_for_candidate(led);
        // S2's denial is handled first.
        script.sleep(DELIVERY * 2);
        script.stall_over(Leg::Reply, "RequestVote", STALL, || {
            script.release();
            script.sleep(DELIVERY);
        });
        if let Some(skipped) = skipped
            && script.world().stalled_threads(node_of(0)) > 0
        {
            script.stall_at_unlock(skipped, STALL, STALL);
        }
        script.wait_for_stalls(|| {});
        let (term, is_leader) = script.get_state();
        let expected =
            format!("S0 does not become leader after term {granted}, because it gets no more votes");
        let claims = |arrived: &Arrived| arrived.request.is_leaders() && arrived.request.term() > granted;
        if let Some(claim) = script.arrived().into_iter().find(claims) {
            script.fail_on_request(
                &claim,
                rule::VOTE_COUNTS_IN_ITS_TERM,
                expected,
                format_args!(
                    "S0 sent AppendEntries in term {}, but its last vote was for term {granted}",
                    claim.request.term()
                ),
            );
        }
        script.expect(
            rule::VOTE_COUNTS_IN_ITS_TERM,
            expected,
            !is_leader || term <= granted,
            format_args!("S0 claims to be leader in term {term}, but its last vote was for term {granted}"),
        );
    }
}

/// A request of the previous term reaches S0 just before its votes do. S0 must still win. A correct server may time out
/// at that moment, so only a third lost election counts.
pub(super) fn candidate_stays(script: &mut Script) {
    const ATTEMPTS: usize = 3;
    script.release();
    for ((request, send), input) in REQUESTS.into_iter().zip([rule::Input::Append, rule::Input::VoteRequest])
    {
        for attempt in 1..=ATTEMPTS {
            let term = hold_votes(script);
            send(script, term - 1);
            script.release();
            let wins = |arrived: &Arrived| arrived.request.is_leaders() && arrived.request.term() == term;
            let next =
                script.next_request(SILENCE_MAX, |arrived| wins(arrived) || arrived.is_candidacy_after(term));
            if next.as_ref().is_some_and(wins) {
                break;
            }
            script.expect(
                rule::CANDIDATE_STAYS.after(input),
                format_args!("S0 rejects {request} of term {}, and then wins term {term}", term - 1),
                attempt < ATTEMPTS,
                format_args!(
                    "S0 received {}, but did not become leader.\nJust before the votes, it had received {request} of \
                     term {}.",
                    script.describe_votes(term..=term),
                    term - 1
                ),
            );
        }
    }
}

/// Lets S0 start an election, and holds the votes that all peers grant it. Returns its term.
fn hold_votes(script: &mut Script) -> Term {
    let led = script.append_as_leader(2, heartbeat(script.get_state().0 + 10, 2)).term;
    script.grant_votes();
    script.hold_all_replies();
    let (_, args) = script.wait_for_candidate(led);
    script.sleep(DELIVERY);
    args.term
}
