//! Tests of `cargo lab grade` on a class's submissions.

use std::fs;
use std::path::Path;
use std::sync::PoisonError;

use insta::assert_snapshot;

use crate::support::{ONE_COPY, code, hand_in, lab, listing, path, read, refusal, workspace};

#[test]
fn every_submission_gets_its_own_result() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let (class, out) = (folder.path().join("class"), folder.path().join("out"));
    let skeleton = read(&workspace().join("labraft/src/raft.rs"));
    let variant = workspace().join("staff/variants/event_loop");
    let right = read(&variant.join("raft.rs"));
    let (_, code_of_skeleton) = skeleton.split_once("\n\n").expect("a comment opens the file");
    let exits = code_of_skeleton.replacen("\n        todo!(", "\n        exit(0);\n        todo!(", 1);
    let exits = format!("use std::process::exit;\n{exits}");
    hand_in(&class, "ann", &[("labraft/src/lib.rs", "mod mine;\n")]);
    for file in listing(&variant) {
        let text = read(&variant.join(&file));
        hand_in(&class, "ann", &[(&format!("labraft/src/{file}"), &text)]);
        // A module may also be a folder with a `mod.rs` in it.
        hand_in(&class, "fay", &[(if file == "raft.rs" { "raft/mod.rs" } else { &file }, &text)]);
    }
    hand_in(&class, "bea", &[("wrapped/kit/raft.rs", &skeleton), ("notes.txt", "Sorry.")]);
    hand_in(&class, "cal", &[("raft.rs", "compile_error!(\"left by a student\");\n")]);
    hand_in(&class, "dan", &[("raft.rs", &exits)]);
    hand_in(&class, "eve", &[("essay.md", "Raft is about consensus.\n")]);
    let handed_in = listing(&class);

    let arguments = ["grade", path(&class), "2a::vote_table", "--seeds", "2", "--out", path(&out)];
    let output = lab(&arguments);
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(code(&output), 0, "{said}");
    let shown = String::from_utf8_lossy(&output.stdout).replace(path(&out), "OUT");
    // Not every machine has bubblewrap.
    let is_of_machine =
        |part: &str| ["NOT ", "without bubblewrap"].iter().any(|start| part.starts_with(start));
    let lines: Vec<&str> = shown.split("\n\n").filter(|part| !is_of_machine(part)).collect();
    assert_snapshot!(lines.join("\n\n"));
    assert!(said.contains("[6/6] fay: 1/1 points, graded\n"), "{said}");
    assert!(!said.contains("compile_error!"), "the compiler's output is not for the screen: {said}");

    assert_eq!(listing(&class), handed_in);
    let names = ["ann", "bea", "cal", "dan", "eve", "fay"];
    let of_each = names
        .iter()
        .flat_map(|name| [format!("{name}.json"), format!("{name}.txt"), format!("{name}/index.html")]);
    let of_all = [
        ".raftlab-files",
        ".raftlab-kit",
        ".raftlab-lock",
        "class-1.control",
        "class-1.files",
        "class-decisions.json",
        "class-projector.html",
        "class.html",
        "class.json",
        "grades.json",
        "secret.txt",
    ]
    .map(str::to_owned);
    let mut expected: Vec<String> = of_each.chain(of_all).collect();
    let copies = listing(&out.join("class-decisions"));
    assert_eq!(copies.len(), 1, "the decisions were written once");
    expected.push(format!("class-decisions/{}", copies[0]));
    expected.sort();
    assert_eq!(listing(&out), expected);
    let summary: serde_json::Value =
        serde_json::from_str(&read(&out.join("grades.json"))).expect("it is JSON");
    let ann = &summary["submissions"][0];
    assert_eq!(ann["files"][0]["hash"], labgrading::bytes_hash(right.as_bytes()).as_str());
    assert_eq!((&ann["points"], &ann["tests"][0]["id"]), (&1.into(), &"2a::vote_table".into()));
    assert!(read(&out.join("cal.txt")).contains("\n1 | compile_error!(\"left by a student\");\n"));
    assert!(read(&out.join("dan.txt")).contains("the test process exited without a verdict"));
    let seeds = ann_of(&out)["tests"][0]["seeds"].as_array().expect("they are listed").len();
    assert_eq!(seeds, 2 + 10, "hidden seeds ran too");

    // Graded submissions are not regraded, even when the class is sharded.
    let again = lab(&arguments);
    assert_eq!(again.stdout, output.stdout);
    assert!(
        String::from_utf8_lossy(&again.stderr).contains("6 of 6 results were reused from an earlier run")
    );
    fs::remove_file(out.join("eve.json")).expect("it can be removed");
    let missing = refusal(&lab(&["collect", path(&out)]));
    assert!(missing.contains("1 of 6 submissions have no result yet: eve."), "{missing}");
    for shard in ["1/2", "2/2"] {
        assert_eq!(code(&lab(&[&arguments[..], &["--shard", shard]].concat())), 0);
    }
    assert_eq!(lab(&["collect", path(&out)]).stdout, output.stdout);

    // A shard notices that another shard's submission has changed.
    hand_in(&class, "eve", &[("raft.rs", &right)]);
    assert_eq!(code(&lab(&[&arguments[..], &["--shard", "2/2"]].concat())), 0);
    assert!(refusal(&lab(&["collect", path(&out)])).contains("Incomplete shards (of 2): 1."));
}

/// The results of the submission called `ann`.
fn ann_of(out: &Path) -> serde_json::Value {
    serde_json::from_str(&read(&out.join("ann.json"))).expect("it is JSON")
}

#[test]
fn a_service_that_does_not_compile_costs_no_points_of_lab_2() {
    let _alone = ONE_COPY.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let (class, out) = (folder.path().join("class"), folder.path().join("out"));
    let variant = workspace().join("staff/variants/event_loop");
    for file in listing(&variant) {
        hand_in(&class, "gus", &[(&file, &read(&variant.join(&file)))]);
    }
    hand_in(&class, "gus", &[("server.rs", "compile_error!(\"not finished\");\n")]);
    let tests = ["2a::vote_table", "3a::speed"];
    let output = lab(&["grade", path(&class), tests[0], tests[1], "--seeds", "2", "--out", path(&out)]);
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(code(&output), 0, "{said}");
    assert!(
        said.contains("[1/1] gus: 1/3 points, graded: lab 3 was not built: error: not finished"),
        "{said}"
    );
    assert!(read(&out.join("gus.txt")).contains("\nLab 3 was not built.\n"));
}
