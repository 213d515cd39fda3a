//! Checkpoints on adding a server, which first catches up as a learner.

use std::time::Duration;

use harness::{AGREED_WITHIN, FollowerLog, Graded, LEARNER_LAG_MAX, NO_ENTRY, Script, append, command, rule};
use labraft::{Configuration, ServerId};

use super::majorities::check_loses;
use super::steps::{
    MOMENT, check_accepts, check_commits, check_needs, check_own_removal, check_refuses, check_refuses_now,
    commit_command, lead_after, only_reply, sent_uncommitted,
};

/// How long a checkpoint keeps asking for a change that must be refused.
const ASKING: Duration = Duration::from_secs(1);

/// A learner receives the log, but counts neither for nor against a majority until it has become a voter. It gets
/// nothing new before the leader has committed in its term, or once it is removed again.
pub(crate) fn catches_up_first(test: Graded) {
    test.with_membership_script(4, 0..3, |script| {
        script.answer_appends_truthfully(&vec![FollowerLog::default(); 3]);
        let four = Configuration::new(0..4);
        script.elect();
        // Odd seeds leave out the cases in which nothing can commit, so that a call that waits is reported as that.
        let has_delays = script.world().seed().is_multiple_of(2);
        if has_delays {
            only_reply(script, &[1, 2]);
            check_refuses_now(script, four, rule::CHANGE_NEEDS_OWN_TERM, "its log has no entry of its term");
            check_learner_waits(script, 3, "the request to add S3 came before that, and was refused");
        } else {
            script.setup(|| commit_command(script));
        }
        only_reply(script, &[1]);
        check_stays_learner(script, four, 3);
        // Two of three is still a majority.
        commit_command(script);

        only_reply(script, &[1, 3]);
        let_catch_up(script);
        script.hold_replies(1);
        let entry = script.start_as_leader(&command("with a learner"));
        check_needs(script, entry, 1, "S3 is only a learner");

        check_commits(script, check_accepts(script, four));
        script.hold_replies(3);
        let entry = script.start_as_leader(&command("with a fourth voter"));
        check_needs(script, entry, 3, "there are now four voters");

        if has_delays {
            script.hold_replies(1);
            let removal = check_accepts(script, four.without(3));
            check_needs(script, removal, 1, "S3 is no longer a voter");
            if sent_uncommitted(script, 3, removal).is_some() {
                check_own_removal(script, 3, removal);
            }
        }
    });
}

/// A reply is not enough: the learner must have nearly the whole log.
pub(crate) fn lagging_learner(test: Graded) {
    test.with_membership_script(4, 0..3, |script| {
        let terms = vec![10; LEARNER_LAG_MAX + 200];
        script.replicate(1, append(10, 1, NO_ENTRY, &terms, terms.len()));
        let (full, short) = (FollowerLog::with_hints(&terms), FollowerLog::with_hints(&terms[..100]));
        let logs = script.answer_appends_truthfully(&[full.clone(), full, short]);
        let four = Configuration::new(0..4);
        script.hold_replies(3);
        lead_after(script, 10);

        // S3 replies to the first request, and then hears nothing more.
        script.forget();
        check_refuses_now(script, four, rule::LEARNER_CATCHES_UP, "none of S3's replies have reached it");
        script.next_request(AGREED_WITHIN, |arrived| arrived.peer == 3);
        script.lose_requests_to(3);
        script.stop_holding(3);
        script.sleep(ASKING / 10);
        // A leader may send the whole log at once.
        if logs.lock()[2].terms.len() == 100 {
            let why = format!("S3 has only 100 of {} entries", terms.len() + 1);
            check_refuses(script, four, ASKING, rule::LEARNER_CATCHES_UP, &why);
        }

        // S3 catches up, but falls behind again before the next request.
        script.end_rules();
        let_catch_up(script);
        script.lose_requests_to(3);
        (0..LEARNER_LAG_MAX).for_each(|_| _ = script.start_as_leader(&command("missed")));
        commit_command(script);
        check_refuses_now(script, four, rule::LEARNER_CATCHES_UP, "S3 has missed the last 1,001 entries");
        script.end_rules();
        check_commits(script, check_accepts(script, four));
    });
}

/// A request for another change abandons a learner, and so does the end of the term. Its progress then counts for
/// nothing, and nor does its vote.
pub(crate) fn abandons_learner(test: Graded) {
    test.with_membership_script(6, 0..3, |script| {
        script.answer_appends_truthfully(&vec![FollowerLog::default(); 5]);
        let three = Configuration::new(0..3);
        lead_after(script, 0);
        only_reply(script, &[1, 2, 4]);
        check_stays_learner(script, three.with(3), 3);
        check_commits(script, check_accepts(script, three.with(4)));
        check_stays_learner(script, three.with(4).with(3), 3);
        check_commits(script, check_accepts(script, three));

        // S5 catches up, but the next request is for the silent S3.
        check_stays_learner(script, three.with(5), 5);
        only_reply(script, &[1, 2, 5]);
        let_catch_up(script);
        check_stays_learner(script, three.with(3), 3);

        // S5 has acknowledged the log of an earlier term only.
        only_reply(script, &[1, 2]);
        let term = script.lead(1);
        script.elect_after(term);
        check_learner_waits(script, 3, "S3 was its learner in an earlier term");
        check_stays_learner(script, three.with(5), 5);

        script.end_rules();
        let_catch_up(script);
        script.depose();
        script.forget();
        check_loses(script, &[5]);
    });
}

/// Commits the first entry of S0's term with S1 and S2. Checks that `learner` does not get it before that.
fn check_learner_waits(script: &mut Script, learner: ServerId, why: &str) {
    [1, 2].into_iter().for_each(|peer| script.hold_replies(peer));
    let entry = script.start_as_leader(&command("first of its term"));
    // A leader may send entries only with its heartbeats.
    script.sleep(6 * MOMENT);
    if let Some(early) = sent_uncommitted(script, learner, entry) {
        script.fail_on_request(
            &early,
            rule::LEARNER_WAITS,
            format_args!("S0 sends entry {} only to voters until it is committed", entry.index),
            format_args!(
                "S0 sent entry {} to S{learner} before it had committed an entry in its term; {why}",
                entry.index
            ),
        );
    }
    [1, 2].into_iter().for_each(|peer| script.stop_holding(peer));
    check_commits(script, entry);
}

/// Gives the learner time to catch up, without another request for the change.
fn let_catch_up(script: &Script) {
    let before = script.configuration();
    script.sleep(ASKING);
    let after = script.configuration();
    script.expect(
        rule::REFUSED_CHANGE_IS_DROPPED,
        format_args!("S0 keeps the configuration {before} until it is asked again"),
        after == before,
        format_args!("S0 changed to {after} by itself, although the last `change_configuration` had failed"),
    );
}

/// Asks S0 to add `learner`, whose replies must be lost. Checks that S0 sends it the log, but does not make it a voter.
fn check_stays_learner(script: &mut Script, new: Configuration, learner: ServerId) {
    script.forget();
    let why = format!("it cannot hear from S{learner}");
    check_refuses(script, new, ASKING, rule::LEARNER_CATCHES_UP, &why);
    if script.next_request(AGREED_WITHIN, |arrived| arrived.peer == learner).is_none() {
        script.involve_learner(rule::CHANGE_IS_ACCEPTED, learner);
        script.fail(
            rule::CHANGE_IS_ACCEPTED,
            format_args!("S0 sends its log to the learner S{learner}"),
            format_args!("S0 was asked to add S{learner}, but has sent it nothing since"),
        );
    }
}
