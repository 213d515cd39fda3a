//! Lists changed grades by student.
//!
//! A course system gives each upload a new name, so a student's new result need not replace the files of the old one.
//! The plan remembers such results until the class is complete. They are then compared and set aside.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use lab::Error;
use lab::os::output::resolved;
use laboutput::Folder;

use super::ownership::{diagrams, result_files};
use super::plan::{Former, Plan};
use super::summary_file::Summarized;
use crate::class::roster::authors::{Author, Successors, authors};
use crate::class::roster::identity::{Submitter, Submitters};
use crate::class::scores::report::Report;
use crate::stderr::{folded, near, say};

/// The subfolder for results without a submission. No submission's name starts with a dot.
pub(crate) const SET_ASIDE: &str = ".earlier-results";

/// The grades under the `earlier` plan whose authors no longer have that submission in `plan`. `grade_of` returns a
/// submission's stored grade.
pub(crate) fn former(earlier: &Plan, plan: &Plan, grade_of: impl Fn(&str) -> Option<String>) -> Vec<Former> {
    let (mut former, current) = (earlier.former.clone(), BTreeSet::from_iter(&plan.submissions));
    for submission in &earlier.submissions {
        let is_gone = !current.contains(submission);
        let submitters: Vec<Option<&Submitter>> = match earlier.submitters.get(submission) {
            None => Vec::from_iter(is_gone.then_some(None)),
            Some(all) => {
                let now = plan.submitters.get(submission);
                let has_left = |submitter: &&Submitter| now.is_some_and(|now| !now.contains(submitter));
                all.iter().filter(|submitter| is_gone || has_left(submitter)).map(Some).collect()
            }
        };
        for submitter in submitters {
            let entry =
                |grade| Former { submission: submission.clone(), submitter: submitter.cloned(), grade };
            let new = grade_of(submission).map(entry).filter(|entry| !former.contains(entry));
            former.extend(new);
        }
    }
    former
}

/// The grades in `summarized` whose submissions are still in `plan`, but whose results are no longer readable.
pub(crate) fn lost(plan: &Plan, summarized: &Summarized, is_readable: impl Fn(&str) -> bool) -> Vec<Former> {
    let lost = plan.submissions.iter().filter(|name| !is_readable(name));
    let former = |name: &String| {
        let submitter = plan.submitters.get(name).and_then(|all| all.first().cloned());
        Some(Former { submission: name.clone(), submitter, grade: summarized.get(name)?.grade() })
    };
    lost.filter_map(former).collect()
}

/// A warning that lists the corrections which the last summary shows, but the stored `plan` lacks. Older releases kept
/// them in a file that shards write, and another folder's decisions may have been copied too.
pub(crate) fn lost_corrections(summarized: &Summarized, plan: &Plan) -> Option<String> {
    let adjustments = plan.decisions.adjustments.of(&plan.authors()).ok()?;
    let mut lost = BTreeSet::new();
    for name in &plan.submissions {
        let Some(entry) = summarized.get(name) else { continue };
        for weight in
            entry.corrections.weights.iter().filter(|weight| !plan.decisions.weights.has(&weight.test))
        {
            let points = if weight.is_full { "full".into() } else { weight.to.to_string() };
            lost.insert(format!("\nremoved: --weight {}={points}", weight.test));
        }
        for old in &entry.corrections.adjustments {
            if !adjustments.get(name).is_some_and(|kept| kept.contains(old)) {
                lost.insert(format!(
                    "\nremoved: the adjustment of {name} by {:+} ({})",
                    old.points, old.reason
                ));
            }
        }
    }
    lost.first()?;
    let lines: String = lost.into_iter().collect();
    Some(folded(&format!(
        "warning: this folder has lost corrections, as after copying another folder's files into it. To keep them, pass \
         them to `cargo lab collect` again, with the late days.{lines}"
    )))
}

