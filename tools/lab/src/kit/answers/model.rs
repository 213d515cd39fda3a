//! One file of the model solution, and its state after each task.
//!
//! The file is the finished code. Comments that begin with `//@` record how it gets there, so that each line is
//! written only once. They name a task, such as `2b.3` for task 3 of 2B:
//!
//! - `//@ 2b.3 adds`: the task adds the next statement, field or item, with the comments above it.
//! - `//@ 2b.3 replaces: CODE`: until the task, the next line is `CODE`.
//! - `//@ 2b.3 removes: CODE`: until the task, there is a line `CODE` here.
//!
//! Indentation determines where a statement ends. Lines that no task adds come from the skeleton.
//!
//! Optional stages can be taken in any order that respects their prerequisites. A line therefore exists once its own
//! task is done, and the tasks of all statements around it. A `//@ 2f.8 adds` in a function from 3A needs both.
//!
//! In the file's opening comment, a heading such as `## 2b.3` begins that task's goal: two or three sentences that hold for
//! any design. If the code is unsafe until a later task, a second paragraph says so. The lines are printed as they are.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use labgrading::END_OF_CORE;
use labtrace::report::indentation;

use crate::kit::prerequisites::{builds_on, includes};
use crate::lint::{Item, items};

/// The prefix of a directive.
const DIRECTIVE: &str = "//@";

/// A task in a stage's chapter. Tasks sort by stage and number, which puts each after those that it needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Task {
    pub(crate) stage: String,
    pub(crate) number: u32,
}

impl Task {
    /// Parses a name such as `2b.3`.
    fn parse(name: &str) -> Option<Task> {
        let (stage, number) = name.split_once('.')?;
        Some(Task { stage: stage.into(), number: number.parse().ok()? })
    }

    /// True if `earlier` must be written before this task.
    pub(crate) fn needs(&self, earlier: &Task) -> bool {
        builds_on(&self.stage, &earlier.stage)
            || (self.stage == earlier.stage && self.number > earlier.number)
    }
}

impl Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "task {} of {}", self.number, self.stage.to_uppercase())
    }
}

/// A file of the model solution.
#[derive(Debug)]
pub struct Model {
    lines: Vec<Line>,
    goals: BTreeMap<Task, Vec<String>>,
}

#[derive(Debug, Default)]
struct Line {
    /// The tasks that add the line and the statements around it; empty for a line of the skeleton.
    added_by: Vec<Task>,
    /// Its earlier texts, oldest first, each with the task that ends it.
    earlier: Vec<(Task, String)>,
    /// Its text in the finished file; `None` if a task removes it.
    last: Option<String>,
}

impl Line {
    fn has_directives(&self) -> bool {
        !self.added_by.is_empty() || !self.earlier.is_empty()
    }

    /// Its text once the tasks for which `is_done` holds are written, if it exists then.
    fn text_after(&self, is_done: impl Fn(&Task) -> bool) -> Option<&str> {
        if !self.added_by.iter().all(&is_done) {
            return None;
        }
        match self.earlier.iter().find(|(task, _)| !is_done(task)) {
            Some((_, text)) => Some(text),
            None => self.last.as_deref(),
        }
    }

    /// Any of the line's texts. All have the same place in the structure of the code.
    fn text(&self) -> &str {
        self.earlier.first().map(|(_, text)| text).or(self.last.as_ref()).map_or("", String::as_str)
    }
}

impl Model {
    /// Parses a file with its directives.
    ///
    /// # Errors
    ///
    /// If a directive is malformed, or applies to nothing. The message has its line number.
    pub fn parse(text: &str) -> Result<Model, String> {
        let (mut lines, mut line) = (Vec::new(), Line::default());
        for (number, text) in (1..).zip(text.lines()).skip_while(|(_, text)| text.starts_with("//!")) {
            let is_complete = read_line(text, &mut line).map_err(|why| format!("line {number}: {why}"))?;
            lines.extend(is_complete.then(|| std::mem::take(&mut line)));
        }
        if line.has_directives() {
            return Err("the last directive applies to nothing".into());
        }
        // Going backwards, an enclosing statement comes after the ones inside it.
        for start in (0..lines.len()).rev() {
            let Some(task) = lines[start].added_by.first().cloned() else { continue };
            let length = statement_length(&lines[start..]);
            lines[start + 1..start + length].iter_mut().for_each(|line| line.added_by.push(task.clone()));
        }
        Ok(Model { lines, goals: read_goals(text) })
    }

