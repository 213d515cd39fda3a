//! Tests of `labscenario` that need a working Raft, service and sharded store.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use labgrading::text::utf16;
use labrpc::{Purpose, Recording, Stream};
use labscenario::{
    Action, Execution, MessageId, Operation, Point, Runner, Scenario, Site, Step, Support, Target, Trigger,
};
use labtrace::{Kind, Row};
use serde_json::Value;

const MS: Duration = Duration::from_millis(1);

static SUPPORT: LazyLock<Support> = LazyLock::new(|| {
    harness::link();
    Support::detect(|_| eprintln!("a thread is stuck"))
});

/// Runs a scenario that must pass.
fn run(scenario: &Scenario, record: Recording) -> Execution {
    let execution = Runner::new("test", scenario, *SUPPORT, record).without_variables().run();
    if let Some(failure) = &execution.failure {
        panic!("{}\n{scenario}", failure.report);
    }
    execution
}

fn parse(body: &str) -> Scenario {
    format!("raftlab scenario 1\nduration 3s\n{body}").parse().expect("it is well-formed")
}

fn record(body: &str) -> Execution {
    run(&parse(body), Recording::Details)
}

fn rows(execution: &Execution) -> Vec<Row<'_>> {
    execution.trace.as_ref().expect("it was recorded").rows()
}

/// The reason for skipping each step; empty if it fired.
fn reasons(execution: &Execution) -> Vec<&str> {
    execution.outcomes.iter().map(|outcome| outcome.fired.as_ref().err().map_or("", String::as_str)).collect()
}

fn first_message(execution: &Execution, since: Duration) -> Option<(Duration, MessageId)> {
    execution.sites.iter().find_map(|(at, site)| match site {
        Site::Sent(message) if *at >= since => Some((*at, message.clone())),
        _ => None,
    })
}

/// A step at or after the last one. It often falls within a burst of events, where it is most likely to do harm.
fn random_step(random: &mut Stream, scenario: &Scenario, so_far: &Execution) -> Step {
    let last = scenario.steps.last().map_or(Duration::ZERO, |step| step.at);
    let gap = if random.chance(0.3) { Duration::ZERO } else { random.duration(&(MS..500 * MS)) };
    let (at, message) = first_message(so_far, last + gap).filter(|_| random.chance(0.6)).unzip();
    let held = scenario.steps.iter().rev().find_map(|step| match &step.action {
        Action::Hold(message) | Action::Duplicate(message) => Some(message.clone()),
        _ => None,
    });
    let other = Target::Server(random.below(scenario.settings.servers as u64) as usize);
    let one = Target::Server(random.below(scenario.settings.servers as u64) as usize);
    let one = if one == other || random.chance(0.3) { Target::Leader } else { one };
    let action = match (random.below(26), message, held) {
        (0, ..) => Action::Crash(one),
        (1..=3, ..) => Action::Restart(one),
        (4, ..) => Action::Pause(one),
        (5 | 6, ..) => Action::Resume(other),
        (7, ..) => Action::Isolate(one),
        (8, ..) => Action::Cut(one, other),
        (9, ..) => Action::HealLink(one, other),
        (10, ..) => Action::HealServer(one),
        (11, ..) => Action::HealAll,
        (12, Some(message), _) => Action::Drop(message),
        (13 | 14, Some(message), _) => Action::Hold(message),
        (17 | 18, Some(message), _) => Action::Duplicate(message),
        (15 | 16, _, Some(held)) => Action::Deliver(held),
        (19 | 20, ..) => Action::Timeout(other),
        (21, ..) => Action::HoldTimers(Some(one)),
        (22, ..) => Action::ReleaseTimers(None),
        _ => Action::Submit(Target::Leader, "x".repeat(random.below(5) as usize)),
    };
    let action = if scenario.settings.clients > 0 { with_clients(random, scenario, action) } else { action };
    let mut step = Step::new(at.unwrap_or(last + gap), action);
    step.trigger = match (random.below(12), &step.action) {
        (0 | 1, _) => Some(Trigger::Server(one, Point::AfterSave)),
        (2, _) => Some(Trigger::Server(one, Point::AfterSend)),
        (3, _) => Some(Trigger::Leadership(random.below(300) as u32 * MS)),
        (4 | 5, Action::Crash(_) | Action::Restart(_)) => Some(Trigger::Server(one, Point::BeforeSave)),
        _ => None,
    };
    step
}

