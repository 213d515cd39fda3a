//! Tests of `export --feedback`.

use std::collections::BTreeMap;
use std::fs;

use super::course::Course;
use super::samples::{RAFT, tar_gz, zip};
use crate::class::intake::unpack;
use crate::class::roster::names::letters;

/// The text of each file in `feedback.zip`, with archives treated as folders.
fn returned(course: &Course) -> BTreeMap<String, String> {
    let files = unpack::everything("", &fs::read(course.path("feedback.zip")).unwrap()).into_iter();
    files
        .map(|(path, content)| {
            (path.trim_start_matches('/').into(), String::from_utf8(content.unwrap()).unwrap())
        })
        .collect()
}

#[test]
fn canvas_gets_each_students_feedback_under_the_name_and_in_the_format_of_their_upload() {
    let course = Course::new();
    course.hand_in(&[
        ("alphaada_101_9001_submission.tar.gz", &tar_gz(&[(RAFT, b"1")])),
        ("betabo_LATE_102_9002_lab-1.ZIP", &zip(&[(RAFT, b"2")])),
        ("gammagül_103_9003_design.pdf", b"%PDF"),
        ("gammagül_103_9004_raft.rs", b"3"),
        ("team_7_104_9005_raft.rs", b"4"),
        ("by-email/raft.rs", b"5"),
    ]);
    course.grade("2a").unwrap();
    course.write("out/secret.txt", "SECRET");
    course.write("gradebook.csv", "Student,ID,Grade\nPoints Possible,,1000\n\"Alpha, Ada\",101,\n");
    let (cells, summary) = course.fill("--feedback @feedback.zip").unwrap();
    let files = returned(&course);
    let expected = [
        "alphaada_101_9001_submission.tar.gz/feedback.html",
        "betabo_LATE_102_9002_lab-1.ZIP/feedback.html",
        "gammagül_103_9004_raft.rs",
        "team_7_104_9005_raft.rs",
    ];
    assert_eq!(Vec::from_iter(files.keys()), expected);
    assert!(files[expected[0]].contains(&format!("to two decimals</td><td>{}<", cells[0])));
    for (path, text) in &files {
        for private in ["Alpha, Ada: ", "betabo: ", "gammagül", "SECRET", "href", "_900"] {
            assert_eq!(text.contains(private), path.starts_with(&letters(private)), "{private} in {path}");
        }
    }
    for line in ["unreturned: by-email: ", "4 of 5", "no real upload"] {
        assert!(summary.contains(line), "{summary}");
    }
}

#[test]
fn moodle_gets_a_page_in_each_folder_and_only_an_earlier_archive_is_replaced() {
    let course = Course::new();
    course.hand_in(&[
        ("Ada Alpha_7_assignsubmission_file_/raft.rs", b"1"),
        ("Bo Beta_8_assignsubmission_file_lab.zip", &zip(&[(RAFT, b"2")])),
    ]);
    course.grade("2a").unwrap();
    for _ in 0..2 {
        course.export("csv", "--feedback @feedback.zip").unwrap();
    }
    let pages =
        ["Ada Alpha_7", "Bo Beta_8"].map(|name| format!("{name}_assignsubmission_file_/feedback.html"));
    assert_eq!(Vec::from_iter(returned(&course).into_keys()), pages);
    assert!(!course.path("feedback.zip.bak").exists());
    let download = zip(&[("raft.rs", b"1")]);
    fs::write(course.path("submissions.zip"), &download).unwrap();
    assert!(course.export("csv", "--feedback @submissions.zip").is_err());
    assert_eq!(fs::read(course.path("submissions.zip")).unwrap(), download);
}

#[test]
fn moodles_online_text_belongs_to_the_submission_and_its_lateness_is_reported() {
    let course = Course::new();
    course.hand_in(&[
        ("Stu Stub_7001_assignsubmission_file/raft.rs", b"3"),
        ("Stu Stub_7001_assignsubmission_onlinetext/onlinetext.html", b"Sorry"),
    ]);
    assert_eq!(course.grade("2a").unwrap(), 1);
    let row = "Participant 7001,Stu Stub,Submitted for grading - 2 days 3 hours late,20,";
    course.write("gradebook.csv", &format!("Identifier,Full name,Status,Maximum Grade,Grade\n{row}\n"));
    let summary = course.fill("--feedback @feedback.zip").unwrap().1;
    assert!(summary.contains("late: Stu Stub") && summary.contains("1 of 1"), "{summary}");
    assert_eq!(course.collect(Some("name,days_late\nStu Stub,0\n")).unwrap()[0].points, Some(3));
    assert!(!course.fill("").unwrap().1.contains("late:"));
}
