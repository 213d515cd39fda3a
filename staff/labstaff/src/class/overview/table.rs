//! Prints the summary table of a class.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use lab::terminal::{BAD, DULL, GOOD, STRONG, painted, put};
use labgrading::Catalog;

use super::{PAGE, count_statuses, tallies};
use crate::class::scores::report::{Report, out_of};
use crate::class::verdicts::outcome::Status;
use crate::stderr::{folded, near, shortened};

/// The warning that submissions ran without a sandbox.
pub(crate) const NOT_SANDBOXED: &str =
    "NOT SANDBOXED: submissions had access to this machine's files and network";

/// The warning that a verdict can be forged.
pub(crate) const NOT_PROVEN: &str =
    "NOT PROVEN: a submission could read the harness's memory, and forge its verdict";

/// The note that one of the two sandbox layers was unavailable.
pub(crate) const ONLY_LANDLOCK: &str = "without bubblewrap, only Landlock confined the submissions";

/// Prints the table of all submissions.
pub(crate) fn show(catalog: &Catalog, reports: &[Report], out: &Path) {
    let width = |text: &str| text.chars().count();
    let name_width = reports.iter().map(|report| width(&report.facts.name)).max().unwrap_or(0).max(4);
    let stages: Vec<&str> = catalog
        .stages
        .iter()
        .map(|stage| stage.id.as_str())
        .filter(|id| reports.iter().any(|report| report.stages.iter().any(|stage| stage.id == *id)))
        .collect();
    let mut heading = format!("{:<name_width$}", "name");
    stages.iter().for_each(|id| {
        write!(heading, "  {:>7}", id.to_uppercase()).expect("writing to a String cannot fail")
    });
    put(format_args!("{}\n", painted(STRONG, format!("{heading}  {:>7}  note", "total"))));
    for report in reports {
        let mut line = format!("{:<name_width$}", report.facts.name);
        for stage in &report.stages {
            let points = out_of(stage.points, stage.max_points);
            write!(line, "  {points:>7}").expect("writing to a String cannot fail");
        }
        let total = out_of(report.points, report.max_points);
        let word = match report.facts.status {
            Status::Graded
                if report.points == Some(report.max_points)
                    && report.earned() == report.points
                    && !report.is_scaled() =>
            {
                painted(GOOD, "passed")
            }
            Status::Graded => painted(DULL, "graded"),
            other => painted(BAD, other.describe()),
        };
        put(format_args!("{line}  {total:>7}  {word}{}\n", report.short_remarks()));
    }
    let graded = || reports.iter().filter(|report| report.facts.status == Status::Graded);
    for (warning, style, count) in [
        (NOT_SANDBOXED, BAD, graded().filter(|report| !report.facts.protection.sandboxed).count()),
        (NOT_PROVEN, BAD, graded().filter(|report| !report.facts.protection.proven).count()),
        (ONLY_LANDLOCK, DULL, graded().filter(|report| report.facts.protection.only_walls).count()),
    ] {
        if count > 0 {
            put(format_args!("\n{}\n", painted(style, format!("{warning} ({count} of {})", reports.len()))));
        }
    }
    for names in equal(reports) {
        let text = format!("These submissions have identical files: {}", shortened(&names));
        put(format_args!("\n{}\n", folded(&text)));
    }
    put(most_failed(reports));
    put(format_args!("\n{}. The results are in {}\n", count_statuses(reports), near(out).display()));
    put(format_args!("For an overview of the class, open {}\n", near(out).join(PAGE).display()));
}

/// Lists the three tests that most submissions failed. Unfinished work and waived tests do not count.
fn most_failed(reports: &[Report]) -> String {
    let mut tests = tallies(reports);
    tests.retain(|(score, tally)| tally.failed > 0 && !reports[0].corrections.is_waived(&score.id));
    tests.sort_by_key(|(_, tally)| Reverse(tally.failed));
    tests.truncate(3);
    let Some(width) = tests.iter().map(|(score, _)| score.id.len()).max() else { return String::new() };
    let rows = tests.iter().map(|(score, tally)| {
        format!("  {:width$}  {} of {} failed\n", score.id, tally.failed, tally.total())
    });
    format!("\nMost failed tests:\n{}", String::from_iter(rows))
}

/// The names of submissions whose graded files are identical.
fn equal(reports: &[Report]) -> Vec<Vec<&str>> {
    let mut names: BTreeMap<Vec<(&str, &str)>, Vec<&str>> = BTreeMap::new();
    for report in reports.iter().filter(|report| !report.facts.files.is_empty()) {
        let files = report.facts.files.iter().map(|file| (file.path.as_str(), file.hash.as_str())).collect();
        names.entry(files).or_default().push(&report.facts.name);
    }
    names.into_values().filter(|names| names.len() > 1).collect()
}
