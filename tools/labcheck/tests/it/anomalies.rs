//! Tests that each anomaly gets the right name, witness and report.
//!
//! Students see these reports. After a change, update them with `INSTA_UPDATE=always` and review each one.

use insta::assert_snapshot;
use labcheck::{
    Anomaly, Background, KvHistory, KvInput, Limits, Undecided, Verdict, check_kv, check_kv_within,
    report_kv, report_kv_with,
};

use crate::common::script::history;
use crate::common::store::{Fault, Plan};
use crate::common::{Rng, store};

/// Checks the anomaly and the numbers of the operations that prove it, and returns the report.
#[track_caller]
fn report(history: &KvHistory, anomaly: Anomaly, operations: &[usize]) -> String {
    let verdict = check_kv(history);
    let report = report_kv(history, &verdict);
    let witness = verdict.witness().unwrap_or_else(|| panic!("{verdict:?}"));
    let numbers: Vec<usize> = witness.operations.iter().map(|id| id.number()).collect();
    assert_eq!((witness.anomaly, &numbers[..]), (anomaly, operations), "{report}");
    assert_fits(&report);
    report
}

#[track_caller]
fn assert_fits(report: &str) {
    assert!(report.lines().count() <= 25, "{report}");
    assert!(report.lines().all(|line| line.chars().count() <= 100), "{report}");
}

/// Generates a test for each script, given the expected anomaly and witness.
macro_rules! scripts {
    ($($test:ident: $anomaly:ident $operations:tt $script:literal;)*) => {$(
        #[test]
        fn $test() {
            let report = report(&history($script), Anomaly::$anomaly, &$operations);
            assert_snapshot!(report);
        }
    )*};
}

scripts! {
    value_never_written: NeverWritten [3]
        "1 put a;
         1 ok
         2 append b;
         2 fail
         1 get
         1 ok a;b;";
    duplicate_append: DuplicateAppend [2, 4]
        "1 put x_1_0_y
         2 append x_2_1_y
         1 ok
         1 append x_1_2_y
         1 ok
         2 ok
         3 get
         3 ok x_1_0_yx_2_1_yx_1_2_yx_2_1_y";
    duplicate_append_of_a_value_that_a_put_had_erased: DuplicateAppend [2, 3, 4]
        "1 append a;
         1 ok
         1 put b;
         1 ok
         2 append a;
         2 ok
         3 get
         3 ok b;a;a;";
    value_shown_more_often_than_written: DuplicateAppend [1, 2, 3]
        "1 append a;
         2 append a;
         1 ok
         2 ok
         3 get
         3 ok a;a;a;";
    put_inside: PutInside [2, 3]
        "1 append a;
         1 ok
         2 put b;
         2 ok
         1 get
         1 ok a;b;";
    gets_disagree: Disagreement [1, 2, 3, 4]
        "1 append a;
         2 append b;
         1 ok
         2 ok
         1 get
         2 get
         1 ok a;b;
         2 ok b;a;";
    lost_write_with_others_in_its_place: LostWrite [1, 2, 3, 4]
        "1 append a;
         1 ok
         1 get
         1 ok a;
         2 append b;
         2 ok
         2 get
         2 ok b;";
    executed_again_after_a_put: ExecutedAgain [1, 2, 4]
        "1 append a;
         2 get
         2 ok a;
         2 put b;
         2 ok
         2 get
         2 ok b;a;
         1 ok";
    stale_read_of_what_was_acknowledged: StaleRead [2, 4, 5]
        "1 put x_1_0_y
         1 ok
         2 append x_2_1_y
         2 ok
         3 append x_3_2_y
         2 get
         2 ok x_1_0_y
         1 get
         3 ok
         1 ok x_1_0_yx_2_1_yx_3_2_y";
    stale_read_of_an_older_put: StaleRead [1, 2, 3, 4]
        "1 put a;
         1 ok
         2 put b;
         3 get
         3 ok b;
         1 get
         1 ok a;
         2 ok";
    stale_read_from_before_any_put: StaleRead [1, 2]
        "1 put a;
         1 ok
         2 get
         3 get
         2 ok
         3 ok a;";
    read_from_the_future: FutureRead [1, 2]
        "1 get
         1 ok a;
         2 put a;
         2 ok";
    writes_out_of_order: WriteOrder [1, 2, 3]
        "1 append a;
         1 ok
         2 append b;
         2 ok
         1 get
         1 ok b;a;";
    lost_write: LostWrite [1, 2, 4]
        "1 put a;
         1 ok
         2 append b;
         2 ok
         3 append c;
         3 ok
         1 get
         1 ok a;c;";
    stale_read_of_what_nobody_saw: StaleRead [1, 2]
        "1 append a;
         1 ok
         2 get
         2 ok";
    two_versions_side_by_side: Interleaved [1, 2, 5, 6]
        "1 put a;
         2 put b;
         1 ok
         2 ok
         1 append c;
         2 append d;
         1 ok
         2 ok
         3 get
         4 get
         3 ok a;c;
         4 ok b;d;";
    stale_read_of_a_value_written_again_later: StaleRead [3, 4]
        "1 put a
         2 put b
         1 ok
         2 ok
         1 get
         1 ok a
         2 get
         2 ok b
         1 get
         1 ok a
         3 put a
         3 ok";
    stale_read_with_repeated_values: StaleRead [2, 3]
        "1 put a
         1 ok
         1 put b
         1 ok
         2 get
         2 ok a
         1 put b
         1 ok";
    value_never_written_with_repeated_values: NeverWritten [3]
        "1 put a
         1 ok
         1 put a
         1 ok
         2 get
         2 ok c";
    concurrent_reads_are_not_called_stale: StaleRead [4, 5]
        "1 put a
         1 ok
         1 put a
         2 put b
         1 ok
         2 ok
         1 get
         2 get
         1 ok a
         2 ok b";
    the_initial_value_is_not_called_unwritten: StaleRead [1, 2]
        "1 put a
         1 ok
         2 get
         2 ok
         1 put -
         1 ok";
    lost_write_at_the_start: LostWrite [1, 3]
        "1 append a;
         1 ok
         2 append b;
         2 ok
         2 get
         2 ok b;";
}

