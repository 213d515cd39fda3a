//! The results of `cargo lab test`: one line per passed test, one per cause of failure, the most informative reports,
//! and the score.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use labgrading::scenario::StageRules;
use labgrading::{Catalog, Class, FailureReport, SeedRange, Test};
use labtrace::report::SectionKind;

use super::warnings::{self, NAMES, and_more, indented};
use crate::kit::{Code, Given};
use crate::run::grade::{Grade, Grades, is_reportable, rank};
use crate::run::status::Changes;
use crate::students::up_to_lab;
use crate::terminal::{BAD, DULL, GOOD, STRONG, clipped, fitted, labelled, painted, rendered};

/// The number of causes that are reported in full, besides the one that costs the most.
const REPORTS_SHOWN: usize = 2;

/// With more failed tests than this, passed tests share a row.
const FEW_FAILURES: usize = 5;

/// Formats the result line for one test.
pub(crate) fn grade_line(grade: &Grade) -> String {
    let (word, detail) = match grade.failure() {
        None => {
            let seeds: Vec<String> = grade.seeds.iter().map(SeedRange::to_string).collect();
            (painted(GOOD, "ok         "), seeds.join(", "))
        }
        Some(failure) if failure.class == Class::NotStarted => (painted(DULL, "not started"), String::new()),
        Some(failure) if failure.class == Class::NotJudged => {
            (painted(DULL, "not checked"), "the servers use their own messages".into())
        }
        Some(failure) => {
            let place = grade.failed_seed().map(|seed| format!("seed {seed}: ")).unwrap_or_default();
            (painted(BAD, "FAIL       "), format!("{place}{}", failure.summary))
        }
    };
    let points = match grade.is_judged() {
        true => format!("{}/{}", grade.points(), grade.test.points),
        false => "-".into(),
    };
    let line = format!("{word}  {points:>5}  {:<30}  {detail}", grade.test.id);
    format!("{}\n", line.trim_end())
}

/// Which reports are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reports {
    /// Only the chosen test's, directly above the score, so that it stays on the screen.
    One,
    /// The most informative ones, and the costliest.
    Few,
    /// One for each cause.
    All,
}

/// Formats everything that follows the tests that passed before the first failure. `chosen` is the test to work on.
pub(crate) fn results(
    catalog: &Catalog,
    grades: &Grades,
    chosen: Option<&Test>,
    code: Code,
    width: usize,
    reports: Reports,
) -> String {
    let causes = causes(grades, grades.reportable(chosen));
    let rows = causes.iter().map(|cause| cause.line(width, reports == Reports::One));
    passed_after_failure(grades)
        + &String::from_iter(rows)
        + &conclusion(catalog, grades, chosen, code, width, reports)
}

/// Like [`results`], if every pass and failure has already had its [`Verdicts::line`].
pub(crate) fn results_after_verdicts(
    catalog: &Catalog,
    grades: &Grades,
    chosen: Option<&Test>,
    code: Code,
    width: usize,
    reports: Reports,
) -> String {
    let others = causes(grades, None).into_iter().filter(|cause| !cause.has_report());
    String::from_iter(others.map(|cause| cause.line(width, false)))
        + &conclusion(catalog, grades, chosen, code, width, reports)
}

/// Formats each verdict in turn, for a file or a pipe.
#[derive(Default)]
pub(crate) struct Verdicts {
    /// The first test that failed for each cause.
    causes: BTreeMap<String, String>,
}

impl Verdicts {
    /// A failure is described only once for each cause. Empty for a test that is not started or not checked.
    pub(crate) fn line(&mut self, grade: &Grade, width: usize) -> String {
        let Some(failure) = grade.failure() else { return grade_line(grade) };
        if !is_reportable(grade) {
            return String::new();
        }
        let first = self.causes.entry(failure.cause.clone()).or_insert_with(|| grade.test.id.clone());
        let summary =
            if *first == grade.test.id { early_summary(grade, failure) } else { format!("like {first}") };
        early_line(grade, failure, summary, width)
    }
}

/// The summary of a failure whose report comes later. If the run has yet to be shrunk, that report will show another run,
/// which shares only the violated rule.
fn early_summary(grade: &Grade, failure: &FailureReport) -> String {
    let Some(report) = grade.run.report.as_ref().filter(|report| report.leads.is_brief) else {
        return failure.summary.clone();
    };
    let has_faults = report.section(SectionKind::Faults).or(report.section(SectionKind::Steps)).is_some();
    match report.section(SectionKind::Checked) {
        Some(rule) if has_faults => format!("violates: {}", rule.title),
        _ => failure.summary.clone(),
    }
}

