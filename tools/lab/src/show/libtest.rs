//! Grades as the events of libtest's `--format json`, one per line, which editors parse.

use std::time::Duration;

use anstream::adapter::strip_str;
use labgrading::Test;
use serde_json::{Value, json};

use super::grades::grade_line;
use crate::run::grade::{Grade, Grades};

/// The events of `--list`.
pub(crate) fn list(tests: &[&Test]) -> String {
    let discovered =
        |test: &&Test| event("test", "discovered", json!({ "name": test.path(), "ignore": false }));
    let counts = json!({ "tests": tests.len(), "benchmarks": 0, "total": tests.len(), "ignored": 0 });
    let mut text = event("suite", "discovery", json!({}));
    text.extend(tests.iter().map(discovered));
    text + &event("suite", "completed", counts)
}

/// The first event of a run.
pub(crate) fn suite_started(test_count: usize) -> String {
    event("suite", "started", json!({ "test_count": test_count }))
}

/// The start and the result of a test. Its output consists of its points and its report.
pub(crate) fn test(grade: &Grade) -> String {
    let name = grade.test.path();
    let output = grade_line(grade) + grade.failure().map_or("", |failure| &failure.report);
    event("test", "started", json!({ "name": name }))
        + &event("test", result(grade), json!({ "name": name, "stdout": strip_str(&output).to_string() }))
}

/// The last event of a run.
pub(crate) fn suite_finished(grades: &Grades, filtered_out: usize, elapsed: Duration) -> String {
    let count = |wanted| grades.0.iter().filter(|grade| result(grade) == wanted).count();
    let fields = json!({
        "passed": count("ok"),
        "failed": count("failed"),
        "ignored": count("ignored"),
        "measured": 0,
        "filtered_out": filtered_out,
        "exec_time": elapsed.as_secs_f64(),
    });
    event("suite", if count("failed") == 0 && !grades.is_unchecked() { "ok" } else { "failed" }, fields)
}

fn result(grade: &Grade) -> &'static str {
    match grade.failure() {
        None => "ok",
        Some(_) if grade.is_judged() => "failed",
        Some(_) => "ignored",
    }
}

fn event(kind: &str, event: &str, mut fields: Value) -> String {
    fields["type"] = kind.into();
    fields["event"] = event.into();
    format!("{fields}\n")
}
