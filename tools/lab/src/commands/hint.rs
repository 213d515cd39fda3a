//! `cargo lab hint`: explains the last failure, and reveals one more hint each time it is run.

use std::collections::BTreeMap;

use labgrading::{Catalog, Class, Evidence, HintLevels, Hints, Test};
use labtrace::report::wrap;

use crate::error::Error;
use crate::kit::hints::hints;
use crate::kit::prerequisites::includes;
use crate::kit::{Code, Kit, answers, chapters};
use crate::run::compile_error;
use crate::run::next_step::{
    Position, Work, choose, failure, is_general, responsible_task, starts_task, task_of, teaches,
};
use crate::run::notes::{read_note, write_note};
use crate::run::saved_grades::SavedFailure;
use crate::run::status::Statuses;
use crate::students::up_to_lab;
use crate::terminal::{self, fitted, put};

/// The file that records how many hints have been shown.
const SHOWN: &str = "hints.json";

/// A longer list of causes is mostly wrong. The chapter's table tells them apart by the report's wording.
const CAUSES_MAX: usize = 3;

const OWN_RULE_PASSED: &str = "The task's own rule has passed. The test failed later, in its race phase.\n";

/// What the student wants hints about.
#[derive(Clone, Copy)]
pub(super) enum Request<'a> {
    /// Whatever keeps this test from passing.
    Obstacle(&'a Test),
    /// The rules that this test teaches, however it has failed.
    Test(&'a Test),
    /// The task of this test.
    Task(&'a Test),
}

/// How the student asks for more hints.
#[derive(Clone, Copy)]
pub(super) enum Interface {
    Command,
    Watch,
}

/// A set of hints.
struct Topic {
    /// Its name in the heading.
    subject: String,
    levels: HintLevels,
    is_task: bool,
}

/// Shows the hints already revealed for the test, task or stage `name` (or for the next step), plus one more.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, name: Option<&str>) -> Result<(), Error> {
    let work = Work::read(catalog, kit, &[Code::STUDENT])?;
    let request = request(catalog, &work, name)?;
    let is_in_the_way = |lab: &str| match request {
        Some(Request::Obstacle(test)) => up_to_lab(test.lab()).iter().any(|needed| needed.id == lab),
        request => request.is_none(),
    };
    if let Some(build) = compile_error::current(kit)?.filter(|build| is_in_the_way(&build.lab)) {
        put(fitted(&build.error.hint(), terminal::width()));
        return Ok(());
    }
    put(fitted(&preface(&work, request, name.is_some()), terminal::width()));
    if let Some(request) = request {
        put(next(catalog, kit, &work.latest, request, Interface::Command)?);
    }
    Ok(())
}

/// What is in doubt about the results. Without a request, that is all there is to say.
pub(super) fn preface(work: &Work<'_>, request: Option<Request<'_>>, is_named: bool) -> String {
    let reminder = work.reminder("");
    let Some(request) = request else {
        let known = work.failing() + &reminder;
        let outdated = work.outdated("");
        if !matches!(work.position(), Position::Finished) {
            return known + &work.ungraded("") + "Or name a task: cargo lab hint 2b::task_3\n";
        }
        if known.is_empty() && outdated.is_empty() {
            return "No test is known to fail on your current code, so there are no more hints.\n".into();
        }
        return known + &outdated;
    };
    if let Request::Obstacle(test) | Request::Test(test) = request
        && !work.is_graded(test)
        && (failure(&work.latest, test).is_some()
            || (!is_named && work.place().is_some_and(|place| place.is_outdated)))
    {
        return reminder + &work.outdated("") + "The result below is not from your current code.\n";
    }
    reminder
}

/// What the command is asked about. `None` if it has no `name`, and no test is known to be next.
pub(super) fn request<'a>(
    catalog: &'a Catalog,
    work: &Work<'a>,
    name: Option<&str>,
) -> Result<Option<Request<'a>>, Error> {
    Ok(match name {
        Some(name) => {
            Some(find(catalog, &work.latest, &name.to_lowercase()).ok_or_else(|| catalog.unknown(name))?)
        }
        None => work.place().map(|place| Request::Obstacle(place.test)),
    })
}

