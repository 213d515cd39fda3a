//! Tests the error messages and exit codes of `cargo lab` as students see them.
//!
//! Commands that need a broken kit run in a copy of it, with its own target folder.

mod support;

use std::fs;
use std::path::Path;
use std::process::Output;
use std::sync::{Mutex, PoisonError};

use insta::assert_snapshot;

use support::{code, copy_of_the_kit, lab, lab_in, refusal, workspace};

#[test]
fn an_unknown_name_is_refused_with_the_nearest_ones() {
    assert_snapshot!(refusal(&lab(&["test", "2x"])));
    assert_snapshot!(refusal(&lab(&["test", "2a::inital_election"])));
    assert_snapshot!(refusal(&lab(&["replay", "2a::many_election", "--seed", "1"])));
    assert_snapshot!(refusal(&lab(&["trace", "2a", "--seed", "1"])));
}

#[test]
fn the_start_of_a_name_is_completed() {
    assert!(refusal(&lab(&["test", "2a::vote"])).contains("did you mean 2a::vote_table"));
}

#[test]
fn short_help_lists_the_options_that_another_program_parses() {
    for (command, option) in [("torture", "--kills N"), ("cluster", "--nodes N"), ("experiment", "--design")]
    {
        let help = String::from_utf8_lossy(&lab(&[command, "-h"]).stdout).into_owned();
        assert!(help.contains(option), "{help}");
        assert_eq!(help.contains("running cluster"), command == "cluster", "{help}");
    }
}

#[cfg(unix)]
#[test]
fn the_book_installs_mdbook_once_and_explains_a_failure() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let book = |network: &str| {
        let mut command = lab_in(&workspace(), &["book", "--no-open"]);
        command.env("CARGO", workspace().join("tools/lab/tests/support/mock-cargo")).env("NETWORK", network);
        command.env("PATH", folder.path()).env("CARGO_TARGET_DIR", folder.path());
        command.output().expect("the command can be run")
    };
    assert_snapshot!(refusal(&book("down")));
    let (first, second) = (book("up"), book("down"));
    assert_eq!((code(&first), code(&second)), (0, 0), "{first:?} {second:?}");
    assert!(first.stderr.starts_with(b"Installing mdBook") && second.stderr.is_empty());
    assert!(folder.path().join("lab/book/zh/index.html").is_file());
}

#[test]
fn a_seed_that_is_no_number_is_refused() {
    assert_snapshot!(refusal(&lab(&["test", "2a", "--seed", "seven"])));
    assert_snapshot!(refusal(&lab(&["test", "2a", "--seeds", "0"])));
    assert_snapshot!(refusal(&lab(&["test", "2a", "--seeds", "5", "--seed", "5"])));
    assert_snapshot!(refusal(&lab(&["replay", "2a::re_election", "--seed", "-1"])));
}

#[test]
fn outside_the_kit_nothing_is_done() {
    let elsewhere = tempfile::tempdir().expect("a temporary folder can be made");
    let output = lab_in(elsewhere.path(), &["test"]).output().expect("the command can be run");
    assert_eq!(code(&output), 2);
    assert!(refusal(&output).contains("is not in the kit's folder"));
}

#[test]
fn state_outside_of_the_servers_is_refused_before_anything_is_built() {
    let kit = copy_of_the_kit();
    let file = kit.path().join("labraft/src/raft.rs");
    let skeleton = fs::read_to_string(&file).expect("the skeleton can be read");
    let lines = skeleton.lines().count();
    let hidden = "macro_rules! hidden { () => { thread_local! {} } }";
    let added = format!("static LAST: Mutex<u64> = Mutex::new(0);\n{hidden}\nuse std::fs;\n");
    fs::write(&file, skeleton.clone() + &added).expect("it can be written");
    let refused = |arguments: &[&str]| {
        let output = lab_in(kit.path(), arguments).output().expect("the command can be run");
        let text = refusal(&output).replace(&format!(":{}:", lines + 1), ":N:");
        text.replace(&format!(":{}:", lines + 2), ":N+1:").replace(&format!(":{}:", lines + 3), ":N+2:")
    };
    assert_snapshot!(refused(&["test", "2a"]));
    assert_eq!(refused(&["test", "3a"]), refused(&["replay", "2a::vote_table", "--seed", "1"]));

    fs::write(&file, skeleton).expect("it can be written");
    let server = kit.path().join("labkv/src/server");
    fs::create_dir(&server).expect("a folder can be made");
    fs::write(server.with_extension("rs"), "mod notes;\n").expect("it can be written");
    fs::write(server.join("notes.rs"), "static mut N: u8 = 0;\n").expect("it can be written");
    assert_snapshot!(refused(&["test", "3a::basic", "--seeds", "1"]));
}

