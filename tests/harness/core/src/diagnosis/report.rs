//! Assembles a failure report: the violation, the analyses of its trace, and the commands that replay the run.

use labgrading::{Class, Test};
use labtrace::analysis::{Analysis, LockParty, Position, Symptom, Witness};
use labtrace::report::{Heading, Leads, Report, Row, Section, SectionKind};
use labtrace::{Diagnosis, Run, TraceFile, Verdict, seconds};

use super::passing_run::PassingRun;
use super::question::symptom;
use crate::judge::kit_panics;
use crate::judge::run::SeedRun;
use crate::rule::causes::Facts;
use crate::source_files::part_of;
use crate::violation::Violation;

/// The number of a storm's faults that are shown.
const FEW_FAULTS: usize = 3;

/// The number of a model-based test's steps that are shown: the last ones.
const STEPS_MAX: usize = 16;

/// The number of warnings that are shown: the last ones.
const WARNINGS_MAX: usize = 2;

/// The number of lines of a list in the observed behaviour, such as one of blocked threads.
const LISTED_MAX: usize = 8;

/// What a panic of the harness means in a student's own test.
const INVALID_CALL: &str = "Your test may have given the harness an invalid argument, such as a server that does not \
    exist. Otherwise, this is a bug in the kit.";

/// The parts of a run that a report shows besides the violation.
#[derive(Clone, Copy, Default)]
pub(crate) struct RunDetails<'a> {
    /// True if all servers but the first are scripted.
    pub(crate) is_scripted: bool,
    /// See [`Leads::is_in_setup`].
    pub(crate) is_in_setup: bool,
    /// See [`Leads::is_in_races`].
    pub(crate) is_in_races: bool,
    pub(crate) is_self_deadlock: bool,
    /// True if the trace has the changes to watched variables.
    pub(crate) has_variables: bool,
    /// The storm's faults, each with its number.
    pub(crate) faults: &'a [(usize, String)],
    /// The tolerated violations that preceded the failure.
    pub(crate) warnings: &'a [Violation],
    /// `None` unless the run was recorded.
    pub(crate) analysis: Option<&'a Analysis>,
    /// The closest passing run.
    pub(crate) passing_run: Option<&'a PassingRun>,
}

/// What a trace file stores about a failure.
#[derive(Clone)]
pub(crate) struct StoredFailure {
    pub(crate) verdict: Verdict,
    pub(crate) diagnosis: Diagnosis,
    pub(crate) report: Report,
    /// Where the debugger opens.
    pub(crate) focus: Option<Position>,
}

impl StoredFailure {
    pub(crate) fn new(violation: &Violation, mut report: Report, details: RunDetails<'_>) -> StoredFailure {
        let Analysis { events, chain, nodes, focus, location, .. } =
            details.analysis.cloned().unwrap_or_default();
        let verdict = Verdict {
            at_us: labtrace::micros(violation.at),
            class: violation.rule.class.to_string(),
            rule: violation.rule.to_string(),
            summary: violation.summary(),
            report: report.to_string(),
            told: events,
            chain,
            elsewhere: details
                .passing_run
                .map(|passing_run| (passing_run.event, passing_run.lines().join("\n"))),
        };
        report.leads = Leads::default();
        let diagnosis = Diagnosis { nodes, is_timeout: symptom(violation) == Symptom::Timeout, location };
        StoredFailure { verdict, diagnosis, report, focus }
    }
}

/// The trace file of a run, if it was recorded. `options` are those that replay it.
pub(crate) fn trace_file(
    recorded: &SeedRun,
    test: &Test,
    options: &str,
    failure: Option<StoredFailure>,
) -> Option<TraceFile> {
    let trace = recorded.trace.as_ref()?;
    let run = Run {
        test: test.id.clone(),
        seed: recorded.seed,
        options: options.into(),
        hash: format!("{:016x}", recorded.trace_hash),
        length_us: recorded.virtual_time.as_micros() as u64,
        counts_lines: false,
    };
    let Some(StoredFailure { verdict, diagnosis, report, focus }) = failure else {
        return Some(TraceFile::new(run, trace, None));
    };
    let mut file = TraceFile::with_focus(run, trace, Some(verdict), focus);
    file.diagnosis = Some(diagnosis);
    file.report = Some(report);
    Some(file)
}

