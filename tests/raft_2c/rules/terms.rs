//! Stage 2C: a new term reaches S0 on each path through each handler. S0 then makes a promise in that term, which must
//! survive a crash. Until that promise, the chapter lets the term stay in memory.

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
            script.answer_votes(|_, args| RequestVoteReply { term: args.term, vote_granted: false });
            let story = format!("S0 learned of term {term} from {source}");
            if is_vote {
                check_vote(script, term, &story)
            } else {
                check_entries(script, [old, term], &story)
            }
        }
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
