//! What the staff is asked to look at: doubtful losses of points, and copies of public answers.

use std::fs;

use lab::kit::answers::Model;

use super::course::Course;
use super::samples::{from_windows, kit_file, tar_gz, zip};

const WORK: &[u8] = b"pub struct Raft;";

#[test]
fn an_ignored_version_is_listed_only_beside_lost_points() {
    for (path, content, points, is_listed) in [
        ("raft.rs", WORK, "3", true),
        ("labraft/src/raft2.rs", WORK, "0", true),
        ("labraft/src/raft.rs.bak", WORK, "3", true),
        ("raftlab/labraft/src/raft.rs", WORK, "3", true),
        ("submission.tar.gz", &tar_gz(&[("labraft/src/raft.rs", WORK)]), "0", true),
        ("raft.txt", WORK, "3", true),
        ("raft_v2.rs.txt", WORK, "3", true),
        ("final", &from_windows(b"```\n  pub struct Raft {\n  }\n```"), "3", true),
        ("work.patch", b"@@ -1 +1 @@ impl RaftHandlers for Raft {\n+ mine", "3", true),
        ("code.zip", &zip(&[("raft.txt", WORK)]), "3", true),
        ("raft.txt", WORK, "1000", false),
        ("raft.txt", &from_windows(&kit_file("labraft/src/raft.rs")), "3", false),
        ("notes.txt", b"I changed `pub struct Raft`, and added pub struct RaftLog {}.", "3", false),
        ("server.txt", b"pub struct KvServer;", "3", false),
        ("raft.rs", WORK, "1000", false),
        ("raft.rs", &kit_file("labraft/src/raft.rs"), "3", false),
        ("labraft/tests/raft.rs", b"fn my_test() {}", "3", false),
        ("server.rs", b"pub struct KvServer;", "3", false),
    ] {
        let (course, other) = (Course::new(), format!("ann lee/{path}"));
        course.hand_in(&[
            ("ann lee/Cargo.toml", b""),
            ("ann lee/labraft/src/raft.rs", points.as_bytes()),
            (&other, content),
        ]);
        course.grade("2a").unwrap();
        let summary = course.export("csv", "").unwrap().1.replace('"', "'");
        assert_eq!(summary.contains("review: ann lee"), is_listed, "{path}: {summary}");
        assert_eq!(summary.contains("--only='ann lee'"), is_listed, "{summary}");
    }
}

#[test]
fn work_in_a_text_file_is_listed_beside_a_skeleton_or_alone() {
    let course = Course::new();
    let skeleton = kit_file("labraft/src/raft.rs");
    course.hand_in(&[("ann/labraft/src/raft.rs", &skeleton), ("ann/raft.txt", WORK), ("bob/raft.txt", WORK)]);
    course.grade("2a").unwrap();
    let summary = course.export("csv", "").unwrap().1;
    for line in ["review: ann", "ignored: ann: raft.txt", "review: bob", "ignored: bob: raft.txt"] {
        assert!(summary.contains(line), "{summary}");
    }
}

#[test]
fn a_clone_with_other_branches_is_listed_only_if_work_is_not_started() {
    let skeleton = kit_file("labraft/src/raft.rs");
    for (raft, other_commit, is_listed) in
        [(&skeleton[..], "b", true), (&skeleton, "a", false), (b"1000", "b", false)]
    {
        let course = Course::new();
        course.hand_in(&[
            ("ann/labraft/src/raft.rs", raft),
            ("ann/.git/HEAD", b"ref: refs/heads/main\n"),
            ("ann/.git/refs/heads/main", b"a\n"),
            ("ann/.git/refs/heads/lab2", other_commit.as_bytes()),
        ]);
        course.grade("2a").unwrap();
        let summary = course.export("csv", "").unwrap().1;
        assert_eq!(
            summary.contains("review: ann") && summary.contains("branches: lab2."),
            is_listed,
            "{summary}"
        );
    }
}

#[test]
fn a_reftable_is_not_taken_for_another_branch() {
    let course = Course::new();
    course.hand_in(&[
        ("ann/labraft/src/raft.rs", &kit_file("labraft/src/raft.rs")),
        ("ann/.git/HEAD", b"ref: refs/heads/.invalid\n"),
        ("ann/.git/reftable/tables.list", b"1.ref\n"),
    ]);
    course.grade("2a").unwrap();
    let summary = Vec::from_iter(course.export("csv", "").unwrap().1.split_whitespace()).join(" ");
    assert!(summary.contains("could not be checked") && !summary.contains("other branches"), "{summary}");
}

#[test]
fn a_copied_answer_of_the_graded_lab_is_recorded_for_the_staff_only() {
    let answer = "staff/variants/sleeping_ticker/raft.rs";
    let original = String::from_utf8(kit_file(answer)).unwrap();
    let disguised = original.replace("/// ", "// Mine: ").replace("    ", "\t").replace('\n', "\r\n");
    let changed = original.replacen(" > ", " >= ", 1);
    let untraced = original.replace("#[labrpc::traced]\n", "");
    let annotated = format!("#![allow(unused)]\n{}", original.replace("    fn ", "    #[x([1], [2])] fn "));
    for (code, stage, is_noted) in [
        (&disguised, "2a", true),
        (&untraced, "2a", true),
        (&annotated, "2a", true),
        (&disguised, "3a", false),
        (&changed, "2a", false),
    ] {
        let course = Course::new();
        course.hand_in(&[("ann/raft.rs", code.as_bytes())]);
        course.grade(stage).unwrap();
        for file in labgrading::files_under(&course.path("out")).unwrap() {
            let names_answer = fs::read_to_string(&file).unwrap().contains(answer);
            assert_eq!(
                names_answer,
                is_noted && (file.ends_with("class.json") || file.ends_with("class.html")),
                "{file:?}"
            );
        }
    }
}

#[test]
fn the_pasted_answers_of_a_stage_are_a_copy_in_any_order() {
    let answer = "staff/answers/labraft/src/raft.rs";
    let model = Model::parse(&String::from_utf8(kit_file(answer)).unwrap()).unwrap();
    for (code, stage) in model.after_each_stage().iter().zip(["2a", "2b", "2c", "2d"]) {
        let (first, rest) = code.split_at(code.find("#[labrpc::traced]").unwrap());
        let pasted = format!("{rest}{first}impl Raft {{ fn later(&self) {{ todo!(\"2E\") }} }}");
        let course = Course::new();
        course.hand_in(&[("ann/raft.rs", pasted.as_bytes())]);
        course.grade(stage).unwrap();
        assert!(fs::read_to_string(course.path("out/class.json")).unwrap().contains(answer), "{stage}");
    }
}

#[test]
fn feedback_names_the_raft_that_was_used() {
    for (options, sentence) in [("3a", "your own Raft"), ("3a --raft reference", "the reference Raft")] {
        let course = Course::new();
        course.hand_in(&[("ann/server.rs", b"pub struct KvServer;")]);
        course.grade(options).unwrap();
        let files =
            ["out/ann.txt", "out/ann/index.html"].map(|file| fs::read_to_string(course.path(file)).unwrap());
        assert!(
            files
                .iter()
                .chain([&course.export("gradescope", "").unwrap().0])
                .all(|text| text.contains(sentence))
        );
    }
}
