//! Renders a result for its student, as a page and as text: points, failure reports, and links to diagrams.

use std::fmt::Write as _;

use lab::show::xml::escaped;
use labgrading::{Class, SeedRange};

use super::details::{Details, TestDetails};
use super::hidden_seeds::FIRST as FIRST_HIDDEN;
use super::report::{Report, out_of};

/// The page's file name within the submission's folder.
pub(crate) const FEEDBACK: &str = "index.html";

/// Explains a failure that the student could not have seen locally.
const ON_HIDDEN_SEEDS: &str = "\
Some failures occurred on hidden seeds. A seed determines one execution: which messages are lost, and which servers crash. \
Besides the seeds that you can run locally, the grader runs a few that were not known in advance. A correct implementation \
passes on every seed. If a report ends with a command, that command reproduces the failure on your own machine.";

const STYLE: &str = "\
:root { color-scheme: light dark; }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
pre { font: 13px/1.5 ui-monospace, monospace; padding: 8px; overflow: auto; background: light-dark(#f1f3f5, #20252b); }
td, th { text-align: left; padding: 2px 24px 2px 0; }
td:nth-child(2) { text-align: right; }
";

/// Renders the page.
pub(super) fn page(report: &Report, details: &Details) -> String {
    let mut page = Page(String::new());
    page.put("h1", &format!("{}: {} points", report.name, report.out_of()));
    page.put("p", &report.describe());
    report.provenance.ran_on.iter().for_each(|sentence| page.put("p", sentence));
    page.raw("<table>\n<tr><th>stage</th><th>points</th></tr>\n");
    for stage in &report.stages {
        let points = escape(&out_of(stage.points, stage.max_points));
        page.raw(&format!("<tr><td>{}</td><td>{points}</td></tr>\n", escape(&stage.id.to_uppercase())));
    }
    page.raw("</table>\n");
    if !details.regressions.is_empty() {
        page.put("h2", "Tests that passed last time");
        page.put("p", &details.regressions.join(", "));
    }
    if details.tests.iter().any(|test| test.failed_seed >= Some(FIRST_HIDDEN)) {
        page.put("p", ON_HIDDEN_SEEDS);
    }
    for test in details.featured() {
        page.put("h2", &format!("{}: {}", test.id, test.title));
        page.put("pre", test.report.as_deref().unwrap_or_default());
        if let Some(diagram) = details.diagram(test) {
            page.raw(&format!("<p><a href=\"{}\">View a diagram of this run</a></p>\n", escape(&diagram)));
        }
    }
    if let Some(lab) = &details.unbuilt_lab {
        page.put("h2", &format!("Lab {lab} was not built"));
    }
    if !details.errors.is_empty() {
        page.put("pre", &details.errors);
    }
    let title = escape(&report.name);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" \
         content=\"width=device-width\">\n<title>{title}</title>\n<style>\n{STYLE}</style>\n{}</html>\n",
        page.0
    )
}

/// A submission's results as text, for students and teaching assistants.
pub(super) fn text(report: &Report, details: &Details) -> String {
    let mut text = format!("{}\n\nstatus   {}\n", report.name, report.describe());
    let mut put =
        |line: std::fmt::Arguments<'_>| text.write_fmt(line).expect("writing to a String cannot fail");
    report.provenance.ran_on.iter().for_each(|sentence| put(format_args!("         {sentence}\n")));
    put(format_args!("points   {}\n", report.out_of()));
    for stage in &report.stages {
        let points = out_of(stage.points, stage.max_points);
        put(format_args!("{:<7}  {points}\n", format!("  {}", stage.id.to_uppercase())));
    }
    for file in &report.files {
        put(format_args!("graded   {}  {} bytes, hash {}\n", file.path, file.bytes, file.hash));
    }
    for moved in &report.moved {
        put(format_args!("moved    {} to {}\n", moved.from, moved.path));
    }
    for look in &report.look_at {
        put(format_args!("look at  {}:{}: {}\n", look.path, look.line, look.what));
    }
    for left in &report.ignored {
        put(format_args!("ignored  {}: {}\n", left.path, left.why));
    }
    let rows: String = details.tests.iter().filter(|test| test.passed.is_some()).map(row).collect();
    let failures = details.tests.iter().filter_map(|test| test.report.as_ref());
    let unbuilt = details.unbuilt_lab.as_ref().map(|lab| format!("Lab {lab} was not built."));
    let parts = [&rows].into_iter().chain(failures).chain(&unbuilt).chain([&details.errors]);
    parts.filter(|part| !part.is_empty()).for_each(|part| put(format_args!("\n{}\n", part.trim_end())));
    text
}

/// A test's row, in the layout of `cargo lab test`.
fn row(test: &TestDetails) -> String {
    let points = out_of(test.points, test.max_points);
    let (word, points, detail) = match test.class {
        None => {
            let ranges = test.seeds.chunk_by(|run, next| next.seed.checked_sub(run.seed) == Some(1));
            let ranges =
                ranges.map(|runs| SeedRange { first: runs[0].seed, last: runs[runs.len() - 1].seed });
            ("ok", points, Vec::from_iter(ranges.map(|range| range.to_string())).join(", "))
        }
        Some(Class::NotStarted) => ("not started", points, String::new()),
        Some(Class::NotJudged) => ("not checked", "-".into(), "the servers use their own messages".into()),
        Some(_) => {
            let seed = test.failed_seed.map(|seed| format!("seed {seed}: ")).unwrap_or_default();
            ("FAIL", points, seed + test.summary.as_deref().unwrap_or_default())
        }
    };
    format!("{word:<11}  {points:>5}  {:<30}  {detail}", test.id).trim_end().to_owned() + "\n"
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

#[cfg(test)]
mod tests {
    use super::super::samples::kit_file;
    use super::*;

    #[test]
    fn a_released_result_file_gives_the_feedback_of_its_release() {
        for name in ["grades/ann", "grades/bob", "grades-late/ann", "grades-assignment/ann"] {
            let read =
                |end: &str| String::from_utf8(kit_file(&format!("staff/released/{name}{end}"))).unwrap();
            let json = read(".json");
            let (report, details) =
                (serde_json::from_str(&json).unwrap(), serde_json::from_str(&json).unwrap());
            assert_eq!(page(&report, &details), read("/index.html"));
            // The first release had a narrower column of IDs.
            assert_eq!(text(&report, &details).replace(' ', ""), read(".txt").replace(' ', ""));
        }
    }
}
