//! Checks that files saved by earlier releases can still be read in full. The samples are in `staff/released`, as
//! written by commit 3866796 or by the commit that introduced their format.

use std::fs;
use std::path::{MAIN_SEPARATOR, Path};

use insta::assert_snapshot;
use lab::run::traces::PackedTrace;
use labgrading::{Catalog, Faults, Precautions};
use laboutput::{Folder, Kind};
use labtrace::report::{Row, SectionKind};
use serde_json::Value;

use crate::support::{code, copy_folder, hand_in, lab, listing, path, read, workspace};

/// Runs a command that must succeed, and returns its output.
fn said(arguments: &[&str]) -> String {
    let output = lab(arguments);
    assert_eq!(code(&output), 0, "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it is text")
}

#[test]
fn a_trace_file_shows_the_same_events() {
    let file = workspace().join("staff/released/run.lab");
    assert_snapshot!(said(&["trace", file.to_str().expect("it is text")]));
}

#[test]
fn a_trace_file_with_groups_shows_the_steps_of_its_moves() {
    let file = workspace().join("staff/released/groups.lab");
    let output = lab(&["trace", file.to_str().expect("it is text")]);
    let shown = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), 1, "it is a run that fails");
    assert!(shown.contains("K0    -> X2 #18 Freeze(shard 4, no. 2)"), "{shown}");
    assert!(shown.contains("FAIL  K0 has sent Delete(shard 4, no. 2) to X"), "{shown}");
}

/// The file is from commit 8b0af254.
#[test]
fn a_trace_file_with_variables_shows_their_changes() {
    let output =
        lab(&["trace", path(&workspace().join("staff/released/variables.trace")), "--field", "data"]);
    let shown = String::from_utf8_lossy(&output.stdout);
    for part in ["data = {}", r#"data["k"] = "a""#, r#"data["k"]: "a" -> "aa""#, "labkv/src/server.rs:156"] {
        assert!(shown.contains(part), "{shown}");
    }
}

/// The file is from commit dcfeccf8.
#[test]
fn a_trace_file_with_executed_lines_shows_them() {
    let output = lab(&["trace", path(&workspace().join("staff/released/executed-lines.trace")), "--path"]);
    let text = String::from_utf8_lossy(&output.stdout);
    let words = Vec::from_iter(text.split_whitespace()).join(" ");
    for part in ["thread 'RequestVote handler'", "observe_term, labraft/src/raft/mod.rs 275 276 277 278"] {
        assert!(words.contains(part), "{text}");
    }
}

/// The file is from commit 97f93202.
#[test]
fn a_trace_file_with_values_shows_them() {
    let output = lab(&["trace", path(&workspace().join("staff/released/values.trace")), "--path"]);
    let text = String::from_utf8_lossy(&output.stdout);
    for part in ["request_vote(args = RequestVote(term 10, for S2", "vote_granted = true"] {
        assert!(text.contains(part), "{text}");
    }
}

/// The file is from commit 8caa800c.
#[test]
fn a_trace_file_keeps_the_comparison_of_copies() {
    let (_, file) = PackedTrace::read(&workspace().join("staff/released/copies.trace")).expect("it is read");
    let report = file.report.expect("it has a report");
    let copies = report.section(SectionKind::Copy).expect("it compares two copies");
    assert!(format!("{:?}", copies.rows).contains("sessions"), "{copies:?}");
}

/// The file is from commit 6cb15afb.
#[test]
fn a_trace_file_keeps_its_outline() {
    let sample = workspace().join("staff/released/outlines.trace");
    let (_, file) = PackedTrace::read(&sample).expect("it is read");
    let report = file.report.expect("it has a report");
    let code = report.section(SectionKind::Code).expect("it shows code");
    let Row::Excerpt(excerpt) = &code.rows[0] else { panic!("{code:?}") };
    let row_at = |line| excerpt.outline.rows.iter().find(|row| row.line == line).expect("the line ran");
    let values: Vec<&str> = row_at(193).values.iter().map(|value| value.text.as_str()).collect();
    assert_eq!(values, ["10", "10", "true"]);
    assert_eq!(row_at(195).changes, ["voted_for: Some(1) -> None"]);
}

