//! The steps that several checkpoints of 2F share.

use std::time::Duration;

use harness::{
    AGREED_WITHIN, Arrived, RaftRequest, Rule, SCRIPT_POLL, Script, append, command, entry_id, index_of, rule,
};
use labraft::{AppendEntriesArgs, ChangeError, Configuration, EntryId, Index, ServerId, Term};

/// Longer than any election timeout in use, and so than any leader stickiness.
pub(super) const LONG_SILENCE: Duration = Duration::from_secs(3);

/// Several round trips. A leader that checks its quorum does not step down in so short a time.
pub(super) const MOMENT: Duration = Duration::from_millis(20);

/// An AppendEntries request with one entry, which holds the configuration `new` and follows the entry `previous`. All
/// earlier entries are committed.
pub(super) fn change(
    term: Term,
    leader: ServerId,
    previous: EntryId,
    new: Configuration,
) -> AppendEntriesArgs {
    let mut args = append(term, leader, previous, &[term], previous.index);
    args.entries[0].command = new.to_command();
    args
}

/// Checks the result of S0's `configuration`. `why` says where the expected one comes from.
pub(super) fn check_configuration(script: &Script, expected: Configuration, why: &str) {
    let used = script.configuration();
    script.expect(
        rule::LATEST_CONFIGURATION,
        format_args!("S0 uses the configuration {expected}"),
        used == expected,
        format_args!("S0's `configuration` returned {used}, although {why}"),
    );
}

/// Elects S0 in a term above `after`, and commits an entry in that term, which it returns.
pub(super) fn lead_after(script: &mut Script, after: Term) -> EntryId {
    script.elect_after(after);
    script.setup(|| commit_command(script))
}

/// Submits a command, and checks that S0 commits it.
pub(super) fn commit_command(script: &Script) -> EntryId {
    let entry = script.start_as_leader(&command("command"));
    check_commits(script, entry);
    entry
}

/// From now on, only `peers` reply to S0.
pub(super) fn only_reply(script: &Script, peers: &[ServerId]) {
    script.end_rules();
    (1..script.servers()).filter(|peer| !peers.contains(peer)).for_each(|peer| script.silence(peer));
}

/// Checks that S0 commits `entry`. A majority of the voters must be replying.
pub(super) fn check_commits(script: &Script, entry: EntryId) {
    if !script.wait_until(AGREED_WITHIN, SCRIPT_POLL, || last_applied(script) >= entry.index) {
        script.fail(
            rule::VOTERS_SUFFICE.after(rule::Input::Acknowledgement),
            format_args!("S0 commits entry {}", entry.index),
            format_args!(
                "S0 has not applied entry {} after {} s, although it can reach a majority of the voters.\n\
                 Its `configuration` returns {}.",
                entry.index,
                AGREED_WITHIN.as_secs(),
                script.configuration()
            ),
        );
    }
}

/// Checks that S0 commits `entry` only once it hears from `last`, whose replies must be held. `why` says why the others
/// are not enough.
pub(super) fn check_needs(script: &mut Script, entry: EntryId, last: ServerId, why: &str) {
    script.next_request(AGREED_WITHIN, |arrived| arrived.peer == last && carries(arrived, entry));
    script.sleep(MOMENT);
    script.expect_of_applied(
        entry.index,
        rule::MAJORITY_OF_VOTERS,
        format_args!("S0 does not commit entry {} before S{last} replies", entry.index),
        last_applied(script) < entry.index,
        format_args!(
            "S0 applied entry {}, although {}; {why}",
            entry.index,
            script.describe_acks(entry.index)
        ),
    );
    script.stop_holding(last);
    check_commits(script, entry);
}

/// Asks S0 for a change until it accepts, and returns the entry. Nothing may stand in the way of that change.
pub(super) fn check_accepts(script: &Script, new: Configuration) -> EntryId {
    let (old, mut changed) = (script.configuration(), Err(ChangeError::NotReady));
    script.wait_until(AGREED_WITHIN, 5 * SCRIPT_POLL, || {
        changed = script.change_configuration(new);
        changed.is_ok()
    });
    changed.unwrap_or_else(|error| {
        let learner = new.voters().find(|&server| !old.contains(server));
        if let Some(learner) = learner {
            script.involve_learner(rule::CHANGE_IS_ACCEPTED, learner);
        }
        let learner = learner.map_or_else(String::new, |learner| format!("; it can reach S{learner}"));
        script.fail(
            rule::CHANGE_IS_ACCEPTED,
            format_args!("S0 accepts the change to {new}"),
            format_args!(
                "S0's `change_configuration` still returns {error:?} after {} s, although S0 has committed an entry \
                 in its term, and every change in its log{learner}",
                AGREED_WITHIN.as_secs()
            ),
        )
    })
}

/// Asks S0 for a change repeatedly for `span`, and checks that it refuses each time. `why` says why it must.
pub(super) fn check_refuses(script: &Script, new: Configuration, span: Duration, rule: Rule, why: &str) {
    let is_accepted = script.wait_until(span, 5 * SCRIPT_POLL, || script.change_configuration(new).is_ok());
    script.expect(
        rule,
        format_args!("S0 refuses the change to {new}"),
        !is_accepted,
        format_args!("S0 accepted the change to {new}, although {why}"),
    );
}

/// Like [`check_refuses`], for only a moment.
pub(super) fn check_refuses_now(script: &Script, new: Configuration, rule: Rule, why: &str) {
    check_refuses(script, new, MOMENT, rule, why);
}

/// The request with which S0 has sent `peer` this entry before it was committed, since the script last forgot its requests.
pub(super) fn sent_uncommitted(script: &mut Script, peer: ServerId, entry: EntryId) -> Option<Arrived> {
    let is_early = |arrived: &Arrived| matches!(&arrived.request, RaftRequest::Append(args) if args.leader_commit < entry.index && !args.entries.is_empty());
    script
        .arrived()
        .into_iter()
        .find(|arrived| arrived.peer == peer && carries(arrived, entry) && is_early(arrived))
}

/// S0 has sent the server `removed` its own uncommitted removal, which is `last` in its log. That is safe only in a design
/// whose servers then still start elections, so this gives S0 its own removal, and checks that it does.
pub(super) fn check_own_removal(script: &mut Script, removed: ServerId, last: EntryId) {
    let (term, others) = (last.term + 10, script.configuration().without(0));
    script.replicate(1, append(term, 1, last, &[term], last.index + 1));
    script.replicate(1, change(term, 1, entry_id(last.index + 1, term), others));
    if script.next_request(2 * LONG_SILENCE, |arrived| arrived.is_candidacy_after(term)).is_none() {
        script.fail(
            rule::OWN_REMOVAL,
            format_args!("S0 does not send entry {} to S{removed} before it is committed", last.index),
            format_args!(
                "S0 sent S{removed} its own uncommitted removal, but S0 itself starts no election with such an entry"
            ),
        );
    }
}

fn carries(arrived: &Arrived, entry: EntryId) -> bool {
    matches!(&arrived.request, RaftRequest::Append(args) if args.prev_log_index + args.entries.len() >= entry.index)
}

fn last_applied(script: &Script) -> Index {
    script.applied().last().map_or(0, index_of)
}