#[test]
fn after_an_edit_the_status_screen_and_the_hints_follow_the_last_test_shown() {
    let kit = copy_of_the_kit();
    let target = tempfile::tempdir().expect("a temporary folder can be made");
    let grade = |rule: Option<&str>| {
        serde_json::json!({
            "source": "", "class": rule.map(|_| "safety"), "summary": "S0 went wrong", "cause": rule.unwrap_or(""),
            "is_line": false, "evidence": rule.map(|_| "act"), "seed": 1, "rule": rule,
        })
    };
    let catalog = labgrading::Catalog::load().expect("the catalogue is valid");
    let tests = catalog.tests_of("2a").chain(catalog.tests_of("2b"));
    let mut grades = serde_json::Map::from_iter(tests.map(|test| (test.id.clone(), grade(None))));
    // The follower always truncates its log.
    grades["2b::refused_votes_keep_timer"] = grade(Some("UP_TO_DATE_VOTE"));
    grades["2b::old_append_after_newer"] = grade(Some("ONLY_CONFLICTS_GO"));
    fs::create_dir(target.path().join("lab")).expect("a folder can be made");
    fs::write(target.path().join("lab/status.json"), serde_json::json!({ "tests": grades }).to_string())
        .expect("it can be written");
    let run = |arguments: &[&str]| {
        let output = lab_in(kit.path(), arguments).env("CARGO_TARGET_DIR", target.path()).output();
        String::from_utf8_lossy(&output.expect("the command can be run").stdout).into_owned()
    };
    // These grades are of other files, so they do not say where the learner is.
    let status = run(&[]);
    assert!(
        status.contains("have changed: 2A.\n      cargo lab test 2a\n") && !status.contains("Next:"),
        "{status}"
    );
    fs::write(target.path().join("lab/focus.json"), r#""2b::old_append_after_newer""#)
        .expect("it can be written");
    let status = run(&[]);
    assert!(status.contains("\nNext: 2b::old_append_after_newer, task 4 "), "{status}");
    assert!(status.contains("Outdated, because your files"), "{status}");
    assert_snapshot!(run(&["hint"]) + &run(&["hint", "2b::refused_votes_keep_timer"]));
    assert!(run(&["hint", "2b::task_4"]).starts_with("Hints for task 4 of 2B, 1 of 4\n"));
}

#[test]
fn a_file_name_in_the_wrong_case_is_reported_by_every_command() {
    let kit = copy_of_the_kit();
    let source = kit.path().join("labraft/src");
    fs::write(source.join("raft.rs"), "mod util;\n").expect("it can be written");
    fs::create_dir(source.join("raft")).expect("a folder can be made");
    fs::write(source.join("raft/Util.rs"), "").expect("it can be written");
    let run = |arguments: &[&str]| lab_in(kit.path(), arguments).output().expect("the command can be run");
    let refused = refusal(&run(&["test", "2a"]));
    assert_snapshot!(refused);
    assert_eq!(refusal(&run(&["submit"])), refused);
    let doctor = String::from_utf8_lossy(&run(&["doctor"]).stdout).into_owned();
    assert!(doctor.contains("FAIL  labraft/src/raft.rs:1: `mod util;` and its file name"), "{doctor}");
}

#[test]
fn a_file_that_does_not_parse_is_submitted_with_a_warning() {
    let kit = copy_of_the_kit();
    let warnings = || {
        let output = lab_in(kit.path(), &["submit"]).output().expect("the command can be run");
        assert_eq!(code(&output), 0, "{output:?}");
        assert!(String::from_utf8_lossy(&output.stdout).contains("labkv/src/server.rs"));
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    let client = kit.path().join("labkv/src/client.rs");
    fs::write(client, "\u{feff}// Saved on Windows.\r\n").expect("it can be written");
    assert_eq!(warnings(), "");
    fs::write(kit.path().join("labkv/src/server.rs"), "fn unfinished( {\n").expect("it can be written");
    let text = warnings();
    assert!(text.starts_with("warning: labkv/src/server.rs does not parse\n  line 1: "), "{text}");
}

#[test]
fn submit_names_a_write_up_that_it_omits_and_gives_untested_work_no_score() {
    let kit = copy_of_the_kit();
    fs::write(kit.path().join("labraft/src/DESIGN.MD"), "My design.").expect("it can be written");
    let output = lab_in(kit.path(), &["submit"]).env("CARGO_TARGET_DIR", kit.path().join("target")).output();
    let output = output.expect("the command can be run");
    let [text, warnings] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert_eq!(code(&output), 0, "{output:?}");
    assert!(warnings.contains("DESIGN.MD is not in the archive"), "{warnings}");
    assert!(text.contains("No test has run") && !text.contains("Total"), "{text}");
}

#[test]
fn a_later_lab_never_prevents_the_archive_and_an_overwritten_file_can_be_recovered() {
    let kit = copy_of_the_kit();
    let (client, archive) = (kit.path().join("labkv/src/client.rs"), kit.path().join("submission.tar.gz"));
    let expect = |arguments: &[&str], exit, words: &str| {
        let output = lab_in(kit.path(), arguments).output().expect("the command can be run");
        let text = String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned();
        assert!(code(&output) == exit && text.contains(words), "{text}");
    };
    expect(&["submit", "labraft"], 2, "needs no argument");
    for content in [&b"static mut NEXT: u64 = 0;"[..], b"// J\xf6rg"] {
        fs::write(&client, content).expect("it can be written");
        expect(&["submit"], 0, "warning: lab 3 ");
    }
    fs::rename(&archive, &client).expect("the archive was written");
    for (arguments, exit) in [(&["submit"][..], 0), (&["doctor"], 3), (&["test", "3a"], 2)] {
        expect(arguments, exit, "tar -xzmf recovered.tar.gz labkv/src/client.rs");
    }
}

#[test]
fn earlier_output_of_each_format_is_replaced() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("out");
    for line in ["trace --save", "trace --shiviz", "draw --out", "view --no-open --out", "trace --save"] {
        let mut command = lab_in(&workspace(), &Vec::from_iter(line.split(' ')));
        let output = command.arg(&file).arg("handouts/runs/lock-line.trace").output().expect("it can be run");
        assert_eq!(code(&output), 0, "{line}: {output:?}");
    }
}

#[test]
fn a_drawing_or_a_saved_run_is_renamed_with_a_note_but_own_output_is_not() {
    let run = workspace().join("staff/released/run.lab");
    let drawing = b"<svg xmlns=\"http://www.w3.org/2000/svg\"/>".to_vec();
    for content in [drawing, fs::read(&run).expect("the kit has it")] {
        for command in [&["submit"][..], &["draw", path(&run), "--out"], &["trace", path(&run), "--shiviz"]] {
            let folder = tempfile::tempdir().expect("a temporary folder can be made");
            let [file, backup] = ["mine", "mine.bak"].map(|name| folder.path().join(name));
            fs::write(&file, &content).expect("it can be written");
            for is_renamed in [true, false] {
                let output = lab(&[command, &[path(&file)]].concat());
                let has_note = String::from_utf8_lossy(&output.stderr).contains("was renamed to");
                assert_eq!((code(&output), has_note), (0, is_renamed), "{command:?}: {output:?}");
            }
            assert_eq!(fs::read(backup).expect("it was kept"), content);
        }
    }
}

#[test]
fn a_target_that_is_a_file_is_reported() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("target");
    fs::write(&file, "in the way").expect("it can be written");
    let mut command = lab_in(&workspace(), &["test", "2a"]);
    let output = command.env("CARGO_TARGET_DIR", &file).output().expect("the command can be run");
    let text = refusal(&output);
    assert_eq!(code(&output), 3, "{text}");
    assert!(text.contains("is a file, but cargo needs a folder there"), "{text}");
    assert_eq!(fs::read_to_string(&file).expect("it is still there"), "in the way");
}