#[test]
fn labels_and_an_operation_without_a_response() {
    let mut history = KvHistory::new();
    history.stamp("1.000 s".into());
    let write = history.invoke(1, "0", KvInput::Append("x 1 0 y".into()));
    history.stamp("1.004 s".into());
    let first = history.invoke(2, "0", KvInput::Get);
    history.stamp("1.010 s".into());
    history.ok(first, Some("x 1 0 y".into()));
    history.stamp("1.011 s".into());
    let second = history.invoke(3, "0", KvInput::Get);
    history.stamp("1.020 s".into());
    history.ok(second, Some(String::new()));
    history.unknown(write);
    assert_snapshot!(report(&history, Anomaly::StaleRead, &[1, 2, 3]));
}

#[test]
fn long_values_are_shown_with_their_ends() {
    let mut history = KvHistory::new();
    let mut values = vec![String::new()];
    for number in 0..41 {
        let value = format!("x 0 {number} y");
        let id = history.invoke(0, "0", KvInput::Append(value.clone()));
        history.ok(id, None);
        values.push(format!("{}{value}", values[number]));
    }
    for (client, value) in [(1, &values[41]), (2, &values[40])] {
        let id = history.invoke(client, "0", KvInput::Get);
        history.ok(id, Some(value.clone()));
    }
    assert_snapshot!(report(&history, Anomaly::StaleRead, &[41, 42, 43]));
}

#[test]
fn a_narrow_report_shows_short_values_in_full() {
    let mut history = KvHistory::new();
    history.stamp("10.000 s".into());
    let append = history.invoke(0, "0", KvInput::Append("x 10 100 y".into()));
    history.ok(append, None);
    let get = history.invoke(1, "0", KvInput::Get);
    history.ok(get, Some(String::new()));
    let sections = labcheck::report_kv_sections(&history, check_kv(&history).witness().unwrap(), 78);
    assert_snapshot!(sections.operations.join("\n"));
}

#[test]
fn long_values_that_differ_in_the_middle_are_numbered() {
    let long = |middle: &str| format!("{0}{middle}{0}", "0123456789".repeat(10));
    let script = format!("1 put {0}\n 1 ok\n 1 put {1}\n 1 ok\n 2 get\n 2 ok {0}", long("a"), long("b"));
    assert_snapshot!(report(&history(&script), Anomaly::StaleRead, &[1, 2, 3]));
}

#[test]
fn only_a_background_suggests_a_cause() {
    let history = history("1 append a;\n 1 ok\n 2 append b;\n 2 ok\n 2 get\n 2 ok b;");
    let verdict = check_kv(&history);
    let culprit = verdict.witness().and_then(|witness| witness.culprit());
    assert_eq!(culprit.map(|id| id.number()), Some(1), "the write that was lost");
    let background = Background { seen: "nobody answered #1.".into(), cause: "the client gave up.".into() };
    let report = report_kv_with(&history, &verdict, Some(&background));
    assert_fits(&report);
    let rest = |report: &str| {
        report.split_once("\n\n").map(|(_, rest)| rest.to_owned()).expect("a report has parts")
    };
    assert_eq!(report.lines().nth(1), Some("Likely cause: the client gave up."));
    assert!(report.ends_with("\n\nAlso seen: nobody answered #1.\n"), "{report}");
    let plain = report_kv(&history, &verdict);
    assert!(!plain.contains("cause:"), "{plain}");
    assert_eq!(rest(&report), format!("{}\nAlso seen: nobody answered #1.\n", rest(&plain)));
}