/// Lists the changes since the last summary. After a shard's files have been copied into the folder, only that summary
/// has the earlier grades.
pub(crate) fn compare(summarized: &Summarized, plan: &mut Plan, reports: &[Report]) {
    for (name, report) in plan.submissions.iter().zip(reports) {
        if let Some(old) = summarized.get(&report.facts.name).filter(|old| old.grade() != report.grade()) {
            say(&line(&plan.submitters, name, &old.grade(), &report.grade()));
        }
    }
    if summarized.is_empty() {
        return;
    }
    // A copied plan may have former grades that were compared long ago, or that lack the corrections.
    plan.former.retain(|former| summarized.contains_key(&former.submission));
    for former in &mut plan.former {
        former.grade = summarized[&former.submission].grade();
    }
    let mut known: BTreeSet<String> = reports.iter().map(|report| report.facts.name.clone()).collect();
    known.extend(plan.former.iter().map(|former| former.submission.clone()));
    for (name, old) in summarized.iter().filter(|(name, _)| !known.contains(*name)) {
        plan.former.push(Former { submission: name.clone(), submitter: None, grade: old.grade() });
    }
}

/// The line for a submission whose stored grade has changed.
pub(crate) fn line(submitters: &Submitters, submission: &str, old: &str, new: &str) -> String {
    describe(&authors(&[submission.into()], submitters), submission, old, new)
}

/// One line for each former grade that differs from its student's grade now. `grades` are in the order of the plan.
fn lines(plan: &Plan, grades: impl Iterator<Item = String>) -> Vec<String> {
    let grades: BTreeMap<&String, String> = plan.submissions.iter().zip(grades).collect();
    let (current, mut lines) = (plan.authors(), Vec::new());
    let all = Successors::among(&current);
    for Former { submission, submitter, grade } in &plan.former {
        let submitters = submitter.iter().map(|one| (submission.clone(), vec![one.clone()])).collect();
        let author = &authors(std::slice::from_ref(submission), &submitters)[0];
        let successors: Vec<&Author> = all.of(author).into_iter().map(|place| &current[place]).collect();
        if successors.is_empty() {
            lines.push(describe(std::slice::from_ref(author), submission, grade, "no submission"));
        }
        // A change under the same name has been listed already.
        for successor in successors.into_iter().filter(|other| other.submission != *submission) {
            let (name, new) = (&successor.submission, &grades[&successor.submission]);
            lines.extend((new != grade).then(|| describe(std::slice::from_ref(successor), name, grade, new)));
        }
    }
    lines
}

/// True if the submission `old` of the `earlier` plan is gone, and its students have handed in `new` instead.
pub(crate) fn is_replaced_by(earlier: &Plan, old: &String, plan: &Plan, new: &str) -> bool {
    let new = authors(&[new.into()], &plan.submitters);
    let successors = Successors::among(&new);
    let has_successor = |author: &Author| !successors.of(author).is_empty();
    !plan.submissions.contains(old)
        && authors(std::slice::from_ref(old), &earlier.submitters).iter().all(has_successor)
}

fn describe(authors: &[Author], submission: &str, old: &str, new: &str) -> String {
    let names = authors.iter().filter_map(|Author { identity, .. }| {
        Some(&identity.name).filter(|name| !name.is_empty()).or(identity.ids.values().next()).cloned()
    });
    let who = match Vec::from_iter(names).join("; ") {
        names if names.is_empty() => submission.into(),
        names => format!("{names} ({submission})"),
    };
    format!("changed: {}: {old} -> {new}", who.replace(char::is_control, "?"))
}