/// The file is from commit c09d42f7.
#[test]
fn a_trace_file_keeps_its_locks_and_decisions() {
    let (_, file) = PackedTrace::read(&workspace().join("staff/released/locks.trace")).expect("it is read");
    let stored: Value = serde_json::from_str(&file.write()).expect("it is JSON");
    let attempt = &stored["protocol"]["attempts"][0];
    assert_eq!(attempt["decision"], serde_json::json!([458, true]));
    assert_eq!(
        attempt["locks"][1],
        serde_json::json!({ "shard": 7, "keys": ["k7"], "from": 434, "to": null })
    );
    // The page tells by this that the locks follow from replies.
    assert!(stored["protocol"]["doubts"].is_null());
}

/// The file is from commit 0418c989.
#[test]
fn a_trace_file_keeps_its_gap_and_its_arms() {
    let (_, file) = PackedTrace::read(&workspace().join("staff/released/gap.trace")).expect("it is read");
    let stored: Value = serde_json::from_str(&file.write()).expect("it is JSON");
    assert_eq!(stored["variables"]["gap_us"], serde_json::json!([29_868_422, 61_468_592]));
    let sites = stored["steps"]["sites"].as_array().expect("it has values");
    for kind in ["arm", "key"] {
        assert!(sites.iter().any(|site| site["kind"] == kind), "{kind}");
    }
    assert!(file.report.is_some());
}

/// The file is from commit 4b846a7a.
#[test]
fn a_trace_file_keeps_its_selects_and_its_scripted_servers() {
    let sample = workspace().join("staff/released/selects.trace");
    let (_, file) = PackedTrace::read(&sample).expect("it is read");
    let stored: Value = serde_json::from_str(&file.write()).expect("it is JSON");
    assert_eq!(stored["scripted"], serde_json::json!([2, 3]));
    let waits = stored["execution"]["waits"]["sites"].as_array().expect("it has waits");
    assert!(waits.iter().any(|wait| wait["kind"] == "select"));
    assert!(file.report.is_some() && file.steps.is_some());
}

/// The file is from commit 4a79b50d.
#[test]
fn a_trace_file_keeps_the_last_lines_of_its_statements() {
    let (_, file) = PackedTrace::read(&workspace().join("staff/released/hits.trace")).expect("it is read");
    let stored: Value = serde_json::from_str(&file.write()).expect("it is JSON");
    assert_eq!(stored["steps"]["last_lines"][0], 135);
    assert!(stored["steps"].to_string().contains(r#""resumed":["#));
    assert!(file.report.is_some());
}

/// The files are from commit 97f93202.
#[test]
fn signed_and_listed_outputs_are_replaced_without_a_backup() {
    let (released, copy) =
        (workspace().join("staff/released"), tempfile::tempdir().expect("a folder can be created"));
    copy_folder(&released.join("signed"), copy.path());
    fs::copy(released.join("values.trace"), copy.path().join("values.trace")).expect("it can be copied");
    let before = listing(copy.path());
    for (name, kind) in [
        ("values.trace", Kind::Trace),
        ("diagram.svg", Kind::Diagram),
        ("counterexample.scenario", Kind::Scenario),
        ("submission.tar.gz", Kind::Submission),
    ] {
        laboutput::write(&copy.path().join(name), kind, b"new").expect("it can be written");
    }
    Folder::new(&copy.path().join("folder"))
        .write("F14-2a-vote_table.trace", "new")
        .expect("it can be written");
    assert_eq!(listing(copy.path()), before);
}

#[test]
fn grading_results_can_be_put_together_and_exported() {
    let folder = released_grades();
    let grades = path(folder.path());
    assert_snapshot!(said(&["collect", grades]).replace(grades, "GRADES").replace(MAIN_SEPARATOR, "/"));
    assert_snapshot!(said(&["export", "csv", grades]));
}

#[test]
fn results_without_hashes_keep_their_late_days_and_get_a_notice() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-late"), folder.path());
    let (out, file) = (path(folder.path()), folder.path().join("class.json"));
    // The folder is from commit 6f548383. Commit 9be7bba wrote the same fields, except for this one.
    let mut older = json(&file);
    older.as_object_mut().and_then(|plan| plan.remove("seed_derivation")).expect("it is recorded");
    for plan in [json(&file), older] {
        fs::write(&file, plan.to_string()).expect("it can be written");
        let notice = String::from_utf8(lab(&["collect", out]).stderr).expect("it is text");
        assert!(notice.contains("from an older release"), "{notice}");
        assert!(said(&["export", "csv", out]).contains("ann,graded,0,1,1,\"100 % off"));
    }
    let other = lab(&["grade", path(&workspace().join("staff/released/class")), "2b", "--out", out]);
    assert!(String::from_utf8_lossy(&other.stderr).contains("results of other tests"), "{other:?}");
}

/// The folder is from commit 5690639b.
#[test]
fn results_with_an_assignment_are_collected_without_a_notice() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-assignment"), folder.path());
    // A folder that others can open gets a note.
    #[cfg(unix)]
    fs::set_permissions(folder.path(), std::os::unix::fs::PermissionsExt::from_mode(0o700))
        .expect("it is ours");
    let (out, file) = (path(folder.path()), folder.path().join("class.json"));
    let (before, collected) = (json(&file), lab(&["collect", out]));
    assert!(code(&collected) == 0 && collected.stderr.is_empty(), "{collected:?}");
    assert_eq!(json(&file)["assignment"], before["assignment"]);
    assert!(said(&["export", "csv", out]).contains("ann,graded,1,1,1,"));
}