/// Builds the report for `violation`, which occurred in the run with `seed`.
pub(crate) fn report(
    test: &Test,
    seed: u64,
    violation: &Violation,
    details: RunDetails<'_>,
    replay_suffix: &str,
) -> Report {
    let mut report = findings(test, seed, violation, details);
    let run = format!("{} --seed {seed}{replay_suffix}", test.id);
    if violation.rule.class != Class::NotStarted {
        report.add(SectionKind::Replay, format!("cargo lab replay {run}"));
    }
    if !matches!(violation.rule.class, Class::NotStarted | Class::KitFault) {
        report.add(SectionKind::Debug, format!("cargo lab play {run}"));
    }
    report
}

fn leads(test: &Test, violation: &Violation, details: RunDetails<'_>) -> Leads {
    let part = violation.details.line.as_deref().map(part_of);
    let is_holders_fault = matches!(&violation.details.witness, Some(Witness::Lock { parties, .. })
        if matches!(parties[..], [LockParty::Renewer(_)]));
    let facts =
        Facts { part, is_self_deadlock: details.is_self_deadlock, is_holders_fault, seen: &violation.seen };
    Leads {
        causes: violation.rule.usual_causes(test.stage(), facts).into_iter().map(String::from).collect(),
        is_in_setup: details.is_in_setup,
        is_in_races: details.is_in_races,
        // A timeout has no wrong value to start from.
        has_wrong_value: details.has_variables && symptom(violation) != Symptom::Timeout,
        is_brief: false,
    }
}

/// A report without the commands that replay the run.
pub(crate) fn findings(test: &Test, seed: u64, violation: &Violation, details: RunDetails<'_>) -> Report {
    let class = violation.rule.class;
    let is_judged = !matches!(class, Class::NotStarted | Class::NotJudged | Class::KitFault);
    let anomalies = details.analysis.filter(|_| is_judged).map_or(&[][..], |analysis| &analysis.anomalies);
    let (seen, context) = split_context(violation);
    let mut observed = observed(seen, violation.details.is_laid_out, anomalies);
    if class == Class::KitFault {
        observed.push(sentence(if test.is_own { INVALID_CALL } else { kit_panics::NOT_YOUR_BUG }));
    }
    observed.extend((is_judged && details.is_in_races).then(|| sentence(race_phase(test))));
    let mut report = Report {
        heading: Some(Heading { test: test.id.clone(), seed, at: violation.at, class: class.to_string() }),
        rule: violation.rule.id().map(String::from),
        harm: violation.rule.harm(),
        sections: vec![Section::new(SectionKind::Observed, "", observed)],
        leads: leads(test, violation, details),
    };
    if !context.is_empty() {
        report.sections.push(Section::new(SectionKind::Context, "", context.lines().map(sentence).collect()));
    }
    if matches!(class, Class::NotStarted | Class::KitFault) {
        return report;
    }
    report.add(SectionKind::Checked, violation.rule.to_string());
    report.add(SectionKind::Expected, &violation.expected);
    for warning in &details.warnings[details.warnings.len().saturating_sub(WARNINGS_MAX)..] {
        report.add(SectionKind::Warning, format!("at {}s, {}", seconds(warning.at), warning.summary()));
    }
    report.sections.extend(details.analysis.iter().flat_map(|analysis| analysis.sections.clone()));
    report.sections.extend(details.passing_run.map(PassingRun::section));
    report.sections.extend(faults(details.faults, details.is_scripted));
    if violation.details.is_laid_out {
        let proof = std::mem::replace(&mut report.sections[0].rows, vec![sentence(&violation.summary())]);
        report.sections.push(Section::new(SectionKind::Proof, "from the clients' history", proof));
    }
    let is_blocked = details.analysis.is_some_and(|analysis| analysis.is_blocked);
    report.sections.sort_by_key(|section| match section.kind {
        SectionKind::Threads if is_blocked => (SectionKind::Expected, true),
        kind => (kind, false),
    });
    report.add_legends();
    report
}

/// What happened, and the context that follows a blank line in the text of a timeout or a `todo!`.
fn split_context(violation: &Violation) -> (&str, &str) {
    match violation.seen.split_once("\n\n") {
        Some(parts) if symptom(violation) == Symptom::Timeout => parts,
        Some(parts) if violation.rule.class == Class::NotStarted => parts,
        _ => (&violation.seen, ""),
    }
}

fn race_phase(test: &Test) -> &'static str {
    match test.is_checkpoint {
        true => "The task's own rule has passed on this seed. This is the test's race phase.",
        false => "This is the test's race phase, which stalls one thread at a time.",
    }
}