/// Turns commands into operations, and moves some partitions to a client's link.
fn with_clients(random: &mut Stream, scenario: &Scenario, action: Action) -> Action {
    let client = random.below(scenario.settings.clients as u64) as usize;
    match (action, random.below(3) as usize) {
        (Action::Submit(_, value), kind) => {
            let operations = [Operation::Get, Operation::Put(value.clone()), Operation::Append(value)];
            Action::Invoke(client, "k".into(), operations[kind].clone())
        }
        (Action::Cut(server, _), 0) => Action::Cut(server, Target::Client(client)),
        (Action::Isolate(_), 0) => Action::Isolate(Target::Client(client)),
        (action, _) => action,
    }
}

/// Builds a scenario step by step. Passes each new step to `check`, with the runs without and with it.
fn grow(
    seed: u64,
    record: Recording,
    check: impl Fn(&Step, &Execution, &Execution),
) -> (Scenario, Execution) {
    let mut random = Stream::new(seed, Purpose::Faults, 0);
    let servers = [3, 5, 3, 5, 1, 2, 4, 7][seed as usize % 8];
    let mut scenario = parse(&format!("seed {seed}\nservers {servers}\nlatency {}ms", random.range(1..51)));
    match (seed % 5, seed as usize % 3) {
        (0, size) => {
            (scenario.settings.clients, scenario.settings.limit) = (size + 1, (size > 0).then_some(50 * size))
        }
        (_, size) => scenario.settings.snapshots = size,
    }
    let mut before = run(&scenario, record);
    for _ in 0..25 {
        let step = random_step(&mut random, &scenario, &before);
        scenario.settings.duration = step.at + 1_500 * MS;
        scenario.steps.push(step.clone());
        let after = run(&scenario, record);
        check(&step, &before, &after);
        before = after;
    }
    (scenario, before)
}

#[test]
fn random_scenarios_pass_and_replay_from_their_text_and_then_make_progress() {
    let mut fired = BTreeSet::new();
    for seed in 1..=200 {
        let (mut scenario, execution) = grow(seed, Recording::Off, |_, _, _| {});
        let replayed = run(&scenario.to_string().parse().unwrap(), Recording::Details);
        assert_eq!((replayed.hash, &replayed.outcomes), (execution.hash, &execution.outcomes), "{scenario}");
        let steps = scenario.steps.iter().zip(&execution.outcomes);
        fired.extend(steps.filter(|(_, outcome)| outcome.fired.is_ok()).map(|(step, _)| step.action.verb()));
        scenario.steps.push(Step::new(scenario.settings.duration - 1_000 * MS, Action::Finish));
        run(&scenario, Recording::Off);
    }
    assert_eq!(fired.len(), 18, "only these actions fired: {fired:?}");
}

#[test]
fn neither_a_further_action_nor_a_longer_duration_changes_earlier_events() {
    for seed in 1..=24 {
        grow(seed, Recording::Details, |step, before, after| {
            let earlier = |execution| rows(execution).into_iter().take_while(|row| row.at < step.at);
            assert!(earlier(before).eq(earlier(after)), "seed {seed}: {step}");
        });
    }
}