/// Reveals one more hint, and returns all so far.
pub(super) fn next(
    catalog: &Catalog,
    kit: &Kit,
    last: &Statuses,
    request: Request<'_>,
    interface: Interface,
) -> Result<String, Error> {
    let (Request::Obstacle(test) | Request::Test(test) | Request::Task(test)) = request;
    let (id, width) = (&test.id, terminal::width());
    let failure = failure(last, test).filter(|_| !matches!(request, Request::Task(_)));
    let mut text =
        failure.map(|failure| diagnosis(catalog, kit, test, failure, interface)).unwrap_or_default();
    let (topic, remark) = select(catalog, hints()?, last, request);
    text = fitted(&(text + &remark), width);
    let mut is_exhausted = failure.is_some();
    if let Some(Topic { subject, levels, is_task }) = &topic {
        let mut shown: BTreeMap<String, usize> = read_note(kit, SHOWN)?;
        // The general hints start over for a panic or a blocked thread at another line.
        let key =
            match failure.filter(|failure| is_general(failure) && matches!(request, Request::Obstacle(_))) {
                Some(failure) => format!("{subject}: {}", failure.cause),
                None => subject.clone(),
            };
        let count = shown.get(&key).map_or(1, |count| count + 1).min(levels.len());
        let how = match (interface, request) {
            (Interface::Command, _) => "Run again",
            (Interface::Watch, Request::Task(_)) => "Press t",
            (Interface::Watch, _) => "Press h",
        };
        text += &describe(subject, &levels[..count], levels.len(), width, how);
        is_exhausted = count == levels.len();
        shown.insert(key, count);
        write_note(kit, SHOWN, &shown)?;
        if *is_task {
            return Ok(if is_exhausted {
                text + &offer_answer(kit, test.stage(), test.owning_task)
            } else {
                text
            });
        }
    }
    let mut rest = match (topic, failure) {
        (Some(_), _) => String::new(),
        (None, Some(_)) => {
            format!("Start with the report, and step through the run:\n  cargo lab play {id}\n")
        }
        (None, None)
            if matches!((request, interface), (Request::Task(_), Interface::Watch))
                && !test.is_checkpoint
                && last.is_open(id) =>
        {
            format!("{id} belongs to no single task. For hints on its failure, press h.\n")
        }
        (None, None) if test.is_checkpoint => format!("{id} has no hints.\n"),
        (None, None) => format!("{id} needs the whole stage, and has no hints of its own.\n"),
    };
    let of_its_task = task_of(catalog, last, test);
    if let (Some(task), Some(Topic { subject, .. })) =
        (of_its_task.owning_task, of_task(hints()?, of_its_task))
    {
        rest += &match interface {
            Interface::Command => {
                format!("\nFor an outline of {subject}:\n  cargo lab hint {}::task_{task}\n", test.stage())
            }
            Interface::Watch => {
                format!("\nPress t for the hints on {subject}, which include an outline of its code.\n")
            }
        };
    }
    if is_exhausted {
        rest += &offer_answer(kit, test.stage(), responsible_task(catalog, last, test));
    }
    Ok(text + &fitted(&rest, width))
}

/// Says how to see the answer to a task, or else to its stage. Empty unless the kit has it.
fn offer_answer(kit: &Kit, stage: &str, task: Option<u32>) -> String {
    match task {
        _ if !answers::cover(kit, stage) => String::new(),
        Some(task) => {
            format!("\nStill stuck? See the answer to task {task}: cargo lab answer {stage} {task}\n")
        }
        None => {
            format!("\nStill stuck? Compare your code with the model solution: cargo lab answer {stage}\n")
        }
    }
}

