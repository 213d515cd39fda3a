//! Warnings: violations that a test observed without deducting points, because another test owns the rule.

use labgrading::{Catalog, Warning};
use labtrace::report::wrap;

use crate::run::grade::Grades;
use crate::run::process::TestRun;
use crate::terminal::{DULL, painted};

/// The column of the results table at which test names begin.
pub(super) const NAMES: usize = 20;

/// One table row for each violated rule, with the first test that observed it.
pub(super) fn of_tests(catalog: &Catalog, grades: &Grades, width: usize) -> String {
    let all: Vec<(&str, &Warning)> = (grades.0.iter())
        .flat_map(|grade| grade.run.warnings.iter().map(|warning| (grade.test.id.as_str(), warning)))
        .collect();
    let mut text = String::new();
    for (place, &(test, warning)) in all.iter().enumerate() {
        let is_alike = |(_, other): &&(&str, &Warning)| other.rule == warning.rule;
        if all[..place].iter().any(|earlier| is_alike(&earlier)) {
            continue;
        }
        let more = and_more(all.iter().filter(is_alike).count());
        text.push_str(&format!("{}{test}{more}  seed {}\n", label(), warning.seed));
        let cost = match catalog.test(&warning.owner) {
            Some(owner) => format!("This can cost points only in {}.", owner.id),
            None if catalog.stage(&warning.owner).is_some() => format!(
                "A crash could lose that state. This costs points in {}, in lab 2's tests that crash servers, and \
                 wherever harm follows.",
                warning.owner.to_uppercase()
            ),
            None => "This costs no points.".into(),
        };
        text.push_str(&indented(&format!("{}\n{cost}", warning.seen), width));
    }
    text
}

/// The warnings of a replayed seed.
pub(super) fn of_replay(run: &TestRun, width: usize) -> String {
    let of = |warning: &Warning| label() + indented(&warning.seen, width).trim_start();
    run.warnings.iter().map(of).collect()
}

fn label() -> String {
    painted(DULL, format!("{:NAMES$}", "warning"))
}

/// What follows the name of the first of `tests` tests in a row.
pub(super) fn and_more(tests: usize) -> String {
    if tests > 1 { format!(" and {} more", tests - 1) } else { String::new() }
}

/// Wraps `text` into the column below the test names.
pub(super) fn indented(text: &str, width: usize) -> String {
    let lines = wrap(text, width.saturating_sub(NAMES)).into_iter();
    lines.map(|line| format!("{:NAMES$}{line}\n", "")).collect()
}