/// The folder is from commit 6cb15afb.
#[test]
fn corrected_results_keep_their_corrections_until_they_are_undone() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-corrected"), folder.path());
    let out = path(folder.path());
    let mut expected = listing(folder.path());
    said(&["collect", out]);
    let added = [".raftlab-lock", "class-1.files", "class-decisions.json", "class-projector.html"];
    expected.extend(added.map(String::from));
    expected.push(format!("class-decisions/{}", listing(&folder.path().join("class-decisions"))[0]));
    expected.sort();
    assert_eq!(listing(folder.path()), expected, "no file needs a backup");
    let corrected = "ann,graded,8,10,10,1 test waived; 1 test reweighted; adjusted by -2 (Style)";
    assert!(said(&["export", "csv", out]).contains(corrected));

    let table = folder.path().join("appeals.csv");
    fs::write(&table, "name,adjustment,reason\n").expect("it can be written");
    said(&["collect", out, "--weight", "2a::vote_table=default", "--weight", "2a::re_election=default"]);
    said(&["collect", out, "--adjustments", path(&table)]);
    assert!(said(&["export", "csv", out]).contains("ann,graded,4,4,4,"));
}

/// The folder is from commit 0418c989.
#[test]
fn a_full_waiver_is_kept_until_it_is_undone() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-waived"), folder.path());
    let out = path(folder.path());
    let waived = "bob,graded,19,22,22,20 % off (days late: 2); 1 test waived; 1 test reweighted; adjusted by +1 (Appeal)";
    assert!(said(&["export", "csv", out]).contains(waived));
    said(&["collect", out, "--weight", "2a::vote_table=default"]);
    assert!(said(&["export", "csv", out]).contains("bob,graded,18,22,21,1 safety; 20 % off"));
}

/// The folder is from commit 4b846a7a.
#[test]
fn recorded_decisions_are_kept_until_they_are_undone() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-decided"), folder.path());
    let out = path(folder.path());
    let decided =
        "bob,graded,18,22,21,1 safety; 20 % off (days late: 2); 1 test reweighted; adjusted by +1 (Appeal)";
    assert!(said(&["export", "csv", out]).contains(decided));
    said(&["collect", out]);
    assert!(said(&["export", "csv", out]).contains(decided));
    assert!(!listing(folder.path()).iter().any(|name| name.ends_with(".bak")));
    said(&["collect", out, "--weight", "2a::re_election=default"]);
    assert!(said(&["export", "csv", out]).contains("bob,graded,5,5,4,1 safety; 20 % off"));
}

/// The folder is from commit 4a79b50d.
#[test]
fn decisions_with_their_versions_are_kept() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-copies"), folder.path());
    let out = path(folder.path());
    let grades = "name,status,points,max_points,2a,note\n\
                  ann,graded,4,4,4,10 % off (days late: 1)\n\
                  bob,graded,1,4,0,2 not started; adjusted by +1 (Appeal)\n";
    assert_eq!(said(&["export", "csv", out]), grades);
    said(&["collect", out]);
    assert_eq!(said(&["export", "csv", out]), grades);
    assert!(!listing(folder.path()).iter().any(|name| name.ends_with(".bak")));
}

