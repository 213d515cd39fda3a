//! End-to-end tests of `cargo lab bugs`, including replays of the runs that it reports.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};
use std::sync::PoisonError;
use std::time::SystemTime;

use crate::support::{ONE_COPY, code, copy_of_the_kit, lab, lab_in, read, refusal, target, workspace};

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn what_is_not_in_the_catalogue_is_refused() {
    let refused = |arguments: &[&str], expected: i32, words: &str| {
        let output = lab(arguments);
        let text = refusal(&output);
        assert_eq!(code(&output), expected, "{text}");
        assert!(text.contains(words), "{text}");
    };
    refused(&["bugs", "E00"], 2, "there is no bug, variant or step called 'E00'");
    refused(&["bugs", "E01", "--stage", "2x"], 2, "there is no stage or test called '2x'");
    refused(&["bugs", "E01", "--stage", "2a::none"], 2, "there is no stage or test called '2a::none'");
    refused(&["bugs", "2a-1-voter", "--stage", "2a"], 2, "a step specifies its own stage; omit --stage");
    refused(&["bugs", "E01", "--shard", "2/2"], 2, "shard 2/2 is empty");
    refused(&["bugs", "--check", "--table"], 2, "cannot be used with");
    refused(&["bugs", "mutants", "--lab", "7"], 2, "there is no lab 7");
    let replay = ["replay", "2a::vote_table", "--seed", "1"];
    let with = |more: &[&'static str]| [&replay[..], more].concat();
    refused(&with(&["--bug", "E00"]), 2, "there is no bug called 'E00'");
    refused(&with(&["--variant", "none"]), 2, "there is no variant called 'none'; there are ");
    refused(&with(&["--variant", "kv_channels"]), 2, "2a::vote_table uses no file of kv_channels");
    refused(&with(&["--bug", "E01", "--solution"]), 2, "cannot be used with");
    refused(&with(&["--bug", "E01", "--variant", "event_loop"]), 2, "cannot be used with");
}

#[test]
fn a_bug_is_tried_by_single_tests_on_several_ranges() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let tried = |test: &str| lab(&["bugs", "E01", "--stage", test, "--seeds", "2", "--ranges", "3"]);
    let caught = tried("2a::vote_table");
    assert!(printed(&caught).ends_with("median 1 of 1 1 1\n"), "{}", printed(&caught));
    assert_eq!(code(&caught), 0);
    let missed = tried("2a::old_leader_rejected");
    assert!(printed(&missed).ends_with("NOT CAUGHT often enough: - - -\n"), "{}", printed(&missed));
    assert_eq!(code(&missed), 1);
}

#[test]
fn a_replay_runs_the_bug_or_the_variant_that_it_names() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let arguments = ["2a::vote_table", "--seed", "1"];
    let run = |command: &str, more: &[&str]| lab(&[&[command], &arguments[..], more].concat());
    // IDs are case-insensitive.
    let output = run("replay", &["--bug", "e01"]);
    let said = printed(&output);
    assert_eq!(code(&output), 1, "{said}{}", String::from_utf8_lossy(&output.stderr));
    assert!(said.contains("FAIL 2a::vote_table  seed 1 "), "{said}");
    assert!(said.contains("replay    cargo lab replay 2a::vote_table --seed 1 --bug E01\n"), "{said}");
    let output = run("trace", &["--bug", "E01"]);
    assert_eq!(code(&output), 1);
    assert!(printed(&output).contains("RequestVote"), "{}", printed(&output));
    let output = run("replay", &["--variant", "event_loop"]);
    assert_eq!(code(&output), 0, "{}", String::from_utf8_lossy(&output.stderr));
    assert!(printed(&output).ends_with("passed\n"), "{}", printed(&output));
}

#[test]
fn a_patch_that_cannot_be_tried_is_named_and_the_others_are_tried() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let kit = copy_of_the_kit();
    let bugs = kit.path().join("staff/bugs");
    let write = |name: &str, text: &str| {
        fs::write(bugs.join(format!("{name}.patch")), text).expect("a patch can be written");
    };
    let right = read(&bugs.join("raft/E01-vote-twice.patch")).replace("id: E01", "id: E97");
    write("E96-no-header", "This is what is wrong.\n");
    write("E97-no-fit", &right.replace("let may_vote =", "let can_vote ="));
    write(
        "E98-no-rust",
        &right.replace("id: E97", "id: E98").replace("+        let vote_granted =", "+        let ="),
    );
    // Only the catalogue differs from the kit, so the existing build will do.
    let arguments = ["bugs", "E96", "E97", "E98", "E01", "P02", "--stage", "2a", "--seeds", "2"];
    let mut command = lab_in(kit.path(), &arguments);
    let output = command.env("CARGO_TARGET_DIR", target()).output().expect("the command can be run");
    let (said, trouble) = (printed(&output), String::from_utf8_lossy(&output.stderr));
    assert_eq!(code(&output), 3, "{said}{trouble}");
    for line in [
        "FAIL  E96      E96-no-header.patch                   NOT TRIED: it has no patch\n",
        "FAIL  E97      vote-twice                            NOT TRIED: E97-no-fit.patch:",
        "FAIL  E98      vote-twice                            NOT TRIED: labraft does not compile",
        "ok    E01      vote-twice                            safety in 1 seed by 2a::vote_table; ",
        "replay    cargo lab replay 2a::vote_table --seed 1 --bug E01\n",
        "FAIL  P02      voted-for-not-persisted               NOT CAUGHT in 2a within 2 seeds\n",
    ] {
        assert!(said.contains(line), "no '{line}' in\n{said}");
    }
    let named = "cargo lab: not tried: E96 E96-no-header.patch, E97 vote-twice, E98 vote-twice\n";
    assert!(trouble.ends_with(named), "{trouble}");
    let table = read(&workspace().join("staff/bugs/TABLE.md"));
    assert_eq!(read(&bugs.join("TABLE.md")), table, "only a run of everything writes it");
}

