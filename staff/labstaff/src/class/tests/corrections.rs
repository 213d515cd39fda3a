//! Tests of the control, weights and adjustments.

use std::collections::BTreeMap;
use std::fs;

use labworktree::below;

use super::course::Course;
use crate::class::decisions::weights::describe_effect;
use crate::class::results_folder::plan::Plan;

/// They are worth 1, 3 and 3 points.
pub(super) const TESTS: &str = "2a::vote_table 2a::initial_election 2a::re_election";

/// Ada passes every test, and Bo all but the last.
pub(super) fn course() -> Course {
    let course = Course::new();
    course.hand_in(&[("alphaada_101_9001_raft.rs", b"7"), ("betabo_102_9002_raft.rs", b"4")]);
    course
}

pub(super) fn grades(course: &Course, options: &str) -> Vec<String> {
    course.collect_with(options).unwrap().iter().map(|report| report.out_of()).collect()
}

/// All results, except the list of files, which only grows.
pub(super) fn files(course: &Course) -> BTreeMap<String, String> {
    let paths = below(&course.path("out")).into_iter().map(|entry| entry.unwrap().into_path());
    let paths = paths.filter(|path| path.extension().is_some_and(|extension| extension != "files"));
    paths.map(|path| (path.display().to_string(), fs::read_to_string(path).unwrap())).collect()
}

/// Like [`files`], without the history of the decisions and of the scores.
fn results(course: &Course) -> BTreeMap<String, String> {
    let mut files = files(course);
    files.retain(|path, _| !path.contains("class-decisions"));
    let plan = Plan::read(&course.path("out")).unwrap().unwrap();
    let plan = Plan { earlier_scores: Default::default(), ..plan };
    files.insert(course.path("out").join("class.json").display().to_string(), plan.text());
    files
}

#[test]
fn a_test_that_the_reference_fails_is_reported_until_it_is_waived() {
    let course = course();
    course.write("reference", "2a::re_election");
    for shard in ["1/2", "2/2"] {
        course.grade(&format!("{TESTS} --shard {shard}")).unwrap();
    }
    assert_eq!(grades(&course, ""), ["7/7", "4/7"]);
    let summary = || course.export("csv", "").unwrap().1;
    let warning = summary();
    for expected in [
        "1 of 2 submissions passed",
        "replay 2a::re_election --seed 8 --solution",
        "--weight 2a::re_election=0",
    ] {
        assert!(warning.contains(expected), "{warning}");
    }
    // A later run reuses the control.
    course.write("reference", "broken");
    course.grade(TESTS).unwrap();
    assert_eq!(summary(), warning);
    assert_eq!(grades(&course, "--weight 2a::re_election=0"), ["4/4", "4/4"]);
    assert!(!summary().contains("reference"));
    course.grade(&format!("{TESTS} --seeds 2")).unwrap();
    assert!(summary().contains("no control"));
}

#[test]
fn a_killed_control_is_repeated_and_so_is_any_with_fresh() {
    let course = course();
    let summary_after = |flaw, options| {
        course.write("reference", flaw);
        course.grade(&format!("{TESTS} {options}")).unwrap();
        course.export("csv", "").unwrap().1
    };
    let killed = summary_after("killed", "");
    assert!(killed.contains("no control") && !killed.contains("may be wrong"), "{killed}");
    assert!(summary_after("2a::re_election", "").contains("may be wrong"));
    assert!(!summary_after("", "--fresh").contains("reference"));
}

#[test]
fn corrections_survive_a_regrade_and_can_be_undone() {
    let course = course();
    course.grade(TESTS).unwrap();
    let before = results(&course);
    course.write("a.csv", "name,adjustment,reason\nBo Beta,+2,appeal\nAda Alpha,5,bonus\nBo Beta,-1,style\n");
    let corrections = "--weight 2a::vote_table=10 --adjustments @a.csv";
    assert_eq!(grades(&course, corrections), ["16/16", "14/16"]);
    assert!(course.export("csv", "").unwrap().1.contains("alphaada_101_9001 is limited to 16/16"));
    course.write("none.csv", "name,adjustment,reason\n");
    grades(&course, "--weight 2a::vote_table=default --adjustments @none.csv");
    assert_eq!(results(&course), before);

    grades(&course, corrections);
    fs::rename(course.path("class/betabo_102_9002_raft.rs"), course.path("class/betabo_102_9003_raft.rs"))
        .unwrap();
    for options in ["", "--fresh", "--only Bo+Beta"] {
        course.grade(&format!("{TESTS} {options}")).unwrap();
        assert!(course.export("csv", "").unwrap().0.contains("betabo_102_9003,graded,14,16,"), "{options}");
    }
    // The penalty applies to the 13 points earned, and not to the adjustments.
    assert_eq!(course.collect(Some("name,days_late\nBo Beta,99\n")).unwrap()[1].points, Some(1));
    assert!(course.grade("2b").is_err());
}

