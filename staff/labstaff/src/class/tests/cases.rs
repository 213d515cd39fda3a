//! Classes that are easy to grade wrongly.

use lab::Error;

use super::course::Course;
use super::samples::{Files, RAFT, kit_file, submitted, tar, tar_gz, zip};

/// A Raft that earns all points of lab 2.
pub(super) const PERFECT: &[u8] = b"1000";
const WORK: Files = &[(RAFT, PERFECT)];

/// Berg's Canvas ID is Moss's student number, and Moss's is the number of the lab.
const GRADEBOOK: &str = "\
Student,ID,SIS User ID,SIS Login ID,Section,Grade (77)
Points Possible,,,,,100
\"Ames, Ann\",31,1002,ann,A,
\"Berg, Bob\",1001,5002,bob,A,
\"Moss, Mia\",2,1001,mia,A,
";

const ONE_DAY: Option<&str> = Some("name,days_late\nann,1\n");

/// A class that has been graded on stage 2A.
pub(super) fn graded(files: Files) -> Course {
    let course = Course::new();
    course.write("gradebook.csv", GRADEBOOK);
    course.hand_in(files);
    course.grade("2a").unwrap();
    course
}

pub(super) fn ann_and_bob() -> Course {
    graded(&[("ann/raft.rs", PERFECT), ("bob/raft.rs", PERFECT)])
}

/// Checks the cells of Ames, Berg and Moss, and a part of the summary.
#[track_caller]
pub(super) fn assert_filled(course: &Course, options: &str, cells: &str, part: &str) {
    let (filled, summary) = course.fill(options).unwrap();
    assert_eq!(filled.join("|"), cells, "{summary}");
    assert!(summary.contains(part), "{summary}");
}

#[track_caller]
pub(super) fn assert_refused<T: std::fmt::Debug>(result: Result<T, Error>, part: &str) {
    let error = result.unwrap_err().to_string().replace("\n  ", " ");
    assert!(error.contains(part), "{error}");
}

#[test]
fn a_student_number_is_not_taken_for_a_canvas_id() {
    let course = graded(&[("moss_1001_2.tar.gz", &tar_gz(WORK)), ("001002/raft.rs", PERFECT)]);
    assert_filled(&course, "", "100||", "unmatched: moss_1001_2 contains the ID of Berg");
    assert_filled(&course, "--match SIS+User+ID", "100||100", "missing: no submission was matched to Berg");
}

#[test]
fn files_with_the_same_destination_are_two_submissions() {
    let course = graded(&[("lab_2_1001_raft.rs", b"draft"), ("lab_2_1002_raft.rs", PERFECT)]);
    assert_filled(&course, "", "||", "2 unmatched");
    assert_filled(&course, "--match SIS+User+ID", "100||0", "zero: lab_2_1001");
}

#[test]
fn files_that_were_taken_for_one_students_attachments_go_to_neither() {
    let course = graded(&[("lab_2_1001_raft.rs", b"draft"), ("lab_2_1002_code.tgz", &submitted(WORK))]);
    assert_filled(&course, "--match SIS+User+ID", "||", "1 unmatched");
    course.write("names.csv", "submission,student\nlab_2_1001,mia\nlab_2_1002,ann\n");
    assert_refused(
        course.fill("--names @names.csv"),
        "lab_2_1002 may have been graded as part of lab_2_1001",
    );
}

#[test]
fn a_stray_file_does_not_hide_an_archive() {
    let report = zip(&[("report.pdf", b"%PDF")]);
    for (name, content) in [("server.rs", &b"x"[..]), ("client.rs", b"x"), ("report.zip", &report)] {
        let (archive, attachment, inside) =
            (tar_gz(WORK), format!("amesann_31_901_{name}"), format!("bob/{name}"));
        let course = graded(&[
            ("amesann_31_900_submission.tar.gz", &archive),
            (&attachment, content),
            ("bob/submission.tar.gz", &archive),
            (&inside, content),
            ("mia.tar.gz", &archive),
            ("mia.docx", &report),
        ]);
        assert_filled(&course, "", "100|100|100", "3 filled, 0 skipped");
    }
}

