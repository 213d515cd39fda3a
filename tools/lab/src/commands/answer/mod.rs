//! `cargo lab answer`: shows the answer to a task, or compares a stage with the model solution. `apply.rs` has
//! `--apply` and `--undo`, and only `history.rs` writes files.

mod apply;
pub(super) mod history;
mod scope;

use std::collections::BTreeSet;

use clap::Args;
use labgrading::{Catalog, Test};

use self::scope::Scope;
use crate::error::Error;
use crate::kit::answers::{ARCHIVE, Answer, Answers, Task};
use crate::kit::identity::{Course, Identity};
use crate::kit::{Code, Kit};
use crate::lint::items;
use crate::run::next_step::{Place, Position, Work, responsible_task};
use crate::show;
use crate::terminal::{self, put};

/// The text of `cargo lab answer --help`.
pub(super) const HELP: &str = "\
Show a task's answer, or compare a stage with your code.

The answers form one model solution of all stages, for self-study. A kit has them only if it was created with \
--with-answers. Without --apply or --undo, this command never changes your files.

Without arguments, it shows the answer to the task that you are working on: what the task must achieve in any \
design, and then whole functions. On a terminal, a margin marks the new lines. `cargo lab answer 2b 3` shows the answer to \
task 3 of 2B. `cargo lab answer 2b` compares your code with the model solution at the end of 2B, \
function by function, so it reveals all of that stage's answers. If few functions match, it shows the model with its comments.

An answer builds on the stages that its own stage needs. It also keeps the code of other tasks whose checkpoints \
you have passed, so you can take the optional stages in any order.

`cargo lab answer 2b --apply` replaces your files of that lab with the model solution as it stands after 2B, and \
`cargo lab answer 2b 3 --apply` as it stands after task 3. It first lists the files, and the finished stages that you \
would lose, and on a terminal it asks. Files that you have edited are copied to .raftlab/backups. The course goes on with \
the next task. The applied stages get points only when you grade them.

It also supplies an earlier lab that you have not started. If you have edited that lab, it grades it first, and \
leaves it alone if it passes the stages that this one builds on. So `cargo lab answer 2d --apply` lets you begin the course \
at lab 3, and `cargo lab answer 3b --apply` at lab 4.

`cargo lab answer --undo` restores your files and your choice of stage from before the last --apply. What you have \
written in those files since is first copied to .raftlab/backups, and on a terminal it asks.";

#[derive(Args, Debug)]
pub struct AnswerArguments {
    /// The stage, such as 2b. A checkpoint, such as 2b::resends, stands for its task.
    #[arg(value_name = "STAGE")]
    stage: Option<String>,
    /// The number of a task in that stage. Without it, the whole stage is compared with your code.
    #[arg(value_name = "TASK")]
    task: Option<u32>,
    /// Put the model solution into your files, as it stands after that task or stage.
    #[arg(long)]
    apply: bool,
    /// Restore your files from before the last --apply.
    #[arg(long, conflicts_with_all = ["stage", "apply"])]
    undo: bool,
}

pub(super) fn run(catalog: &Catalog, kit: &Kit, arguments: &AnswerArguments) -> Result<(), Error> {
    if arguments.undo {
        return apply::undo(kit);
    }
    let answers = Answers::read(kit)?.ok_or_else(|| no_answers(kit))?;
    let work = Work::read(catalog, kit, &[Code::STUDENT])?;
    let is_written = |task: &Task| {
        let mut checkpoints = catalog.tests_of(&task.stage).filter(|test| test.is_checkpoint).peekable();
        checkpoints.peek().is_some()
            && checkpoints.all(|test| test.due_task() > Some(task.number) || !work.latest.is_open(&test.id))
    };
    let mut remark = None;
    let (stage, number) = match &arguments.stage {
        Some(name) => match named_task(catalog, &name.to_lowercase())? {
            Some(task) if arguments.task.is_some_and(|number| number != task.number) => {
                return Err(Error::Usage(format!(
                    "{name} already names {task}\nFor another task, name only its stage: cargo lab \
                     answer {} TASK",
                    task.stage
                )));
            }
            Some(task) => (task.stage, Some(task.number)),
            None => (name.to_lowercase(), arguments.task),
        },
        None => {
            let place = current_place(&work, arguments.apply)?;
            tasks_of(&answers, &place.stage.id)?;
            remark = remark_on(catalog, &work, place);
            let task = task_of(place.task)?;
            (task.stage, Some(task.number))
        }
    };
    let tasks = tasks_of(&answers, &stage)?;
    let (first, last) = (tasks[0], tasks[tasks.len() - 1]);
    let task = match number {
        Some(number) => Some(*tasks.iter().find(|task| task.number == number).ok_or_else(|| {
            let stage = stage.to_uppercase();
            Error::Usage(format!(
                "{stage} has no task {number}; its tasks are {} to {}",
                first.number, last.number
            ))
        })?),
        None => None,
    };
    if arguments.apply {
        let scope = Scope::new(catalog, &answers, task.unwrap_or(last), is_written)?;
        return apply::run(catalog, kit, &answers, &scope);
    }
    let text = match task {
        Some(task) => {
            let written = answers.of(task, task, is_written)?;
            show::answers::task(task, answers.goal(task), &written, terminal::size().is_some())
        }
        None => {
            let mut comparisons = Vec::new();
            for answer in answers.of(first, last, is_written)? {
                comparisons.push(compare(kit, &stage, &answer)?);
            }
            comparisons.join("\n")
        }
    };
    put(text);
    if let Some(remark) = remark {
        terminal::say(format_args!("\n{}", terminal::fitted(&remark, terminal::width()).trim_end()));
    }
    Ok(())
}