/// Interprets the name of a test, a stage, or a task such as `2b::task_4`.
fn find<'a>(catalog: &'a Catalog, last: &Statuses, name: &str) -> Option<Request<'a>> {
    let of_stage = || catalog.tests.iter().filter(|test| test.stage() == name);
    let is_of_task =
        |test: &&Test| test.owning_task.is_some_and(|task| name == format!("{}::task_{task}", test.stage()));
    (catalog.test(name).map(Request::Test))
        .or_else(|| catalog.tests.iter().find(is_of_task).map(Request::Task))
        .or_else(|| choose(catalog, last, of_stage()).map(Request::Obstacle))
        .or_else(|| {
            of_stage()
                .filter(|test| last.is_open(&test.id))
                .min_by_key(|test| test.task_order())
                .map(Request::Obstacle)
        })
        .or_else(|| of_stage().next().map(Request::Test))
}

/// The failure, the usual causes that its run does not rule out (or else a link to all of them), and how to trace a
/// wrong value.
fn diagnosis(
    catalog: &Catalog,
    kit: &Kit,
    test: &Test,
    failure: &SavedFailure,
    interface: Interface,
) -> String {
    let causes = list_causes(&failure.leads.causes).unwrap_or_else(|| {
        let table = catalog.stage(test.stage()).and_then(|stage| chapters::causes_link(kit, stage));
        table.map(|link| format!("For the usual causes, see {link}\n")).unwrap_or_default()
    });
    let debugger = match interface {
        _ if !failure.leads.has_wrong_value => String::new(),
        Interface::Watch => "Press d, and click a wrong value to see the line that wrote it.\n".into(),
        Interface::Command => {
            format!("In `cargo lab play {}`, click a wrong value to see the line that wrote it.\n", test.id)
        }
    };
    format!("{} failed: {}\n{causes}{debugger}", test.id, failure.summary)
}

/// `None` if there are no causes, or too many to list.
fn list_causes(causes: &[String]) -> Option<String> {
    match causes.len() {
        1 => Some(format!("A possible cause: {}.\n", causes[0])),
        2..=CAUSES_MAX => Some(format!("Possible causes:\n  - {}\n", causes.join("\n  - "))),
        _ => None,
    }
}

/// The hints that answer a request, and a remark on how they relate to the failure.
fn select(
    catalog: &Catalog,
    hints: &Hints,
    last: &Statuses,
    request: Request<'_>,
) -> (Option<Topic>, String) {
    let (test, is_named) = match request {
        Request::Task(test) => return (of_task(hints, test), String::new()),
        Request::Test(test) => (test, true),
        Request::Obstacle(test) => (test, false),
    };
    let own = || of_checkpoint(hints, test, test);
    let Some(failure) = failure(last, test) else {
        let task = of_task(hints, test).filter(|_| !last.has_passed(&test.id));
        return (task.or_else(own), String::new());
    };
    if let Some(levels) = hints.of_races().filter(|_| failure.leads.is_in_races && !is_general(failure)) {
        let remark = if test.is_checkpoint { OWN_RULE_PASSED } else { "" };
        return (
            Some(Topic { subject: "a race".into(), levels: levels.clone(), is_task: false }),
            remark.into(),
        );
    }
    // A checkpoint often times out because its own rule was broken, although the report cites another.
    let is_timeout = failure.evidence == Some(Evidence::Silence) && !is_general(failure);
    if teaches(test, failure) || (is_named && is_timeout && test.is_checkpoint) {
        return (own(), String::new());
    }
    // Only a course gives hints to a test that is no checkpoint, and they are about its own rule or assertion.
    let is_own_rule = match &failure.rule {
        Some(rule) => rule == "TEST_ASSERTION",
        None => !failure.is_line() && failure.class != Class::Stuck,
    };
    if let Some(own) = own().filter(|_| !test.is_checkpoint && is_own_rule) {
        return (Some(own), String::new());
    }
    if let Some(own) = own().filter(|_| is_named) {
        return (Some(own), "These hints are about this test's own rule, not about that failure.\n".into());
    }
    let Some(rule) = &failure.rule else { return (own(), String::new()) };
    if let Some((name, levels)) = hints.general(rule) {
        let subject = format!("a {}", name.replace('_', " "));
        return (Some(Topic { subject, levels: levels.clone(), is_task: false }), String::new());
    }
    if let Some(task) = of_task(hints, test).filter(|_| starts_task(catalog, last, test, failure)) {
        return (Some(task), String::new());
    }
    let teacher = teacher(catalog, hints, last, test, rule);
    // If the rule fails in its own checkpoint too, this one never got to its case.
    let is_in_setup =
        failure.leads.is_in_setup || teacher.is_some_and(|teacher| violates(last, teacher, rule));
    if let Some(own) = own().filter(|_| test.is_checkpoint && !is_in_setup) {
        return (Some(own), String::new());
    }
    let Some(teacher) = teacher else { return (None, String::new()) };
    let remark = match last.has_passed(&teacher.id) {
        true => format!(
            "{} teaches this rule. It passes, so look for a case that it does not cover.\n",
            teacher.id
        ),
        false => format!("{} teaches this rule.\n", teacher.id),
    };
    (of_checkpoint(hints, teacher, test), remark)
}

