//! The sources of a chapter's generated regions. Each marker starts with the name of a source.

use std::fs;

use lab::Error;
use lab::kit::Kit;
use lab::kit::answers::Model;
use labgrading::{Catalog, Test};
use labstaff::class::released_text;
use labstaff::stderr::{folded, say};
use labworktree::{below, readable};

use super::hints::HintPages;
use super::recordings;
use super::student::Student;

/// The model solution, relative to the reference. A chapter counts only its required stages.
const MODEL: &str = "../answers";

/// The files that define the constants a chapter may refer to.
const LIMITS: [&str; 6] = [
    "tests/harness/core/src/limits.rs",
    "labrpc/src/constants.rs",
    "tests/raft_2b/main.rs",
    "tests/raft_2d/main.rs",
    "tests/kv_3b/main.rs",
    "tools/lab/src/commands/doctor.rs",
];

/// The path of the reference solution within the kit.
const REFERENCE: &str = "staff/solutions";

/// The name of the source for command output.
pub(super) const OUTPUT: &str = "output";

/// Follows the work in a marker whose output may contain source text.
const WITH_SOURCE: &str = " with source";

/// Everything that a chapter can show.
pub(super) struct Sources<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    hints: HintPages<'a>,
    student: Student<'a>,
}

impl<'a> Sources<'a> {
    pub(super) fn new(
        catalog: &'a Catalog,
        kit: &'a Kit,
        student: Student<'a>,
    ) -> Result<Sources<'a>, Error> {
        Ok(Sources { catalog, kit, hints: HintPages::english(catalog, kit)?, student })
    }

    /// The text for a marker; `None` if the region must keep its text.
    ///
    /// | marker | text |
    /// |---|---|
    /// | `code FILE ITEM` | the item that begins with this text, such as `pub struct Entry`, with its comments |
    /// | `limit NAME` | the value of a constant in [`LIMITS`] |
    /// | `lines PLACE PLACE [except FILE]` | the reference's lines of code in these files and folders, rounded to the nearest ten |
    /// | `rules STAGE` | the number of checkpoints in the stage |
    /// | `green STAGE TASK` | the checkpoints that are green after a task |
    /// | `moment RUN NODE TEXT` | when a node first did this in a recorded run, in seconds |
    /// | `hints STAGE` | the hints for the stage's tasks |
    /// | `hints rules` | the hints for all checkpoints |
    /// | `output WORK: COMMAND; COMMAND` | the output of the last command, run by a student with this work |
    /// | `output WORK, at TEXT: COMMAND` | that output, from the line that starts with this text to the end of its block |
    /// | `output WORK with source...` | the same with excerpts, whose lines must be among those `given` in the chapter |
    pub(super) fn text(&mut self, what: &str, given: &str) -> Result<Option<String>, Error> {
        let unknown = || unknown(what);
        let (source, rest) = what.split_once(' ').ok_or_else(unknown)?;
        let text = match source {
            "code" => {
                let (file, item) = rest.split_once(' ').ok_or_else(unknown)?;
                Ok(format!(
                    "```rust,ignore\n{}```",
                    item_in(&released_text(self.kit, file)?, item).ok_or_else(unknown)?
                ))
            }
            "limit" => {
                let texts: Vec<String> =
                    LIMITS.iter().map(|file| released_text(self.kit, file)).collect::<Result<_, Error>>()?;
                texts.iter().find_map(|text| value_of(text, rest)).ok_or_else(unknown)
            }
            "lines" => self.lines(rest),
            "rules" => Ok(self.rules(rest).len().to_string()),
            "green" => {
                let (stage, task) = rest.split_once(' ').ok_or_else(unknown)?;
                let task = task.parse().map_err(|_| unknown())?;
                let green = self.rules(stage).into_iter().filter(|test| test.due_task() == Some(task));
                Ok(green.map(|test| format!("`{}`", test.id)).collect::<Vec<_>>().join(", "))
            }
            "moment" => {
                let mut words = rest.splitn(3, ' ');
                let [run, node, text] =
                    [words.next(), words.next(), words.next()].map(Option::unwrap_or_default);
                recordings::moment(self.kit, run, node, text)?.ok_or_else(unknown)
            }
            "hints" => Ok(self.hints.text(rest)),
            OUTPUT => return self.output(rest, given),
            _ => Err(unknown()),
        };
        text.map(Some)
    }

    /// The lines of code in files or folders, whose paths are relative to the reference.
    fn lines(&self, paths: &str) -> Result<String, Error> {
        let (paths, except) =
            paths.split_once(" except ").map_or((paths, None), |(all, one)| (all, Some(one)));
        let mut lines = 0;
        for path in paths.split_whitespace() {
            // If the path is a file, the walk yields only that file.
            for entry in below(&self.kit.root().join(REFERENCE).join(path)).min_depth(0) {
                let file = readable(entry)?.into_path();
                if file.is_dir() || except.is_some_and(|name| file.ends_with(name)) {
                    continue;
                }
                let mut text =
                    fs::read_to_string(&file).map_err(|error| Error::file("read", &file, &error))?;
                if path.starts_with(MODEL) {
                    let model = Model::parse(&text)
                        .map_err(|why| Error::Usage(format!("{}: {why}", file.display())))?;
                    text = model.after_core().unwrap_or_default();
                }
                let is_code = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with("//");
                lines += text.lines().filter(is_code).count();
            }
        }
        Ok(((lines + 5) / 10 * 10).to_string())
    }

    fn rules(&self, stage: &str) -> Vec<&'a Test> {
        self.catalog.tests.iter().filter(|test| test.is_checkpoint && test.stage() == stage).collect()
    }

    /// Runs the commands in `WORK: COMMAND; COMMAND`. `None` if their output would reveal a hidden test.
    fn output(&mut self, asked: &str, given: &str) -> Result<Option<String>, Error> {
        let (work, commands) = asked.split_once(": ").ok_or_else(|| unknown(asked))?;
        let (work, at) = work.split_once(", at ").unwrap_or((work, ""));
        self.student.shows_source = work.ends_with(WITH_SOURCE);
        let work = work.trim_end_matches(WITH_SOURCE);
        self.student.forget()?;
        let mut shown = None;
        for command in commands.split("; ") {
            let arguments = command.strip_prefix("cargo ").ok_or_else(|| unknown(asked))?;
            let arguments: Vec<&str> = arguments.split_whitespace().collect();
            let output = self.student.cargo(work, &arguments)?;
            let part = if at.is_empty() { output.trim_end().into() } else { part_at(&output, at) };
            if let Some(line) =
                revealed(&part, self.student.code(), given).filter(|_| self.student.shows_source)
            {
                return Err(Error::Kit(format!(
                    "the output of `{command}` reveals a line of {work} that the chapter does not give: {line}"
                )));
            }
            if let Some(test) = self.student.hidden_test_in(&part, self.catalog) {
                say(&folded(&format!(
                    "note: kept the old output of `{command}`: the new one names {test}, which is hidden"
                )));
                return Ok(None);
            }
            shown = Some(format!("```console\n$ {command}\n{part}\n```"));
        }
        Ok(shown)
    }
}