    pub(crate) fn goal(&self, task: &Task) -> Option<&[String]> {
        self.goals.get(task).map(Vec::as_slice)
    }

    /// The tasks that change this file, in order.
    pub(crate) fn tasks(&self) -> Vec<&Task> {
        let of_lines = self.lines.iter().map(|line| (&line.added_by, &line.earlier));
        let mut tasks = Vec::from_iter(
            of_lines
                .flat_map(|(added_by, earlier)| added_by.iter().chain(earlier.iter().map(|(task, _)| task))),
        );
        tasks.sort();
        tasks.dedup();
        tasks
    }

    /// The code after each combination of finished stages that a learner can have, without the functions of other
    /// stages. The last is the finished file.
    pub fn after_each_stage(&self) -> Vec<String> {
        let mut stages = Vec::from_iter(self.tasks().into_iter().map(|task| task.stage.as_str()));
        stages.dedup();
        let mut combinations: Vec<Vec<&str>> = vec![Vec::new()];
        for &stage in &stages {
            let is_open =
                |done: &&Vec<&str>| stages.iter().all(|id| done.contains(id) || !builds_on(stage, id));
            let longer = combinations.iter().filter(is_open).map(|done| [done, &[stage][..]].concat());
            combinations.extend(Vec::from_iter(longer));
        }
        let versions =
            combinations.iter().filter_map(|done| self.written(|task| done.contains(&&*task.stage)));
        versions.collect()
    }

    /// The code of a learner who has finished the core. `None` if they have not written anything in this file.
    pub fn after_core(&self) -> Option<String> {
        self.after_core_and(END_OF_CORE)
    }

    /// Like [`Model::after_core`], once they have also finished `stage` with its prerequisites.
    pub fn after_core_and(&self, stage: &str) -> Option<String> {
        self.written(|task| includes(END_OF_CORE, &task.stage) || includes(stage, &task.stage))
    }

    /// Like [`Model::code`], but `None` if those tasks leave the skeleton as it is.
    fn written(&self, is_done: impl Fn(&Task) -> bool) -> Option<String> {
        Some(self.code(is_done)).filter(|code| *code != self.code(|_| false))
    }

    /// The code once the tasks for which `is_done` holds are written. It lacks the functions that are still a `todo!`
    /// in the skeleton.
    pub(crate) fn code(&self, is_done: impl Fn(&Task) -> bool) -> String {
        join(self.lines.iter().filter_map(|line| line.text_after(&is_done)))
    }

    /// The student's whole file once those tasks are written: with the header of its `skeleton`, and with the skeleton's
    /// functions that no such task has replaced.
    ///
    /// # Errors
    ///
    /// If the model has no place for one of those functions, because it was written for another skeleton.
    pub(crate) fn file(&self, skeleton: &str, is_done: impl Fn(&Task) -> bool) -> Result<String, String> {
        let Some(code) = self.written(&is_done) else { return Ok(skeleton.into()) };
        let split = |code| items(code).map_err(|line| format!("line {line} is not Rust code"));
        let written = split(&code)?;
        let mut stubs = split(skeleton)?;
        stubs.retain(|stub| !stub.name.is_empty() && written.iter().all(|item| item.path() != stub.path()));

        let mut texts: Vec<String> = Vec::new();
        for line in skeleton.lines().take_while(|line| line.starts_with("//!")) {
            texts.push(line.into());
        }
        let mut block = "";
        for line in &self.lines {
            let margin = &line.text()[..indentation(line.text())];
            if margin.is_empty() && !line.text().is_empty() {
                block = line.text();
            }
            if let Some(text) = line.text_after(&is_done) {
                texts.push(text.into());
            } else if let Some(index) = stubs.iter().position(|stub| begins(stub, block, line.text())) {
                for text in stubs.remove(index).text.lines() {
                    texts.push(format!("{margin}{text}").trim_end().into());
                }
            }
        }
        match stubs.first() {
            Some(stub) => Err(format!("it lacks the skeleton's `{}`", stub.path())),
            None => Ok(join(texts.iter().map(String::as_str))),
        }
    }
}

