//! Decides whether a `todo!` explains the failure of a script, in which a `todo!` ends only its own thread.

use std::time::Duration;

use labrpc::{Cause, Failure, NodeId, ThreadPanic, ThreadRole, WaitReason, WaitingThread};

use super::simulator_failure::violation_of;
use crate::rule::{self, Rule};
use crate::violation::Violation;

/// The rules that a call into the server violates by not returning.
const CALL_RETURNS: [Rule; 6] = [
    rule::METHOD_RETURNS,
    rule::MEMBERSHIP_CALLS_RETURN,
    rule::MAKE_RETURNS,
    rule::START_RETURNS,
    rule::GET_STATE_RETURNS,
    rule::REQUEST_ANSWERED,
];

/// The liveness rules that a server violates by starting an election, which a thread that has ended cannot do.
const WRONG_ELECTION: [Rule; 6] = [
    rule::HEARTBEAT_HOLDS_OFF,
    rule::MISMATCH_HOLDS_OFF,
    rule::SNAPSHOT_HOLDS_OFF,
    rule::GRANT_RESETS_TIMER,
    rule::TIMEOUTS_ARE_RANDOM,
    rule::NEW_TERM_FOR_EACH,
];

/// Longer than any thread waits for a lock while its server is making progress.
const LOCK_WAIT_MAX: Duration = Duration::from_secs(1);

/// The "not started" violation that replaces `violation`, unless the run shows that no `todo!` has caused it.
///
/// `failure` ended the run, and `waiting` lists the threads that were waiting at that moment.
pub(super) fn not_started(
    violation: &Violation,
    failure: &Failure,
    panics: &[ThreadPanic],
    waiting: &[(NodeId, WaitingThread)],
) -> Option<Violation> {
    let todos = || panics.iter().filter(|panic| panic.failure.cause.unwritten().is_some());
    let blame = |todo: &ThreadPanic| violation_of(&todo.failure, Some(todo.thread.node));
    let first = todos().next()?;
    if violation.rule == rule::NO_PANIC {
        // A `todo!` makes another thread panic only if that one was waiting for it, on a channel or in `join`.
        let own = todos().find(|todo| matches!(todo.thread.role, ThreadRole::Unnamed(_)));
        return names_dead_thread(&violation.seen).then(|| blame(own.unwrap_or(first)));
    }

    // A thread that reaches a `todo!` releases its locks, so it cannot be part of a wait for one.
    let is_call = CALL_RETURNS.contains(&violation.rule);
    let is_blocked = |(node, thread): &(NodeId, WaitingThread)| {
        let is_callee = is_call && !matches!(thread.role, ThreadRole::Unnamed(_));
        let has_other_cause = match thread.reason {
            WaitReason::Lock => is_callee || failure.at.saturating_sub(thread.stuck.since) > LOCK_WAIT_MAX,
            WaitReason::Reply(_) => is_call && matches!(thread.role, ThreadRole::Handler(_)),
            _ => false,
        };
        has_other_cause && todos().any(|todo| todo.thread.node == *node)
    };
    let is_lock_cycle = matches!(failure.cause, Cause::Deadlock { cycle: true, .. });
    if !violation.rule.is_about_timeout() || is_lock_cycle || waiting.iter().any(is_blocked) {
        return None;
    }

    // The script itself made these calls, so it needs their code.
    let handler = todos().find(|todo| matches!(todo.thread.role, ThreadRole::Handler(_)));
    let call = || todos().find(|todo| is_call && matches!(todo.thread.role, ThreadRole::Named(_)));
    if let Some(todo) = handler.or_else(call) {
        let mut unwritten = blame(todo);
        unwritten.seen += &format!("\n\nThe test reached it {}.", occasion(todo, violation.rule));
        return Some(unwritten);
    }
    if WRONG_ELECTION.contains(&violation.rule) {
        return None;
    }

    // Nothing shows whether the script was waiting for this thread, so the report states both facts.
    let mut unwritten = blame(first);
    unwritten.seen += &format!("\nAfter a thread stopped there, {}", violation.summary());
    Some(unwritten)
}

/// What the script was waiting for, under `rule`, when its own call reached a `todo!`.
fn occasion(todo: &ThreadPanic, rule: Rule) -> String {
    match &todo.thread.role {
        ThreadRole::Handler(kind) => format!("while your server handled {kind}"),
        ThreadRole::Named(function) if rule != rule::MAKE_RETURNS => format!("in its call to `{function}`"),
        _ => "in its call to `make`, which must return".into(),
    }
}