/// The checkpoint that teaches a rule which `failed` has violated, in its stage or a prerequisite. Prefers one that has
/// violated the rule too, and then the nearest stage.
fn teacher<'a>(
    catalog: &'a Catalog,
    hints: &Hints,
    last: &Statuses,
    failed: &Test,
    rule: &str,
) -> Option<&'a Test> {
    // Every lab runs on Raft, but a test of lab 3 runs none of lab 4's services.
    let runs_same_code =
        |lab: &str| lab == failed.lab() || catalog.lab(lab).is_some_and(|lab| lab.builds_on.is_none());
    let stages = catalog
        .stages
        .iter()
        .rev()
        .filter(|stage| includes(failed.stage(), &stage.id) && runs_same_code(stage.lab()));
    stages
        .flat_map(|stage| catalog.tests_of(&stage.id))
        .filter(|test| hints.rules_of(test).is_some_and(|rules| rules.iter().any(|id| id == rule)))
        .min_by_key(|test| !violates(last, test, rule))
}

/// True if `test` violated this rule when it was last graded.
fn violates(last: &Statuses, test: &Test, rule: &str) -> bool {
    failure(last, test).is_some_and(|failure| failure.rule.as_deref() == Some(rule))
}

fn of_task(hints: &Hints, test: &Test) -> Option<Topic> {
    let task = test.owning_task?;
    let levels = hints.of_task(test.stage(), task)?.clone();
    Some(Topic { subject: format!("task {task} of {}", test.stage().to_uppercase()), levels, is_task: true })
}

/// The hints of a checkpoint. The last one points to the run of `failed`.
fn of_checkpoint(hints: &Hints, checkpoint: &Test, failed: &Test) -> Option<Topic> {
    let own_run = format!("`cargo lab play {}` opens your last failing run.", failed.id);
    let levels = [hints.of_test(checkpoint)?.as_slice(), &[own_run]].concat();
    Some(Topic { subject: checkpoint.id.clone(), levels, is_task: false })
}

fn describe(subject: &str, hints: &[String], count: usize, width: usize, how: &str) -> String {
    const INDENT: usize = 5;
    let mut text = format!("Hints for {subject}, {} of {count}\n", hints.len());
    for (number, hint) in (1..).zip(hints) {
        for (line, part) in wrap(hint, width.saturating_sub(INDENT)).into_iter().enumerate() {
            let start = if line == 0 { format!("  {number}") } else { String::new() };
            text.push_str(&format!("{start:INDENT$}{part}\n"));
        }
    }
    if hints.len() < count { format!("{text}{how} for the next hint.\n") } else { text }
}