#[test]
fn all_exports_agree_and_a_reason_stays_text() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write(
        "a.csv",
        "\u{feff}Name;Adjustment;Reason\r\nBeta, Bo;−2,0;\"<b>why</b>;=1+1\r\nmore\"\r\n;;\r\n",
    );
    grades(&course, "--weight 2a::re_election=4 --adjustments @a.csv");
    course.write("gradebook.csv", "Student,ID,Grade\nPoints Possible,,100\n\"Beta, Bo\",102,\n");
    assert_eq!(course.fill("").unwrap().0, ["25"]);
    for (format, expected) in [
        ("csv", ",graded,2,8,"),
        ("csv", ";'=1+1 more"),
        ("junit", "\"points\" value=\"2/8\""),
        ("gradescope", "\n  \"score\": 2,"),
        ("prairielearn", "\"score\": 0.25,"),
    ] {
        let (output, _) = course.export(format, "Bo+Beta").unwrap();
        assert!(output.contains(expected), "{output}");
    }
    let page = fs::read_to_string(course.path("out/betabo_102_9002/index.html")).unwrap();
    assert!(page.contains("Adjustment: &lt;b&gt;why&lt;/b&gt;;=1+1 more</td><td>-2<"), "{page}");
}

#[test]
fn commas_in_a_reason_do_not_change_the_separator() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write(
        "a.csv",
        "name;adjustment;reason\nBo Beta;3;Tests 1, 2, 3, 4, 5 and 6 were unfair, see the mail\n",
    );
    assert_eq!(grades(&course, "--adjustments @a.csv"), ["7/7", "7/7"]);
    let page = fs::read_to_string(course.path("out/betabo_102_9002/index.html")).unwrap();
    assert!(page.contains("Tests 1, 2, 3, 4, 5 and 6 were unfair, see the mail"), "{page}");
}

#[test]
fn a_table_in_a_legacy_encoding_is_refused_with_its_line() {
    let course = course();
    course.grade(TESTS).unwrap();
    let before = files(&course);
    for encoding in [encoding_rs::GBK, encoding_rs::WINDOWS_1252] {
        let (bytes, ..) = encoding.encode("name,adjustment,reason\nBo Beta,3,申诉成立，补三分 é\n");
        fs::write(course.path("a.csv"), bytes).unwrap();
        let error = course.collect_with("--adjustments @a.csv").unwrap_err().to_string().replace("\n  ", " ");
        assert!(error.contains("line 2 is not UTF-8 text; save it as CSV UTF-8"), "{error}");
        assert_eq!(files(&course), before);
    }
}

#[test]
fn bad_input_is_named_and_changes_nothing() {
    let course = course();
    course.hand_in(&[
        ("liwei_103_9003_raft.rs", b"1"),
        ("liwei_104_9004_raft.rs", b"1"),
        ("empty/a.pdf", b""),
    ]);
    course.grade(TESTS).unwrap();
    let before = files(&course);
    let refusal = |options: &str| course.collect_with(options).unwrap_err().to_string().replace("\n  ", " ");
    for row in [
        "Bo Beta,1.5,x",
        "Bo Beta,10%,x",
        "Bo Beta,1e9,x",
        "Bo Beta,1,",
        "Bo Beta,,x",
        "Bo Beta,1,5,x",
        ",1,x",
        "Nobody,1,x",
        "Wei Li,1,x",
        "empty,1,x",
        "Ada Alpha,-1,fine",
        "ada alpha,-1,Fine",
        "Bo Beta,1,5",
    ] {
        course.write("a.csv", &format!("name,adjustment,reason\nAda Alpha,-1,fine\n{row}\n"));
        let error = refusal("--weight 2a::vote_table=0 --adjustments @a.csv");
        assert!(error.contains("line 3"), "{row}: {error}");
    }
    course.write("a.csv", "name,adjustment,reason\nBo Beta,1,x\nbetabo_102_9002,2,y\n");
    assert!(refusal("--adjustments @a.csv").contains("line 2 and another row both name betabo_102_9002"));
    for name in ["2A::vote_table", "2a::vote_tables"] {
        assert!(refusal(&format!("--weight {name}=0")).contains("did you mean 2a::vote_table?"));
    }
    assert!(refusal("--weight 2b::backup=0").contains("no such test"));
    assert!(refusal("--weight 2a::vote_table=0 --weight 2a::vote_table=2").contains("twice"));
    assert!(
        refusal(&String::from_iter(TESTS.split(' ').map(|id| format!(" --weight {id}=0"))))
            .contains("no points")
    );
    assert_eq!(files(&course), before);
}

