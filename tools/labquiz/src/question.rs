//! A question: the learner sees the faults of a failing run, and chooses the rule that it breaks.

use lab::Error;
use lab::run::scenario::Runner;
use lab::terminal::progress::Progress;
use lab::terminal::{put, rendered, width};
use labgrading::scenario::KnownRun;
use labplay::{ChangedCode, QuizPage};
use labquiz::shuffled;
use serde_json::json;

use crate::builds::Builds;
use crate::finder::Found;
use crate::screens::{self, Next};

/// The number of rules to choose from.
const CHOICES: usize = 4;

pub(crate) fn ask(
    number: usize,
    found: &Found<'_>,
    builds: &Builds<'_>,
    page: &mut QuizPage,
    seed: u64,
) -> Result<Next, Error> {
    let rules = choices(&found.known, seed.wrapping_add(number as u64));
    put(screens::question(number, found, &rules));
    let chosen = loop {
        let Some(line) = screens::prompt("1 to 4: answer   s: skip   q: quit ") else {
            return Ok(Next::Quit);
        };
        match (line.to_lowercase().as_str(), line.parse::<usize>()) {
            ("q", _) => return Ok(Next::Quit),
            ("s", _) => return Ok(Next::Another),
            (_, Ok(choice @ 1..=CHOICES)) => break rules[choice - 1],
            _ => put("Type the number of a rule; a guess is enough.\n"),
        }
    };
    put(screens::answer(found, chosen == found.known.rule));
    loop {
        let line = screens::prompt("Enter: next   r: report   d: debug this run   q: quit ");
        match line.map(|line| line.to_lowercase()).as_deref() {
            None | Some("q") => return Ok(Next::Quit),
            Some("" | "s") => return Ok(Next::Another),
            Some("r") => report(found, builds)?,
            Some("d") => debug(number, found, builds, page)?,
            Some(_) => {}
        }
    }
}

fn choices(known: &KnownRun, seed: u64) -> Vec<&str> {
    let mut rules = shuffled(known.other_rules.iter().map(String::as_str).collect(), seed);
    rules.truncate(CHOICES - 1);
    rules.push(&known.rule);
    // With the same seed, the place of the answer would depend on which rules were drawn.
    shuffled(rules, !seed)
}

/// Builds the change alone. That takes longer than finding a question, so it waits until the learner wants to see code.
fn build(found: &Found<'_>, builds: &Builds<'_>) -> Result<Option<Runner>, Error> {
    let progress = Progress::exclusive("building the changed code");
    let runner = builds.changed(found.stage, &found.plain)?;
    drop(progress);
    if runner.is_none() {
        put(screens::paragraph("By itself, this change does not compile, so its run cannot be shown."));
    }
    Ok(runner)
}

fn report(found: &Found<'_>, builds: &Builds<'_>) -> Result<(), Error> {
    let Some(runner) = build(found, builds)? else { return Ok(()) };
    match runner.result("the changed code", &found.known.scenario)?.report(builds.root()) {
        Some(report) => put(format_args!("\n{}\n", rendered(&report, width()).trim_end())),
        None => put(screens::paragraph(
            "Built by itself, the changed code passes this run, so there is no report.",
        )),
    }
    Ok(())
}

fn debug(number: usize, found: &Found<'_>, builds: &Builds<'_>, page: &mut QuizPage) -> Result<(), Error> {
    let Some(runner) = build(found, builds)? else { return Ok(()) };
    let url = page.show(ChangedCode {
        name: format!("question-{number}.scenario"),
        scenario: found.known.scenario.clone(),
        runner,
        root: builds.root(),
        about: json!({ "number": number, "change": found.excerpt }),
        judge: None,
    })?;
    put(format_args!("The run is at {url}\n"));
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_answer_is_one_of_four_different_rules_and_can_be_in_any_place() {
        let known = KnownRun {
            scenario: String::new(),
            start: None,
            rule: "broken".into(),
            harm: String::new(),
            other_rules: ["a", "b", "c", "d", "e"].map(String::from).into(),
        };
        let mut places = BTreeSet::new();
        for seed in 0..40 {
            let rules = choices(&known, seed);
            assert_eq!(rules.iter().collect::<BTreeSet<_>>().len(), CHOICES);
            places.insert(rules.iter().position(|rule| *rule == "broken").unwrap());
        }
        assert_eq!(places.len(), CHOICES);
    }
}