#[test]
fn a_message_in_flight_can_be_dropped_held_duplicated_and_delivered() {
    let (sent, message) = first_message(&record(""), Duration::ZERO).unwrap();
    // The events of the message, in milliseconds since it was sent.
    let fate = |steps: &[(u32, &str)]| {
        let lines = steps.iter().map(|(after, verb)| format!("at {:?} {verb} {message}", sent + *after * MS));
        let execution = record(&lines.collect::<Vec<_>>().join("\n"));
        let rows = rows(&execution);
        let request = rows.iter().position(|row| row.kind == Kind::Request);
        let own = rows.iter().filter(|row| row.sent == request);
        own.map(|row| (row.kind, (row.at + MS / 2 - sent).as_millis())).collect::<Vec<_>>()
    };
    assert_eq!(fate(&[(11, "drop")]), [(Kind::Received, 10)]);
    assert_eq!(fate(&[(3, "deliver")]), [(Kind::Received, 3)]);
    assert_eq!(fate(&[(3, "duplicate"), (900, "deliver")]), [(Kind::Received, 10), (Kind::Received, 900)]);
    assert_eq!(fate(&[(3, "drop")]), [(Kind::Lost, 3), (Kind::Unanswered, 503)]);
    let late_copy = fate(&[(3, "duplicate"), (4, "drop original"), (900, "deliver copy")]);
    assert_eq!(late_copy, [(Kind::Lost, 4), (Kind::Received, 900)]);
    assert_eq!(fate(&[(3, "duplicate"), (4, "drop copy")]), [(Kind::Lost, 4), (Kind::Received, 10)]);
    assert_eq!(fate(&[(3, "hold"), (4, "hold"), (900, "deliver")]), [(Kind::Held, 3), (Kind::Received, 900)]);
    assert_eq!(
        fate(&[(3, "hold"), (50, "drop")]),
        [(Kind::Held, 3), (Kind::Lost, 50), (Kind::Unanswered, 550)]
    );
}

#[test]
fn a_crash_after_a_save_precedes_the_servers_next_message() {
    for server in 0..3 {
        let execution =
            record(&format!("at 2s after S{server} saves crash S{server}\nat 2s submit leader \"x\""));
        let own = rows(&execution).into_iter().filter(|row| row.node == server + 1 && row.at >= 2_000 * MS);
        let kinds: Vec<Kind> = own.map(|row| row.kind).skip_while(|&kind| kind != Kind::Saved).collect();
        assert_eq!(kinds, [Kind::Saved, Kind::Crashed]);
        assert_eq!(reasons(&execution), ["", ""]);
    }
}

#[test]
fn a_crash_before_a_save_loses_it_and_another_crash_cancels_it() {
    let armed = "at 2s before leader saves restart leader\n";
    let execution = record(&format!("{armed}at 2s submit leader \"x\""));
    let later = rows(&execution).into_iter().filter(|row| row.at >= 2_000 * MS).map(|row| row.kind);
    let kinds: Vec<Kind> = later.filter(|kind| [Kind::Saved, Kind::Crashed].contains(kind)).collect();
    assert_eq!((kinds[0], reasons(&execution)[0]), (Kind::Crashed, ""));
    assert!(reasons(&record(&format!("{armed}at 2s restart leader")))[0].ends_with("did not save"));
}

#[test]
fn a_command_that_waits_for_leadership_reaches_the_next_leader() {
    for fault in ["isolate", "crash", "pause"] {
        let execution =
            record(&format!("at 1s {fault} leader\nat 1s after 50ms of leadership submit leader \"x\""));
        assert_eq!(reasons(&execution), ["", ""]);
        assert_ne!(execution.outcomes[0].servers, execution.outcomes[1].servers);
    }
}

#[test]
fn a_server_that_misses_a_snapshot_is_sent_it() {
    let execution = record("snapshots 1\nat 0s crash S0\nat 1s submit leader \"x\"\nat 2s restart S0");
    let is_snapshot = |site: &Site| matches!(site, Site::Sent(message) if message.kind == "InstallSnapshot");
    assert!(execution.sites.iter().any(|(_, site)| is_snapshot(site)));
}

#[test]
fn a_timeout_elects_the_chosen_server() {
    for servers in 1..=5 {
        let last = servers - 1;
        let execution = record(&format!("servers {servers}\nat 0s timeout S{last}\nat 30ms crash leader"));
        assert_eq!((reasons(&execution), execution.outcomes[1].leader), (vec!["", ""], Some(last)));
    }
}