fn early_line(grade: &Grade, failure: &FailureReport, summary: String, width: usize) -> String {
    let failure = FailureReport { summary, ..failure.clone() };
    Cause { grades: vec![(grade, &failure)], chosen: None }.line(width, false)
}

/// The warnings, the reports and the score.
fn conclusion(
    catalog: &Catalog,
    grades: &Grades,
    chosen: Option<&Test>,
    code: Code,
    width: usize,
    reports: Reports,
) -> String {
    let chosen = grades.reportable(chosen);
    let causes = causes(grades, chosen);
    let mut text = warnings::of_tests(catalog, grades, width);
    let reported: Vec<&Cause<'_>> = causes.iter().filter(|cause| cause.has_report()).collect();
    let search = stage_to_search(grades).map(|stage| {
        format!("\nTo look for a shorter failing run: cargo lab search {stage}{}\n", code.suffix)
    });
    let (search, notes) = (search.unwrap_or_default(), notes(grades, code));
    if reports == Reports::One && !reported.is_empty() {
        let others = if reported.len() > usize::from(chosen.is_some()) {
            "\nTo see a report for each of these failures, add --all-reports.\n"
        } else {
            ""
        };
        let passed = grades.0.iter().filter(|grade| grade.class().is_none()).count();
        let judged = grades.0.len() - grades.not_judged().tests;
        let score = format!(
            "{passed} of {judged} tests pass, for {} of {} points",
            grades.points(),
            grades.max_points()
        );
        let is_one_stage = grades.0.iter().all(|grade| grade.test.stage() == grades.0[0].test.stage());
        text.extend((!is_one_stage).then(|| points(catalog, grades)));
        return text
            + &fitted(&format!("{notes}{others}{search}"), width)
            + &chosen.map(|grade| format!("\n{}", report_of(grade, width))).unwrap_or_default()
            + "\n"
            + &painted(STRONG, score)
            + "\n";
    }
    let shown = in_full(&reported, reports);
    for cause in &shown {
        text.push_str(&format!("\n{}", report_of(cause.first().0, width)));
    }
    if reported.len() > shown.len() {
        let more = reported.len() - shown.len();
        let (causes, have) = if more == 1 { ("cause", "has") } else { ("causes", "have") };
        text.push_str(&format!(
            "\n{more} more {causes} {have} a report; see cargo lab replay ID --seed S{}\n",
            code.suffix
        ));
    }
    text + &search + &points(catalog, grades) + &fitted(&notes, width)
}

/// The causes whose reports are printed, unless there is room for only one.
fn in_full<'a, 'b>(reported: &[&'a Cause<'b>], reports: Reports) -> Vec<&'a Cause<'b>> {
    let count = if reports == Reports::All { reported.len() } else { REPORTS_SHOWN };
    let costliest = (0..reported.len()).min_by_key(|&place| Reverse(reported[place].cost()));
    let first = reported.iter().copied().take(count);
    first.chain(costliest.filter(|&place| place >= count).map(|place| reported[place])).collect()
}

/// The tests whose reports [`results`] prints.
pub(crate) fn reported<'a>(grades: &'a Grades, chosen: Option<&Test>, reports: Reports) -> Vec<&'a Grade> {
    let chosen = grades.reportable(chosen);
    if reports == Reports::One {
        return Vec::from_iter(chosen);
    }
    let causes = causes(grades, chosen);
    let reported = Vec::from_iter(causes.iter().filter(|cause| cause.has_report()));
    in_full(&reported, reports).into_iter().map(|cause| cause.first().0).collect()
}

pub(super) fn report_of(grade: &Grade, width: usize) -> String {
    rendered(&grade.report().unwrap_or_default(), width)
}

/// The first stage whose checkpoints pass, while a randomized test has a kind of failure that the search detects.
fn stage_to_search(grades: &Grades) -> Option<&'static str> {
    StageRules::ids().into_iter().find(|&stage| {
        let of_stage = grades.0.iter().filter(|grade| grade.test.stage() == stage);
        let (checkpoints, randomized): (Vec<&Grade>, _) =
            of_stage.partition(|grade| grade.test.is_checkpoint);
        !checkpoints.is_empty()
            && checkpoints.iter().all(|grade| matches!(grade.class(), None | Some(Class::NotJudged)))
            && randomized.iter().any(|grade| matches!(grade.class(), Some(Class::Safety | Class::Stuck)))
    })
}

