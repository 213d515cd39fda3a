//! Stage 2C: a new term reaches S0 on each path through each handler. S0 then makes a promise in that term, which must
//! survive a crash. Until that promise, the chapter lets the term stay in memory.

use std::time::Duration;

use harness::{
    DEPOSED_WITHIN, NO_ENTRY, SCRIPT_POLL, Script, append, entry_id, heartbeat, rule, vote_request,
    vote_request_with,
};
use labraft::{AppendEntriesReply, RequestVoteReply, Term};

/// More terms than S0 could advance on its own.
const AHEAD: Term = 1_000;

/// Makes S0 adopt a term.
type Path = fn(&mut Script, Term);

const PATHS: [(&str, Path); 5] = [
    ("a vote request that it denied", |script, term| _ = script.request_vote(1, vote_request(term, 1))),
    ("a heartbeat", |script, term| _ = script.append_entries(2, heartbeat(term, 2))),
    ("an AppendEntries that it rejected", |script, term| {
        script.append_entries(2, append(term, 2, entry_id(9, term), &[], 0));
    }),
    ("the reply to its vote request", |script, term| {
        script.answer_votes(move |_, _| RequestVoteReply { term, vote_granted: false });
        script.wait_for_candidate(term - AHEAD);
    }),
    ("the reply to its AppendEntries", |script, term| {
        script.answer_appends(move |_, _| AppendEntriesReply { term, success: false, conflict: None });
        script.elect_after(term - AHEAD);
    }),
];

pub(super) fn on_each_path(script: &mut Script) {
    for (source, path) in PATHS {
        for is_vote in [true, false] {
            let old = script.lead(1);
            script.replicate(1, append(old, 1, NO_ENTRY, &[old], 0));
            let term = old + AHEAD;
            path(script, term);
            script.wait_until(DEPOSED_WITHIN, SCRIPT_POLL, || script.get_state().0 >= term);
            script.deny_votes();
            let story = format!("S0 learned of term {term} from {source}");
            if is_vote {
                check_vote(script, term, &story)
            } else {
                check_entries(script, [old, term], &story)
            }
        }
    }
}

/// S0 is deposed while a rejection is on its way, whose term is higher or lower than the new leader's. Its term must not fall.
pub(super) fn late_rejection(script: &mut Script) {
    for (rejected_by, deposed_by) in [(2 * AHEAD, AHEAD), (AHEAD, 2 * AHEAD)] {
        script.answer_appends(|_, args| AppendEntriesReply {
            term: args.term,
            success: true,
            conflict: None,
        });
        let old = script.lead(1);
        let led = script.elect_after(old);
        script.hold_all_replies();
        let rejection = AppendEntriesReply { term: led + rejected_by, success: false, conflict: None };
        script.answer_appends(move |_, _| rejection.clone());
        script.forget();
        script.next_request(DEPOSED_WITHIN, |arrived| arrived.request.is_leaders());
        let term = script.append_entries(2, heartbeat(led + deposed_by, 2)).term;
        script.release();
        script.sleep(Duration::from_millis(50));
        let (now, _) = script.get_state();
        script.expect(
            rule::TERM_NEVER_FALLS,
            format_args!("S0 stays in term {term} or higher"),
            now >= term,
            format_args!(
                "S0 was in term {term}. After a late reply to its request of term {led}, it is in term {now}"
            ),
        );
    }
}

fn check_vote(script: &Script, term: Term, story: &str) {
    let votes_for =
        |peer| script.request_vote(peer, vote_request_with(term, peer, entry_id(1, term - 1))).vote_granted;
    // S0 may have timed out, and voted for itself.
    let has_voted = votes_for(2);
    script.restart();
    script.expect(
        rule::ONE_VOTE,
        format_args!("S0 remembers after a crash that it voted for S2 in term {term}"),
        !(has_voted && votes_for(1)),
        format_args!("{story}. It voted for S2 in that term and, after a crash, also for S1"),
    );
}

/// S0 already has the entry, so only its term changes.
fn check_entries(script: &Script, [old, term]: [Term; 2], story: &str) {
    let has_acknowledged = script.append_entries(2, append(term, 2, NO_ENTRY, &[old], 0)).success;
    script.restart();
    let (restored, _) = script.get_state();
    script.expect(
        rule::TERM_NEVER_FALLS,
        format_args!("after a crash, S0 is in term {term} or higher"),
        !has_acknowledged || restored >= term,
        format_args!("{story}, and acknowledged an entry in it; after a crash, it was in term {restored}"),
    );
}