/// True if `line` begins the code of `item`. `block` is the last line up to there that is not indented.
fn begins(item: &Item, block: &str, line: &str) -> bool {
    let first = item.text.lines().find(|text| !is_preamble(text));
    first == Some(line.trim_start()) && (item.block.is_empty() || item.block.ends_with(block))
}

/// Joins lines of code. A blank line is kept only if it still separates something.
fn join<'a>(texts: impl Iterator<Item = &'a str>) -> String {
    let mut code = String::new();
    let mut needs_blank = false;
    for text in texts {
        if text.is_empty() {
            needs_blank = !code.is_empty() && !code.ends_with("{\n");
            continue;
        }
        if std::mem::take(&mut needs_blank) && !is_closing(text) {
            code.push('\n');
        }
        code.push_str(text);
        code.push('\n');
    }
    code
}

/// The goals in the opening comment of a file.
fn read_goals(text: &str) -> BTreeMap<Task, Vec<String>> {
    let comment: Vec<&str> = text.lines().map_while(|line| line.strip_prefix("//!")).map(str::trim).collect();
    let mut goals = BTreeMap::new();
    for section in comment.join("\n").split("\n## ").skip(1) {
        let mut lines = section.trim_end().lines();
        if let Some(task) = lines.next().and_then(Task::parse) {
            goals.insert(task, lines.map(String::from).collect());
        }
    }
    goals
}

/// Adds a line of the file to `line`. Returns true if that completes it.
fn read_line(text: &str, line: &mut Line) -> Result<bool, String> {
    let Some(directive) = text.trim_start().strip_prefix(DIRECTIVE) else {
        if text.trim().is_empty() && line.has_directives() {
            return Err("a blank line follows a directive".into());
        }
        line.last = Some(text.trim_end().into());
        return Ok(true);
    };
    let malformed =
        || format!("expected `{DIRECTIVE} 2b.3` and then `adds`, `replaces: CODE` or `removes: CODE`");
    let (task, action) = directive.trim().split_once(' ').ok_or_else(malformed)?;
    let task = Task::parse(task).ok_or_else(malformed)?;
    let previous = line.earlier.last().map(|(earlier, _)| earlier).or(line.added_by.first());
    if previous.is_some_and(|previous| !task.needs(previous)) {
        return Err("the directives of a line must be in order: each task must need the one before".into());
    }
    match action.split_once(": ") {
        None if action == "adds" && !line.has_directives() => {
            line.added_by.push(task);
            Ok(false)
        }
        Some((verb @ ("replaces" | "removes"), code)) => {
            line.earlier.push((task, format!("{}{code}", &text[..indentation(text)])));
            Ok(verb == "removes")
        }
        _ => Err(malformed()),
    }
}

/// The number of lines in the statement, field or item with which `lines` begin, including the comments above it.
fn statement_length(lines: &[Line]) -> usize {
    let Some(first) = lines.iter().position(|line| !is_preamble(line.text())) else { return lines.len() };
    // Such a line ends a struct or a signature that has outgrown one line.
    if is_closing(lines[first].text()) {
        return first + 1;
    }
    let depth = indentation(lines[first].text());
    let rest = lines.iter().map(Line::text).enumerate().skip(first + 1).filter(|(_, text)| !text.is_empty());
    // A `where` clause and the brace after it are as deep as their function.
    let continues = |text: &str| is_closing(text) || ["where", "{"].contains(&text.trim_start());
    let inside = rest
        .take_while(|(_, text)| indentation(text) > depth || (indentation(text) == depth && continues(text)));
    inside.last().map_or(first, |(index, _)| index) + 1
}

/// True for a comment or an attribute.
fn is_preamble(text: &str) -> bool {
    ["//", "#["].iter().any(|start| text.trim_start().starts_with(start))
}

