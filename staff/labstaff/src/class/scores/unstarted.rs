//! Warns if the default selection of stages includes some that are probably not due yet.

use std::collections::BTreeSet;
use std::path::Path;

use labgrading::Class;
use laboutput::quoted;

use super::report::Report;
use crate::class::results_folder::plan::{EVERYTHING, Plan};
use crate::class::verdicts::outcome::Status;
use crate::stderr::folded;

/// The warning, with the command that leaves those stages out; `None` if there are none, or if stages were named.
pub(crate) fn warning(plan: &Plan, out: &Path, reports: &[Report]) -> Option<String> {
    let options = plan.asked.strip_prefix(EVERYTHING)?;
    let graded: Vec<&Report> =
        reports.iter().filter(|report| report.facts.status == Status::Graded).collect();
    let stages = graded.first()?.stages.iter().map(|stage| stage.id.as_str());
    let (unstarted, started): (Vec<&str>, Vec<&str>) =
        stages.partition(|stage| most(graded.iter().map(|report| is_unstarted(report, stage))));
    let name = |stage: &&str| {
        let lab = stage.trim_end_matches(char::is_alphabetic);
        match started.iter().any(|other| other.starts_with(lab)) {
            true => stage.to_uppercase(),
            false => format!("lab {lab}"),
        }
    };
    let names: BTreeSet<String> = unstarted.iter().map(name).collect();
    names.first()?;
    let text = folded(&format!(
        "warning: most of the class has not started {}, but all required stages count. Name the stages that are due:",
        Vec::from_iter(names).join(", ")
    ));
    let folder =
        plan.assignment.as_ref().map_or("DIR".into(), |assignment| quoted(Path::new(&assignment.folder)));
    let stages = if started.is_empty() { "STAGES".into() } else { started.join(" ") };
    let late = if plan.decisions.late.is_empty() { "" } else { " --metadata FILE" };
    Some(format!("{text}\n    cargo lab grade {folder} {stages} --out {}{options}{late}", quoted(out)))
}

fn is_unstarted(report: &Report, stage: &str) -> bool {
    let tests = report.tests.iter().filter(|test| test.stage() == stage && test.max_points > 0);
    most(tests.map(|test| test.class == Some(Class::NotStarted)))
}

/// True if more than half are true.
fn most(all: impl Iterator<Item = bool>) -> bool {
    all.map(|holds| if holds { 1 } else { -1 }).sum::<i32>() > 0
}
