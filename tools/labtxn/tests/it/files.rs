//! Tests the command: the formats that it reads, its reports, and its errors.

use std::fs;
use std::process::Command;

use insta::assert_snapshot;

use crate::workloads;

/// The exit code and the output of the command for a file with this content.
fn checked(content: impl AsRef<[u8]>) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    fs::write(folder.path().join("FILE"), content).expect("it can be written");
    let mut command = Command::new(env!("CARGO_BIN_EXE_labtxn"));
    let output = command.arg("FILE").current_dir(folder.path()).output().expect("the command runs");
    let code = output.status.code().expect("it exits");
    let (report, error) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert_eq!((report.is_empty(), error.is_empty()), (code == 2, code != 2), "{report}{error}");
    assert!(report.lines().all(|line| line.chars().count() <= 80), "{report}");
    format!("exit {code}\n{report}{error}")
}

/// Formats events, each of which is a process, a type and the operations.
fn edn(events: &[(u32, &str, &str)]) -> String {
    let line = |(process, kind, value): &(u32, &str, &str)| {
        format!("{{:process {process}, :type :{kind}, :f :txn, :value [{value}]}}\n")
    };
    events.iter().map(line).collect()
}

/// Formats transactions that run one after the other.
fn serial(transactions: &[(&str, &str)]) -> String {
    transactions.iter().map(|(kind, value)| edn(&[(0, "invoke", value), (0, kind, value)])).collect()
}

#[test]
fn a_valid_history_counts_the_appends_that_nobody_read() {
    let transactions = [
        ("ok", "[:append :x 1] [:append :y 1]"),
        ("fail", "[:append :x 2]"),
        ("info", "[:append :x 3] [:r :y nil]"),
        ("info", "[:append :x 4]"),
        ("ok", "[:r :x [1 3]] [:append :x 5]"),
    ];
    assert_snapshot!(checked(serial(&transactions)));
    assert_snapshot!(checked(serial(&[("ok", "[:append 1 1] [:r 1 [1]]")])));
    assert_snapshot!(checked(edn(&[(0, "invoke", "[:append 1 1]")])));
}

#[test]
fn a_report_lists_the_transactions_that_its_proof_names() {
    assert_snapshot!(checked(edn(&[
        (1, "invoke", "[:append :x 1] [:append :y 1] [:append :z 1]"),
        (2, "invoke", "[:append :x 2] [:append :y 2]"),
        (2, "ok", "[:append :x 2] [:append :y 2]"),
        (3, "invoke", "[:r :x nil] [:r :y nil]"),
        (3, "ok", "[:r :x [1 2]] [:r :y [2 1]]"),
    ])));
}

#[test]
fn long_lists_that_differ_in_the_middle_are_numbered() {
    let appends: String = (1..=10).map(|element| format!("[:append 7 {element}]")).collect();
    let reads = "[:r 7 [1 2 3 4 5 6 7 8 9 10]] [:r 7 [1 2 3 4 6 5 7 8 9 10]]";
    let report = checked(serial(&[("ok", &appends), ("ok", reads)]));
    assert!(report.contains("[1 2 3 (4 more) 8 9 10]\n"), "{report}");
    assert!(report.contains("[1 2 3 (4 more) 8 9 10] (variant 2)\n"), "{report}");
}

#[test]
fn a_report_says_whether_real_time_is_needed() {
    let appends: String = (1..=20).map(|element| format!("[:append 7 {element}]")).collect();
    let elements: String = (1..=20).map(|element| format!("{element} ")).collect();
    let (stale, fresh) = (format!("[:r 7 [{elements}]]"), format!("[:r 7 [{elements} 21]]"));
    let history = serial(&[("ok", &appends), ("ok", "[:append 7 21]"), ("ok", &stale), ("ok", &fresh)]);
    assert_snapshot!(checked(history));
    let long_fork = ["[:append 1 1]", "[:append 2 1]", "[:r 1 [1]] [:r 2 []]", "[:r 1 []] [:r 2 [1]]"];
    assert_snapshot!(checked(serial(&long_fork.map(|value| ("ok", value)))));
}

#[test]
fn a_file_without_invocations_has_no_real_time() {
    assert_snapshot!(checked(edn(&[
        (0, "ok", "[:append 1 1]"),
        (1, "ok", "[:r 1 []]"),
        (1, "ok", "[:r 1 [1]]")
    ])));
    assert_snapshot!(checked(edn(&[(0, "fail", "[:append 1 1]"), (1, "ok", "[:r 1 [1]]")])));
}

#[test]
fn repeated_elements_leave_a_history_undecided() {
    assert_snapshot!(checked(serial(&[
        ("ok", "[:append 1 5]"),
        ("ok", "[:append 1 5]"),
        ("ok", "[:r 1 [5 5]]")
    ])));
}

#[test]
fn a_number_differs_from_a_string() {
    assert_snapshot!(checked(serial(&[("ok", "[:append 1 5]"), ("ok", "[:r 1 [\"5\"]]")])));
}