#[test]
fn a_linearizable_history_is_one_line() {
    let history = history("1 put a\n 2 get\n 2 ok a");
    let report = report_kv(&history, &check_kv(&history));
    assert_snapshot!(report, @"KV history is linearizable: 2 operations, 1 key.");
}

#[test]
fn a_search_without_steps_is_undecided() {
    let history = history("1 put a\n 1 ok\n 1 put a\n 1 ok\n 2 get\n 2 ok a");
    let verdict = check_kv_within(&history, Limits { steps: 0, ..Limits::default() });
    assert_eq!(verdict, Verdict::Undecided(Undecided::LimitReached { steps: 0 }));
    assert_snapshot!(report_kv(&history, &verdict), @r"
    KV history is UNDECIDED: the search reached its limit after 0 steps.
    This is neither a pass nor a failure.
    ");
}

#[test]
fn a_witness_of_another_history_does_not_panic() {
    let other = history("1 put a;\n 1 ok\n 2 get\n 2 ok b;");
    let verdict = check_kv(&other);
    assert_fits(&report_kv(&KvHistory::new(), &verdict));
}

/// An injected fault is classified correctly, unless the clients' observations allow another explanation.
#[test]
fn injected_faults_are_named() {
    use Anomaly::{Disagreement, DuplicateAppend, FutureRead, Interleaved, LostWrite, StaleRead};
    // A value that is read too early may never be written, or be written only after other values. Reordered writes
    // may contradict real time, or begin with the wrong put. If nothing was written after a lost write, the next read
    // looks stale.
    const OTHERS: &[Anomaly] = &[
        Anomaly::NeverWritten,
        Anomaly::PutInside,
        Anomaly::Disagreement,
        Anomaly::ExecutedAgain,
        Anomaly::StaleRead,
        Anomaly::WriteOrder,
        Anomaly::LostWrite,
        Anomaly::Interleaved,
    ];
    // Each fault, its expected anomaly, the acceptable alternatives, and the minimum percentage classified correctly.
    for (fault, name, others, percent) in [
        (Fault::DuplicateAppend, DuplicateAppend, &[][..], 100),
        (Fault::LostWrite, LostWrite, &[StaleRead], 90),
        (Fault::StaleRead, StaleRead, &[LostWrite, Interleaved], 99),
        (Fault::FutureRead, FutureRead, OTHERS, 30),
        (Fault::Reordered, Disagreement, OTHERS, 30),
    ] {
        let (mut named, mut illegal) = (0, 0);
        for seed in 0..2_000 {
            let plan = Plan {
                clients: 3,
                operations: 60,
                puts: 1,
                fault: Some(fault),
                late_fault: true,
                ..Plan::CORRECT
            };
            let history = store::run(&mut Rng::new(seed), plan);
            let verdict = check_kv(&history);
            let Some(witness) = verdict.witness() else { continue };
            illegal += 1;
            assert!(
                witness.anomaly == name || others.contains(&witness.anomaly),
                "{fault:?} {seed}: {witness:?}"
            );
            assert_fits(&report_kv(&history, &verdict));
            named += usize::from(witness.anomaly == name);
        }
        println!("{fault:?}: {illegal} illegal, {named} named {name:?}");
        assert!(illegal > 500 && named * 100 >= illegal * percent, "{fault:?}: {named} of {illegal}");
    }
}

#[test]
fn a_report_with_observations_ends_with_the_argument() {
    let mut history = KvHistory::new();
    let put = history.invoke(0, "k", KvInput::Put("a".into()));
    history.ok(put, None);
    let get = history.invoke(1, "k", KvInput::Get);
    history.ok(get, Some(String::new()));
    let verdict = check_kv(&history);
    let witness = verdict.witness().unwrap();
    let known = Background { seen: "word ".repeat(15) + "last", cause: String::new() };
    let report = labcheck::report_kv_observed(&history, witness, &known, 78);
    let (start, argument) = report.split_at(report.find("Why no valid order").unwrap());
    assert!(start.ends_with(" word\n     last\n"), "{report}");
    let whole = labcheck::report_kv_sections(&history, witness, 78).proof.join("\n");
    let omitted = whole.strip_prefix(argument).unwrap();
    assert!(omitted.contains("\n  time ") && !omitted.starts_with("\n "), "{whole}");
}