#[test]
fn held_timers_keep_their_remaining_time_and_stay_held_after_a_restart() {
    let election = |body| first_message(&record(body), Duration::ZERO).map(|(at, _)| at);
    let delay = election("at 0.1s hold timers\nat 1.1s release timers").unwrap() - election("").unwrap();
    assert!(delay.abs_diff(1_000 * MS) < MS, "{delay:?}");
    assert_eq!(election("at 0s hold timers\nat 1s restart S0"), None);
}

#[test]
fn figure_8_has_the_same_leaders_on_every_seed() {
    let mut scenario: Scenario = include_str!("../handouts/scenarios/figure-8.scenario").parse().unwrap();
    for seed in 1..=20 {
        scenario.settings.seed = seed;
        let execution = run(&scenario, Recording::Off);
        assert_eq!(reasons(&execution).concat(), "");
        let entries = execution.outcomes.iter().filter_map(|outcome| outcome.accepted);
        assert_eq!(Vec::from_iter(entries.map(|id| (id.index, id.term))), [(1, 1), (1, 2), (2, 4)]);
    }
}

#[test]
fn after_the_power_failure_nothing_is_applied_until_the_next_command() {
    let scenario = include_str!("../handouts/scenarios/power-failure.scenario").parse().unwrap();
    let execution = run(&scenario, Recording::Details);
    let applied = rows(&execution).into_iter().filter(|row| row.kind == Kind::Applied);
    assert_eq!(Vec::from_iter(applied.map(|row| row.at.as_secs())), [0, 0, 0, 2, 2, 2, 2, 2, 2]);
}

#[test]
fn an_impossible_action_is_skipped_with_its_reason() {
    let (lines, expected): (Vec<&str>, Vec<&str>) = [
        ("at 3s heal", "the run ended first"),
        ("at 0s crash leader", "there is no leader"),
        ("at 0s submit S0 \"x\"", "S0 is not the leader"),
        ("at 0s drop S0->S1 RequestVote 1", "the message has not been sent"),
        ("at 0s resume S0", "S0 is not paused"),
        ("at 0s pause S0", ""),
        ("at 0s submit S0 \"x\"", "S0 is paused"),
        ("at 0s timeout S0", "S0 is paused"),
        ("at 0s crash S0", ""),
        ("at 0s timeout S0", "S0 is down"),
        ("at 0s timeout S1", ""),
        ("at 1s timeout S1", "S1 is itself the leader"),
        ("at 0s resume S0", "S0 is down"),
        ("at 0s after S0 saves heal", "S0 did not save"),
    ]
    .into_iter()
    .unzip();
    assert_eq!(reasons(&record(&lines.join("\n"))), expected);
}

#[test]
fn actions_of_unfinished_stages_are_skipped() {
    let mut support = *SUPPORT;
    (support.submit, support.restart) = (false, false);
    let scenario = parse("at 1s submit leader \"x\"\nat 1s restart leader\nat 1s crash leader");
    let execution = Runner::new("test", &scenario, support, Recording::Off).run();
    assert_eq!(reasons(&execution), ["commands need stage 2B", "restarts need stage 2C", ""]);
}

#[test]
fn before_2c_finish_checks_the_progress_of_a_surviving_majority() {
    let finish = |lines: &str| reasons(&record(&format!("{lines}\nat 2s finish"))).concat();
    assert_eq!(finish("stage 2a\nat 1s crash leader"), "");
    assert_eq!(finish("stage 2b\nat 1s submit leader \"x\"\nat 1s crash leader\nat 1.5s pause S2"), "");
    assert_eq!(finish("stage 2b\nat 1s crash S0\nat 1s crash S1"), "restarts need stage 2C");
}

/// The operations that returned, as the trace describes them.
fn results(execution: &Execution) -> Vec<String> {
    let names = &execution.trace.as_ref().expect("it was recorded").names;
    rows(execution).iter().filter(|row| row.kind == Kind::Returned).map(|row| row.describe(names)).collect()
}