#[test]
fn a_long_cycle_is_abridged_and_may_not_be_the_shortest() {
    let report = checked(workloads::edn(&workloads::torus(10_000)));
    assert!(report.lines().count() < 400, "{report}");
    assert!(report.contains("and so on: the cycle has 100 edges.\nA shorter cycle may exist"), "{report}");
}

#[test]
fn all_formats_give_the_same_report() {
    let plain = r#"; a stale read
        {:process 1, :type :invoke, :f :txn, :value [[:append 3 "a/😀"]]}
        {:process 1, :type :ok, :f :txn, :value [[:append 3 "a/😀"]]}
        {:process 1, :type :invoke, :f :txn, :value [[:r 3 nil]]}
        {:process 1, :type :ok, :f :txn, :value [[:r 3 nil]]}"#;
    let records = r#"[{:process :nemesis, :type :info, :f :kill, :value {"n1" #{:a}}}
        #jepsen.history.Op{:index 1 :time 5 :process 1 :type :invoke :value [[:append 3 "a/😀"]]}
        #jepsen.history.Op{:index 2 :time 6 :process 1 :type :ok :value [[:append 3 "a/😀"]]}
        #jepsen.history.Op{:index 3 :time 7 :process 1 :type :invoke :value ([:r 3 nil])}
        #jepsen.history.Op{:index 4 :time 8 :process 1 :type :ok :value ([:r 3 ()])}]"#;
    let json = r#"[{"process": "nemesis", "type": "info", "f": "kill", "value": null},
        {"process":1,"type":"invoke","f":"txn","value":[["append",3,"a\/\ud83d\ude00"]]},
        {"process" : 1, "type" : "ok", "value" : [["append", 3, "a/😀"]], "error": false},
        {"process":1,"type":"invoke","value":[["r",3,null]]},
        {"process":1,"type":"ok","value":[["r",3,[]]]}]"#;
    let log = r#"INFO jepsen.core - Running test
        INFO jepsen.util - 1 :invoke :txn [[:append 3 "a/😀"]]
        INFO jepsen.util - 1 :ok :txn [[:append 3 "a/😀"]]
        INFO jepsen.util - 1 :invoke :txn [[:r 3 nil]]
        INFO jepsen.util - 1 :ok :txn [[:r 3 []]]"#;
    let expected = checked(plain);
    assert!(expected.starts_with("exit 1"), "{expected}");
    for text in [plain, records, json, log] {
        assert!(labcheck::events::has_transactions(text), "{text}");
        assert_eq!(checked(text), expected, "{text}");
    }
    assert_eq!(checked(plain.replace(":process 1, ", "")), expected.replace("process 1  ", ""));
    assert!(!labcheck::events::has_transactions(
        "{:process 1, :type :invoke, :f :cas, :value [:r [1 2]]} ; :txn"
    ));
}

#[test]
fn a_malformed_file_is_refused_with_the_line() {
    let (append, read) = ("[:append 1 1]", "[:r 1 nil]");
    let files = [
        String::new(),
        edn(&[(0, "invoke", "[:w 1 1]")]),
        edn(&[(0, "invoke", read), (0, "ok", "[:r 1 4]")]),
        edn(&[(0, "invoke", "[:pop 1 1]")]),
        edn(&[(0, "invoke", "[:append 1]")]),
        edn(&[(0, "invoke", ":append 1 1")]),
        edn(&[(0, "invoke", "[:append 1 nil]")]),
        edn(&[(0, "invoke", "[:append [1] 1]")]),
        edn(&[(0, "done", append)]),
        edn(&[(0, "invoke", append), (0, "invoke", read)]),
        edn(&[(0, "invoke", append), (0, "invoke", read)]).replace(":process 0, ", ""),
        edn(&[(0, "invoke", append), (1, "ok", append)]),
        edn(&[(0, "ok", append), (0, "invoke", read)]),
        edn(&[(0, "invoke", append), (0, "ok", "[:append 1 2]")]),
        edn(&[(0, "invoke", read), (0, "ok", "[:r 2 []]")]),
        edn(&[(0, "invoke", append), (0, "ok", "")]),
        edn(&[(0, "invoke", append)]) + "{:process 0, :type :ok, :value [[:app",
        edn(&[(0, "invoke", append)]) + "{:process 1, :type :invoke, :f :read}",
        "{:process \"a\", :type :ok, :value []}".to_owned(),
        "{:process 0, :type :ok, :f :txn}".to_owned(),
        "{:index 5, :type :invoke, :value []}\n{:index 4, :type :ok, :value []}".to_owned(),
        format!("{{:type :ok, :value {}", "[".repeat(100_000)),
        format!("{{:type :ok, :value [[:r 1 [{}]]]}}", "1 ".repeat(5_000_000)),
    ];
    let errors: String = files.iter().map(checked).chain([checked(b"\n{:value \"J\xf6rg\"}")]).collect();
    assert_eq!(errors.matches("exit 2\n").count(), files.len() + 1, "{errors}");
    assert_snapshot!(errors.replace("exit 2\n", ""));
}