#[cfg(test)]
mod tests {
    use labgrading::Evidence::{Act, Line, Silence};

    use super::*;
    use crate::students::sample_catalog;

    /// The subject of the hints for `name`, and the remark before them.
    fn selected(name: &str, failures: &[(&str, SavedFailure)]) -> (Option<String>, String) {
        selected_beside(name, failures, &[])
    }

    fn selected_beside(
        name: &str,
        failures: &[(&str, SavedFailure)],
        passing: &[&str],
    ) -> (Option<String>, String) {
        let catalog = sample_catalog();
        let mut last = Statuses::default();
        for (id, failure) in failures {
            last.set(id, Some(failure.clone()));
        }
        for id in passing {
            last.set(id, None);
        }
        let (topic, remark) = select(&catalog, hints().unwrap(), &last, find(&catalog, &last, name).unwrap());
        (topic.map(|topic| topic.subject), remark)
    }

    /// The subject of the hints for 2B, if `id` has this grade.
    fn subject(id: &str, grade: SavedFailure) -> Option<String> {
        selected("2b", &[(id, grade)]).0
    }

    #[test]
    fn hints_are_about_the_task_until_it_is_written_and_on_request() {
        for name in ["2b", "2b::start_appends"] {
            assert_eq!(selected(name, &[]).0.unwrap(), "task 1 of 2B");
        }
        let failure = SavedFailure::violating("ONLY_LEADER_STARTS", Act);
        assert_eq!(subject("2b::start_appends", failure.clone()).unwrap(), "2b::start_appends");
        assert_eq!(selected("2b::task_1", &[("2b::start_appends", failure)]).0.unwrap(), "task 1 of 2B");
        assert!(find(&sample_catalog(), &Statuses::default(), "2b::task_9").is_none());
    }

    const TIMER: &str = "2b::refused_votes_keep_timer";

    #[test]
    fn a_long_test_gets_the_hints_of_the_violated_rule() {
        let of = |id, rule, evidence| subject(id, SavedFailure::violating(rule, evidence));
        assert_eq!(of("2b::fault_storm", "ONE_VOTE", Act).unwrap(), "2a::vote_table");
        assert_eq!(of("2b::backup", "AGREEMENT", Silence), None, "no checkpoint teaches it");
        assert_eq!(of("2b::backup", "STORED_IS_KEPT", Act), None, "only a later stage teaches it");
    }

    #[test]
    fn a_courses_test_gets_its_hints_for_its_own_rule_or_assertion() {
        let catalog = sample_catalog();
        let hints = Hints::read("[2a]\nre_election = ['Wait less.']").unwrap();
        let test = catalog.test("2a::re_election").unwrap();
        let answer = |failure: SavedFailure, request| {
            let mut last = Statuses::default();
            last.set(&test.id, Some(failure));
            let (topic, remark) = select(&catalog, &hints, &last, request);
            (topic.map(|topic| topic.subject), remark)
        };
        let own = (Some(test.id.clone()), String::new());
        for request in [Request::Test(test), Request::Obstacle(test)] {
            assert_eq!(answer(SavedFailure::saying(Class::Performance, "too many"), request), own);
            assert_eq!(answer(SavedFailure::violating("TEST_ASSERTION", Line), request), own);
            assert_ne!(answer(SavedFailure::violating("ONE_VOTE", Act), request), own);
        }
    }