/// The folder is from commit c09d42f7, whose kit failed for Cat's index of -1.
#[test]
fn a_recorded_kit_error_leaves_out_one_student_until_it_is_settled() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-kit-error"), folder.path());
    let out = path(folder.path());
    let others = "name,status,points,max_points,2a,2b,note\n\
                  ann,graded,3,3,1,2,10 % off (days late: 1)\n\
                  bob,graded,3,3,0,2,1 safety; adjusted by +1 (Appeal)\n";
    let last_row = || said(&["export", "csv", out]).strip_prefix(others).expect("the others stay").to_owned();
    assert!(last_row().starts_with("cat,kit-trouble,,"), "{}", last_row());
    hand_in(folder.path(), "", &[("appeals.csv", "name,adjustment,reason\nbob,1,Appeal\ncat,0,Index -1\n")]);
    assert_eq!(code(&lab(&["collect", out, "--adjustments", path(&folder.path().join("appeals.csv"))])), 3);
    assert!(last_row().starts_with("cat,kit-trouble,,"), "{}", last_row());
    said(&["collect", out, "--settle", "cat=zero"]);
    assert!(last_row().starts_with("cat,graded,1,3,1,0,"), "{}", last_row());
    assert!(!listing(folder.path()).iter().any(|name| name.ends_with(".bak")));
}

/// The folder is from commit c72fb099, which scaled the scores of Bob and Cat without asking.
#[test]
fn scaled_results_ask_for_a_decision_and_can_get_their_grades_back() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades-scaled"), folder.path());
    let out = path(folder.path());
    assert_eq!(code(&lab(&["export", "csv", out])), 2, "no command has listed the changes yet");
    let changes = String::from_utf8(lab(&["collect", out]).stderr).expect("it is text");
    assert!(changes.contains("changed: bob: 3/3 -> ?/3") && changes.contains("review: cat"), "{changes}");
    let ann = "ann,graded,3,4,4,adjusted by -1 (Style)\n";
    assert!(said(&["export", "csv", out]).contains(&format!("{ann}bob,unchecked,,4,")));
    said(&["collect", out, "--settle", "bob=excluded", "--settle", "cat=excluded"]);
    let table = said(&["export", "csv", out]);
    for row in
        [ann, "bob,graded,4,4,3,\"3/3 is scaled to 4/4", "cat,graded,0,4,0,\"1 liveness; 0/3 is scaled"]
    {
        assert!(table.contains(row), "{table}");
    }
    assert!(!listing(folder.path()).iter().any(|name| name.ends_with(".bak")));
}

/// A copy of the released results.
fn released_grades() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    copy_folder(&workspace().join("staff/released/grades"), folder.path());
    folder
}

fn json(file: &Path) -> Value {
    serde_json::from_str(&read(file)).expect("it is JSON")
}

#[test]
fn a_results_folder_keeps_its_hidden_seeds_until_it_is_graded_afresh() {
    let (out, class) = (released_grades(), tempfile::tempdir().expect("a folder can be created"));
    // Without code to grade, nothing is built.
    hand_in(class.path(), "cal", &[("essay.md", "")]);
    let secret = read(&out.path().join("secret.txt"));
    let grade = |more: &[&str]| {
        said(&[&["grade", path(class.path()), "2a::vote_table", "--out", path(out.path())], more].concat());
        let derivation = json(&out.path().join("class.json"))["seed_derivation"].clone();
        (derivation, read(&out.path().join("secret.txt")) == secret)
    };
    for more in [&[][..], &["--shard", "1/2"], &["--only", "cal"]] {
        assert_eq!(grade(more), ("fnv-1a".into(), true));
    }
    for more in [&["--fresh"][..], &[]] {
        assert_eq!(grade(more), ("hmac-sha256".into(), false));
    }
}