fn unknown(what: &str) -> Error {
    Error::Kit(format!("nothing in the kit is called '{what}'"))
}

/// A statement of `code` that is in `output`, but not in `given`. Its beginning suffices, because an outline wraps
/// long lines, and drops the last punctuation mark.
fn revealed<'a>(output: &str, code: &'a str, given: &str) -> Option<&'a str> {
    let mut statements =
        code.lines().map(str::trim).filter(|line| line.ends_with([';', '{']) && line.len() > 10);
    statements.find(|line| {
        let beginning = line.get(..30).unwrap_or(line).trim_end_matches([';', '{', ' ']);
        output.contains(beginning) && !given.contains(beginning)
    })
}

/// The part of an output from the line that begins with `start` to the next empty line or, if that line is
/// indented, to its next sibling. Dots mark omissions.
fn part_at(output: &str, start: &str) -> String {
    let lines: Vec<&str> = output.trim_end().lines().collect();
    let indent = |line: usize| lines[line].len() - lines[line].trim_start().len();
    let matches = (0..lines.len()).filter(|&line| lines[line].trim_start().starts_with(start));
    let first = matches.min_by_key(|&line| indent(line)).unwrap_or(0);
    let ends = |&line: &usize| lines[line].is_empty() || (indent(first) > 0 && indent(line) <= indent(first));
    let length = (first + 1..lines.len()).find(ends).unwrap_or(lines.len()) - first;
    let gap = |is_left_out: bool| if is_left_out { "...\n" } else { "" };
    let part = lines[first..first + length].join("\n");
    format!("{}{part}\n{}", gap(first > 0), gap(first + length < lines.len())).trim_end().into()
}

