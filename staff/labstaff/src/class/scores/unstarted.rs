//! Warns if the default selection of stages includes some that are probably not due yet, or that the course has provided.

use std::collections::BTreeSet;
use std::path::Path;

use lab::students::labs;
use labgrading::Class;
use lablauncher::code::reference_of;
use laboutput::quoted;

use super::report::Report;
use crate::class::results_folder::plan::{EVERYTHING, Plan};
use crate::class::verdicts::outcome::Status;
use crate::stderr::folded;

/// The warning, with the command that leaves those stages out; `None` if there are none, or if stages were named.
pub(crate) fn warning(plan: &Plan, reports: &[Report]) -> Option<String> {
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
        "warning: most of the class has not started {}, but all required stages count. Grade the stages that are due into a new folder:",
        Vec::from_iter(names).join(", ")
    ));
    let folder =
        plan.assignment.as_ref().map_or("DIR".into(), |assignment| quoted(Path::new(&assignment.folder)));
    let due: Vec<&str> = started.into_iter().filter(|stage| !is_provided(plan, stage)).collect();
    let stages = if due.is_empty() { "STAGES".into() } else { due.join(" ") };
    let late = if plan.decisions.late.is_empty() { "" } else { " --metadata FILE" };
    Some(format!("{text}\n    cargo lab grade {folder} {stages} --out NEW{options}{late}"))
}

/// A warning if most of the class gets points for a lab whose files are the reference's.
pub(crate) fn provided(plan: &Plan) -> Option<String> {
    let lab = labs().iter().rfind(|lab| is_provided(plan, &lab.id))?;
    let next = labs().iter().find(|next| next.builds_on.as_ref() == Some(&lab.id))?;
    let text = format!(
        "warning: most of the class has handed in the reference for lab {}, and gets its points. If your course provides \
         it, put this line at the top of tests/catalog.toml, and grade the later labs into a new folder:",
        lab.id
    );
    Some(format!("{}\n    first_lab = \"{}\"", folded(&text), next.id))
}

/// True if most submissions have files of the reference in the lab whose ID begins this one.
fn is_provided(plan: &Plan, id: &str) -> bool {
    let Some(lab) = labs().iter().find(|lab| id.starts_with(&lab.id)) else { return false };
    let has_reference = |name: &String| {
        let copies = plan.assignment.as_ref().and_then(|assignment| assignment.copies.get(name));
        copies.into_iter().flatten().any(|(_, answer)| Path::new(answer).starts_with(reference_of(lab)))
    };
    most(plan.submissions.iter().map(has_reference))
}

fn is_unstarted(report: &Report, stage: &str) -> bool {
    let tests = report.tests.iter().filter(|test| test.stage() == stage && test.max_points > 0);
    most(tests.map(|test| test.class == Some(Class::NotStarted)))
}

/// True if more than half are true.
fn most(all: impl Iterator<Item = bool>) -> bool {
    all.map(|holds| if holds { 1 } else { -1 }).sum::<i32>() > 0
}