#[test]
fn a_client_runs_its_operations_in_order_once_it_is_connected() {
    let body = "clients 1\nat 0s isolate C0\nat 0s put C0 \"k\" \"a\"\nat 0s append C0 \"k\" \"b\"\nat 0s get C0 \"k\"";
    assert!(results(&record(body)).is_empty());
    for end in ["heal", "heal C0", "heal leader", "heal C0 leader", "finish"] {
        let results = results(&record(&format!("{body}\nat 1s {end}")));
        assert!(results[2].ends_with(r#"get("k") -> "ab""#), "{end}: {results:?}");
    }
}

#[test]
fn an_append_whose_reply_is_lost_is_retried_and_executed_once() {
    let scenario = include_str!("../handouts/scenarios/lost-reply.scenario").parse().unwrap();
    let execution = run(&scenario, Recording::Details);
    let is_retry =
        |site: &Site| matches!(site, Site::Sent(message) if message.to_string() == "C0->S1 PutAppend 1");
    assert!(execution.sites.iter().any(|(_, site)| is_retry(site)));
    assert!(results(&execution)[1].ends_with(r#"-> "apples,""#));
    assert_eq!((&execution.outcomes[2].nodes, &execution.outcomes[2].servers), (&vec![1, 4], &vec![0]));
}

#[test]
fn a_sharded_store_takes_the_faults_of_a_cluster_and_skips_impossible_ones() {
    let (lines, expected): (Vec<&str>, Vec<&str>) = [
        ("stage 4f\ngroups 3\nlimit 100\nat 0s change K0 X Z", ""),
        ("at 0s transact C0 append \"k0\" expect \"k4\" \"no\"", ""),
        ("at 0s isolate Y.leader", ""),
        ("at 0s after Z0 saves restart Z0", ""),
        ("at 0s pause X1", ""),
        ("at 0s resume X2", "X2 is not paused"),
        ("at 0s crash C1", ""),
        ("at 0s get C1 \"k0\"", "C1 is down"),
        ("at 0s deliver held", "no message is held"),
        ("at 0s after K1 sends Freeze drop it", "no such message was sent"),
        ("at 1s crash K0", ""),
        ("at 1s restart C1", ""),
        ("at 1s pause C1", ""),
        ("at 1s append C1 \"k4\"", ""),
        ("at 2s timeout Z.leader", "is itself the leader"),
        ("at 2.5s finish", ""),
    ]
    .into_iter()
    .unzip();
    let execution = run(&parse(&lines.join("\n")), Recording::Off);
    for (reason, expected) in reasons(&execution).into_iter().zip(expected) {
        assert!(
            reason.ends_with(expected) && reason.is_empty() == expected.is_empty(),
            "{reason}: {expected}"
        );
    }
}

#[test]
fn the_optional_stages_skip_the_calls_that_their_contracts_forbid() {
    let changes =
        "stage 2f\nat 0s timeout S0\nat 1s add S1\nat 1s remove S4\nat 1s remove S0\nat 1s add S3 via S1";
    assert_eq!(
        reasons(&record(changes))[1..],
        [
            "S1 is already a voter",
            "S4 is not a voter",
            "S0 returned RemovesLeader; ask another leader",
            "S1 is not the leader"
        ]
    );
    let lock = "stage 3e\nat 0s write C0\nat 0s release C0\nat 0s acquire C0\nat 0s acquire C0";
    let not_acquired = "C0 has not called `acquire`";
    assert_eq!(
        reasons(&record(lock)),
        [not_acquired, not_acquired, "", "C0 has not called `release` since its last `acquire`"]
    );
}

#[test]
fn a_mismatch_may_show_its_transactions_own_append() {
    for operations in
        [r#"append "k7" expect "k7" """#, r#"expect "k7" "x 0 1 y" append "k7" append "k7" expect "k7" """#]
    {
        let body = format!("stage 4d\nat 0s append C0 \"k7\"\nat 0s transact C0 {operations}\nat 1s finish");
        let results = results(&record(&body));
        assert!(results[1].contains("Mismatch") && results[1].contains("x 0 1 yx 0 2 y"), "{results:?}");
    }
}

#[test]
fn a_client_of_the_sharded_store_may_write_one_value_twice() {
    let body = "stage 4b\nat 0s append C0 \"k\" \"a\"\nat 0s append C0 \"k\" \"a\"\nat 0s get C0 \"k\"";
    assert!(results(&record(body))[2].ends_with(r#"-> "aa""#));
}

#[test]
fn lasting_cuts_need_a_connected_majority_which_keeps_its_leader_unless_others_reach_it() {
    assert_eq!(
        reasons(&record("at 1s isolate leader\nat 1s crash S1\nat 2s finish with cuts")),
        ["", "", ""]
    );
    let apart = "at 1s isolate S0\nat 1s isolate S1\nat 2s finish with cuts";
    assert_eq!(reasons(&record(apart))[2], "no majority has all of its links");

    let scenario = include_str!("../handouts/scenarios/partial-partition.scenario").parse().unwrap();
    let failure = Runner::new("test", &scenario, *SUPPORT, Recording::Off).run().failure.unwrap();
    assert_eq!(failure.class, "liveness");
    for part in
        ["{S0, S1, S2} are connected", "highest term went from", "Of 60 commands", "Plain Raft can fail"]
    {
        assert!(failure.report.contains(part), "{}", failure.report);
    }
}

/// The `protocol` section and the `stays` of a scenario's trace.
fn shard_states(body: &str) -> (Value, Value) {
    let trace = serde_json::to_value(record(body).trace).expect("it is plain data");
    (trace["protocol"].clone(), trace["stays"].clone())
}

#[test]
fn a_step_that_was_applied_shows_although_no_reply_was_sent() {
    // The leader crashes once it has sent the entry, and its successor commits that with the next one.
    let lost = |caller: &str, message: &str, group: char| {
        let sent = format!("at 0s after {caller} sends {message}");
        format!("{sent} hold it\n{sent} crash {caller}\nat 0.5s deliver held\nat 0.515s crash {group}.leader")
    };
    let change = "stage 4c\nshards YYYYYYYX\nat 0s change K0 Y";
    let (_, stays) =
        shard_states(&format!("{change}\n{}\nat 1.5s get C1 \"k0\"", lost("K0", "Install", 'Y')));
    let stay = stays.as_array().unwrap().last().unwrap();
    assert!(stay["shard"] == 7 && stay["group"] == "Y" && stay["installed_us"].is_u64(), "{stay}");

    let transact = "stage 4e\nat 0s transact C0 append \"k0\" append \"k7\"";
    let (protocol, _) =
        shard_states(&format!("{transact}\n{}\nat 1.5s get C1 \"k1\"", lost("C0", "Decide", 'X')));
    assert_eq!(protocol["attempts"][0]["decision"][1], true, "{protocol}");

    let (protocol, _) = shard_states(&format!(
        "{transact}\n{}\nat 1.5s get C1 \"k6\"",
        lost("C0", "Resolve for shard 7", 'Y')
    ));
    let lock = &protocol["attempts"][0]["locks"][1];
    assert!(lock["shard"] == 7 && lock["to"].is_u64(), "{protocol}");
}

#[test]
fn a_vote_that_nobody_saw_on_a_condition_leaves_the_locks_unknown() {
    let sent = "at 0s after C0 sends Prepare";
    let (protocol, _) = shard_states(&format!(
        "stage 4e\nat 0s transact C0 expect \"k7\" \"\" append \"k7\" append \"k6\"\n{sent} for shard 7 hold it\n\
         {sent} for shard 7 crash C0\nat 0.5s deliver held\nat 0.515s crash Y.leader\nat 1.5s get C1 \"k5\""
    ));
    let doubt = &protocol["doubts"][0];
    assert!(doubt["shard"] == 7 && doubt["is_about_locks"] == true && doubt["to"].is_null(), "{protocol}");
}

#[test]
fn a_thread_stalls_at_the_chosen_unlock() {
    let lines = (1..).zip(include_str!("solutions/raft/mod.rs").lines());
    let mut in_start = lines.skip_while(|(_, text)| !text.contains("fn start("));
    let (line, _) = in_start.find(|(_, text)| text.contains(".lock()")).unwrap();
    let submits = [1_000, 1_100, 1_110].map(|at| format!("at {at}ms submit leader \"x\"")).join("\n");
    let execution = record(&format!(
        "at 1s stall leader mod.rs:{line} 2 for 50ms\nat 1s stall S0 a.rs:1 for 1s\n{submits}"
    ));
    let stalls = rows(&execution).into_iter().filter(|row| row.kind == Kind::Stalled);
    assert_eq!(Vec::from_iter(stalls.map(|row| row.at.as_millis())), [1_100]);
    assert_eq!(execution.outcomes[0].source, Some(format!("staff/solutions/raft/mod.rs:{line}")));
    assert_eq!(reasons(&execution)[1], "S0 released no lock that was taken at that line");
    assert_eq!(execution.outcomes[4].fired.as_ref().unwrap().as_millis(), 1_110);
}

#[test]
fn finish_ends_all_faults_even_if_its_leadership_never_comes() {
    let faults = "at 1s submit leader \"x\"\nat 1s crash leader\nat 1s hold timers\nat 1s isolate S0";
    let execution = record(&format!("at 0s after 2s of leadership finish\n{faults}"));
    assert_eq!(execution.outcomes[0].fired.as_ref().unwrap().as_secs(), 3);
    let applied =
        rows(&execution).into_iter().filter(|row| row.kind == Kind::Applied && row.at.as_secs() >= 3);
    assert_eq!(BTreeSet::from_iter(applied.map(|row| row.node)).len(), 3);
    assert_eq!(reasons(&record("at 3s finish")), [""], "it may come at the very end");
    assert_eq!(reasons(&record("at 1s finish\nat 1s crash S0")), ["", "the run ended first"]);
}

fn program(arguments: &[&str], input: &[u8]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labscenario"));
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("cargo has built it");
    child.stdin.take().expect("it is piped").write_all(input).expect("it reads its input");
    child.wait_with_output().expect("it was started")
}

#[test]
fn the_books_scenarios_pass_without_skips_and_with_one_hash_in_both_modes() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../handouts/scenarios");
    let files = labgrading::sources_under(&folder).unwrap();
    // Plain Raft fails that one.
    for file in files.into_iter().filter(|file| !file.ends_with("partial-partition.scenario")) {
        let json: Value =
            serde_json::from_slice(&program(&["run"], &fs::read(&file).unwrap()).stdout).unwrap();
        let checked = program(&["check", file.to_str().unwrap()], b"");
        assert!(checked.status.success() && checked.stderr.is_empty(), "{checked:?}");
        assert!(String::from_utf8_lossy(&checked.stdout).contains(json["hash"].as_str().unwrap()));
    }
}

/// The hashes are the ones that commit 5690639b printed, or 8b0af254 for the clients, dcfeccf8 for the stall, and c09d42f7
/// for the locks.
#[test]
fn a_released_scenario_makes_the_same_run() {
    for (name, hash) in [
        ("actions", "fe95605d6129011a"),
        ("figure-8", "ae282923729fa381"),
        ("clients", "fdcc1773f6c1b656"),
        ("stall-by-function", "191dd13f7ea71d42"),
        ("locks", "1bc2c968b8f4b863"),
    ] {
        let checked = program(&["check", &format!("../../../staff/released/{name}.scenario")], b"");
        assert!(checked.status.success() && checked.stderr.is_empty(), "{checked:?}");
        assert!(String::from_utf8_lossy(&checked.stdout).contains(hash), "{checked:?}");
    }
}

#[test]
fn a_verdict_is_followed_by_its_marker_only_on_request() {
    let file = "../../../staff/released/actions.scenario";
    let output = |arguments: &[&str]| String::from_utf8(program(arguments, b"").stdout).unwrap();
    let expected = format!("{}{}\n", output(&["check", file]), labgrading::early_exit::VERDICT_MARKER);
    assert_eq!(output(&["check", "--mark-verdict", file]), expected);
}

#[test]
fn skipped_actions_are_counted_and_fail_only_a_strict_check() {
    let file = concat!(env!("CARGO_TARGET_TMPDIR"), "/skips.scenario");
    fs::write(file, parse("at 1s drop S0->S1 AppendEntrys 3\nat 1s heal\nat 20s heal").to_string()).unwrap();
    for (arguments, code, word) in
        [(&["check", file][..], 0, "PASS"), (&["check", file, "--strict"], 1, "FAIL")]
    {
        let checked = program(arguments, b"");
        let text = String::from_utf8_lossy(&checked.stdout);
        assert_eq!(checked.status.code(), Some(code));
        assert!(text.starts_with(word) && text.contains("(2 of 3 actions skipped)\n"), "{text}");
    }
}

#[test]
fn the_result_describes_each_action_as_data() {
    let text = parse("at 0s timeout S2\nat 1s submit leader \"x\"\nat 1s submit S0 \"y\"").to_string();
    let json: Value = serde_json::from_slice(&program(&["run"], text.as_bytes()).stdout).unwrap();
    assert_eq!(json["actions"][0]["what"], "timeout S2");
    assert_eq!(json["actions"][1]["leader"], 2);
    assert_eq!(json["actions"][1]["accepted"], serde_json::json!({ "index": 1, "term": 1, "command": "x" }));
    assert_eq!(json["actions"][2]["skip"], "not_leader");
    assert!(json["clocks"][0]["local_us"].as_u64() >= Some(300_000));
}

#[test]
fn a_utf16_file_is_decoded() {
    let text = "raftlab scenario 1\r\nduration 1s\r\n";
    let utf16 = utf16(text);
    assert_eq!(program(&["run"], &utf16).stdout, program(&["run"], text.as_bytes()).stdout);
}

/// The exit code and the report of a small search.
fn search(options: &[&str]) -> (Option<i32>, String) {
    let output = program(&[&["search", "--servers=2", "--seeds=1"], options].concat(), b"");
    let text = String::from_utf8_lossy(&output.stdout);
    (
        output.status.code(),
        text.split_inclusive('\n').filter(|line| !line.starts_with("progress: ")).collect(),
    )
}

#[test]
fn a_search_makes_the_same_runs_with_any_number_of_workers() {
    let (code, report) = search(&["2a", "--seconds=600", "--jobs=1"]);
    assert!(code == Some(0) && report.starts_with("No violation in "), "{report}");
    assert_eq!(search(&["2a", "--seconds=600", "--jobs=5"]), (code, report));
}

#[test]
fn a_search_of_the_service_finds_nothing_in_the_reference() {
    let output = program(&["search", "3b", "--servers=1", "--seeds=1", "--seconds=600"], b"");
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && !report.contains(" 0 of 0 "), "{report}");
}

#[test]
fn a_search_that_runs_out_of_time_has_no_verdict() {
    let (code, report) = search(&["--seconds=0"]);
    assert!(
        code == Some(4) && report.contains("stage 2D") && report.contains("0 of 1 with no faults"),
        "{report}"
    );
}

#[test]
fn a_malformed_file_is_an_error_and_not_a_failure() {
    let json: Value = serde_json::from_slice(&program(&["run"], b"raftlab scenario 1\n\xff").stdout).unwrap();
    assert_eq!(json["error"]["line"], 2);
    let checked = program(&["check", "Cargo.toml"], b"");
    assert_eq!(checked.status.code(), Some(2));
    assert!(checked.stderr.starts_with(b"error: Cargo.toml, line 1: "), "{checked:?}");
}
