//! A submission's whole result as text, for the staff. It has every test, seed and report.

use std::fmt::Write as _;

use labgrading::{Class, SeedRange};

use crate::class::results_folder::details::{Details, TestDetails};
use crate::class::scores::report::{Report, out_of};

pub(crate) fn transcript(report: &Report, details: &Details) -> String {
    let mut text = format!("{}\n\nstatus   {}\n", report.facts.name, report.describe());
    let mut put =
        |line: std::fmt::Arguments<'_>| text.write_fmt(line).expect("writing to a String cannot fail");
    report.facts.provenance.ran_on.iter().for_each(|sentence| put(format_args!("         {sentence}\n")));
    put(format_args!("points   {}\n", report.out_of()));
    for stage in &report.stages {
        let points = out_of(stage.points, stage.max_points);
        put(format_args!("{:<7}  {points}\n", format!("  {}", stage.id.to_uppercase())));
    }
    for file in &report.facts.files {
        put(format_args!("graded   {}  {} bytes, hash {}\n", file.path, file.bytes, file.hash));
    }
    for moved in &report.facts.moved {
        put(format_args!("moved    {} to {}\n", moved.from, moved.path));
    }
    for look in &report.facts.look_at {
        put(format_args!("look at  {}:{}: {}\n", look.path, look.line, look.what));
    }
    for left in &report.facts.ignored {
        put(format_args!("ignored  {}: {}\n", left.path, left.why));
    }
    let rows: String =
        details.tests.iter().filter(|test| test.passed.is_some()).map(|test| row(report, test)).collect();
    let counted = details.tests.iter().filter(|test| !report.corrections.is_waived(&test.id));
    let failures = counted.filter_map(|test| test.report.as_ref());
    let unbuilt = details.unbuilt_lab.as_ref().map(|lab| format!("Lab {lab} was not built."));
    let parts = [&rows].into_iter().chain(failures).chain(&unbuilt).chain([&details.errors]);
    parts.filter(|part| !part.is_empty()).for_each(|part| put(format_args!("\n{}\n", part.trim_end())));
    text
}

/// A test's row, in the layout of `cargo lab test`.
fn row(report: &Report, test: &TestDetails) -> String {
    let points = out_of(test.points, test.max_points);
    let (word, points, detail) = match test.class {
        None => {
            let ranges = test.seeds.chunk_by(|run, next| next.seed.checked_sub(run.seed) == Some(1));
            let ranges =
                ranges.map(|runs| SeedRange { first: runs[0].seed, last: runs[runs.len() - 1].seed });
            ("ok", points, Vec::from_iter(ranges.map(|range| range.to_string())).join(", "))
        }
        Some(_) if report.corrections.is_waived(&test.id) => ("waived", points, String::new()),
        Some(Class::NotStarted) => ("not started", points, String::new()),
        Some(Class::NotJudged) => {
            let points = if test.max_points == 0 { "-".into() } else { points };
            ("not checked", points, "the servers use their own messages".into())
        }
        Some(_) => {
            let seed = test.failed_seed.map(|seed| format!("seed {seed}: ")).unwrap_or_default();
            ("FAIL", points, seed + test.summary.as_deref().unwrap_or_default())
        }
    };
    format!("{word:<11}  {points:>5}  {:<30}  {detail}", test.id).trim_end().to_owned() + "\n"
}
