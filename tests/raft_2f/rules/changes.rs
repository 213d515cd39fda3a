//! Checkpoints on when a leader appends a configuration, and what it counts afterwards.

use std::time::Duration;

use harness::{Graded, NO_ENTRY, Script, append, command, entry_id, node_of, rule};
use labraft::{ApplyMsg, ChangeError, Configuration, Term};
use labrpc::Stalls;

use super::steps::{
    check_accepts, check_commits, check_configuration, check_needs, check_own_removal, check_refuses,
    check_refuses_now, commit_command, lead_after, only_reply, sent_uncommitted,
};

/// A leader counts with a new configuration from the moment it appends it, even for that entry itself. It persists
/// the entry like any other, and does not hand it to the server that it removes.
pub(crate) fn change_takes_effect(test: Graded) {
    test.with_membership_script(5, 0..5, |script| {
        let own = lead_after(script, 0);
        if script.world().seed() % 4 > 1 {
            return remove_beside_commands(script);
        }
        only_reply(script, &[1, 2, 4]);
        script.hold_replies(2);
        let four = Configuration::new(0..4);
        let entry = check_accepts(script, four);
        check_configuration(script, four, "it has appended the removal of S4, which need not be committed");
        check_needs(script, entry, 2, "the voters are now S0 to S3");
        // A design that sends it takes the rest of this checkpoint on the other seeds.
        if sent_uncommitted(script, 4, entry).is_some() && script.world().seed() % 2 == 1 {
            return check_own_removal(script, 4, entry);
        }
        let received = script.applied().pop();
        script.expect(
            rule::START_TELLS_PLACE,
            format_args!("entry 2 of term {} holds {four}, and S0's service receives it", own.term),
            entry == entry_id(2, own.term)
                && received == Some(ApplyMsg::Command { index: 2, command: four.to_command() }),
            format_args!(
                "S0's `change_configuration` returned {entry}, and its service received {:?}",
                script.applied()
            ),
        );

        // The old majorities would need more servers than these.
        only_reply(script, &[1]);
        check_commits(script, check_accepts(script, Configuration::new(0..3)));
        check_commits(script, check_accepts(script, Configuration::new(0..2)));
        only_reply(script, &[]);
        let last = check_accepts(script, Configuration::new([0]));
        check_commits(script, last);
        let saved = script.disk().log.len();
        script.expect(
            rule::SAVED_BEFORE_ANSWER,
            format_args!("S0 persists entry {} before it counts its own replica", last.index),
            saved >= last.index,
            format_args!(
                "S0, the only voter, applied the configuration in entry {}, but the log on its disk ends at entry {saved}",
                last.index
            ),
        );
        check_refuses_now(
            script,
            Configuration::new([]),
            rule::SINGLE_SERVER_CHANGE,
            "no voter would remain",
        );
    });
}

/// Removes servers just after a command, while S0's threads stall. One that was about to replicate that command must not
/// hand a server its own removal.
fn remove_beside_commands(script: &mut Script) {
    const STALLS: Stalls = Stalls { one_in: 3, span: Duration::from_millis(1)..Duration::from_millis(8) };
    for removed in [4, 3, 2] {
        script.hold_all_replies();
        script.world().stall(node_of(0), Some(STALLS));
        script.start_as_leader(&command("before the change"));
        script.sleep(Duration::from_millis(1));
        let entry = check_accepts(script, Configuration::new(0..removed));
        script.world().stall(node_of(0), None);
        script.sleep(Duration::from_millis(20));
        script.release();
        if sent_uncommitted(script, removed, entry).is_some() {
            return check_own_removal(script, removed, entry);
        }
        check_commits(script, entry);
    }
}