/// True if a panic message shows that the other end of a channel was dropped, or that a joined thread has panicked.
/// `unwrap` keeps only the text of an error.
fn names_dead_thread(message: &str) -> bool {
    ["RecvError", "SendError", "Disconnected", "Any { .. }"].iter().any(|error| message.contains(error))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labgrading::{Catalog, Unwritten};
    use labrpc::sync::Mutex;
    use labrpc::{Handlers, thread};

    use super::*;
    use crate::judge::run::{RunSpec, run_seed};
    use crate::judge::scenario::Scenario;
    use crate::nodes::node_of;

    const LONG: Duration = Duration::from_secs(5);

    fn unwritten() {
        // Unlike `panic!`, this bypasses the process-wide hook that `kit_panics` tests.
        std::panic::resume_unwind(Box::new("not yet implemented: 2A: the timer"))
    }

    /// The violation of a script that calls `call` on S0, waits, and then fails with `rule`.
    fn verdict(rule: Rule, call: fn()) -> Violation {
        let scenario = Scenario::script(1, move |context| {
            let world = context.world();
            context.nodes().add_to(world);
            world.start(node_of(0), LONG, Handlers::new).expect("it starts immediately");
            world.spawn_on(node_of(0), "get_state", call);
            thread::sleep(LONG);
            context.fail(rule, "progress", "nothing happened");
        });
        run_seed(RunSpec::new(&Catalog::load().unwrap().tests[0], &scenario), 1).outcome.unwrap_err()
    }

    fn start_timer() {
        thread::spawn(unwritten);
    }

    /// Waits for a lock whose holder sleeps.
    fn wait_for_lock() {
        start_timer();
        let lock = Arc::new(Mutex::new(()));
        let shared = lock.clone();
        thread::spawn(move || {
            let _guard = shared.lock();
            thread::sleep(2 * LONG);
        });
        thread::sleep(Duration::from_millis(1));
        drop(lock.lock());
    }

    #[test]
    fn a_todo_in_the_function_that_the_script_called_is_reported_with_that_call() {
        for (rule, call) in [(rule::GET_STATE_RETURNS, "`get_state`."), (rule::MAKE_RETURNS, "`make`, which")]
        {
            let violation = verdict(rule, unwritten);
            assert_eq!(violation.rule, rule::STAGE_WRITTEN);
            let second = violation.seen.lines().nth(2).unwrap();
            assert!(second.starts_with(&format!("The test reached it in its call to {call}")), "{second}");
        }
    }

    #[test]
    fn a_todo_explains_neither_a_wait_for_a_lock_nor_a_deadlock() {
        for rule in [rule::GET_STATE_RETURNS, rule::STANDS_WITHOUT_LEADER] {
            assert_eq!(verdict(rule, wait_for_lock).rule, rule);
        }
        let lock_twice = || {
            start_timer();
            thread::sleep(Duration::from_millis(1));
            let lock = Mutex::new(());
            let _guards = (lock.lock(), lock.lock());
        };
        assert_eq!(verdict(rule::GET_STATE_RETURNS, lock_twice).rule, rule::CLUSTER_GOES_ON);
    }

    #[test]
    fn a_todo_explains_no_wrong_action() {
        for rule in [rule::ONE_VOTE, rule::VOTES_FOR_FIRST.by_action(), rule::HEARTBEAT_HOLDS_OFF] {
            assert_eq!(verdict(rule, start_timer).rule, rule);
        }
    }

    #[test]
    fn a_timeout_that_a_todo_may_explain_is_reported_with_it() {
        let violation = verdict(rule::STANDS_WITHOUT_LEADER, start_timer);
        assert_eq!(violation.rule, rule::STAGE_WRITTEN);
        assert_eq!(Unwritten::parse(&violation.summary()).unwrap().task, "2A: the timer");
        assert!(
            violation.seen.ends_with("\nAfter a thread stopped there, nothing happened"),
            "{}",
            violation.seen
        );
    }

    #[test]
    fn a_todo_explains_only_the_panics_of_threads_that_wait_for_its_thread() {
        let blamed = |message, call: fn()| {
            let config = labrpc::Config::new(1);
            let (_, diagnostics) =
                labrpc::run_with_limits(&config, labrpc::limits::Limits::NONE, move |world| {
                    let node = world.add_node("S0");
                    world.start(node, LONG, Handlers::new).expect("it starts immediately");
                    world.spawn_on(node, "start", call);
                    thread::sleep(LONG);
                });
            let failure = Failure { at: LONG, cause: Cause::Stopped { message: String::new() } };
            not_started(&Violation::new(rule::NO_PANIC, "", message), &failure, &diagnostics.panics, &[])
                .is_some()
        };
        assert!(blamed("it answers: RecvError", start_timer));
        assert!(blamed("called `Result::unwrap()` on an `Err` value: Any { .. }", start_timer));
        assert!(!blamed("called `Option::unwrap()` on a `None` value", start_timer));
        assert!(blamed("it answers: RecvError", unwritten));
        assert!(!blamed("index out of bounds", unwritten));
        assert!(!blamed("it answers: RecvError", || ()));
    }
}