#[test]
fn help_names_every_command() {
    assert_snapshot!(String::from_utf8_lossy(&lab(&["--help"]).stdout));
}

#[test]
fn what_only_the_staff_can_do_is_said_to_be_missing() {
    let refused = |command| refusal(&lab(&[command]));
    let without = |what: &str, command: &str| {
        format!("exit 2\ncargo lab: `cargo lab {command}` is unavailable: this kit does not include {what}\n")
    };
    assert_eq!(refused("bugs"), without("the bug catalogue", "bugs"));
    assert_eq!(refused("grade"), without("the class grading tool", "grade"));
    assert_eq!(refused("release"), without("the release tool", "release"));
}

fn path(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}

/// Runs `check-history`, but never twice at once. Each run builds the checker, and on macOS even a build with nothing to do
/// deletes that program for a moment.
fn check_history(arguments: &[&str]) -> Output {
    static RUNNING: Mutex<()> = Mutex::new(());
    let _running = RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
    lab(&[&["check-history"], arguments].concat())
}

/// The output of `check-history` for a file with this text, and its exit code.
fn judged(text: &str) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("history.edn");
    fs::write(&file, text).expect("it can be written");
    let output = check_history(&[path(&file)]);
    let said = format!(
        "exit {}\n{}{}",
        code(&output),
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    said.replace(path(&file), "FILE")
}