/// Only a leader changes the configuration, and only by one server.
pub(crate) fn invalid_changes(test: Graded) {
    test.with_membership_script(7, 0..5, |script| {
        let five = Configuration::new(0..5);
        script.replicate(1, append(10, 1, NO_ENTRY, &[10], 1));
        for new in [five.without(4), five.with(5), five.without(0)] {
            check_error(script, new, ChangeError::NotLeader, "S0 is a follower");
        }
        lead_after(script, 10);
        for (new, why) in [
            (five, "that is the current configuration"),
            (five.without(3).without(4), "that removes two servers"),
            (five.without(4).with(5), "that removes one server and adds another"),
            (five.with(5).with(6), "that adds two servers"),
            (five.with(7), "S7 is not among the seven peers"),
        ] {
            check_error(script, new, ChangeError::Invalid, why);
            // A server that took the request for a learner's has now had time to replicate.
            script.sleep(Duration::from_millis(300));
            check_error(script, new, ChangeError::Invalid, why);
        }
        check_configuration(script, five, "it has refused every change");
        let removed = script.change_configuration(five.without(0));
        script.expect(
            rule::CHANGE_ERRORS,
            "S0 either removes itself, or returns RemovesLeader",
            matches!(removed, Ok(_) | Err(ChangeError::RemovesLeader)),
            format_args!("S0's `change_configuration` returned {removed:?} for {}", five.without(0)),
        );
    });
}

/// A second change waits for the commit of the first. A change that was overwritten holds up nothing.
pub(crate) fn one_change_at_a_time(test: Graded) {
    test.with_membership_script(6, 0..6, |script| {
        let [three, four, five, six] = [3, 4, 5, 6].map(|voters| Configuration::new(0..voters));
        lead_after(script, 0);
        script.hold_all_replies();
        let first = check_accepts(script, five);
        script.start_as_leader(&command("after the change"));
        for new in [six, four] {
            check_refuses_now(
                script,
                new,
                rule::PREVIOUS_CHANGE_COMMITTED,
                "the change in entry 2 is not committed",
            );
        }
        script.release();
        check_commits(script, first);
        let last = commit_command(script);

        only_reply(script, &[]);
        check_accepts(script, four);
        let term = last.term + 10;
        script.append_entries(1, append(term, 1, last, &[term], last.index));
        script.end_rules();
        lead_after(script, term);
        check_commits(script, check_accepts(script, four));
        check_accepts(script, three);
    });
}

/// A new leader cannot know whether another server holds a competing change. It must first commit an entry in its own
/// term, every time it is elected.
pub(crate) fn own_term_first(test: Graded) {
    test.with_membership_script(5, 0..5, |script| {
        script.replicate(1, append(10, 1, NO_ENTRY, &[10], 1));
        let term = change_as_new_leader(script, 10, Configuration::new(0..4)) + 10;
        script.append_entries(1, append(term, 1, entry_id(3, term - 10), &[], 3));
        change_as_new_leader(script, term, Configuration::new(0..3));
    });
}

/// Elects S0, whose whole log is committed, in a term above `after`. Checks that it changes to `new` only after it has
/// committed a command, and returns its term.
fn change_as_new_leader(script: &mut Script, after: Term, new: Configuration) -> Term {
    let term = script.elect_after(after);
    let why = format!("its log has no entry of term {term}");
    check_refuses(script, new, Duration::from_millis(300), rule::CHANGE_NEEDS_OWN_TERM, &why);
    (1..5).for_each(|peer| script.hold_replies(peer));
    let own = script.start_as_leader(&command("of its own term"));
    let why = format!("entry {}, its first in term {term}, is not committed", own.index);
    check_refuses_now(script, new, rule::CHANGE_NEEDS_OWN_TERM, &why);
    script.release();
    check_commits(script, own);
    check_commits(script, check_accepts(script, new));
    term
}

/// Checks that S0 refuses the change to `new` with the `expected` error. `why` says what is wrong with the change.
fn check_error(script: &Script, new: Configuration, expected: ChangeError, why: &str) {
    let old = script.configuration();
    let (rule, seen) = match script.change_configuration(new) {
        Err(error) if error == expected => return,
        Err(error) => (rule::CHANGE_ERRORS, format!("S0 returned {error:?} for {new}, but {why}")),
        Ok(_) if expected == ChangeError::NotLeader => {
            (rule::ENTRIES_COME_FROM_LEADER, format!("S0 accepted the change to {new}, although {why}"))
        }
        Ok(_) if new == old => (rule::CHANGE_ERRORS, format!("S0 accepted {new}, although {why}")),
        Ok(_) => (rule::SINGLE_SERVER_CHANGE, format!("S0 accepted the change to {new}, although {why}")),
    };
    script.expect(rule, format_args!("S0's `change_configuration` returns {expected:?}"), false, seen);
}
