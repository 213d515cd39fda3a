//! The parts of stage 2D's checkpoints about higher terms in InstallSnapshot and in its reply.

use harness::{DEPOSED_WITHIN, POLL_INTERVAL, Script, append, entry_id, rule, snapshot};
use labraft::Term;

/// More terms than S0 could advance on its own.
const AHEAD: Term = 1_000;

/// S0 is leader, with six entries of term 2 and a snapshot up to entry 4. S1 has received them.
pub(super) fn higher_terms(script: &mut Script) {
    // The term counts whether or not the snapshot is new.
    let later = script.get_state().0 + AHEAD;
    let last = if script.world().seed().is_multiple_of(2) { entry_id(4, 2) } else { entry_id(10, later) };
    let reply = script.install_snapshot(2, snapshot(later, 2, last));
    let (term, is_leader) = script.get_state();
    script.expect(
        rule::LATER_TERM_FOLLOWED,
        format_args!("S0 becomes a follower in term {later}, the term of S2's InstallSnapshot"),
        term > later || (term == later && !is_leader),
        format_args!(
            "S0's `get_state` returned ({term}, {is_leader}), but S0 should be a follower in term {later}"
        ),
    );
    script.expect(
        rule::SNAPSHOT_REPLY_CARRIES_TERM,
        format_args!("S0 replies to InstallSnapshot with term {later} or higher"),
        reply.term >= later,
        format_args!("S0 replied with term {}", reply.term),
    );

    // Either way, S0 now has a snapshot that S1 lacks.
    script.install_snapshot(2, snapshot(later, 2, entry_id(10, later)));
    script.wait_for_cut(10);
    script.answer_snapshots_ahead(AHEAD);
    let led = script.elect_after(later);
    let later = led + AHEAD;
    script.expect(
        rule::LATER_TERM_IN_REPLY_ADOPTED,
        format_args!(
            "S0, leader of term {led}, sends its snapshot to S1, and adopts term {later} from the reply"
        ),
        script.wait_until(DEPOSED_WITHIN, POLL_INTERVAL, || script.get_state().0 >= later),
        format_args!("S0 has not moved to term {later}; {}", script.describe_reply_term()),
    );
}

/// InstallSnapshot brings a new term, with an old or a new snapshot. S0 then acknowledges entries in that term, and must
/// not forget it. S0's log ends with entry 9 of term 3, which is committed.
pub(super) fn term_is_saved(script: &Script) {
    let term = script.get_state().0 + AHEAD;
    let last = if script.world().seed().is_multiple_of(2) {
        script.install_snapshot(2, snapshot(term, 2, entry_id(8, 3)));
        script.replicate(2, append(term, 2, entry_id(9, 3), &[term], 9));
        "an entry"
    } else {
        // The term to keep is the request's, which may be higher than that of the snapshot's last entry.
        let last_term = if script.world().seed() % 4 == 1 { term } else { 3 };
        script.install_snapshot(2, snapshot(term, 2, entry_id(12, last_term)));
        script.wait_for_cut(12);
        "a snapshot"
    };
    script.restart();
    let (restored, _) = script.get_state();
    script.expect(
        rule::TERM_NEVER_FALLS,
        format_args!("after a crash, S0 is in term {term} or higher"),
        restored >= term,
        format_args!("S0 acknowledged {last} of term {term}; after a crash, it was in term {restored}"),
    );
}
