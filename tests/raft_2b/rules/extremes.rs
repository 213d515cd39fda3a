//! Stage 2B: counts, terms and outages far above the usual. Each case runs on one seed in ten.

use std::time::Duration;

use harness::cases::{LONG_TIME, MANY, is_extreme};
use harness::{FollowerLog, NO_ENTRY, Script, append, command, entry_id, rule};
use labraft::Term;

/// It does not fit into 32 bits.
const TERM: Term = 1 << 40;

/// A follower stores all the entries that it acknowledges. None of S0's entries may be committed.
pub(super) fn long_request(script: &Script) {
    if !is_extreme(script.world().seed()) {
        return;
    }
    script.replicate(1, append(TERM, 1, NO_ENTRY, &[TERM; MANY], 0));
    let reply = script.append_as_leader(1, append(TERM, 1, entry_id(MANY, TERM), &[], 0));
    script.expect(
        rule::FOLLOWER_ACCEPTS_AND_COMMITS.by_action(),
        "S0 stores every entry of a request that it accepts",
        reply.success,
        format_args!(
            "S0 accepted {MANY} entries in one request, but rejected a heartbeat after the last of them"
        ),
    );
}

/// The leader S0 never gives up on a follower, however far that falls behind. Equal commands are separate entries.
/// Both followers have a log with these `terms`.
pub(super) fn long_outage(script: &Script, terms: &[Term]) {
    if !is_extreme(script.world().seed()) {
        return;
    }
    let logs =
        script.answer_appends_truthfully(&[FollowerLog::with_hints(terms), FollowerLog::with_hints(terms)]);
    script.lose_requests_to(1);
    script.sleep(LONG_TIME);
    for _ in 0..MANY {
        script.start_as_leader(&command("again"));
        script.sleep(Duration::from_millis(2));
    }
    script.end_rules();
    let (last, stored) = (terms.len() + MANY, || logs.lock()[0].terms.len());
    script.wait_until(LONG_TIME, Duration::from_millis(50), || stored() >= last);
    script.expect(
        rule::SENT_UNTIL_STORED,
        format_args!("S0 replicates all {last} entries to S1"),
        stored() >= last,
        format_args!(
            "S1 missed {MANY} equal commands in a long outage; two minutes after it, its log ends at \
             entry {}",
            stored()
        ),
    );
    script.wait_applied(last);
}
