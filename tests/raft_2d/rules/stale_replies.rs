//! Stage 2D: a reply is stale when the leader handles it, although its call was quick. The follower must still catch up.
//!
//! Each case begins with a server that has a snapshot, and entries after it.

use std::time::Duration;

use harness::{AGREED_WITHIN, FollowerLog, POLL_INTERVAL, Rule, SCRIPT_POLL, Script, command, node_of, rule};
use labraft::{InstallSnapshotArgs, Term};
use labrpc::sync::{Arc, Mutex};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links, Request};

type Logs = Arc<Mutex<Vec<FollowerLog>>>;

/// Long enough for a lost call to return, and for a retry.
const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(20);

/// S1's first rejection arrives just after a later request has repaired its log.
pub(super) fn rejection_after_repair(script: &mut Script) {
    let (term, logs) = follow_beside_empty_logs(script);
    script.hold_replies(1);
    script.elect_after(term);
    script.wait_until(AGREED_WITHIN, SCRIPT_POLL, || {
        script.world().held().iter().any(|held| held.kind == "AppendEntries")
    });
    script.end_rules();
    let Some(entry) = script.start(&command("before a late rejection")) else { return };
    // A leader may wait for the held reply.
    script.wait_until(Duration::from_millis(400), SCRIPT_POLL, || logs.lock()[0].terms.len() >= entry.index);
    script.sleep(Duration::from_millis(5));
    script.release_held();
    script.sleep(Duration::from_millis(5));
    let story = "S1's rejection of an earlier request had arrived late.";
    check_catches_up(script, &logs, rule::COMMANDS_REACH_FOLLOWER, story);
}

/// One of S0's threads stalls after an unlock until S0 has been deposed and elected again. If it then sends the snapshot
/// of its old term, S1 rejects that with the new one.
pub(super) fn snapshot_of_earlier_term(script: &mut Script) {
    /// Longer than any election in use.
    const STALL: Duration = Duration::from_secs(3);
    /// More than the usual designs make for one heartbeat.
    const UNLOCKS: u64 = 10;
    let (term, logs) = follow_beside_empty_logs(script);
    script.world().add_rule(LinkRule {
        links: Links::To(node_of(1)),
        kinds: Kinds::Only(InstallSnapshotArgs::KIND),
        leg: Some(Leg::Request),
        effect: Effect::Lose(1.0),
    });
    script.elect_after(term);
    script.sleep(Duration::from_millis(50));
    let skipped = script.world().seed() % UNLOCKS;
    let Some(resumes_at) = script.stall_at_unlock(skipped, STALL, AGREED_WITHIN) else { return };
    let deposed_in = script.lead(2);
    let elected_in = script.elect_after(deposed_in);
    script.answer_snapshots_in(elected_in);
    script.sleep(resumes_at.saturating_sub(script.now() + SCRIPT_POLL));
    script.end_rules();
    script.sleep(Duration::from_millis(10));
    let story = format!("A thread of S0 had stalled since before term {deposed_in}.");
    check_catches_up(script, &logs, rule::SNAPSHOT_SENT, &story);
}

/// Makes S0 a follower, and empties its peers' logs. Returns its term.
fn follow_beside_empty_logs(script: &mut Script) -> (Term, Logs) {
    script.release();
    let term = script.lead(2);
    // The requests of S0's last term must not fill the new logs.
    script.sleep(Duration::from_millis(10));
    (term, script.answer_appends_truthfully(&[FollowerLog::with_hints(&[]), FollowerLog::with_hints(&[])]))
}

/// Checks that a new command reaches S1, unless S0 has stepped down.
fn check_catches_up(script: &Script, logs: &Logs, rule: Rule, story: &str) {
    let Some(entry) = script.start(&command("after a stale reply")) else { return };
    let stored = || logs.lock()[0].terms.len();
    script.wait_until(CAUGHT_UP_WITHIN, POLL_INTERVAL, || stored() >= entry.index);
    script.expect(
        rule,
        format_args!("S0 brings S1 up to entry {}", entry.index),
        stored() >= entry.index || script.get_state() != (entry.term, true),
        format_args!("S1's log ends at entry {} after {} s.\n{story}", stored(), CAUGHT_UP_WITHIN.as_secs()),
    );
}
