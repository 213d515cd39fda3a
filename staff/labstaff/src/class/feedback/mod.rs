//! A student's feedback: an account of every lost point, and then the failure reports.
//!
//! It names a hidden seed or a hidden test only if the submission failed on it.

mod document;
mod losses;
#[cfg(test)]
mod tests;
mod transcript;

use labgrading::Credit;

use self::document::Block;
pub(super) use self::document::html_page;
pub(crate) use self::document::{Document, escape};
pub(super) use self::losses::{Loss, Reason, losses};
pub(super) use self::transcript::transcript;
use super::results_folder::details::{Details, TestDetails};
use super::roster::systems;
use super::scores::report::{Report, out_of, scale};
use super::verdicts::hidden_seeds::FIRST as FIRST_HIDDEN;
use super::verdicts::unscored::stage_of;

/// The page's file name within the submission's folder.
pub(crate) const FEEDBACK: &str = "index.html";

/// Explains a failure that the student could not have seen locally.
const ON_HIDDEN_SEEDS: &str = "\
Some failures occurred on hidden seeds. A seed determines one execution: which messages are lost, and \
which servers crash. Besides the seeds that you can run locally, the grader runs a few that were not \
known in advance. A correct implementation passes on every seed. If a report ends with a command, that \
command reproduces the failure on your own machine.";

const ON_PARTIAL_CREDIT: &str = "\
A test earns points in proportion to the seeds that passed, rounded down. It earns none if a run \
violated safety.";

/// What an export does to a grade.
#[derive(Clone, Copy, Default)]
pub(crate) struct Scaling {
    /// The points of the gradebook's column. The default is the points of all tests.
    pub(crate) maximum: Option<f64>,
    /// True if the format has only whole points.
    pub(crate) is_integral: bool,
}

pub(super) fn feedback(report: &Report, details: &Details, scaling: Scaling) -> Document {
    let mut blocks = vec![Block::Paragraph(report.describe())];
    blocks.extend(report.facts.provenance.ran_on.clone().map(Block::Paragraph));
    let stages = report
        .stages
        .iter()
        .map(|stage| format!("{} {}", stage.id.to_uppercase(), out_of(stage.points, stage.max_points)));
    blocks.push(Block::Paragraph(format!("Points by stage: {}.", Vec::from_iter(stages).join(", "))));
    blocks.extend(new_weights(report, details).map(Block::Paragraph));
    blocks.extend(details.unfinished.next_task(report).map(Block::Paragraph));
    let losses = if report.points.is_some() { losses(report, details) } else { Vec::new() };
    blocks.extend(report.points.and_then(|grade| account(report, grade, &losses, scaling)));
    if report.deduction.policy.is_some_and(|policy| policy.credit == Credit::ShareOfSeeds)
        && !losses.is_empty()
    {
        blocks.push(Block::Paragraph(ON_PARTIAL_CREDIT.into()));
    }
    if details
        .tests
        .iter()
        .any(|test| test.failed_seed >= Some(FIRST_HIDDEN) && !report.corrections.is_waived(&test.id))
    {
        blocks.push(Block::Paragraph(ON_HIDDEN_SEEDS.into()));
    }
    let mut regressions = details.regressions.clone();
    regressions.retain(|test| !report.corrections.is_waived(test));
    if !regressions.is_empty() {
        blocks.push(Block::Heading("Tests that passed last time".into()));
        blocks.push(Block::Paragraph(regressions.join(", ")));
    }
    blocks.extend(details.unbuilt_lab.as_ref().map(|lab| Block::Heading(format!("Lab {lab} was not built"))));
    blocks.extend((!details.errors.is_empty()).then(|| Block::Preformatted(details.errors.clone())));
    for (number, loss) in (1..).zip(&losses) {
        blocks.push(Block::NumberedHeading(number, loss.title()));
        blocks.push(failed_tests(loss));
        if loss.reason != Reason::Waived {
            blocks.extend(reports(loss, details));
        }
    }
    Document { title: format!("{}: {} points", short_name(&report.facts.name), report.out_of()), blocks }
}

/// The name of a submission, without the numbers and marks that a course system adds.
pub(super) fn short_name(submission: &str) -> String {
    let author = systems::parse(submission).map(|download| download.author.name);
    author.filter(|name| !name.is_empty()).unwrap_or_else(|| submission.into())
}

/// Explains why the maximum differs from that in the student's kit.
fn new_weights(report: &Report, details: &Details) -> Option<String> {
    let changes = Vec::from_iter(report.corrections.weights.iter().map(|change| {
        // A result does not record whether a test that passed is hidden.
        let has_failed = details.tests.iter().any(|test| test.id == change.test && test.class.is_some());
        let stage = stage_of(&change.test).to_uppercase();
        let test = if has_failed { change.test.clone() } else { format!("a test of {stage}") };
        if change.is_full {
            format!("everyone gets all {} for {test}", change.to)
        } else {
            format!("{test} from {} to {}", change.from, change.to)
        }
    }));
    (!changes.is_empty()).then(|| {
        format!("The course staff changed these points for the whole class: {}.", changes.join("; "))
    })
}