#[test]
fn a_quick_run_falls_back_to_the_stage_and_resumes_only_unchanged_bugs() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let kit = copy_of_the_kit();
    let edit = |file: &str, from: &str, to: &str| {
        let path = kit.path().join("staff/bugs").join(file);
        assert!(read(&path).contains(from), "{file} has no '{from}'");
        fs::write(&path, read(&path).replace(from, to)).expect("it can be written");
    };
    let run = |more: &[&str]| {
        let mut command =
            lab_in(kit.path(), &[&["bugs", "E01", "E02", "--quick", "--seeds", "1"], more].concat());
        let output = command.env("CARGO_TARGET_DIR", target()).output().expect("the command can be run");
        assert_eq!(code(&output), 0, "{}{}", printed(&output), String::from_utf8_lossy(&output.stderr));
        let line =
            |id| printed(&output).lines().find(|line| line.contains(id)).expect("it has a line").to_owned();
        (line("E01"), line("E02"))
    };
    edit("TABLE.md", " E01 ", " ");
    edit("TABLE.md", "|---|---|\n", "|---|---|\n| `2a::old_leader_rejected` | E01 |\n");
    // An earlier run of this test may already have recorded the edited bug.
    _ = fs::remove_dir_all(target().join("lab/journal"));
    let (missed, recorded) = run(&[]);
    assert!(missed.ends_with("`cargo lab bugs E01` updates TABLE.md"), "{missed}");
    assert!(recorded.contains("safety in 1 seed by 2a::") && !recorded.contains(';'), "{recorded}");
    edit("raft/E01-vote-twice.patch", "current_term && is_up_to_date;", "current_term;");
    let (changed, unchanged) = run(&["--resume"]);
    assert!(!changed.ends_with("(resumed)"), "{changed}");
    assert_eq!(unchanged, format!("{recorded} (resumed)"));
}

#[test]
fn a_named_bug_must_meet_every_expectation_and_one_flag_rewrites_its_report() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let kit = copy_of_the_kit();
    let run = |options: &[&str], expected_code, expected_text| {
        let mut command = lab_in(kit.path(), &[&["bugs", "F17"], options].concat());
        let output = command.env("CARGO_TARGET_DIR", target()).output().expect("the command can be run");
        assert!(code(&output) == expected_code && printed(&output).contains(expected_text), "{output:?}");
    };
    let patch = kit.path().join("staff/bugs/raft/F17-equal-term-clears-vote.patch");
    let golden = patch.with_extension("report");
    let report = read(&golden);
    fs::write(&golden, format!("{report}surplus\n")).expect("it can be written");
    run(&[], 1, "\n-surplus\n");
    run(&["--rewrite"], 0, "golden report rewritten");
    assert_eq!(read(&golden), report, "a bundle gives the same report as a build of its own");
    fs::write(&patch, format!("shows: nonsense\n{}", read(&patch))).expect("it can be written");
    run(&[], 1, "it lacks: nonsense");
    run(&["--quick"], 1, "it lacks: nonsense");
}

/// Copies the modification time of every file under `from` to its counterpart under `to`.
fn keep_times(from: &Path, to: &Path) {
    for file in labgrading::files_under(to).expect("the copy can be read") {
        let original = from.join(file.strip_prefix(to).expect("it is in the copy"));
        let time = fs::metadata(&original).and_then(|data| data.modified()).expect("files have times");
        let copy = fs::File::options().write(true).open(&file).expect("a file can be opened");
        copy.set_modified(time).expect("a file's time can be set");
    }
}

/// Checks the crate whose build script reads the catalogue in a copy of the kit, and returns true if nothing was new.
fn is_fresh(kit: &Path) -> bool {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(kit).args([
        "check",
        "--offline",
        "--package",
        "harness-stages",
        "--features=raft",
        "--message-format",
        "json",
    ]);
    let output = cargo.env("CARGO_TARGET_DIR", target().join("twins")).output().expect("cargo can be run");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let is_library = |line: &&str| {
        line.contains("\"reason\":\"compiler-artifact\"")
            && line.contains("\"kind\":[\"lib\"],\"crate_types\":[\"lib\"],\"name\":\"harness_stages\"")
    };
    let text = printed(&output);
    let artifact = text.lines().find(is_library).expect("the crate was built").to_owned();
    artifact.contains("\"fresh\":true")
}

#[test]
fn a_copy_of_the_kit_and_of_what_was_built_from_it_looks_at_its_own_catalogue() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let (original, copy) = (copy_of_the_kit(), copy_of_the_kit());
    keep_times(&workspace(), original.path());
    keep_times(&workspace(), copy.path());
    is_fresh(original.path());
    assert!(is_fresh(original.path()), "nothing has changed");
    assert!(is_fresh(copy.path()), "the copy takes over what was built");
    let catalog = copy.path().join("tests/catalog.toml");
    fs::write(&catalog, read(&catalog) + "\n# A change.\n").expect("it can be written");
    let file = fs::File::options().write(true).open(&catalog).expect("it can be opened");
    file.set_modified(SystemTime::now()).expect("a file's time can be set");
    assert!(!is_fresh(copy.path()), "the copy's own catalogue has changed");
    assert!(is_fresh(copy.path()), "and was taken in");
}
