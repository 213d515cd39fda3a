//! What `cargo lab release` does with a course that hides tests.

use std::fs;
use std::path::Path;

use crate::support::{hand_in, lab_in, listing, path, read};
use crate::updates::{append, expect, git, review, small_kit, start_at, track_all};

const MAIN: &str = "tests/raft_2a/main.rs";
const SECRET: &str = "// The exam's secret.\n";

fn marked(code: &str) -> String {
    format!("// release: omit begin\n{code}\n// release: omit end\n")
}

/// Releases into a new folder. Returns the output and the kit's paths, after checking that no file has the secret.
#[track_caller]
fn release(staffs: &Path, options: &[&str], exit: i32, words: &str) -> (String, Vec<String>) {
    let kit = tempfile::tempdir().expect("a folder can be created");
    let said = expect(staffs, &[&["release", path(kit.path())], options].concat(), exit, words);
    let files = listing(kit.path());
    for file in &files {
        let content = fs::read(kit.path().join(file)).expect("it can be read");
        assert!(!String::from_utf8_lossy(&content).contains(SECRET), "{file}");
    }
    (said, files)
}

fn commit_all(folder: &Path) {
    track_all(folder);
    git(folder, "commit --quiet --message all");
}

#[test]
fn only_listed_files_are_released_whatever_the_layout_and_the_repository() {
    let upstream = small_kit();
    commit_all(upstream.path());
    let folder = tempfile::tempdir().expect("a folder can be created");
    let folder = folder.path();
    fs::rename(upstream.path(), folder.join("upstream")).expect("it can be moved");
    git(folder, "clone --quiet --bare upstream fork.git");
    git(folder, "clone --quiet fork.git fork");
    let fork = folder.join("fork");
    let load = "macro_rules! load { ($file:expr) => { include_str!($file) }; }\n";
    let declare = "macro_rules! declare { ($name:ident) => { mod $name; }; }\n";
    let layouts = [
        ("", "fn a() { read_dir(\"tests/raft_2a/cases\"); }", "cases/1.txt"),
        (
            "mod exam;\n",
            "fn b(test: Graded) { test.with_cluster(3, |cluster| exam::run(cluster)); }",
            "exam.rs",
        ),
        ("", "fn c() { read(\"tests/raft_2a/exam.toml\"); }", "exam.toml"),
        (declare, "declare!(finals);", "finals/mod.rs"),
        ("", "mod quiz;", "quiz/NOTES.md"),
        (load, "const A: &str = load!(\"secret.txt\");", "secret.txt"),
        ("", "// mod suspended;", "suspended.rs"),
    ];
    let mut lines = String::new();
    for (released, hidden, file) in layouts {
        append(&fork, MAIN, &(released.to_owned() + &marked(hidden)));
        hand_in(&fork, "tests/raft_2a", &[(file, SECRET)]);
        lines += &format!("  publish tests/raft_2a/{file}\n");
    }
    hand_in(&fork, "", &[("tests/raft_2a/quiz/mod.rs", SECRET), ("staff/hidden/cases.csv", SECRET)]);
    let own = ["scripts/test.sh", ".github/workflows/test.yml", "cluster.md"];
    hand_in(&fork, "for-students", &own.map(|file| (file, "")));
    commit_all(&fork);
    git(&fork, "push --quiet");
    for copy in ["assistant", "template", "archive"] {
        git(folder, &format!("clone --quiet fork.git {copy}"));
    }
    for copy in ["template", "archive"] {
        fs::remove_dir_all(folder.join(copy).join(".git")).expect("it can be removed");
    }
    commit_all(&folder.join("template"));

    for copy in ["fork", "assistant", "template", "archive"] {
        let staffs = &folder.join(copy);
        let (refusal, _) = release(staffs, &[], 2, &format!(":\n{lines}nothing was written"));
        review(staffs, &refusal);
        hand_in(staffs, "tests/raft_2a", &layouts.map(|(_, _, file)| (file, "// Public, after an edit.\n")));
        let (_, files) = release(staffs, &[], 0, "added files:\n  for-students/");
        assert!(
            own.iter().chain(&["tests/raft_2a/exam.rs"]).all(|file| files.contains(&file.to_string())),
            "{copy}"
        );
    }
}