fn is_closing(text: &str) -> bool {
    text.trim_start().starts_with([')', ']', '}'])
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "\
//! About the file.

struct Given;

//@ 2a.1 adds
/// Votes.
fn vote() {
    //@ 2a.2 replaces: let first = 1;
    //@ 2b.1 replaces: let first = 2;
    let first = 3;

    //@ 2a.2 adds
    //@ 2b.1 removes: trust();
    //@ 2b.1 adds
    // Check.
    if first {
        yes();

    } else {
        //@ 2b.10 adds
        no();
    }
}
";

    fn after(stage: &str, number: u32) -> String {
        Model::parse(FILE).unwrap().code(|task| *task <= Task { stage: stage.into(), number })
    }

    #[test]
    fn each_version_has_only_the_lines_of_its_tasks() {
        let vote = |body: &str| format!("struct Given;\n\n/// Votes.\nfn vote() {{\n{body}}}\n");
        assert_eq!(after("2a", 0), "struct Given;\n");
        assert_eq!(after("2a", 1), vote("    let first = 1;\n"));
        assert_eq!(after("2a", 2), vote("    let first = 2;\n\n    trust();\n"));
        let checked = "    let first = 3;\n\n    // Check.\n    if first {\n        yes();\n    } else {\n";
        assert_eq!(after("2b", 2), vote(&format!("{checked}    }}\n")));
        assert_eq!(after("2b", 10), vote(&format!("{checked}        no();\n    }}\n")));
        assert_eq!(Model::parse(FILE).unwrap().after_each_stage(), [after("2a", 2), after("2b", 10)]);
    }

    #[test]
    fn a_whole_file_keeps_the_skeletons_header_and_its_unwritten_functions() {
        let block = |name: &str, body: &str| format!("impl {name} {{\n{body}}}\n");
        let stub =
            |task: &str| format!("    /// Runs.\n    fn run() {{\n        todo!(\"{task}\")\n    }}\n");
        let done = "    /// Runs.\n    fn run() {\n        work();\n    }\n";
        let file = |header: &str, one: &str, two: &str| {
            format!("//! {header}\n\n{}\n{}", block("A", one), block("B", two))
        };
        let skeleton = file("Yours.", &stub("A"), &stub("B"));
        let model =
            file("Ours.", &format!("    //@ 2a.2 adds\n{done}"), &format!("    //@ 2a.1 adds\n{done}"));
        let model = Model::parse(&model).unwrap();
        let after = |skeleton: &str, number| model.file(skeleton, |task| task.number <= number);
        assert_eq!(after(&skeleton, 0).unwrap(), skeleton);
        assert_eq!(after(&skeleton, 1).unwrap(), file("Yours.", &stub("A"), done));
        assert_eq!(after(&skeleton, 2).unwrap(), file("Yours.", done, done));
        assert_eq!(after(&(skeleton + "fn more() {}\n"), 1).unwrap_err(), "it lacks the skeleton's `more`");
    }

    #[test]
    fn optional_stages_combine_in_any_order() {
        let file = "//@ 3a.1 adds\n{\n //@ 2f.1 adds\n f\n //@ 3c.1 adds\n c\n //@ 3d.1 adds\n d\n}\n";
        let model = Model::parse(file).unwrap();
        let letters = |code: &String| code.replace(['{', '}', ' ', '\n'], "");
        let versions = Vec::from_iter(model.after_each_stage().iter().map(letters));
        assert_eq!(versions, ["", "f", "c", "fc", "d", "fd", "cd", "fcd"]);
        let after = |stage| model.after_core_and(stage).as_ref().map(letters).unwrap();
        assert_eq!(["2b", "2f", "3e", "4a"].map(after), ["", "f", "d", ""]);
        assert_eq!(model.code(|task| task.stage == "2f"), "");
        assert_eq!(Model::parse("a\n//@ 3e.1 adds\nb\n").unwrap().after_core_and("3d"), None);
    }

    #[test]
    fn a_wrong_directive_is_an_error() {
        for (text, expected) in [
            ("a\n//@ 2a adds\nb", "line 2: expected"),
            ("//@ 2a.1 add\nb", "line 1: expected"),
            ("//@ 2a.1 removes\nb", "line 1: expected"),
            ("//@ 2a.1 adds\n//@ 2a.2 adds\nb", "line 2: expected"),
            ("//@ 2b.1 replaces: a\n//@ 2a.1 replaces: b\nc", "line 2: the directives"),
            ("//@ 3c.1 replaces: a\n//@ 3d.1 replaces: b\nc", "line 2: the directives"),
            ("//@ 2a.1 adds\n\nb", "line 2: a blank line"),
            ("a\n//@ 2a.1 adds\n", "the last directive"),
        ] {
            let error = Model::parse(text).unwrap_err();
            assert!(error.starts_with(expected), "{text}: {error}");
        }
    }
}
