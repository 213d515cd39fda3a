//! The texts of `cargo lab quiz`, and its prompt.

use std::io::IsTerminal;

use lab::kit::puzzles::Solved;
use lab::run::scenario::RunResult;
use lab::terminal::{BAD, GOOD, STRONG, interrupt, painted, put, read_line, rendered, width};
use labgrading::Stage;
use labgrading::scenario::Settings;
use labquiz::{Excerpt, LineKind};
use labtrace::report::{indentation, wrap};

use crate::attempt::Attempt;
use crate::finder::Found;

/// The width of prose, even on a wider terminal.
const PROSE_WIDTH: usize = 80;

/// What the learner wants after a puzzle or a question.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    Another,
    Quit,
}

/// Reads a line; `None` at the end of the input, and after Ctrl-C.
pub(crate) fn prompt(text: &str) -> Option<String> {
    put(text);
    let line = read_line();
    let line = if interrupt::requested() { None } else { line };
    // Only a terminal echoes the newline.
    if line.is_none() || !std::io::stdin().is_terminal() {
        put("\n");
    }
    line
}

/// Wraps text after a label, and aligns its continuation lines.
fn labelled(label: &str, text: &str, width: usize) -> String {
    let lines = wrap(text, width.saturating_sub(label.len()).max(20));
    format!("{label}{}", lines.join(&format!("\n{}", " ".repeat(label.len()))))
}

fn item(label: &str, text: &str) -> String {
    labelled(label, text, width().min(PROSE_WIDTH)) + "\n"
}

pub(crate) fn paragraph(text: &str) -> String {
    item("", text)
}