    #[test]
    fn a_checkpoint_gets_its_own_hints_unless_it_failed_in_its_setup() {
        let of = |rule, evidence| subject(TIMER, SavedFailure::violating(rule, evidence)).unwrap();
        let mut vote = SavedFailure::violating("UP_TO_DATE_VOTE", Act);
        assert_eq!(of("UP_TO_DATE_VOTE", Act), TIMER);
        assert_eq!(of("NO_PANIC", Line), "a panic");
        assert_eq!(of("CLUSTER_GOES_ON", Line), "a blocked thread");

        let (catalog, mut last) = (sample_catalog(), Statuses::default());
        for id in [TIMER, "2b::vote_restriction"] {
            last.set(id, Some(vote.clone()));
        }
        let (topic, _) =
            select(&catalog, hints().unwrap(), &last, Request::Obstacle(catalog.test(TIMER).unwrap()));
        assert_eq!(topic.unwrap().subject, "2b::vote_restriction", "that rule is broken on its own");
        vote.leads.is_in_setup = true;
        assert_eq!(subject(TIMER, vote).unwrap(), "2b::vote_restriction");
    }

    #[test]
    fn a_timeout_on_another_rule_gets_the_hints_of_a_task_that_has_not_been_started() {
        let timeout = ("2b::commit_travels", SavedFailure::violating("SENT_UNTIL_STORED", Silence));
        assert_eq!(subject(timeout.0, timeout.1.clone()).unwrap(), "task 5 of 2B");
        assert_eq!(selected_beside("2b", &[timeout], &["2b::resends"]).0.unwrap(), "2b::commit_travels");
    }

    #[test]
    fn a_failure_in_the_race_phase_gets_the_hints_on_races() {
        let mut race = SavedFailure::violating("MAJORITY_OF_VOTES", Act);
        race.leads.is_in_races = true;
        for name in ["2a", "2a::counts_votes"] {
            let (subject, remark) = selected(name, &[("2a::counts_votes", race.clone())]);
            assert_eq!((subject.as_deref(), &*remark), (Some("a race"), OWN_RULE_PASSED));
        }
    }

    #[test]
    fn a_failure_in_lab_4_gets_no_hints_from_lab_3() {
        let catalog = Catalog::load().unwrap();
        let failed = catalog.test("4c::controller_crashes").unwrap();
        let lab_of =
            |rule| teacher(&catalog, hints().unwrap(), &Statuses::default(), failed, rule).map(Test::lab);
        assert_eq!(
            ["SNAPSHOT_AT_LIMIT", "LEADER_REMEMBERED", "ONE_VOTE"].map(lab_of),
            [Some("4"), None, Some("2")]
        );
    }

    #[test]
    fn hints_say_if_their_checkpoint_passes() {
        let storm = ("2b::fault_storm", SavedFailure::violating("ONE_VOTE", Act));
        let (_, remark) = selected_beside("2b::fault_storm", &[storm], &["2a::vote_table"]);
        assert!(remark.starts_with("2a::vote_table teaches this rule. It passes"), "{remark}");
    }

    #[test]
    fn a_named_test_keeps_its_hints() {
        let (subject, remark) =
            selected("2b::resends", &[("2b::resends", SavedFailure::violating("NO_PANIC", Line))]);
        assert_eq!(subject.unwrap(), "2b::resends");
        assert!(remark.contains("not about that failure"));
        let timeout = [("2b::resends", SavedFailure::violating("AGREEMENT", Silence))];
        assert_eq!(selected("2b::resends", &timeout), (Some("2b::resends".into()), String::new()));
    }

    #[test]
    fn at_most_three_causes_are_listed() {
        let causes = ["a", "b", "c", "d"].map(String::from);
        assert_eq!(list_causes(&[]), None);
        assert_eq!(list_causes(&causes[..1]).unwrap(), "A possible cause: a.\n");
        assert_eq!(list_causes(&causes[..3]).unwrap(), "Possible causes:\n  - a\n  - b\n  - c\n");
        assert_eq!(list_causes(&causes), None);
    }

    #[test]
    fn a_hint_fits_the_terminal() {
        let text = describe("2b::resends", &["a leader retransmits lost entries".into()], 3, 25, "Run again");
        assert_eq!(
            text,
            "Hints for 2b::resends, 1 of 3\n  1  a leader retransmits\n     lost entries\nRun again for the next hint.\n"
        );
    }
}