/// The table that leads from the maximum to the grade; `None` if there is nothing to explain.
fn account(report: &Report, grade: u32, losses: &[Loss<'_>], scaling: Scaling) -> Option<Block> {
    let change = |title: String, sign: char, hundredths: u32| {
        let amount = f64::from(hundredths) / 100.0;
        vec![title, if hundredths == 0 { "0".into() } else { format!("{sign}{amount}") }]
    };
    let mut rows = vec![vec!["Maximum".into(), report.max_points.to_string()]];
    for (number, loss) in (1..).zip(losses) {
        rows.push(change(format!("{number}. {}", loss.title()), '-', 100 * loss.points()));
    }
    let (earned, mut deducted) = (report.earned()?, 0);
    for penalty in report.deduction.penalties() {
        let title = format!("{}: {} % of the {earned} points earned", penalty.reason, penalty.percent);
        rows.push(change(title, '-', earned * penalty.percent));
        deducted += earned * penalty.percent;
    }
    if deducted % 100 > 0 {
        rows.push(change("Rounded up to a whole point".into(), '+', deducted % 100));
    }
    for adjustment in &report.corrections.adjustments {
        rows.push(vec![format!("Adjustment: {}", adjustment.reason), format!("{:+}", adjustment.points)]);
    }
    if report.excess() != 0 {
        rows.push(vec!["A grade is between 0 and the maximum".into(), format!("{:+}", -report.excess())]);
    }
    let mut totals = vec![vec!["Grade".into(), grade.to_string()]];
    let maximum = scaling.maximum.unwrap_or_else(|| report.full_points().into());
    if report.max_points > 0 && maximum != f64::from(report.max_points) {
        let scaled = scale(grade, report.max_points, maximum);
        let formula = format!("{grade} × {maximum} / {}", report.max_points);
        totals.push(vec![
            format!("Scaled to {maximum} points: {formula}, to two decimals"),
            scaled.to_string(),
        ]);
        if scaling.is_integral {
            totals.push(vec!["Rounded to the nearest point".into(), scaled.round().to_string()]);
        }
    }
    (rows.len() > 1 || totals.len() > 1).then_some(Block::Table { titles: &["", "points"], rows, totals })
}

fn failed_tests(loss: &Loss<'_>) -> Block {
    let rows = loss.tests.iter().map(|(score, test)| {
        let mark = |is_hidden| if is_hidden { " (hidden)" } else { "" };
        let seed = test.and_then(|test| test.failed_seed);
        [
            format!("{}{}", score.id, mark(test.is_some_and(|test| test.hidden))),
            test.map(|test| test.title.clone()).unwrap_or_default(),
            seed.map(|seed| format!("{seed}{}", mark(seed >= FIRST_HIDDEN))).unwrap_or_default(),
            format!("{} of {}", score.lost(), score.max_points),
        ]
    });
    let (titles, rows): (&[&str], _) = match loss.reason {
        Reason::NotRun | Reason::Settled => {
            (&["test", "points lost"], rows.map(|[id, .., lost]| vec![id, lost]).collect())
        }
        _ => (&["test", "what it checks", "seed", "points lost"], rows.map(Vec::from).collect()),
    };
    Block::Table { titles, rows, totals: Vec::new() }
}

/// The report to read first, and then those of other causes and those that the student has not seen locally.
fn reports(loss: &Loss<'_>, details: &Details) -> Vec<Block> {
    let featured = details.featured();
    let rank = |test: &TestDetails| featured.iter().position(|other| other.id == test.id);
    let mut tests =
        Vec::from_iter(loss.tests.iter().filter_map(|(_, test)| test.filter(|test| test.has_report())));
    tests.sort_by_key(|test| rank(test).unwrap_or(usize::MAX));
    let mut blocks = Vec::new();
    for (index, test) in tests.into_iter().enumerate() {
        let (is_open, is_other_cause) = (index == 0, rank(test).is_some());
        if is_open || is_other_cause || test.hidden || test.failed_seed >= Some(FIRST_HIDDEN) {
            let (title, text) = (format!("Report of {}", test.id), test.report.clone().unwrap_or_default());
            blocks.push(Block::Fold { title, text, is_open });
            blocks.extend(
                details
                    .diagram(test)
                    .map(|file| Block::Link { title: "View a diagram of this run".into(), file }),
            );
        }
    }
    blocks
}