fn list<'a>(items: impl IntoIterator<Item = &'a String>) -> String {
    items.into_iter().map(|text| item("- ", text)).collect()
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

pub(crate) fn introduction(seed: u64) -> String {
    paragraph(&format!(
        "Each puzzle or question makes one small change to a copy of your code. Your files stay as they are, and nothing \
         is graded. To get the changes in the same order again, add `--seed {seed}`."
    ))
}

fn change(kind: &str, number: usize, found: &Found<'_>) -> String {
    let Excerpt { file, function, diff } = &found.excerpt;
    let title = format!("{kind} {number} ({}): {function}, in {file}", found.stage.id.to_uppercase());
    let mut text = format!("\n{}\n\n", painted(STRONG, title));
    for line in diff {
        let margin = line.margin() + &" ".repeat(indentation(&line.text).min(width() / 2));
        let rows = labelled(&margin, line.text.trim_start(), width());
        text += &match line.kind {
            LineKind::Kept => rows.trim_end().into(),
            LineKind::Removed => painted(BAD, rows),
            LineKind::Added => painted(GOOD, rows),
        };
        text.push('\n');
    }
    text + "\n"
}

pub(crate) fn puzzle(number: usize, found: &Found<'_>, url: &str) -> String {
    let task = "The changed code has passed a run without faults. Make it break a rule: cut a link, fire a timer, or hold \
                a message, for example. Its cluster is at";
    format!("{}{}  {url}\n", change("Puzzle", number, found), paragraph(task))
}

/// The kinds of action in a run, each once.
pub(crate) fn verbs(run: &RunResult) -> Vec<&str> {
    let mut verbs = Vec::new();
    for action in run.fired() {
        if !verbs.contains(&action.verb.as_str()) {
            verbs.push(&action.verb);
        }
    }
    verbs
}

/// A run's actions, as lines of a scenario.
fn actions(run: &RunResult) -> String {
    run.fired().iter().map(|action| format!("  {}\n", action.text)).collect()
}

pub(crate) fn hints(Found { known, result, .. }: &Found<'_>) -> [String; 3] {
    let size = count(result.fired().len(), "action");
    [
        paragraph(&format!("Hint 1 of 3. The known run breaks this rule: {}.", known.rule)),
        paragraph(&format!("Hint 2 of 3. It has {size}, of these kinds: {}.", verbs(result).join(", "))),
        format!("Hint 3 of 3. This is the known run:\n{}", actions(result)),
    ]
}

pub(crate) fn how_to_hand_in(start: &str) -> String {
    let lines: String = start.lines().map(|line| format!("  {line}\n")).collect();
    let next = "Add actions, such as `at 1s isolate leader`, and type the file's name here. All actions are in \
                handouts/src/scenarios.md.";
    format!("Begin a file with these lines:\n{lines}{}", paragraph(next))
}

pub(crate) fn attempt(attempt: &Attempt, stage: &str, known_actions: usize) -> String {
    match attempt {
        Attempt::OtherStage => {
            paragraph(&format!("Not solved: the scenario needs the line `stage {stage}`."))
        }
        Attempt::LastingCuts => {
            paragraph("Not solved: correct code can fail `finish with cuts`. Use `finish`.")
        }
        Attempt::Unbroken { has_finished: true } => paragraph("Not solved: no rule is broken."),
        Attempt::Unbroken { has_finished: false } => {
            paragraph("Not solved: no rule is broken. Progress is checked only by `finish`.")
        }
        Attempt::NoAction => paragraph("Not solved: the run needs an action of yours besides `finish`."),
        Attempt::KnownRun => paragraph("This is the known run. To solve the puzzle, make a run of your own."),
        Attempt::OwnBug { file, report } => format!(
            "\n{}\n\n{}  cargo lab play {file}\n",
            rendered(report, width()).trim_end(),
            paragraph(
                "Not solved: your own code, without the change, breaks a rule in this scenario too. Its report is \
                 above, and the scenario is saved. To debug your code:"
            )
        ),
        Attempt::Solved { rule, actions, rules } => format!(
            "{}\n{}{}{}",
            painted(GOOD, "Solved: the changed code fails your scenario, and your own code passes it."),
            item("  broken    ", rule),
            item("  actions   ", &format!("{actions} in your run, and {known_actions} in the known run")),
            item(
                "  so far    ",
                &format!("you have broken {} in {}", count(*rules, "rule"), stage.to_uppercase())
            ),
        ),
    }
}

pub(crate) fn question(number: usize, found: &Found<'_>, rules: &[&str]) -> String {
    let mut text = change("Question", number, found);
    let (settings, _) = Settings::read(&found.known.scenario).expect("the known run has been run");
    let snapshots =
        if settings.snapshots > 0 || settings.limit.is_some() { ", with frequent snapshots" } else { "" };
    text += &paragraph(&format!(
        "Your own code passes this run, but the changed code fails it. It has {} servers{snapshots}, and a message takes {:?}.",
        settings.servers, settings.latency
    ));
    text += &actions(&found.result);
    text += "\nWhich rule does it break?\n";
    for (choice, rule) in (1..).zip(rules) {
        text += &item(&format!("  {choice}  "), rule);
    }
    text
}

/// A run ends at its first violation, so the answer never says that another rule holds.
pub(crate) fn answer(found: &Found<'_>, is_right: bool) -> String {
    let mut text = match is_right {
        true => format!("\n{}\n", painted(GOOD, "Right.")),
        false => format!(
            "\n{}",
            paragraph("The run broke another rule, and ended there. The change may break yours too.")
        ),
    };
    text += &item("  broken    ", &found.known.rule);
    if let Some(failure) = &found.result.failure {
        text += &item("  observed  ", &failure.summary);
    }
    text + &item("  harm      ", &found.known.harm)
}

pub(crate) fn broken_rules(solved: &Solved, stages: &[&Stage]) -> String {
    let mut text = String::new();
    for stage in stages {
        if let Some(rules) = solved.broken_rules.get(&stage.id) {
            text += &format!("\nRules that you have broken in {}:\n{}", stage.id.to_uppercase(), list(rules));
        }
    }
    text
}

pub(crate) fn no_question(reasons: &[String], stage: Option<&str>) -> String {
    let stage = stage.map(|stage| format!(" {stage}")).unwrap_or_default();
    format!(
        "\nThere is no puzzle or question yet:\n{}`cargo lab test{stage}` shows what is left to do.",
        list(reasons)
    )
}

pub(crate) fn exhausted(reasons: &[String]) -> String {
    format!("\nThere are no more puzzles or questions:\n{}", list(reasons))
}
