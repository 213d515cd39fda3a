//! The program behind `cargo lab quiz`: asks a learner questions about their own code.

mod debugger;
mod screens;

use std::hash::BuildHasher;
use std::process::ExitCode;

use clap::Parser;
use lab::commands::{self, QuizArguments};
use lab::exit::{FAILED, PASSED};
use lab::kit::{Code, Kit, busy};
use lab::terminal::progress::Progress;
use lab::terminal::{interrupt, put, read_line, say, width};
use lab::{Error, students};
use labquiz::{Question, Quiz, Solution};
use labworktree::{Overlay, WorkTree};

use self::debugger::Debugger;

/// Runs `cargo lab quiz`, which documents the options.
#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    quiz: QuizArguments,
}

fn main() -> ExitCode {
    commands::exit_code(run(&Arguments::parse().quiz))
}

fn run(arguments: &QuizArguments) -> Result<u8, Error> {
    commands::watch_for_interrupts()?;
    let (catalog, kit) = (students::catalog()?, Kit::find()?);
    let _busy = busy::announce(&kit);
    let stages = labquiz::stages(catalog, arguments.stage.as_deref())?;
    // Four digits are easy to note down.
    #[expect(clippy::disallowed_types, reason = "this never runs in a simulation")]
    let seed = arguments.seed.unwrap_or_else(|| std::hash::RandomState::new().hash_one(()) % 10_000);
    put(screens::introduction(seed, width()));

    let progress = Progress::new("copying your code");
    let tree = WorkTree::of_sources(&kit)?;
    drop(progress);
    let (files, tests) = (Overlay::default(), catalog.tests.iter().collect());
    let solution = Solution { catalog, tree: &tree, kit: tree.kit(), code: Code::STUDENT, files, tests };
    let mut quiz = Quiz::new(&solution, &stages, seed)?;
    for number in 1.. {
        let progress = Progress::exclusive("looking for a question");
        let question = quiz.next(&|text| progress.say(text)).map_err(|error| match error {
            Error::Interrupted(_) => Error::Interrupted("interrupted; your files are unchanged".into()),
            other => other,
        })?;
        drop(progress);
        match question {
            Some(question) if ask(number, &question, &kit, &tree)? => {}
            Some(_) => break,
            None if number == 1 => {
                say(screens::no_question(&quiz.reasons(), arguments.stage.as_deref(), width()));
                return Ok(FAILED);
            }
            None => {
                put(screens::exhausted(&quiz.reasons(), width()));
                break;
            }
        }
    }
    Ok(PASSED)
}

/// Asks a question, and shows its answer once the learner has made a prediction. Returns false to quit.
fn ask(number: usize, question: &Question, kit: &Kit, tree: &WorkTree) -> Result<bool, Error> {
    put(screens::question(number, question, width()));
    loop {
        match prompt("Your prediction (s skips, q quits): ").as_deref() {
            None | Some("q") => return Ok(false),
            Some("s") => return Ok(true),
            Some("") => put("Write a few words first; a guess is enough.\n"),
            Some(_) => break,
        }
    }
    put(screens::answer(question, width()));
    let mut debugger = None;
    loop {
        match prompt("Enter: next question   d: debug this run   q: quit ").as_deref() {
            None | Some("q") => return Ok(false),
            Some("d") => drop(debugger.replace(Debugger::open(kit, tree, question)?)),
            Some("") => return Ok(true),
            Some(_) => {}
        }
    }
}

/// Reads a line in lowercase; `None` at the end of the input, and after Ctrl-C.
fn prompt(text: &str) -> Option<String> {
    put(text);
    let line = read_line().filter(|_| !interrupt::requested());
    // Only a terminal echoes the newline.
    if line.is_none() || !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        put("\n");
    }
    line.map(|line| line.to_lowercase())
}