#[test]
fn a_course_needs_the_list_only_if_it_hides_something() {
    let staffs = small_kit();
    let staffs = staffs.path();
    hand_in(staffs, "", &[("tests/notes.txt", ""), ("tests/Thumbs.db", ""), ("staff/hidden/.DS_Store", "")]);
    append(staffs, "labraft/src/lib.rs", &marked("// A remark for the staff."));
    release(staffs, &[], 0, "added files:\n  tests/notes.txt\n");
    for file in ["tests/harness/src/lib.rs", "tests/shard_4a/main.rs"] {
        let original = read(&staffs.join(file));
        append(staffs, file, &marked("fn helper() {}"));
        release(staffs, &[], 2, "publish tests/notes.txt");
        hand_in(staffs, "", &[(file, &original)]);
    }
    hand_in(staffs, "staff", &[("hidden/data/1.txt", SECRET), ("solutions/raft/NOTES.md", SECRET)]);
    let lines = ":\n  publish labraft/src/raft/NOTES.md\n  publish tests/notes.txt\n";
    start_at(staffs, "4");
    release(staffs, &["--as-it-is"], 2, lines);
}

#[test]
fn older_lines_publish_too_and_publishing_excuses_no_answer() {
    let staffs = small_kit();
    let staffs = staffs.path();
    hand_in(
        staffs,
        "",
        &["staff/hidden/exam.rs", "tests/a.txt", "tests/b.txt", "tests/week 3/c.txt"].map(|file| (file, "")),
    );
    let entries = "tests/a.txt\r\nreviewed 01 tests/b.txt # named by hidden code\r\npublish\t.\\tests\\week 3\\ # slides\r\n";
    append(staffs, "staff/release-allow.txt", entries);
    release(staffs, &[], 0, "");
    hand_in(staffs, "tests", &[("week 3/c.txt", &read(&staffs.join("staff/solutions/raft/election.rs")))]);
    release(staffs, &[], 2, "may give students an answer");
}

#[test]
fn released_code_that_needs_a_hidden_module_stops_a_release() {
    let staffs = small_kit();
    hand_in(staffs.path(), "tests/raft_2a", &[("exam.rs", SECRET)]);
    append(staffs.path(), MAIN, &(marked("mod exam;") + "use exam::held_votes;\n"));
    release(staffs.path(), &["--as-it-is"], 2, "  tests/raft_2a/main.rs: use exam::held_votes;\n");
}

#[test]
fn hidden_code_with_an_unknown_file_stops_a_release_only_without_the_list() {
    const LIBRARY: &str = "labraft/src/lib.rs";
    let listed = small_kit();
    append(listed.path(), MAIN, &marked("include!(env!(\"EXAM\"));"));
    release(listed.path(), &[], 0, "");

    let staffs = small_kit();
    let staffs = staffs.path();
    let place = format!("{LIBRARY}:{}", read(&staffs.join(LIBRARY)).lines().count() + 2);
    append(staffs, LIBRARY, &marked("include!(env!(\"EXAM\"));"));
    let (refusal, _) = release(staffs, &[], 2, &place);
    assert!(!refusal.contains("--as-it-is"), "{refusal}");
    release(staffs, &["--as-it-is"], 0, &place);
    review(staffs, &refusal);
    release(staffs, &[], 0, "");
}

#[test]
fn an_error_of_git_stops_a_release_but_its_absence_does_not() {
    let staffs = small_kit();
    let staffs = staffs.path();
    commit_all(staffs);
    let kit = tempfile::tempdir().expect("a folder can be created");
    let release_with = |name: &str, value: &str| {
        let mut command = lab_in(staffs, &["release", path(kit.path())]);
        command.env("GIT_CONFIG_NOSYSTEM", "1").env("GIT_CONFIG_GLOBAL", kit.path().join("none"));
        command.env(name, value).output().expect("it can be run")
    };
    let foreign = release_with("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1");
    assert!(
        !foreign.status.success() && String::from_utf8_lossy(&foreign.stderr).contains("safe.directory"),
        "{foreign:?}"
    );
    for (file, content) in [("HEAD", &*"1".repeat(40)), ("index", "damaged"), ("HEAD", "")] {
        hand_in(staffs, ".git", &[(file, content)]);
        release(staffs, &[], 3, "Git says:\n  ");
    }
    let without = release_with("PATH", path(kit.path()));
    assert!(without.status.success(), "{without:?}");
}