#[test]
fn a_row_with_other_separators_is_listed_with_its_line_in_every_table() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("gradebook.csv", "Student,ID,Grade\nPoints Possible,,100\n\"Beta, Bo\",102,\n,,7\n");
    for row in [
        "Bo Beta，3，申诉成功",
        "Bo Beta;3;x",
        "Bo Beta\t3\tx",
        "Bo Beta 3 x",
        "\"Bo Beta,3,x\"",
        "Bo Beta，3",
    ] {
        course.write("a.csv", &format!("name,adjustment,reason\nAda Alpha,,\n\n{row}\n"));
        course.write("late.csv", &format!("name,days_late\nAda Alpha,\n\n\n{row}\n"));
        course.write("names.csv", &format!("submission,student\nbetabo_102_9002,102\n\n\n\n{row}\n"));
        assert_eq!(grades(&course, "--adjustments @a.csv --metadata @late.csv"), ["7/7", "4/7"]);
        let (_, summary) = course.fill("--names @names.csv").unwrap();
        for expected in [
            "unused: line 4 of the adjustments",
            "line 5",
            "its student from line 6",
            "line 4 of the gradebook",
        ] {
            assert!(summary.contains(expected), "{row}: {expected}: {summary}");
        }
        assert!(!summary.contains("line 2"), "{summary}");
    }
}

#[test]
fn a_new_table_names_the_rows_that_it_removes() {
    let course = course();
    course.grade(TESTS).unwrap();
    let plan_with = |table| {
        course.write("a.csv", table);
        grades(&course, "--adjustments @a.csv");
        Plan::read(&course.path("out")).unwrap().unwrap()
    };
    let old = plan_with("name,adjustment,reason\nAda Alpha,-1,style\nBo Beta,2,appeal\n");
    let new = plan_with("reason,name,adjustment\nstyle,Ada Alpha,-1\n,Bo Beta,\n");
    assert_eq!(
        new.decisions.adjustments.changes(&old.decisions.adjustments, &new.authors()),
        [
            "removed: line 3 of the earlier adjustments: Bo Beta,2,appeal",
            "note: 1 row of the adjustments only names a student"
        ]
    );
}

#[test]
fn an_adjustment_needs_a_review_once_its_work_has_changed() {
    let course = course();
    course.grade(TESTS).unwrap();
    let needs_review = || course.export("csv", "").unwrap().1.contains("review: betabo");
    course.write("a.csv", "name,adjustment,reason\nBo Beta,2,typo\n");
    grades(&course, "--adjustments @a.csv");
    grades(&course, "--weight 2a::vote_table=3");
    course.grade(&format!("{TESTS} --fresh")).unwrap();
    assert!(!needs_review());

    fs::remove_file(course.path("class/betabo_102_9002_raft.rs")).unwrap();
    course.hand_in(&[("betabo_102_9003_raft.rs", b"1")]);
    course.grade(&format!("{TESTS} --only Bo+Beta")).unwrap();
    assert!(needs_review());
    // A spreadsheet may write the same number differently, which is no edit.
    course.write("a.csv", "name,adjustment,reason\nAda Alpha,-1,style\nBo Beta,+2.0,typo\n");
    assert_eq!(grades(&course, "--adjustments @a.csv"), ["8/9", "5/9"]);
    assert!(needs_review());
    course.write("a.csv", "name,adjustment,reason\nBo Beta,2,another typo\n");
    grades(&course, "--adjustments @a.csv");
    assert!(!needs_review());
}

#[test]
fn a_waived_test_is_no_failure_and_full_points_lower_no_grade() {
    let course = course();
    course.grade(TESTS).unwrap();
    let original = results(&course);
    let before = course.collect(None).unwrap();
    let effect = |options| describe_effect(&before, &course.collect_with(options).unwrap());
    assert!(effect("--weight 2a::vote_table=0").contains("1 of 2 grades falls"));
    assert!(effect("--weight 2a::vote_table=full").contains("no grade falls"));
    for (weight, grade) in [("0", "4/4"), ("full", "7/7")] {
        assert_eq!(grades(&course, &format!("--weight 2a::re_election={weight}")), [grade; 2]);
        assert!(!course.export("junit", "").unwrap().0.contains("<failure"));
        assert!(!course.export("gradescope", "Bo+Beta").unwrap().0.contains("failed"));
    }
    grades(&course, "--weight 2a::vote_table=default --weight 2a::re_election=default");
    assert_eq!(results(&course), original);
}

#[test]
fn the_penalty_and_the_adjustment_are_columns_on_request() {
    let course = course();
    course.grade(TESTS).unwrap();
    course.write("a.csv", "name,adjustment,reason\nBo Beta,2,appeal\nAda Alpha,-1,style\n");
    grades(&course, "--adjustments @a.csv");
    course.collect(Some("name,days_late\nBo Beta,99\n")).unwrap();
    let (usual, _) = course.export("csv", "").unwrap();
    let expected: Vec<String> = usual
        .lines()
        .zip([",penalty,adjustment", ",0,-1", ",4,2"])
        .map(|(line, more)| format!("{line}{more}\n"))
        .collect();
    assert_eq!(course.export("csv", "--corrections").unwrap().0, expected.concat());
}