#[test]
fn released_results_can_be_corrected_and_restored() {
    for sample in ["grades", "grades-late", "grades-assignment"] {
        let out = tempfile::tempdir().expect("a temporary folder can be created");
        copy_folder(&workspace().join("staff/released").join(sample), out.path());
        let (table, result) = (out.path().join("appeals.csv"), || json(&out.path().join("ann.json")));
        let before = result();
        let collect = |weight: &str, rows: &str| {
            fs::write(&table, format!("name,adjustment,reason\n{rows}")).expect("it can be written");
            let weight = format!("{}={weight}", before["tests"][0]["id"].as_str().expect("it is an ID"));
            said(&["collect", path(out.path()), "--weight", &weight, "--adjustments", path(&table)]);
            result()
        };
        let percent_off = before["percent_off"].as_u64().unwrap_or(0);
        assert_eq!(collect("100", "ann,-1,style")["points"], 99u64.saturating_sub(percent_off), "{sample}");
        let restored = collect("default", "");
        for field in ["points", "max_points", "stages", "tests"] {
            assert_eq!(restored[field], before[field], "{sample}");
        }
    }
}

#[test]
fn collecting_applies_late_days_and_keeps_them() {
    let out = released_grades();
    let table = out.path().join("late.csv");
    let collect = |days: Option<&str>| {
        let mut arguments = vec!["collect", path(out.path())];
        if let Some(days) = days {
            fs::write(&table, format!("name,days_late\nann,{days}\n")).expect("it can be written");
            arguments.extend(["--metadata", path(&table)]);
        }
        let exit = code(&lab(&arguments));
        (exit, json(&out.path().join("ann.json"))["points"].clone())
    };
    assert_eq!(collect(Some("10")), (0, 0.into()));
    assert_eq!(collect(None), (0, 0.into()));
    assert_eq!(collect(Some("soon")), (2, 0.into()));
    let plan = json(&out.path().join("class.json"));
    assert_eq!((&plan["late"][1][1], &plan["seed_derivation"]), (&"10".into(), &"fnv-1a".into()));
    assert_eq!(collect(Some("0")), (0, 1.into()));
}

#[test]
fn a_changed_grade_is_listed_once_and_records_its_policy() {
    let out = released_grades();
    let table = out.path().join("late.csv");
    fs::write(&table, "name,days_late\nann,10\n").expect("it can be written");
    for expected in [&["changed: ann: 1/1 -> 0/1"][..], &[]] {
        let output = lab(&["collect", path(out.path()), "--metadata", path(&table)]);
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(Vec::from_iter(text.lines().filter(|line| line.starts_with("changed"))), expected);
    }
    assert_eq!(json(&out.path().join("ann.json"))["policy"]["percent_per_late_day"], 10);
}

#[test]
fn a_result_whose_submission_has_gone_is_listed_once() {
    let (out, class) = (released_grades(), tempfile::tempdir().expect("a folder can be created"));
    hand_in(class.path(), "bob", &[("essay.md", "")]);
    for expected in [&["changed: ann: 1/1 -> no submission"][..], &[]] {
        let output = lab(&["grade", path(class.path()), "2a::vote_table", "--out", path(out.path())]);
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(Vec::from_iter(text.lines().filter(|line| line.starts_with("changed: ann"))), expected);
    }
    assert!(out.path().join(".earlier-results/ann/index.html").exists() && !out.path().join("ann").exists());
}

