//! What `grade` and `collect` do to the other files in a results folder, and to results that have no submission.

use std::fs;
use std::path::Path;

use super::cases::{PERFECT, ann_and_bob, assert_refused, graded};
use super::course::Course;
use super::samples;

/// The files that describe a whole class.
const OF_CLASS: [&str; 6] = [
    "class-1.control",
    "class-decisions.json",
    "class-projector.html",
    "class.html",
    "class.json",
    "grades.json",
];

/// The paths of the files in the results folder, without the kit's lists, its lock, and the copies of the decisions.
fn files(course: &Course) -> Vec<String> {
    let out = course.path("out");
    let name = |file: &Path| file.strip_prefix(&out).unwrap().to_string_lossy().replace('\\', "/");
    let mut names = Vec::from_iter(labgrading::files_under(&out).unwrap().iter().map(|file| name(file)));
    names.retain(|name| {
        !name.starts_with(".raftlab-") && !name.ends_with(".files") && !name.starts_with("class-decisions/")
    });
    names.sort();
    names
}

/// The names and texts of the backups in the results folder.
fn backups(course: &Course) -> Vec<String> {
    let backups = files(course).into_iter().filter(|name| name.ends_with(".bak"));
    backups.map(|name| format!("{name}: {}", read(course, &name).lines().last().unwrap())).collect()
}

fn read(course: &Course, name: &str) -> String {
    fs::read_to_string(course.path("out").join(name)).unwrap()
}

#[test]
fn the_folder_of_an_earlier_assignment_loses_nothing() {
    let course = Course::new();
    course.hand_in(&[("s001/raft.rs", PERFECT)]);
    course.write("out/s001/report.html", "report");
    course.write("out/s001/index.html", "page");
    course.write("out/s001.txt", "oral exam: 8/10");
    course.write("out/grades.json", r#"{"s001": 8}"#);
    course.write("out/secret.txt", "my secret");
    for options in ["2a", "2a --fresh", "2a --pages 1"] {
        course.grade(options).unwrap();
    }
    assert_eq!(read(&course, "s001/report.html"), "report");
    assert_eq!(
        backups(&course),
        [
            r#"grades.json.bak: {"s001": 8}"#,
            "s001.txt.bak: oral exam: 8/10",
            "s001/index.html.bak: page",
            "secret.txt.bak: my secret"
        ]
    );
}

#[test]
fn edited_feedback_is_kept_with_or_without_the_list() {
    for has_list in [true, false] {
        let course = ann_and_bob();
        course.write("out/ann.txt", &(read(&course, "ann.txt") + "Well done."));
        course.write("out/ann-before.json", &read(&course, "ann.json"));
        if !has_list {
            fs::remove_file(course.path("out/.raftlab-files")).unwrap();
            fs::remove_file(course.path("out/class-1.files")).unwrap();
        }
        course.collect(Some("name,days_late\nann,1\nbob,1\n")).unwrap();
        // Only the list can prove that the class's page is unedited.
        let mut expected = vec!["ann.txt.bak: Well done."];
        if !has_list {
            expected.extend(["class-projector.html.bak: </html>", "class.html.bak: </html>"]);
        }
        assert_eq!(backups(&course), expected);
        assert!(!read(&course, ".raftlab-files").contains("ann-before"));
    }
}

#[test]
fn released_results_are_replaced_with_only_the_diagrams_that_they_list() {
    for release in ["grades", "grades-late", "grades-assignment"] {
        let (course, from) = (Course::new(), samples::kit().root().join("staff/released").join(release));
        for file in labgrading::files_under(&from).unwrap() {
            let text =
                fs::read_to_string(&file).unwrap().replace(r#""pages": []"#, r#""pages": ["old.html"]"#);
            course.write(&format!("out/{}", file.strip_prefix(&from).unwrap().display()), &text);
        }
        course.write("out/ann/old.html", "a diagram");
        course.write("out/ann/mine.html", "my notes");
        course.write("late.csv", "name,days_late\n");
        course.hand_in(&[("ann/raft.rs", PERFECT)]);
        course.grade("2a::vote_table --fresh --metadata @late.csv").unwrap();
        let current = Vec::from_iter(files(&course).into_iter().filter(|name| !name.contains("results/bob")));
        assert_eq!(
            current,
            [&["ann.json", "ann.txt", "ann/index.html", "ann/mine.html"][..], &OF_CLASS].concat()
        );
    }
}

#[test]
fn an_input_in_the_place_of_a_result_is_refused() {
    let (course, table) = (ann_and_bob(), "name,days_late\nbob,1\n");
    course.write("out/ann.txt", table);
    for option in ["--metadata", "--secret"] {
        assert_refused(course.grade(&format!("2a {option} @out/ann.txt")), "would change an input");
    }
    assert_eq!(read(&course, "ann.txt"), table);
}

#[test]
fn results_without_a_submission_are_set_aside_once_the_class_is_complete() {
    let course = graded(&[("s001_101_9001_raft.rs", PERFECT), ("s002_102_9002_raft.rs", PERFECT)]);
    course.write("out/s002_102_9002/mine.html", "my notes");
    fs::remove_dir_all(course.path("class")).unwrap();
    course.hand_in(&[("s001_101_9077_raft-1.rs", b"0")]);
    course.grade_until(0, "2a").unwrap_err();
    course.grade("2a --shard 1/2").unwrap();
    assert!(course.path("out/s001_101_9001.json").exists());
    course.collect(None).unwrap();
    let result = |name: &str| [".json", ".txt", "/index.html"].map(|end| format!("{name}{end}"));
    let mut expected = [".earlier-results/s001_101_9001", ".earlier-results/s002_102_9002", "s001_101_9077"]
        .map(result)
        .concat();
    expected.extend(OF_CLASS.into_iter().chain(["s002_102_9002/mine.html"]).map(String::from));
    expected.sort();
    assert_eq!(files(&course), expected);
    assert!(!read(&course, "class.json").contains("former"));
}
