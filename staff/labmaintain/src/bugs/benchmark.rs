//! Checks the failure reports of the known bugs for flaws, and measures their length and cost.

use std::collections::BTreeMap;

use lab::Error;
use lab::build::Binaries;
use lab::kit::Kit;
use lab::os::disk;
use lab::run::runner;
use lab::terminal::put;
use labgrading::{SeedRange, Usage};
use labstaff::stderr::say;
use labtrace::report::{Layout, SectionKind, ShownCode};

use super::builder::Builder;
use super::collection::Bug;
use super::detection::Failure;
use super::flaws::flaw;
use super::golden;
use super::outcome::Measurement;

/// The folder for the measured reports, within the target folder.
const REPORTS: &str = "lab/reports";

impl Measurement {
    /// Repeats the test that `caught` a bug, now with a full report. The inner error is a flawed report.
    pub(super) fn of(
        bug: &Bug,
        builder: &Builder<'_>,
        binaries: &Binaries,
        caught: &Failure,
    ) -> Result<Result<Measurement, String>, Error> {
        let chosen = bug.report.as_ref().filter(|_| bug.has_pinned_report());
        let id = chosen.unwrap_or(&caught.test);
        let test = builder.catalog.test(id).ok_or_else(|| builder.catalog.unknown(id))?;
        let seeds = SeedRange { first: 1, last: if chosen.is_some() { bug.seeds } else { caught.seeds } };
        let Some(grade) = runner::failure_of(test, &binaries.with_variable(Usage::VARIABLE, "1"), seeds)?
        else {
            return Ok(Err(format!("  {id} passes, so it has no report\n")));
        };
        let mut sections = grade.report().unwrap_or_default();
        let report = builder.render(&mut sections, Layout::File);
        let unpatched = bug.unpatched(builder.kit)?;
        let is_patched =
            sections.shown_statements(golden::LAYOUT).iter().any(|ShownCode { file, lines, .. }| {
                let [before, after] = [&unpatched, builder.overlay].map(|files| builder.source(files, file));
                patched_lines(&before, &after).any(|line| lines.contains(&line))
            });
        let flaw = match grade.trace().map(|trace| trace.open()) {
            _ if grade.class() != Some(caught.class) => Some("its class has changed".into()),
            _ if sections.rule.as_deref() == Some("REPEATABLE") => {
                Some("it calls the run unrepeatable".into())
            }
            Some(Ok(trace)) => {
                flaw(&trace).or_else(|| wrong_phrase(&report, bug.shows.as_deref(), bug.omits.as_deref()))
            }
            // Running out of memory ends the process before anything is recorded.
            None if sections.rule.as_deref() == Some("MEMORY_IS_BOUNDED") => None,
            // The verdict survives a fault in the code that explains it, but the trace does not.
            _ => Some("it has no readable trace".into()),
        };
        if let Some(flaw) = flaw {
            return Ok(Err(format!("{report}  flaw      {flaw}\n")));
        }
        Ok(Ok(Measurement {
            id: bug.id.clone(),
            lab: test.lab().into(),
            report: builder.render(&mut sections, golden::LAYOUT),
            has_excerpt: sections.section(SectionKind::Code).is_some(),
            is_patched,
            usage: grade.usage(),
            warnings: grade.warnings().to_vec(),
        }))
    }
}

/// The numbers of the lines that a patch has added, and of those on either side of lines that it has removed.
fn patched_lines(original: &str, patched: &str) -> impl Iterator<Item = usize> + use<> {
    let patch = diffy::DiffOptions::new().set_context_len(0).create_patch(original, patched);
    let ranges = patch
        .hunks()
        .iter()
        .map(|hunk| hunk.new_range())
        .map(|new| if new.is_empty() { new.start()..new.start() + 2 } else { new.range() });
    Vec::from_iter(ranges.flatten()).into_iter()
}

/// The first phrase of a `shows` header that the text of a report lacks, or of an `omits` header that it contains.
fn wrong_phrase(report: &str, shows: Option<&str>, omits: Option<&str>) -> Option<String> {
    let text = Vec::from_iter(report.split_whitespace()).join(" ");
    let [mut required, mut forbidden] =
        [shows, omits].map(|header| header.into_iter().flat_map(|list| list.split(" | ")));
    match required
        .try_fold(text.as_str(), |rest, phrase| Ok::<_, &str>(rest.split_once(phrase).ok_or(phrase)?.1))
    {
        Ok(_) => {
            forbidden.find(|phrase| text.contains(phrase)).map(|phrase| format!("it contains: {phrase}"))
        }
        Err(phrase) => Some(format!("it lacks: {phrase}")),
    }
}

/// Prints each lab's figures, and saves the reports.
pub(super) fn publish(kit: &Kit, measurements: &[&Measurement]) -> Result<(), Error> {
    if measurements.is_empty() {
        return Ok(());
    }
    let folder = kit.target().join(REPORTS);
    let mut figures = String::from("bug\tpatched line\tlines\tCPU seconds\tMB\n");
    for Measurement { id, report, is_patched, usage, .. } in measurements {
        disk::write(&folder.join(format!("{id}.txt")), report)?;
        let cost = usage
            .map(|usage| format!("{:.1}\t{}", usage.cpu_time.as_secs_f64(), usage.peak_bytes / 1_000_000));
        figures += &format!("{id}\t{is_patched}\t{}\t{}\n", report.lines().count(), cost.unwrap_or_default());
    }
    disk::write(&folder.join("figures.tsv"), figures)?;
    put(format_args!("\n{}\n", table(measurements)));
    say(&format!("wrote the reports to {}", folder.display()));
    Ok(())
}

fn table(measurements: &[&Measurement]) -> String {
    let mut labs: BTreeMap<&str, Vec<&Measurement>> = BTreeMap::new();
    measurements.iter().for_each(|one| labs.entry(&one.lab).or_default().push(one));
    let mut table =
        String::from("lab  reports  excerpt  patched line  median lines   most CPU time     most memory\n");
    for (lab, all) in labs {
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
        let excerpts = all.iter().filter(|one| one.has_excerpt).count();
        let patched = all.iter().filter(|one| one.is_patched).count();
        table += &format!(
            "{lab:<3}  {reports:>7}  {excerpts:>7}  {patched:>12}  {median:>12}  {time:>14}  {memory:>14}\n"
        );
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_lab_has_its_own_figures() {
        let measured = |id: &str, lines, seconds: u64, megabytes: u64| {
            let usage = serde_json::json!({"cpu_time": {"secs": seconds, "nanos": 0}, "peak_bytes": megabytes * 1_000_000});
            let usage = serde_json::from_value(usage).ok().filter(|_| seconds > 0);
            Measurement {
                id: id.into(),
                lab: id[1..].into(),
                report: "line\n".repeat(lines),
                has_excerpt: lines > 5,
                is_patched: lines > 20,
                usage,
                warnings: Vec::new(),
            }
        };
        let all = [
            measured("A2", 90, 7, 10),
            measured("B3", 5, 0, 0),
            measured("C2", 10, 1, 30),
            measured("D2", 20, 2, 20),
        ];
        let table = table(&all.each_ref());
        let rows = table.lines().skip(1).map(|row| Vec::from_iter(row.split_whitespace()).join(" "));
        assert_eq!(Vec::from_iter(rows), ["2 3 3 1 20 7.0 s (A2) 30 MB (C2)", "3 1 0 0 5 - -"]);
    }
}