/// Formats a history. Each event is a process, a type, a function and a value.
fn history(events: &[(u32, &str, &str, &str)]) -> String {
    let line = |(process, kind, function, value): &(u32, &str, &str, &str)| {
        format!("{{:process {process}, :type :{kind}, :f :{function}, :key \"0\", :value {value}}}\n")
    };
    events.iter().map(line).collect()
}

#[test]
fn histories_are_judged_by_their_exit_code_and_explained() {
    let (one, two, none) = ("\"x 1 0 y\"", "\"x 2 0 y\"", "\"\"");
    let appended = [(1, "invoke", "append", one), (1, "ok", "append", one)];
    let read = |value| [(2, "invoke", "get", "nil"), (2, "ok", "get", value)];
    let judged = |events: &[_]| judged(&history(events));
    assert_snapshot!(judged(&[appended, read(one)].concat()));
    assert_snapshot!(judged(&[appended, read(none)].concat()));
    assert_snapshot!(judged(&[appended, read("\"x 1 0 yx 1 0 y\"")].concat()));
    let later = [(1, "invoke", "append", two), (1, "ok", "append", two)];
    assert_snapshot!(judged(&[appended, later, read(two)].concat()));
    assert_snapshot!(judged(&[read(one), appended].concat()));
}

#[test]
fn transactions_go_to_their_own_checker() {
    let text = "{:process 0, :type :ok, :f :txn, :value [[:append 1 2] [:r 1 []]]}\n";
    let report = judged(text);
    assert!(report.starts_with("exit 1\nHistory is NOT serializable: own append missed"), "{report}");
    assert_eq!(judged(&format!("\u{feff}{text}")), report);
    assert!(judged(&text.replace("[]", "[2]")).starts_with("exit 0\n"));
    assert!(judged(&text.replace(":append", ":w")).contains("FILE, line 1: expected :append or :r"));

    let file = tempfile::NamedTempFile::new().expect("a temporary file can be made");
    fs::write(&file, text).expect("it can be written");
    let refused = |option: &[&str]| refusal(&check_history(&[&[path(file.path())], option].concat()));
    assert!(refused(&["--view"]).contains("--view"));
    assert!(refused(&["--first", "0"]).contains("registers"));
    file.as_file().set_len(250_000_001).expect("it can be extended");
    assert!(refused(&[]).contains("251"));
}

#[test]
fn a_malformed_history_is_refused_with_the_line() {
    assert_snapshot!(judged("{:process 1, :type :ok, :f :get, :key \"0\", :value \"\"}\n"));
    assert_snapshot!(judged("; nothing yet\n{:process 1, :type :invoke, :f :pop, :value nil}\n"));
    assert_snapshot!(judged("no history"));
    assert_snapshot!(refusal(&check_history(&["no/such/file"])));
}