/// The rows of the tests that passed after the first failure.
fn passed_after_failure(grades: &Grades) -> String {
    let rest = grades.0.iter().skip_while(|grade| !is_reportable(grade));
    let passed: Vec<&Grade> = rest.clone().filter(|grade| grade.class().is_none()).collect();
    if passed.len() < 2 || rest.filter(|grade| is_reportable(grade)).count() <= FEW_FAILURES {
        return passed.into_iter().map(grade_line).collect();
    }
    let points: u32 = passed.iter().map(|grade| grade.points()).sum();
    let (word, points) = (painted(GOOD, "ok       "), format!("{points}/{points}"));
    format!("{word}  {points:>7}  {}{}\n", passed[0].test.id, and_more(passed.len()))
}

/// One representative grade for each cause of failure, most informative first.
pub fn telling(grades: &Grades) -> Vec<&Grade> {
    causes(grades, None).iter().filter(|cause| cause.has_report()).map(|cause| cause.first().0).collect()
}

/// Formats a failure that is reported while other tests are still running.
pub(crate) fn early_failure(grade: &Grade, width: usize) -> String {
    let Some(failure) = grade.failure() else { return String::new() };
    let line = early_line(grade, failure, early_summary(grade, failure), width);
    format!("{line}{:NAMES$}The other tests are still running.\n", "")
}

/// Failures that probably have the same cause.
struct Cause<'a> {
    /// The grades and their failures, in catalogue order.
    grades: Vec<(&'a Grade, &'a FailureReport)>,
    /// The index of the test to work on, if it is among them.
    chosen: Option<usize>,
}

/// Groups the failures by cause, starting with that of `chosen`, and then most informative first.
fn causes<'a>(grades: &'a Grades, chosen: Option<&Grade>) -> Vec<Cause<'a>> {
    let mut causes: Vec<Cause<'_>> = Vec::new();
    for grade in &grades.0 {
        let Some(failure) = grade.failure() else { continue };
        // Tests that reach unimplemented code, or that cannot check the code, share a single line.
        let is_alike = |other: &FailureReport| match failure.class {
            Class::NotStarted | Class::NotJudged => other.class == failure.class,
            _ => other.cause == failure.cause && other.class != Class::NotStarted,
        };
        match causes.iter_mut().find(|cause| is_alike(cause.failure())) {
            Some(cause) => cause.grades.push((grade, failure)),
            None => causes.push(Cause { grades: vec![(grade, failure)], chosen: None }),
        }
    }
    for cause in &mut causes {
        let is_chosen = |grade: &Grade| chosen.is_some_and(|chosen| chosen.test.id == grade.test.id);
        cause.chosen = cause.grades.iter().position(|(grade, _)| is_chosen(grade));
    }
    causes.sort_by(|one, other| one.rank().cmp(&other.rank()));
    causes
}

impl<'a> Cause<'a> {
    /// The chosen failure or else the most informative one, and its test.
    fn first(&self) -> (&'a Grade, &'a FailureReport) {
        let best = || self.grades.iter().min_by_key(|(grade, failure)| rank(grade, failure));
        let first = self.chosen.map(|index| &self.grades[index]).or_else(best);
        *first.expect("a cause has a failure")
    }

    fn failure(&self) -> &'a FailureReport {
        self.first().1
    }

    fn rank(&self) -> impl Ord {
        let (grade, failure) = self.first();
        (self.chosen.is_none(), !is_reportable(grade), rank(grade, failure))
    }

    fn cost(&self) -> u32 {
        self.grades.iter().map(|(grade, _)| grade.max_points()).sum()
    }

    fn has_report(&self) -> bool {
        is_reportable(self.first().0)
    }

    /// Formats this cause's table row, followed by its description, which is truncated only if it `is_brief`.
    fn line(&self, width: usize, is_brief: bool) -> String {
        let (grade, failure) = self.first();
        let possible = self.cost();
        let more = and_more(self.grades.len());
        let count = match self.grades.len() {
            1 => "1 test".into(),
            count => format!("{count} tests"),
        };
        match failure.class {
            Class::NotStarted => {
                let word = painted(DULL, "not started");
                let first = &self.grades[0].0.test.id;
                format!("{word}  {:>5}  {count}, starting with {first}\n", format!("0/{possible}"))
            }
            Class::NotJudged => {
                let word = painted(DULL, "not checked");
                format!("{word}  {:>5}  {count}, because the servers use their own messages\n", "-")
            }
            _ => {
                let seed = grade.failed_seed().map(|seed| format!("  seed {seed}")).unwrap_or_default();
                let (word, points) = (painted(BAD, "FAIL       "), format!("0/{possible}"));
                if is_brief {
                    let rest = format!("{}{more}: {}", grade.test.id, failure.summary);
                    return format!("{word}  {points:>5}  {}\n", clipped(&rest, width.saturating_sub(NAMES)));
                }
                let summary = indented(&failure.summary, width);
                format!("{word}  {points:>5}  {}{more}{seed}\n{summary}", grade.test.id)
            }
        }
    }
}