/// Lists the changes from the plan's former grades to the complete `reports`, and sets the former results aside.
pub(crate) fn conclude(out: &Folder, plan: &Plan, reports: &[Report]) -> Result<(), Error> {
    if plan.former.is_empty() {
        return Ok(());
    }
    lines(plan, reports.iter().map(Report::grade)).iter().for_each(|line| say(line));
    // On some file systems, the results of `ann` and of `Ann` are the same files.
    let real = |name: &String| resolved(&out.path().join(format!("{name}.json")));
    let current: BTreeSet<_> = plan.submissions.iter().map(real).collect::<Result<_, _>>()?;
    let mut has_moved = false;
    for Former { submission, .. } in &plan.former {
        if !current.contains(&real(submission)?) {
            has_moved |= set_aside(out, submission)?;
        }
    }
    if has_moved {
        let folder = out.path().join(SET_ASIDE);
        say(&format!(
            "the results of replaced or removed submissions were moved to\n  {}",
            near(&folder).display()
        ));
    }
    Plan { former: Vec::new(), ..plan.clone() }.write(out)
}

/// Moves a submission's result files, and leaves any others. Returns false if there were none.
fn set_aside(out: &Folder, name: &str) -> Result<bool, Error> {
    let mut files = diagrams(out, name);
    files.extend(result_files(name));
    files.retain(|file| out.path().join(file).is_file());
    for file in &files {
        let (from, to) = (out.path().join(file), out.path().join(SET_ASIDE).join(file));
        laboutput::back_up(&to)?;
        let created = fs::create_dir_all(to.parent().unwrap_or(Path::new("")));
        created
            .and_then(|()| laboutput::rename(&from, &to))
            .map_err(|error| Error::file("move", &from, &error))?;
    }
    // This removes only an empty folder.
    _ = fs::remove_dir(out.path().join(name));
    Ok(!files.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A class, in which a submission may have a list of student numbers after a colon.
    fn plan(class: &[&str]) -> Plan {
        let mut plan = Plan::default();
        for entry in class {
            let (name, numbers) = entry.split_once(':').unwrap_or((entry, ""));
            for number in numbers.split_whitespace() {
                let submitter =
                    Submitter { name: format!("N{number}"), number: number.into(), ..Submitter::default() };
                plan.submitters.entry(name.into()).or_default().push(submitter);
            }
            plan.submissions.push(name.into());
        }
        plan
    }

    /// The changes from a class in which everyone had 1/1 to one in which everyone has `grade`.
    fn changes(before: &[&str], after: &[&str], grade: &str) -> Vec<String> {
        let mut now = plan(after);
        now.former = former(&plan(before), &now, |_| Some("1/1".into()));
        lines(&now, after.iter().map(|_| grade.into()))
    }

    #[test]
    fn a_resubmission_is_compared_with_the_same_students_earlier_grade() {
        let attempt = |day| format!("Raft_enagy_attempt_2030-01-0{day}-03-04-05");
        for (before, after, student) in [
            ("s001_101_9001", "s001_101_9077", "s001"),
            ("s001_101_9001", "s001_LATE_101_9077", "s001"),
            ("nagyeva_31_900", "bergeva_31_977", "bergeva"),
            (&attempt(1), &attempt(2), "enagy"),
            ("submission_7:31", "submission_8:31", "N31"),
        ] {
            let name = after.split(':').next().unwrap();
            assert_eq!(
                changes(&[before], &[after], "0/1"),
                [format!("changed: {student} ({name}): 1/1 -> 0/1")]
            );
            assert_eq!(changes(&[before], &[after], "1/1"), [""; 0]);
        }
    }

    #[test]
    fn a_student_without_a_submission_is_listed() {
        for (before, after, who) in [
            (&["ann", "bob"][..], "bob", "ann"),
            (&["moss_101_9001"], "moss_102_9077", "moss (moss_101_9001)"),
            (&["Moss_2_1"], "Berg_2_1", "Moss (Moss_2_1)"),
            (&["submission_7:31 32"], "submission_7:32", "N31 (submission_7)"),
        ] {
            assert_eq!(changes(before, &[after], "1/1"), [format!("changed: {who}: 1/1 -> no submission")]);
        }
        assert_eq!(changes(&["submission_7:31"], &["submission_7"], "1/1"), [""; 0]);
    }
}
