//! The feedback page for a student: points, failure reports, and links to diagrams of the runs.

use lab::run::grade::Grade;
use lab::show;
use lab::show::xml::escaped;

use super::hidden_seeds::FIRST as FIRST_HIDDEN;
use super::outcome::{NotBuilt, SubmissionOutcome};
use super::report::{Report, Score, out_of};

/// The page's file name within the submission's folder.
pub(crate) const FEEDBACK: &str = "index.html";

/// Explains a failure that the student could not have seen locally.
const ON_HIDDEN_SEEDS: &str = "\
Some failures occurred on hidden seeds. A seed determines one execution: which messages are lost, and which servers crash. \
Locally you ran seeds 1 to 20; the grader also runs a few seeds that were not known in advance. A correct implementation \
passes on every seed. The command at the end of each report reproduces the failure on your own machine.";

const STYLE: &str = "\
:root { color-scheme: light dark; }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
pre { font: 13px/1.5 ui-monospace, monospace; padding: 8px; overflow: auto; background: light-dark(#f1f3f5, #20252b); }
td, th { text-align: left; padding: 2px 24px 2px 0; }
td:nth-child(2) { text-align: right; }
";

/// Renders the page. `pictures` are the file names of the diagrams next to it, and `before` is the previous report.
pub(crate) fn page(
    report: &Report,
    outcome: &SubmissionOutcome,
    pictures: &[String],
    before: Option<&Report>,
) -> String {
    let mut page = Page(String::new());
    page.put("h1", &format!("{}: {} points", report.name, report.out_of()));
    page.put("p", &report.describe());
    page.raw("<table>\n<tr><th>stage</th><th>points</th></tr>\n");
    for stage in &report.stages {
        let points = escape(&out_of(stage.points, stage.max_points));
        page.raw(&format!("<tr><td>{}</td><td>{points}</td></tr>\n", escape(&stage.id.to_uppercase())));
    }
    page.raw("</table>\n");
    let lost = before.map(|before| lost_since(before, report)).unwrap_or_default();
    if !lost.is_empty() {
        page.put("h2", "Tests that passed last time");
        page.put("p", &lost.join(", "));
    }
    match outcome {
        SubmissionOutcome::Graded { grades, not_built, .. } => {
            let is_hidden = |grade: &&Grade| grade.failed_seed().is_some_and(|seed| seed >= FIRST_HIDDEN);
            if grades.0.iter().any(|grade| is_hidden(&grade)) {
                page.put("p", ON_HIDDEN_SEEDS);
            }
            for grade in show::telling(grades) {
                let Some(failure) = grade.failure() else { continue };
                page.put("h2", &format!("{}: {}", grade.test.id, grade.test.title));
                page.put("pre", &failure.report);
                let picture = lab::picture::page_name(&grade.test.id, grade.failed_seed());
                if pictures.contains(&picture) {
                    page.raw(&format!(
                        "<p><a href=\"{}\">View a diagram of this run</a></p>\n",
                        escape(&picture)
                    ));
                }
            }
            if let Some(NotBuilt { lab, errors }) = not_built {
                page.put("h2", &format!("Lab {lab} was not built"));
                page.put("pre", errors);
            }
        }
        SubmissionOutcome::Refused(refused) => page.put("pre", &refused.errors),
        SubmissionOutcome::KitTrouble(error) => page.put("pre", error),
        SubmissionOutcome::NothingToGrade => {}
    }
    let title = escape(&report.name);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" \
         content=\"width=device-width\">\n<title>{title}</title>\n<style>\n{STYLE}</style>\n{}</html>\n",
        page.0
    )
}

/// The tests that score fewer points than before.
fn lost_since(before: &Report, now: &Report) -> Vec<String> {
    let points =
        |tests: &[Score], id: &str| tests.iter().find(|test| test.id == id).and_then(|test| test.points);
    let is_lost = |test: &&Score| points(&before.tests, &test.id) > test.points && test.points.is_some();
    now.tests.iter().filter(is_lost).map(|test| test.id.clone()).collect()
}

/// Escapes text for HTML.
pub(crate) fn escape(text: &str) -> String {
    escaped(text, |letter| if letter == '\n' { "\n" } else { " " })
}

/// A page under construction.
struct Page(String);

impl Page {
    /// Appends an element containing `text`.
    fn put(&mut self, element: &str, text: &str) {
        self.raw(&format!("<{element}>{}</{element}>\n", escape(text)));
    }

    fn raw(&mut self, html: &str) {
        self.0.push_str(html);
    }
}