/// The score table.
fn points(catalog: &Catalog, grades: &Grades) -> String {
    let width = catalog.stages.iter().map(|stage| stage.title.len()).max().unwrap_or(0);
    let mut text = format!("\n{}\n", painted(STRONG, format!("stage  {:<width$}  passed  points", "")));
    for stage in &catalog.stages {
        let of_stage: Vec<&Grade> = grades.0.iter().filter(|grade| grade.test.stage() == stage.id).collect();
        if of_stage.is_empty() {
            continue;
        }
        let passed = of_stage.iter().filter(|grade| grade.class().is_none()).count();
        let judged = of_stage.iter().filter(|grade| grade.is_judged()).count();
        let scored: u32 = of_stage.iter().map(|grade| grade.points()).sum();
        let possible: u32 = of_stage.iter().map(|grade| grade.max_points()).sum();
        let (id, title) = (stage.id.to_uppercase(), &stage.title);
        let (passed, points) = (format!("{passed}/{judged}"), format!("{scored}/{possible}"));
        writeln!(text, "{id:<5}  {title:<width$}  {passed:>6}  {points:>6}")
            .expect("writing to a String cannot fail");
    }
    let total = format!("{}/{}", grades.points(), grades.max_points());
    text + &format!("total  {:<width$}  {:>6}  {total:>6}\n", "", "")
}

/// Notes that explain the score where it is not obvious.
fn notes(grades: &Grades, code: Code) -> String {
    let mut text = String::new();
    let started =
        grades.0.iter().filter(|grade| !grade.run.is_skipped && grade.class() != Some(Class::NotStarted));
    let labs: BTreeSet<&str> = started.map(|grade| grade.test.lab()).collect();
    let mut graded_on: Vec<String> = labs.into_iter().map(|lab| below(lab, code)).collect();
    graded_on.dedup();
    text.extend(graded_on);
    if grades.0.iter().any(Grade::has_own_messages) {
        text.push_str(
            "\nThe servers use their own messages, so only the behaviour visible to their services was checked.\n",
        );
    }
    let starts_election_immediately =
        |grade: &&Grade| grade.test.stage() == "2a" && grade.starts_election_immediately();
    if code.is_students() && grades.0.iter().filter(starts_election_immediately).count() > 1 {
        text.push_str(
            "\nHint: your servers start an election immediately on startup. That is safe, but after a power \
             failure they all become candidates at the same time. Randomize the first election timeout as well.\n",
        );
    }
    if let Some(said) = grades.not_judged().describe() {
        text.push_str(&format!(
            "{}.\nThe score excludes them. In a course, ask the staff whether you may use such messages.\n",
            capitalized(&said)
        ));
    }
    text
}

/// Names the code that a lab ran on top of, if any, because a failure may originate there.
fn below(lab: &str, code: Code) -> String {
    let labs = up_to_lab(lab);
    let below = labs.iter().rev().skip(1).map(|lab| format!("the {} in `{}`", lab.title, lab.package));
    let below = below.collect::<Vec<_>>().join(" and ");
    match code.given {
        _ if below.is_empty() => String::new(),
        Given::Nothing => format!("\nLab {lab} was graded on top of {below}.\n"),
        _ => code.about_given.into(),
    }
}

/// Names the tests whose results have changed since the last run.
pub(crate) fn changes(changes: &Changes, shown: usize, width: usize) -> String {
    let mut text = String::new();
    for (word, style, ids) in [("Newly green:", GOOD, &changes.green), ("Newly red:  ", BAD, &changes.red)] {
        if !ids.is_empty() {
            let line = fitted(&format!("{word} {}", some(ids, shown)), width);
            // Colours are added last, because escape codes must not count towards the width.
            text.push_str(&line.replacen(word, &painted(style, word), 1));
        }
    }
    if let Some(id) = changes.further.as_ref().filter(|_| changes.green.is_empty()) {
        text.push_str(&labelled(
            GOOD,
            "Progress:",
            &format!(" {id} now gets further, to the next `todo!`"),
            width,
        ));
    }
    text
}

fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

/// Lists the first `shown` names, followed by a count of the rest.
pub(super) fn some(names: &[String], shown: usize) -> String {
    let listed = names.iter().take(shown).map(String::as_str).collect::<Vec<_>>().join(", ");
    if names.len() > shown { format!("{listed} and {} more", names.len() - shown) } else { listed }
}
