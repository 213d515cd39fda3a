//! Tests of the student kit as a whole. `staff/ci/release` builds and exercises it.

use std::fs;
use std::path::Path;
use std::process::Command;

use labrelease::{Files, student_kit};
use serde_json::Value;

fn kit() -> Files {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the package is in the kit");
    student_kit::files(root).expect("the kit can be read, and is free of the reference")
}

#[test]
fn students_begin_with_skeletons() {
    let mut files = kit();
    labrelease::check(&files).expect("the skeletons are untouched");
    let file = files.get_mut("labkv/src/server.rs").expect("students write it");
    let text = String::from_utf8(file.clone()).expect("it is text");
    *file = text.replace("todo!(\"3A: send the get", "panic!(\"").into_bytes();
    let said = labrelease::check(&files).expect_err("a function is written").to_string();
    assert!(said.starts_with("labkv/src/server.rs may contain answers, because `get`"), "{said}");
}

#[test]
fn the_kits_own_tests_are_left_out() {
    let files = kit();
    let with_line = |is_meant: fn(&str) -> bool| {
        let has_it = |path: &&String| String::from_utf8_lossy(&files[*path]).lines().any(is_meant);
        Vec::from_iter(files.keys().filter(has_it))
    };
    assert!(with_line(|line| line.trim() == "#[cfg(test)]").is_empty());
    assert_eq!(
        with_line(|line| line.ends_with("dev-dependencies]")),
        ["Cargo.toml", "tests/labtest/Cargo.toml"]
    );
    for path in files.keys() {
        let is_for_tests =
            ["/tests/", "/tests.rs", "/benches/", ".snap"].iter().any(|part| path.contains(part));
        assert!(!is_for_tests, "{path}");
    }
}

#[test]
fn the_only_workflow_is_the_one_that_grades() {
    let workflows = Vec::from_iter(kit().into_keys().filter(|path| path.starts_with(".github/")));
    assert_eq!(workflows, [".github/workflows/grade.yml"]);
}

#[test]
fn the_readme_links_to_files_of_the_kit() {
    let files = kit();
    for rest in String::from_utf8_lossy(&files["README.md"]).split("](").skip(1) {
        let target = rest.split([')', '#']).next().unwrap_or_default();
        assert!(files.contains_key(target), "{target}");
    }
}

#[test]
fn the_editor_finds_the_students_files_and_no_others_of_the_same_name() {
    let files = kit();
    let text = String::from_utf8_lossy(&files[".vscode/settings.json"]);
    let json: String = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let settings: Value = serde_json::from_str(&json).expect("it is JSON with comments");
    let excludes = |setting: &str, path: &str| {
        let folders = settings[setting].as_object().expect("it lists folders");
        folders.keys().any(|folder| Path::new(path).starts_with(folder))
    };
    let has_same_name =
        |path: &&String| ["/raft.rs", "/server.rs", "/client.rs"].iter().any(|name| path.ends_with(name));
    let is_searched = |path: &&String| !excludes("files.exclude", path) && !excludes("search.exclude", path);
    assert_eq!(
        Vec::from_iter(files.keys().filter(has_same_name).filter(is_searched)),
        ["labkv/src/client.rs", "labkv/src/server.rs", "labraft/src/raft.rs"]
    );
    let needed = ["lab", "handouts/", "experiments/", "tests/catalog.toml", "tests/raft_", "tests/kv_"];
    for path in files.keys().filter(|path| needed.iter().any(|prefix| path.starts_with(prefix))) {
        assert!(!excludes("files.exclude", path), "{path} is hidden");
    }
}

/// Cargo must not need to change the lock file: `--locked` forbids that, and `cargo lab doctor` reports it.
#[test]
fn cargo_accepts_the_lock_file() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let (place, files) = (folder.path().join("kit"), kit());
    labrelease::write(&place, &files).expect("it can be written");
    let mut cargo = Command::new(env!("CARGO"));
    let status = cargo.current_dir(&place).args(["update", "--workspace", "--offline", "--quiet"]).status();
    assert!(status.expect("cargo can be run").success());
    let lock = fs::read_to_string(place.join("Cargo.lock")).expect("it can be read");
    assert_eq!(lock, String::from_utf8_lossy(&files["Cargo.lock"]), "see `lockfile.rs`");
}

/// Any other test program would run before or after the grader, whatever the catalogue says.
#[test]
fn plain_cargo_test_runs_only_the_grader() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let place = folder.path().join("kit");
    labrelease::write(&place, &kit()).expect("it can be written");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(&place).args(["metadata", "--no-deps", "--offline", "--format-version", "1"]);
    let output = cargo.output().expect("cargo can be run");
    let metadata: Value = serde_json::from_slice(&output.stdout).expect("cargo accepts the manifest");
    let list = |value: &Value| value.as_array().expect("it is a list").clone();
    let defaults = list(&metadata["workspace_default_members"]);
    let packages =
        list(&metadata["packages"]).into_iter().filter(|package| defaults.contains(&package["id"]));
    // Cargo would build these, and therefore lab 3, before it runs the grader.
    let root = packages.clone().find(|package| package["name"] == "harness").expect("it is a default member");
    for target in list(&root["targets"]) {
        assert!(target["kind"][0] != "lib" && target["kind"][0] != "example", "{target}");
    }
    let targets: Vec<Value> = packages.flat_map(|package| list(&package["targets"])).collect();
    let tested = targets.iter().filter(|target| target["test"] == true || target["doctest"] == true);
    assert_eq!(tested.map(|target| &target["name"]).collect::<Vec<_>>(), ["grade"]);
    assert!(
        targets.iter().any(|target| target["name"] == "raft_2a"),
        "`--test raft_2a` needs no `--package`"
    );
}

/// Students have no reference, so a comment about it would confuse them. A chapter may mention it.
#[test]
fn no_comment_mentions_the_reference() {
    const PHRASES: [&str; 5] = [
        "the reference",
        "reference raft",
        "reference server",
        "staff's reference",
        "reference implementation",
    ];
    for (path, content) in
        kit().iter().filter(|(path, _)| !path.ends_with(".md") && !path.starts_with("licenses/"))
    {
        let text = str::from_utf8(content).unwrap_or_default().to_lowercase();
        if text.contains("reference") {
            let words = text
                .split(|letter: char| !letter.is_alphanumeric() && letter != '\'')
                .filter(|word| !word.is_empty());
            let text = format!(" {} ", Vec::from_iter(words).join(" "));
            assert_eq!(PHRASES.iter().find(|phrase| text.contains(&format!(" {phrase} "))), None, "{path}");
        }
    }
}