/// The source item that begins with `start`, including the comments and attributes above it.
fn item_in(text: &str, start: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().collect();
    let first = lines.iter().position(|line| line.trim_start().starts_with(start))?;
    let indent = lines[first].len() - lines[first].trim_start().len();
    let belongs = |line: &&&str| line.trim_start().starts_with("///") || line.trim_start().starts_with("#[");
    let above = lines[..first].iter().rev().take_while(belongs).count();
    let is_last = |line: &&str| {
        let indented = line.len() - line.trim_start().len();
        indented == indent && (line.ends_with('}') || line.ends_with(';'))
    };
    let length = lines[first..].iter().position(is_last)? + 1;
    Some(
        lines[first - above..first + length]
            .iter()
            .map(|line| format!("{}\n", line.get(indent..).unwrap_or("")))
            .collect(),
    )
}

/// The value of a constant in human-readable form: `2.5 s`, `0.5 to 2 ms`, `2,000`.
fn value_of(text: &str, name: &str) -> Option<String> {
    let start = format!("const {name}: ");
    let (_, value) = text.lines().find_map(|line| line.split_once(&start))?.1.split_once(" = ")?;
    let value = value.trim_end_matches(';').replace('_', "");
    let value = value.strip_prefix("Some(").map_or(&*value, |value| value.trim_end_matches(')'));
    if let Some((first, last)) = value.split_once("..") {
        let (first, last) = (milliseconds(first)?, time(milliseconds(last)?));
        return Some(if first > 0.0 { format!("{first} to {last}") } else { format!("up to {last}") });
    }
    milliseconds(value).map(time).or_else(|| Some(grouped(value.parse().ok()?)))
}

fn time(milliseconds: f64) -> String {
    if milliseconds >= 1000.0 { format!("{} s", milliseconds / 1000.0) } else { format!("{milliseconds} ms") }
}

/// Parses a `Duration` expression from source code.
fn milliseconds(value: &str) -> Option<f64> {
    const UNITS: [(&str, f64); 3] = [("secs", 1e3), ("millis", 1.0), ("micros", 1e-3)];
    if value == "Duration::ZERO" {
        return Some(0.0);
    }
    // Underscores have already been stripped from `value`.
    let inside = |unit| value.strip_prefix("Duration::from")?.strip_prefix(unit)?.strip_prefix('(');
    let (number, factor) = UNITS.iter().find_map(|(unit, factor)| Some((inside(*unit)?, factor)))?;
    Some(number.trim_end_matches(')').parse::<f64>().ok()? * factor)
}

/// Formats a number with thousands separators.
fn grouped(number: f64) -> String {
    let digits = number.to_string();
    match digits.len() {
        4.. if !digits.contains('.') => {
            format!("{},{}", &digits[..digits.len() - 3], &digits[digits.len() - 3..])
        }
        _ => digits,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_comes_with_its_comments_and_without_its_indent() {
        let text = "use x;\n\nimpl A {\n    /// Says it.\n    #[must_use]\n    fn say(\n        self,\n    ) -> B {\n        b\n    }\n\n    fn c();\n}\n";
        let expected = "/// Says it.\n#[must_use]\nfn say(\n    self,\n) -> B {\n    b\n}\n";
        assert_eq!(item_in(text, "fn say").as_deref(), Some(expected));
        assert_eq!(item_in(text, "fn c").as_deref(), Some("fn c();\n"));
        assert_eq!(item_in(text, "fn d"), None);
    }

    #[test]
    fn an_output_may_show_only_the_code_that_its_chapter_gives() {
        let code = "fn vote() {\n    let is_free = voted_for.is_none();\n    voted_for = Some(id);\n}\n";
        let output = " 2 | let is_free = voted_for.is_none();\n 3 | voted_for = Some(id);\n";
        assert_eq!(revealed(output, code, code), None);
        assert_eq!(
            revealed(output, code, "let is_free = voted_for.is_none();"),
            Some("voted_for = Some(id);")
        );
    }

    #[test]
    fn limits_read_as_people_write_them() {
        let value = |value: &str| value_of(&format!("\npub const A: X = {value};\n"), "A").unwrap();
        assert_eq!(value("Duration::from_secs(5)"), "5 s");
        assert_eq!(value("Duration::from_millis(2_500)"), "2.5 s");
        assert_eq!(value("Duration::from_millis(25)"), "25 ms");
        assert_eq!(value("Duration::from_micros(500)..Duration::from_millis(2)"), "0.5 to 2 ms");
        assert_eq!(value("Duration::ZERO..Duration::from_millis(7_000)"), "up to 7 s");
        assert_eq!(value("Some(1_000)"), "1,000");
        assert_eq!(value("25"), "25");
        assert_eq!(value_of("const A: X = 1;", "B"), None);
    }
}
