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

use std::fmt::{self, Display};

use labtrace::report::indentation;

use crate::kit::prerequisites::{END_OF_CORE, builds_on, includes};

/// The prefix of a directive.
const DIRECTIVE: &str = "//@";

/// A task in a stage's chapter. Tasks sort by stage and number, which puts each after those that it needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Task {
    pub(crate) stage: String,
    pub(crate) number: u32,
}

impl Task {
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
        Ok(Model { lines })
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
        let present = self.lines.iter().filter(|line| line.added_by.iter().all(&is_done));
        let texts = present.filter_map(|line| {
            line.earlier.iter().find(|(task, _)| !is_done(task)).map(|(_, text)| text).or(line.last.as_ref())
        });
        let (mut code, mut needs_blank) = (String::new(), false);
        for text in texts {
            // A blank line is kept only if it still separates something.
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
    let (stage, number) = task.split_once('.').ok_or_else(malformed)?;
    let task = Task { stage: stage.into(), number: number.parse().map_err(|_| malformed())? };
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
    let is_preamble =
        |line: &Line| ["//", "#["].iter().any(|start| line.text().trim_start().starts_with(start));
    let Some(first) = lines.iter().position(|line| !is_preamble(line)) else { return lines.len() };
    let depth = indentation(lines[first].text());
    let rest = lines.iter().map(Line::text).enumerate().skip(first + 1).filter(|(_, text)| !text.is_empty());
    // A `where` clause and the brace after it are as deep as their function.
    let continues = |text: &str| is_closing(text) || ["where", "{"].contains(&text.trim_start());
    let inside = rest
        .take_while(|(_, text)| indentation(text) > depth || (indentation(text) == depth && continues(text)));
    inside.last().map_or(first, |(index, _)| index) + 1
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
