//! Stage 2D: a snapshot's transfer is lost, is overtaken by a newer snapshot, or is very large.

use std::time::Duration;

use harness::cases::{LONG_TIME, is_extreme};
use harness::{Arrived, FollowerLog, RaftRequest, Script, command, entry_id, node_of, rule, snapshot};
use labraft::{Bytes, InstallSnapshotArgs};
use labrpc::{Effect, Kinds, Leg, LinkRule, LinkRuleId, Links, Request};

/// Beyond every entry that S0 has.
const COVERED: usize = 20;

/// Long enough for a lost call to return, and for a retry.
const RETRIED_WITHIN: Duration = Duration::from_secs(20);

/// S0 leads with a snapshot that S1 needs. Its first transfers are lost, and it takes a newer snapshot during the next.
pub(super) fn lost_and_overtaken(script: &mut Script) {
    let (term, seed) = (script.get_state().0 + 10, script.world().seed());
    let bytes = Bytes::from(vec![7; if is_extreme(seed + 1) { 200_000 } else { 10 }]);
    script.answer_snapshots_ahead(0);
    let args = InstallSnapshotArgs { snapshot: bytes.clone(), ..snapshot(term, 2, entry_id(COVERED, term)) };
    script.install_snapshot(2, args);
    script.wait_for_cut(COVERED);
    let logs = script.answer_appends_truthfully(&[
        FollowerLog::with_hints(&[]),
        FollowerLog::with_hints(&[term; COVERED]),
    ]);
    let (lost, held) =
        (affect(script, Leg::Request, Effect::Lose(1.0)), affect(script, Leg::Reply, Effect::Hold));
    script.check_previous_entries(&[term; COVERED]);
    script.elect_after(term);
    script.sleep(if is_extreme(seed) { LONG_TIME } else { Duration::from_millis(400) });
    script.world().remove_rule(lost);

    let is_snapshot =
        |arrived: &Arrived| arrived.peer == 1 && matches!(arrived.request, RaftRequest::Snapshot(_));
    let Some(Arrived { request: RaftRequest::Snapshot(sent), .. }) =
        script.next_request(RETRIED_WITHIN, is_snapshot)
    else {
        script.fail(
            rule::SNAPSHOT_SENT,
            "S0 sends its snapshot again after a call has returned `None`",
            "the network lost InstallSnapshot requests for a while, and S1 has received none since",
        );
    };
    script.expect_of_last_request(
        rule::SNAPSHOT_SENT_WHOLE,
        format_args!("S0 sends the {} bytes that it has installed", bytes.len()),
        sent.snapshot == bytes,
        format_args!("S0 sent {sent:?}"),
    );

    let (newer, last) = (COVERED + 2, COVERED + 3);
    script.snapshot_at(newer);
    (COVERED..last).for_each(|index| _ = script.start_as_leader(&command(&format!("c{}", index + 1))));
    // On some seeds, the reply comes as soon as there is a newer snapshot, before a call may give up.
    let is_due = || seed.is_multiple_of(3) && script.disk().last_included.index >= newer;
    script.wait_until(Duration::from_millis(300), Duration::from_millis(5), is_due);
    script.world().remove_rule(held);
    script.release_held();
    let stored = || logs.lock()[0].terms.len();
    script.wait_until(RETRIED_WITHIN, Duration::from_millis(10), || stored() >= last);
    script.expect(
        rule::SENT_AFTER_SNAPSHOT,
        format_args!("S0 sends S1 the entries after {COVERED}, in a request that S1 can accept"),
        stored() >= last,
        format_args!(
            "S1's log ends at entry {}, not {last}.\nIts reply to the snapshot up to entry {COVERED} \
             was delayed while S0 committed more entries.",
            stored()
        ),
    );
}

/// Affects the transfers to S1. A leader may need one to S2 before it can commit.
fn affect(script: &Script, leg: Leg, effect: Effect) -> LinkRuleId {
    script.world().add_rule(LinkRule {
        links: if leg == Leg::Request { Links::To(node_of(1)) } else { Links::From(node_of(1)) },
        kinds: Kinds::Only(InstallSnapshotArgs::KIND),
        leg: Some(leg),
        effect,
    })
}