#[test]
fn reports_name_the_origin_of_a_moved_file() {
    let course = graded(&[("ann/code/raft-2.rs", PERFECT)]);
    let read = |file| std::fs::read_to_string(course.path(file)).unwrap();
    assert!(read("out/ann.txt").contains("moved    code/raft-2.rs to labraft/src/raft.rs\n"));
    assert!(read("out/ann/index.html").contains("used code/raft-2.rs as labraft/src/raft.rs"));
}

#[test]
fn an_archive_beside_a_differing_file_is_skipped() {
    let course = graded(&[
        ("ann/a.tgz", &submitted(WORK)),
        ("ann/raft.rs", b"1"),
        ("bob/b.tgz", &tar_gz(WORK)),
        ("bob/raft.rs", b"1"),
    ]);
    assert_filled(&course, "", "||", "skipped: ann: raft.rs and a.tgz/labraft/src/raft.rs are different");
    assert_filled(&course, "", "||", "skipped: bob: raft.rs and b.tgz/labraft/src/raft.rs are different");
}

#[test]
fn a_skipped_submission_has_no_score_in_any_format() {
    let course = graded(&[("ann/raft.rs", b"1"), ("ann/raft-1.rs", b"2"), ("bob/essay.md", b"")]);
    for name in ["ann", "bob"] {
        for format in ["gradescope", "prairielearn", "junit"] {
            let (output, summary) = course.export(format, name).unwrap();
            assert!(!output.contains("score") && !output.contains("points"), "{output}");
            assert!(summary.contains(&format!("skipped: {name}")), "{summary}");
        }
        assert!(course.export("csv", name).unwrap().0.contains(",,44,,"));
        assert_refused(course.export("classroom50", name), "needs a score");
    }
}

#[test]
fn an_earlier_attempt_does_not_stand_in_for_a_skipped_one() {
    let [first, second] = [1, 2].map(|day| format!("Raft_ann_attempt_2030-01-0{day}-00-00-00_"));
    let course = graded(&[(&(first + "raft.rs"), b"1"), (&(second + "code.7z"), b"x")]);
    assert_filled(&course, "", "||", "is one of 2 submissions by Ames");
}

#[test]
fn the_skeleton_does_not_hide_the_work() {
    let course = graded(&[("ann/raft.rs", PERFECT), ("bob/submission.tar.gz", &tar_gz(WORK))]);
    for name in ["ann", "bob", "mia"] {
        course.hand_in(&[(&format!("{name}/{RAFT}"), &kit_file(RAFT))]);
    }
    course.grade("2a").unwrap();
    assert_filled(&course, "", "100|100|0", "zero: mia");
}

#[test]
fn archives_are_recognized_by_their_content() {
    let course = graded(&[
        ("amesann_31_900_submission.tar-1.gz", &tar_gz(WORK)),
        ("bergbob_1001_901_submission.tar", &tar(WORK)),
        ("mia.dat", &zip(WORK)),
    ]);
    assert_filled(&course, "", "100|100|100", "3 filled");
}

#[test]
fn a_lab_that_is_not_due_is_reported_unless_it_was_named() {
    let course = ann_and_bob();
    let summary = |stages| {
        std::fs::remove_dir_all(course.path("out")).unwrap();
        course.grade(stages).unwrap();
        course.fill("").unwrap().1
    };
    let warning = summary("");
    assert!(
        warning.contains("has not started lab 3,") && warning.contains(" 2a 2b 2c 2d --out "),
        "{warning}"
    );
    assert!(!summary("2a 3a").contains("warning"));
}

#[test]
fn a_result_for_other_files_or_other_tests_is_missing() {
    for (bob, tests) in [(&b"1"[..], "2a"), (PERFECT, "2a --seeds 3"), (PERFECT, "2a --hidden-seeds 0")] {
        let course = ann_and_bob();
        course.hand_in(&[("bob/raft.rs", bob)]);
        course.grade(&format!("{tests} --shard 1/2")).unwrap();
        assert_refused(course.collect(None), "Incomplete shards (of 2): 2.");
        assert_refused(course.fill(""), "no result yet: bob");
        assert_refused(course.fill("bob"), "other files or other tests");
        course.grade(&format!("{tests} --shard 2/2")).unwrap();
        assert_eq!(course.collect(None).unwrap().len(), 2);
    }
}

