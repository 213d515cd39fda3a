//! The program behind `cargo lab quiz`: gives a learner puzzles and questions about their own code.
//!
//! ```text
//! puzzle    a change for which the learner finds a failing run
//! question  a change whose failing run is shown, with four rules to choose from
//! attempt   judges a scenario as a puzzle's solution
//! finder    searches the changes for failing runs, and chooses the next one
//! builds    the learner's code with all changes, with one, or with none
//! screens   the texts, and the prompt
//! ```

mod attempt;
mod builds;
mod finder;
mod puzzle;
mod question;
mod screens;

use std::hash::BuildHasher;
use std::process::ExitCode;

use clap::Parser;
use lab::commands::{self, QuizArguments};
use lab::exit::{FAILED, PASSED};
use lab::kit::puzzles::Solved;
use lab::kit::{Code, Kit, busy};
use lab::terminal::progress::Progress;
use lab::terminal::{put, say};
use lab::{Error, students};
use labplay::QuizPage;
use labquiz::{Changes, Solution};
use labworktree::{Overlay, WorkTree};

use self::builds::Builds;
use self::finder::Finder;
use self::puzzle::Puzzle;
use self::screens::Next;

/// Runs `cargo lab quiz`, which documents the options.
#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    quiz: QuizArguments,
}

fn main() -> ExitCode {
    commands::exit_code(run(&Arguments::parse().quiz).map_err(|error| match error {
        Error::Interrupted(_) => Error::Interrupted("interrupted; your files are unchanged".into()),
        other => other,
    }))
}

fn run(arguments: &QuizArguments) -> Result<u8, Error> {
    commands::watch_for_interrupts()?;
    let catalog = students::catalog()?;
    let kit = Kit::find()?;
    let _busy = busy::announce(&kit);
    let stages = labquiz::stages(catalog, arguments.stage.as_deref())?;
    // Four digits are easy to note down.
    #[expect(clippy::disallowed_types, reason = "this never runs in a simulation")]
    let seed = arguments.seed.unwrap_or_else(|| std::hash::RandomState::new().hash_one(()) % 10_000);
    put(screens::introduction(seed));

    let tree = WorkTree::of_sources(&kit)?;
    let files = Overlay::default();
    let tests = catalog.tests.iter().collect();
    let solution = Solution { catalog, tree: &tree, kit: tree.kit(), code: Code::STUDENT, files, tests };
    let changes = Changes::find(&solution, &stages, seed)?;
    builds::share_harness(&kit, &tree, &changes.parts)?;
    let builds = Builds::new(&solution);
    let mut finder = Finder::new(changes, &builds);
    let mut page = QuizPage::new(kit.clone(), arguments.port.unwrap_or(0), !arguments.no_open);
    let mut next = Next::Another;
    while next == Next::Another {
        let progress = Progress::exclusive("looking for a puzzle");
        let Some(found) = finder.next(&Solved::read(&kit)?, &progress)? else {
            drop(progress);
            if finder.asked() == 0 {
                say(screens::no_question(&finder.reasons(), arguments.stage.as_deref()));
                return Ok(FAILED);
            }
            put(screens::exhausted(&finder.reasons()));
            break;
        };
        if !found.is_puzzle {
            drop(progress);
            next = question::ask(finder.count(&found), &found, &builds, &mut page, seed)?;
            continue;
        }
        progress.say("building the puzzle");
        let puzzle = Puzzle::build(&found, &builds, &kit)?;
        drop(progress);
        if let Some(puzzle) = puzzle {
            next = puzzle.ask(finder.count(&found), &mut page)?;
        }
    }
    put(screens::broken_rules(&Solved::read(&kit)?, &stages));
    Ok(PASSED)
}