/// The observed behaviour, with the anomalies before any indented list, such as a list of blocked threads.
///
/// `Violation::seen` is released as text, so only indentation marks such a list.
fn observed(seen: &str, is_laid_out: bool, anomalies: &[String]) -> Vec<Row> {
    let mut lines: Vec<&str> = seen.lines().collect();
    let listed = lines.iter().rev().take_while(|line| line.starts_with(' ') && !is_laid_out).count();
    let omitted = format!("  and {} more", listed.saturating_sub(LISTED_MAX));
    if listed > LISTED_MAX {
        lines.splice(lines.len() + LISTED_MAX - listed.., [omitted.as_str()]);
    }
    let index = match lines.iter().position(|line| line.starts_with(' ')).filter(|_| !is_laid_out) {
        Some(list) if list > 1 && lines[list - 1].ends_with(':') => list - 1,
        _ => lines.len(),
    };
    lines.splice(index..index, anomalies.iter().map(String::as_str));
    lines
        .into_iter()
        .map(|line| if is_laid_out { Row::Preformatted(line.into()) } else { sentence(line) })
        .collect()
}

fn sentence(line: &str) -> Row {
    let text = line.trim_start();
    Row::Sentence { indent: line.len() - text.len(), text: text.into() }
}

/// The faults of a storm, or the steps of a model-based test.
fn faults(faults: &[(usize, String)], is_scripted: bool) -> Option<Section> {
    let (kind, title, limit) = match is_scripted {
        true => (SectionKind::Steps, "taken by the test", STEPS_MAX),
        false => (SectionKind::Faults, "injected by the storm", FEW_FAULTS),
    };
    // A step that had nothing to do has no description.
    let faults: Vec<_> = faults.iter().filter(|(_, fault)| !fault.is_empty()).collect();
    let omitted = faults.len().saturating_sub(limit);
    let title =
        if omitted > 0 { format!("{title}; the last {limit} of {}", faults.len()) } else { title.into() };
    let rows: Vec<Row> = faults[omitted..]
        .iter()
        .map(|(number, text)| Row::Step { number: *number, text: text.clone() })
        .collect();
    (!rows.is_empty()).then(|| Section::new(kind, title, rows))
}

#[cfg(test)]
mod tests {
    use labgrading::Catalog;
    use labtrace::report::SectionKind::*;

    use super::*;
    use crate::rule;

    /// The sections after `expected`, in the report for a run with this many faults.
    fn kinds(faults: usize) -> Vec<SectionKind> {
        let violation = Violation::new(rule::LEADER_ELECTED, "a leader", "none");
        let sections = [Setup, Events, Servers].map(|kind| Section::new(kind, "", Vec::new())).into();
        let analysis = Analysis { sections, ..Analysis::default() };
        let faults: Vec<_> = (1..=faults).map(|number| (number, "a fault".to_owned())).collect();
        let details = RunDetails { analysis: Some(&analysis), faults: &faults, ..RunDetails::default() };
        let report = findings(&Catalog::load().unwrap().tests[0], 1, &violation, details);
        assert_eq!(report.rule.as_deref(), Some("LEADER_ELECTED"));
        report.sections.iter().map(|section| section.kind).filter(|&kind| kind > Expected).collect()
    }

    #[test]
    fn the_order_does_not_depend_on_the_number_of_faults() {
        assert_eq!(kinds(0), [Setup, Events, Servers]);
        assert_eq!(kinds(FEW_FAULTS), [Setup, Faults, Events, Servers]);
        assert_eq!(kinds(FEW_FAULTS + 1), [Setup, Faults, Events, Servers]);
    }

    #[test]
    fn every_list_has_a_limit() {
        let steps: Vec<_> = (1..=1_193).map(|number| (number, "a step".to_owned())).collect();
        let section = faults(&steps, true).unwrap();
        assert_eq!(
            (&*section.title, section.rows.len()),
            ("taken by the test; the last 16 of 1193", STEPS_MAX)
        );
        let violation =
            Violation::new(rule::LEADER_ELECTED, "", format!("deadlock{}", "\n  a thread".repeat(20)));
        let rows = observed(&violation.seen, false, &[]);
        assert_eq!((rows.len(), rows.last()), (LISTED_MAX + 2, Some(&sentence("  and 12 more"))));
    }

    #[test]
    fn anomalies_precede_a_list_of_threads() {
        let violation = Violation::new(rule::LEADER_ELECTED, "", "It hangs.\nThreads:\n  one");
        assert_eq!(
            observed(&violation.seen, false, &["Odd.".into()]),
            ["It hangs.", "Odd.", "Threads:", "  one"].map(sentence)
        );
    }
}