#[test]
fn late_days_apply_to_all_shards_but_not_to_other_tests() {
    let course = ann_and_bob();
    course.write("late.csv", "name,days_late\nbob,5\n");
    course.grade("2a --shard 1/2 --metadata @late.csv").unwrap();
    course.collect(None).unwrap();
    assert_refused(course.grade("2b"), "Name a new folder");
    assert_filled(&course, "", "100|50|", "2 filled");
    course.grade("2A --seeds 3").unwrap();
    assert_filled(&course, "", "100|50|", "2 filled");
}

#[test]
fn only_always_regrades_and_keeps_the_secret() {
    let course = ann_and_bob();
    course.write("out/secret.txt", "kept");
    assert_eq!(
        ["2a", "2a --only ann", "2a --only ann --fresh"].map(|line| course.grade(line).unwrap()),
        [0, 1, 1]
    );
    assert!(course.path("out/secret.txt").exists());
}

#[test]
fn every_export_gives_the_percentage_of_the_report() {
    let course = ann_and_bob();
    assert_eq!(course.collect(ONE_DAY).unwrap()[0].out_of(), "40/44");
    assert_filled(&course, "", "90.91|100|", "2 filled");
    assert_refused(course.fill("--out-of 44"), "worth 100 points");
    for (format, score) in
        [("csv", ",40,44,"), ("junit", "40/44"), ("gradescope", ": 40,"), ("prairielearn", "0.9090")]
    {
        assert!(course.export(format, "ann").unwrap().0.contains(score), "{format}");
    }
}

#[test]
fn a_penalty_is_a_percentage_of_the_points_earned() {
    let course = graded(&[("ann/raft.rs", b"20")]);
    assert_eq!(course.collect(ONE_DAY).unwrap()[0].points, Some(18));
    assert!(String::from_utf8_lossy(&kit_file("tests/catalog.toml")).contains("of the points earned"));
}

#[test]
fn the_summary_lists_missing_and_unused_late_days() {
    let course = graded(&[("amesann_LATE_31_900_raft-2.rs", PERFECT)]);
    assert_filled(&course, "", "100||", "late: amesann_LATE_31_900 is marked late");
    course.collect(Some("ID,name,days_late,atempts\n31,Ann Ames,5,1005\n9,Cal Doe,1,1\n")).unwrap();
    assert_filled(&course, "", "50||", "unused: the column 'atempts'");
    assert_filled(&course, "", "50||", "unused: the late days of Cal Doe");
    assert!(!course.fill("").unwrap().1.contains("marked late"));
}

#[test]
fn a_german_moodle_needs_no_options() {
    let course = graded(&[
        ("Jörg Müller_101_assignsubmission_file/raft.rs", PERFECT),
        ("Teilnehmerin_102_assignsubmission_file/raft.rs", PERFECT),
    ]);
    course
        .collect(Some("Vollständiger Name,E-Mail-Adresse,days_late\nJörg Müller,jm@example.org,5\n"))
        .unwrap();
    course.write(
        "sheet.csv",
        "ID;Vollständiger Name;Bewertung;Bestwertung;Zuletzt geändert (Bewertung)\n\
         Teilnehmer/in101;Jörg Müller;;20,00;-\nTeilnehmer/in102;;;20,00;-\n",
    );
    assert_eq!(
        course.export("canvas", "--gradebook @sheet.csv --column Bewertung").unwrap().0,
        "ID;Vollständiger Name;Bewertung;Bestwertung;Zuletzt geändert (Bewertung)\n\
         Teilnehmer/in101;Jörg Müller;10;20,00;-\nTeilnehmer/in102;;20;20,00;-\n"
    );
}

#[test]
fn no_formula_follows_a_separator() {
    let course = graded(&[("x;=1+1/notes.txt", b"x"), ("ann/a;=1+1; @b,-2;.7z", b"x")]);
    let (table, _) = course.export("csv", "").unwrap();
    assert!(table.contains("\nx;'=1+1,") && table.contains("a;'=1+1;' @b,'-2;.7z"), "{table}");
}