/// The tasks of a stage, of which there is at least one.
fn tasks_of<'a>(answers: &'a Answers, stage: &str) -> Result<Vec<&'a Task>, Error> {
    let tasks = Vec::from_iter(answers.tasks().into_iter().filter(|task| task.stage == stage));
    if tasks.is_empty() {
        let stages = BTreeSet::from_iter(answers.tasks().into_iter().map(|task| task.stage.as_str()));
        return Err(Error::Usage(format!(
            "there are no answers for '{stage}'\nThe stages with answers are {}.\n\
             To name a task, add its number: cargo lab answer 2b 3",
            Vec::from_iter(stages).join(", ")
        )));
    }
    Ok(tasks)
}

/// The task of a test, or one that is named as in `cargo lab hint 2b::task_3`. `None` for the name of a stage.
fn named_task(catalog: &Catalog, name: &str) -> Result<Option<Task>, Error> {
    let Some((stage, rest)) = name.split_once("::") else { return Ok(None) };
    match rest.strip_prefix("task_").and_then(|number| number.parse().ok()) {
        Some(number) => Ok(Some(Task { stage: stage.into(), number })),
        None => task_of(catalog.test(name).ok_or_else(|| catalog.unknown(name))?).map(Some),
    }
}

/// The place that the command is about if it has no arguments. Files are never replaced for an outdated one.
pub(super) fn current_place<'a>(work: &Work<'a>, is_for_apply: bool) -> Result<Place<'a>, Error> {
    match work.position() {
        Position::At(place) if !(place.is_outdated && is_for_apply) => Ok(place),
        Position::Finished => Err(Error::Usage(format!(
            "no task is under way\n{}To compare a stage with the model solution, name it: cargo lab answer 2b",
            work.failing()
        ))),
        _ => Err(Error::Usage(format!(
            "cannot tell your task\n{}Or name the task: cargo lab answer 2b 3",
            work.ungraded("")
        ))),
    }
}

/// Why the answer to the task at `place` may not be the one that the student needs.
fn remark_on(
    catalog: &Catalog,
    work: &Work<'_>,
    Place { test, is_outdated, .. }: Place<'_>,
) -> Option<String> {
    if is_outdated {
        return Some(format!(
            "Outdated: this was your task before your last edit. Run `cargo lab test {}`.",
            test.stage()
        ));
    }
    responsible_task(catalog, &work.current, test).is_none().then(|| {
        format!(
            "{} fails, but the cause may be in any task's code. To compare the whole stage: cargo lab answer {}",
            test.id,
            test.stage()
        )
    })
}

fn task_of(test: &Test) -> Result<Task, Error> {
    let stage = test.stage();
    let number = test.owning_task.ok_or_else(|| {
        Error::Usage(format!(
            "{} belongs to no single task\n\
             To compare the whole stage with the model solution: cargo lab answer {stage}",
            test.id
        ))
    })?;
    Ok(Task { stage: stage.into(), number })
}

/// Compares an answer with the student's file, which may have grown into a folder.
fn compare(kit: &Kit, stage: &str, answer: &Answer<'_>) -> Result<String, Error> {
    let files = kit.files_of(&[answer.path.trim_end_matches(".rs")].into())?;
    let mut students = Vec::new();
    for file in &files {
        let found = items(&file.text).map_err(|line| {
            Error::Usage(format!(
                "cannot compare {}:{line}\nIt has an unmatched bracket or quote. `cargo lab test {stage}` shows the error.",
                file.path
            ))
        })?;
        students.extend(found.into_iter().map(|item| (file.path.as_str(), item)));
    }
    Ok(show::answers::comparison(stage, answer, &students, terminal::width()))
}

/// The error for a kit without answers. It says how to get them, except to the students of a course.
fn no_answers(kit: &Kit) -> Error {
    Error::Usage(match Identity::read(kit).map(|identity| identity.course) {
        Some(Course::Named(_)) => "your course's kit has no answers\nFor help, run `cargo lab hint`.".into(),
        Some(Course::Standard) => {
            "this kit has no answers\nTo add them, run `raftlab init --with-answers` in the kit's folder."
                .into()
        }
        Some(Course::Unnamed) | None => format!(
            "this kit has no answers\nIf you are studying on your own, run this in a clone of raftlab's repository:\n  \
             cargo lab release ../new-kit --with-answers\nThen copy {ARCHIVE} from that kit into yours."
        ),
    })
}