#[test]
fn a_grade_is_compared_even_if_its_result_was_lost_or_set_aside() {
    let [class, late] = [(); 2].map(|()| tempfile::tempdir().expect("a folder can be created"));
    hand_in(class.path(), "ann", &[("essay.md", "")]);
    hand_in(late.path(), "cy", &[("essay.md", "")]);
    let grade = |class: &Path, out: &Path| {
        let output = lab(&["grade", path(class), "2a::vote_table", "--out", path(out)]);
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    let (lost, set_aside) = (released_grades(), released_grades());
    fs::remove_file(lost.path().join("ann.json")).expect("it can be removed");
    grade(late.path(), set_aside.path());
    for out in [lost, set_aside] {
        let text = grade(class.path(), out.path());
        let changes = Vec::from_iter(text.lines().filter(|line| line.starts_with("changed: ann")));
        assert_eq!(changes, ["changed: ann: 1/1 -> nothing to grade"]);
    }
}

#[test]
fn regrading_one_submission_warns_of_the_results_that_it_outdates() {
    let [class, out] = [(); 2].map(|()| tempfile::tempdir().expect("a folder can be created"));
    hand_in(class.path(), "", &[("ann/essay.md", ""), ("bob/essay.md", "")]);
    let grade = ["grade", path(class.path()), "2a", "--out", path(out.path()), "--only", "ann"];
    said(&grade[..5]);
    let warns =
        || String::from_utf8_lossy(&lab(&grade).stderr).contains("the results of bob will no longer count");
    assert!(!warns());
    fs::remove_dir_all(class.path().join("bob")).expect("it can be removed");
    assert!(warns());
    hand_in(class.path(), "bob", &[("essay.md", "")]);
    said(&grade[..5]);
    hand_in(class.path(), "bob", &[("raft.rs", "pub struct Raft;")]);
    assert!(warns());
}

#[test]
fn collecting_warns_of_shards_with_different_hidden_seeds() {
    let out = released_grades();
    let warns = |seed_prefix: &str| {
        let bob = read(&out.path().join("ann.json")).replace("65020688", seed_prefix);
        fs::write(out.path().join("bob.json"), bob).expect("it can be written");
        let output = lab(&["collect", path(out.path())]);
        String::from_utf8_lossy(&output.stderr).contains("ann and bob ran on different hidden seeds")
    };
    assert_eq!(["65020688", "75020688"].map(warns), [false, true]);
}

#[test]
fn a_submission_is_read_from_its_archive() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let out = folder.path().join("out");
    let class = workspace().join("staff/released/class");
    said(&["similar", class.to_str().expect("it is text"), "--out", out.to_str().expect("it is text")]);
    let files = labgrading::files_under(&out.join("submissions/ann")).expect("it was written");
    let lines = |file: &std::path::PathBuf| read(file).lines().count();
    assert_eq!(files.iter().map(lines).sum::<usize>(), LINES);
}

/// The total line count of the three files in the archive.
const LINES: usize = 637;

#[test]
fn a_catalogue_keeps_the_settings_of_its_tests() {
    let text = read(&workspace().join("staff/released/catalog-4a79b50d.toml"));
    let catalogue = Catalog::read(&text).expect("it is read");
    let tests = catalogue.select(&[]).expect("no name is wrong");
    assert_eq!(tests.iter().map(|test| test.points).sum::<u32>(), 340);
    let test = |id| catalogue.test(id).expect("it is listed");
    assert_eq!(test("2a::vote_table").faults, Faults::Scripted);
    assert_eq!(test("3a::basic").faults, Faults::None);
    assert_eq!(test("3a::basic").precautions, Precautions::Warn);
    assert!(catalogue.tests.iter().any(|test| test.can_pass_early()));
    assert!(catalogue.builds_on("3c", "2e") && !catalogue.builds_on("4a", "2f"));
    assert_eq!(catalogue.lab("4").expect("it is listed").extensions, ["4d", "4e", "4f"]);
}

#[test]
fn a_catalogue_gives_the_same_points() {
    let catalogue =
        Catalog::read(&read(&workspace().join("staff/released/catalog.toml"))).expect("it is read");
    let files: Vec<&str> = catalogue.stages.iter().map(|stage| stage.file.as_str()).collect();
    let (raft, server) = ("labraft/src/raft.rs", "labkv/src/server.rs");
    assert_eq!(files, [raft, raft, raft, raft, server, server]);
    let tests = catalogue.select(&[]).expect("no name is wrong");
    assert_eq!(tests.iter().map(|test| test.points).sum::<u32>(), 338);
}

/// A later release may add a kind of section, of wait or of value.
#[test]
fn a_trace_file_opens_without_the_sections_that_this_kit_does_not_know() {
    let (_, file) = PackedTrace::read(&workspace().join("staff/released/copies.trace")).expect("it is read");
    let with_new = |kind: &str| {
        let text = file.write().replace(&format!("\"kind\":\"{kind}\""), "\"kind\":\"new\"");
        let newer = labtrace::TraceFile::read(&text).expect("it is read");
        assert_eq!(
            (newer.len(), &newer.verdict, newer.updates()),
            (file.len(), &file.verdict, file.updates())
        );
        newer
    };
    assert_eq!((with_new("copy").report, with_new("copy").steps), (None, file.steps.clone()));
    assert_eq!(with_new("operand").steps, None);
}