#[test]
fn a_course_that_hides_anything_leaves_out_what_git_ignores() {
    let staffs = small_kit();
    let staffs = staffs.path();
    hand_in(staffs, "", &[(".gitignore", "/for-students/exams/\n*.pdf\n"), ("staff/hidden/exam.rs", "")]);
    commit_all(staffs);
    hand_in(staffs, "for-students", &[("exams/final.md", SECRET), ("slides.pdf", "")]);
    hand_in(staffs, "tests", &[("key.pdf", SECRET)]);
    #[cfg(unix)]
    std::os::unix::fs::symlink("me@laptop.123", staffs.join("for-students/.#syllabus.md"))
        .expect("it is new");
    append(staffs, "staff/release-allow.txt", "publish for-students/slides.pdf\n");
    let listed = "no `publish` line names:\n  for-students/exams/final.md\n  tests/key.pdf\n";
    let (_, files) = release(staffs, &[], 0, listed);
    assert!(files.contains(&"slides.pdf".into()));
}

#[test]
fn an_unfinished_merge_stops_a_release_and_its_markers_are_named_later() {
    let staffs = small_kit();
    let staffs = staffs.path();
    let commit = |text: &str| {
        hand_in(staffs, "for-students", &[("syllabus.md", text)]);
        commit_all(staffs);
    };
    commit("Monday\n");
    git(staffs, "branch other");
    commit("Tuesday\n");
    git(staffs, "checkout --quiet other");
    commit("Friday\n");
    let mut merge = std::process::Command::new("git");
    merge.current_dir(staffs).args(["-c", "user.name=a", "-c", "user.email=a@example.com", "merge", "-"]);
    assert_eq!(merge.output().expect("Git can be run").status.code(), Some(1));
    release(staffs, &[], 2, "These files have conflicts:\n  for-students/syllabus.md\n");
    commit_all(staffs);
    release(staffs, &[], 0, "the markers of a merge conflict:\n  for-students/syllabus.md\n");
}

/// A small kit in which `2a::exam` is hidden.
fn kit_with_hidden_test() -> tempfile::TempDir {
    let kit = small_kit();
    let catalog = read(&kit.path().join("tests/catalog.toml"));
    let line = catalog.lines().find(|line| line.contains("name = \"re_election\"")).expect("2A has it");
    let entry = "# release: omit begin\n{ name = \"exam\", title = \"an exam\" },\n# release: omit end";
    hand_in(kit.path(), "", &[("tests/catalog.toml", &catalog.replace(line, &format!("{line}\n{entry}")))]);
    kit
}

#[test]
fn a_hidden_tests_hint_without_markers_stops_the_release() {
    let kit = kit_with_hidden_test();
    for hints in ["[2a]\nexam = [\"Wait.\"]\n", "[teaches]\n\"2a::exam\" = [\"ONE_VOTE\"]\n"] {
        let file = "handouts/hints.toml";
        hand_in(kit.path(), "", &[(file, hints)]);
        let (_, files) = release(kit.path(), &[], 2, &format!("2a::exam in {file}"));
        assert_eq!(files, [""; 0]);
        hand_in(kit.path(), "", &[(file, &format!("# release: omit begin\n{hints}# release: omit end\n"))]);
    }
    release(kit.path(), &[], 0, "2a::exam");
}

#[test]
fn a_lost_marker_stops_grade_and_export() {
    let kit = kit_with_hidden_test();
    let folder = tempfile::tempdir().expect("a folder can be created");
    // Without code to grade, nothing is built.
    hand_in(&folder.path().join("class"), "cal", &[("essay.md", "")]);
    let [class, out, other] = ["class", "out", "other"].map(|name| folder.path().join(name));
    expect(kit.path(), &["grade", path(&class), "2a", "--out", path(&out)], 0, "nothing to grade");
    let catalog = read(&kit.path().join("tests/catalog.toml")).replacen("# release: omit end\n", "", 1);
    hand_in(kit.path(), "", &[("tests/catalog.toml", &catalog)]);
    let unknown = "it is unknown which tests are hidden";
    expect(kit.path(), &["export", "prairielearn", path(&out)], 2, unknown);
    expect(kit.path(), &["grade", path(&class), "2a", "--out", path(&other)], 2, unknown);
    assert!(!other.exists());
}
