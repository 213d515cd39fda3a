//! Measures failure reports on the known bugs, whose faulty functions are known from their patches.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use lab::Error;
use lab::build::Binaries;
use lab::kit::Kit;
use lab::os::disk;
use lab::run::runner;
use lab::terminal::put;
use labgrading::{SeedRange, Usage};

use super::builder::Builder;
use super::collection::Bug;
use super::detection::Failure;
use super::outcome::Measurement;
use super::patch::changed_functions;
use crate::stderr::say;

/// The folder for the measured reports, within the target folder.
const REPORTS: &str = "lab/reports";

impl Measurement {
    /// Repeats the test that `caught` a bug, now with a full report. The inner error is what it printed instead.
    pub(super) fn of(
        kit: &Kit,
        bug: &Bug,
        builder: &Builder<'_>,
        binaries: &Binaries,
        caught: &Failure,
    ) -> Result<Result<Measurement, String>, Error> {
        let test = builder.catalog.test(&caught.test).expect("it has run");
        let seeds = SeedRange { first: 1, last: caught.seeds };
        let Some(grade) = runner::failure_of(test, &binaries.with_variable(Usage::VARIABLE, "1"), seeds)?
        else {
            return Ok(Err("  the test passed when it was repeated\n".into()));
        };
        let report = builder.with_original_paths(grade.failure().map_or("", |failure| &failure.report));
        // The verdict survives a fault in the code that explains it, but the trace does not.
        if grade.class() != Some(caught.class) || grade.trace().is_none() {
            return Ok(Err(report));
        }
        let design = BTreeMap::from_iter(bug.unpatched(kit)?.files);
        let mut is_located = None;
        for (path, patched) in &builder.overlay.files {
            let original = design.get(path).or(builder.tree.files().get(path)).unwrap_or(patched);
            for lines in
                changed_functions(&String::from_utf8_lossy(original), &String::from_utf8_lossy(patched))
            {
                *is_located.get_or_insert(false) |= names_line(&report, path, &lines);
            }
        }
        Ok(Ok(Measurement {
            id: bug.id.clone(),
            lab: test.lab().into(),
            report,
            is_located,
            usage: grade.usage(),
        }))
    }
}

/// True if the text that a student reads has `file:LINE` for one of these lines.
fn names_line(report: &str, file: &Path, lines: &Range<usize>) -> bool {
    let prefix = format!("{}:", file.display()).replace('\\', "/");
    let number = |rest: &str| rest.split(|next: char| !next.is_ascii_digit()).next()?.parse().ok();
    report.split(&prefix).skip(1).filter_map(number).any(|line| lines.contains(&line))
}

/// Prints each lab's figures, and saves the reports.
pub(super) fn publish(kit: &Kit, measurements: &[&Measurement]) -> Result<(), Error> {
    if measurements.is_empty() {
        return Ok(());
    }
    let folder = kit.target().join(REPORTS);
    for Measurement { id, report, is_located, .. } in measurements {
        let finding = match is_located {
            Some(true) => "The report names a patched function.",
            Some(false) => "The report names no patched function.",
            None => "The patch changes no function.",
        };
        disk::write(&folder.join(format!("{id}.txt")), format!("{report}\n{finding}\n"))?;
    }
    put(format_args!("\n{}\n", table(measurements)));
    say(&format!("wrote the reports to {}", folder.display()));
    Ok(())
}

fn table(measurements: &[&Measurement]) -> String {
    let mut labs: BTreeMap<&str, Vec<&Measurement>> = BTreeMap::new();
    measurements.iter().for_each(|one| labs.entry(&one.lab).or_default().push(one));
    let mut table =
        String::from("lab  reports  name a patched fn  median lines   most CPU time     most memory\n");
    for (lab, all) in labs {
        let count = |outcome| all.iter().filter(|one| one.is_located == Some(outcome)).count();
        let located = format!("{} of {}", count(true), count(true) + count(false));
        let mut lengths = Vec::from_iter(all.iter().map(|one| one.report.lines().count()));
        lengths.sort_unstable();
        let costs = || all.iter().filter_map(|one| Some((one.usage?, &one.id)));
        let time = costs().max_by_key(|(usage, _)| usage.cpu_time);
        let time =
            time.map_or("-".into(), |(usage, id)| format!("{:.1} s ({id})", usage.cpu_time.as_secs_f64()));
        let memory = costs().max_by_key(|(usage, _)| usage.peak_bytes);
        let memory =
            memory.map_or("-".into(), |(usage, id)| format!("{} MB ({id})", usage.peak_bytes / 1_000_000));
        let (reports, median) = (all.len(), lengths[all.len() / 2]);
        table += &format!("{lab:<3}  {reports:>7}  {located:>17}  {median:>12}  {time:>14}  {memory:>14}\n");
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_line_of_a_function_whose_code_has_changed_counts() {
        let original =
            "fn vote() {\n    assert!(free, \"once\");\n    // Reply.\n}\n\nfn append() {\n    save();\n}\n";
        let [lines] = &changed_functions(original, "fn vote() {\n}\n\nfn append() {\n}\n")[..] else {
            panic!()
        };
        let names = |report| names_line(report, Path::new("raft/mod.rs"), lines);
        assert!(names("raft/mod.rs:1 and raft/mod.rs:4:9") && names("at raft/mod.rs:5"));
        assert!(!names("raft/mod.rs:3, raft/mod.rs:45, raft/log.rs:4"));
    }

    #[test]
    fn each_lab_has_its_own_figures() {
        let measured = |id: &str, lines, is_located, seconds: u64, megabytes: u64| {
            let usage = serde_json::json!({"cpu_time": {"secs": seconds, "nanos": 0}, "peak_bytes": megabytes * 1_000_000});
            let usage = serde_json::from_value(usage).ok().filter(|_| seconds > 0);
            Measurement {
                id: id.into(),
                lab: id[1..].into(),
                report: "line\n".repeat(lines),
                is_located,
                usage,
            }
        };
        let all = [
            measured("A2", 90, Some(true), 7, 10),
            measured("B3", 5, Some(false), 0, 0),
            measured("C2", 10, Some(false), 1, 30),
            measured("D2", 20, None, 2, 20),
        ];
        let table = table(&all.each_ref());
        let rows = table.lines().skip(1).map(|row| Vec::from_iter(row.split_whitespace()).join(" "));
        assert_eq!(Vec::from_iter(rows), ["2 3 1 of 2 20 7.0 s (A2) 30 MB (C2)", "3 1 0 of 1 5 - -"]);
    }
}
