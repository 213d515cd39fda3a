//! Formats the answer to a task, and the comparison of a stage's answers with the student's code.

use labgrading::find_todos;

use crate::kit::answers::{Answer, Task};
use crate::lint::{CodeLine, Item, adopt_names, code_lines};
use crate::terminal::{BAD, GOOD, STRONG, fitted, painted};

/// The unchanged lines that a comparison shows on each side of a change.
const CONTEXT: usize = 1;

/// The answer to a task, as Rust code: its `goal` in a comment, and then the items that it writes in each file. With
/// `has_marks`, a margin beside the code marks the lines that are new.
pub(crate) fn task(task: &Task, goal: &[String], answers: &[Answer<'_>], has_marks: bool) -> String {
    let mut text = String::new();
    for line in goal {
        text += &format!("{}\n", format!("// {line}").trim_end());
    }
    for answer in answers {
        if !text.is_empty() {
            text.push('\n');
        }
        text += &format!("// The answer to {task}, in {}.\n", answer.path);
        if has_no_new_code(answer) {
            text += "// The model solution needs no new code here. These parts already do the task.\n";
        }
        for (is_new, line) in code_of(answer) {
            text += &match is_new {
                _ if !has_marks || line.is_empty() => line,
                true => painted(GOOD, format!("+ {line}")),
                false => format!("  {line}"),
            };
            text.push('\n');
        }
    }
    if has_marks {
        text += &format!(
            "\nLines with + are new or changed. Redirected to a file, the code has no marks.\n\
             If it does not fit your design, you can replace your files with the model's:\n  \
             cargo lab answer {} {} --apply\n",
            task.stage, task.number
        );
    }
    text
}

/// True if an answer changes only comments.
fn has_no_new_code(answer: &Answer<'_>) -> bool {
    let tokens =
        |item: &Item| code_lines(&item.text).into_iter().flat_map(|line| line.tokens).collect::<Vec<_>>();
    answer.written.iter().all(|item| answer.before.iter().any(|earlier| tokens(earlier) == tokens(item)))
}

/// The lines of an answer's items, in their `impl` blocks. Each says whether it differs from the item's earlier version.
fn code_of(answer: &Answer<'_>) -> Vec<(bool, String)> {
    let mut lines = Vec::new();
    for block in answer.written.chunk_by(|one, next| one.block == next.block) {
        let header = &block[0].block;
        let indentation = if header.is_empty() { "" } else { "    " };
        lines.push((false, String::new()));
        lines.extend(header.lines().map(|line| (false, line.to_owned())));
        for (index, item) in block.iter().enumerate() {
            if index > 0 {
                lines.push((false, String::new()));
            }
            for (is_new, line) in changes_to(item, &answer.before) {
                lines.push((is_new, format!("{indentation}{line}").trim_end().into()));
            }
        }
        if !header.is_empty() {
            lines.push((false, "}".into()));
        }
    }
    lines
}

/// The lines of an item, each with whether its version in `before` lacks it.
fn changes_to<'a>(item: &'a Item, before: &'a [Item]) -> Vec<(bool, &'a str)> {
    let earlier = before.iter().find(|earlier| !item.name.is_empty() && earlier.path() == item.path());
    let old: Vec<&str> = earlier.map_or("", |earlier| &earlier.text).lines().collect();
    let new: Vec<&str> = item.text.lines().collect();
    // A statement may move into a new block, but only its indentation tells one closing brace from another.
    let key =
        |line: &&str| if line.trim_start().starts_with('}') { (*line).into() } else { line.trim().into() };
    let mut lines = Vec::new();
    for line in diff(&old, &new, key) {
        match line {
            Line::Kept(text) => lines.push((false, *text)),
            Line::Added(text) => lines.push((true, *text)),
            Line::Removed(_) => {}
        }
    }
    lines
}

/// Compares what a stage writes in one file with the student's items, each of which comes with the path of its file.
/// For a design of the student's own, it shows the model instead.
pub(crate) fn comparison(
    stage: &str,
    answer: &Answer<'_>,
    students: &[(&str, Item)],
    width: usize,
) -> String {
    let (stage, path) = (stage.to_uppercase(), answer.path);
    let model: Vec<&Item> = answer.before.iter().chain(&answer.written).collect();
    if is_own_design(answer, &model, students) {
        let opening = format!(
            "Your {path} shares too few functions with the model solution to compare them.\n\
             This is what {stage} writes in the model, with its comments.\n"
        );
        let code: String = code_of(answer).into_iter().map(|(_, line)| line + "\n").collect();
        return fitted(&opening, width) + &code;
    }
    let mut text = fitted(
        &format!(
            "Your {path}, compared with the model solution at the end of {stage}.\n\
             Lines with - are only in yours, and lines with + only in the model.\n\
             Comments and layout are left out. A difference need not be a mistake.\n"
        ),
        width,
    );
    let (mut equal, mut compared) = (Vec::new(), Vec::new());
    for item in answer.written.iter().filter(|item| !item.name.is_empty()) {
        let found = counterpart(item, &model, students);
        compared.extend(found.map(|(_, own)| own));
        let title = match found {
            Some((file, own)) => format!("{}, in {file}", own.path()),
            None => format!("{}, only in the model", item.path()),
        };
        match differences(found.map_or("", |(_, own)| &own.text), &item.text) {
            Some(lines) => text += &format!("\n{}\n{lines}\n", painted(STRONG, title)),
            None => equal.push(item.path()),
        }
    }
    let is_extra = |own: &&Item| {
        let is_known = compared.contains(own) || model.iter().any(|item| item.path() == own.path());
        !is_known && !own.name.is_empty() && find_todos(&own.text).is_empty()
    };
    let extra = Vec::from_iter(students.iter().map(|(_, own)| own).filter(is_extra).map(Item::path));
    for (title, names) in
        [("The same, apart from names of variables", equal), ("Only in yours, or from a later stage", extra)]
    {
        if !names.is_empty() {
            text += &fitted(&format!("\n{title}: {}\n", names.join(", ")), width);
        }
    }
    text
}

/// True if the student lacks many of a stage's functions, and most of the student's are not the model's. An unfinished
/// skeleton has only the first property, and one that is further along only the second.
fn is_own_design(answer: &Answer<'_>, model: &[&Item], students: &[(&str, Item)]) -> bool {
    let has_counterpart = |item: &&Item| counterpart(item, model, students).is_some();
    let written: Vec<&Item> = answer.written.iter().filter(|item| !item.name.is_empty()).collect();
    let own = students.iter().filter(|(_, item)| !item.name.is_empty() && find_todos(&item.text).is_empty());
    let (known, unknown): (Vec<_>, Vec<_>) =
        own.partition(|(_, own)| model.iter().any(|item| item.name == own.name));
    3 * written.iter().copied().filter(has_counterpart).count() < 2 * written.len()
        && unknown.len() > known.len()
}

/// The student's version of `item`. It may have moved to another type, provided that its name is unambiguous.
fn counterpart<'a>(
    item: &Item,
    model: &[&Item],
    students: &'a [(&str, Item)],
) -> Option<&'a (&'a str, Item)> {
    let named = Vec::from_iter(students.iter().filter(|(_, own)| own.name == item.name));
    named.iter().copied().find(|(_, own)| own.owner == item.owner).or(match named[..] {
        [only] if model.iter().all(|other| other.path() != only.1.path()) => Some(only),
        _ => None,
    })
}

/// The lines that differ between two versions of an item, with some context. `None` if there are none.
fn differences(own: &str, model: &str) -> Option<String> {
    let (mut own, model) = (code_lines(own), code_lines(model));
    adopt_names(&mut own, &model);
    let lines = diff(&own, &model, |line: &CodeLine| line.tokens.join(" "));
    let is_change = |line: &Line<'_, CodeLine>| !matches!(line, Line::Kept(_));
    let is_near = |index: usize| {
        lines[index.saturating_sub(CONTEXT)..lines.len().min(index + CONTEXT + 1)].iter().any(is_change)
    };
    let shown = lines.iter().enumerate().filter_map(|(index, line)| match line {
        Line::Removed(line) => Some(painted(BAD, format!("- {}", line.text))),
        Line::Added(line) => Some(painted(GOOD, format!("+ {}", line.text))),
        Line::Kept(line) if is_near(index) => Some(format!("  {}", line.text)),
        Line::Kept(_) => {
            (index > 0 && is_near(index - 1) && lines[index..].iter().any(is_change)).then(|| "  ...".into())
        }
    });
    lines.iter().any(is_change).then(|| Vec::from_iter(shown).join("\n"))
}

/// A line of a diff.
enum Line<'a, T> {
    Kept(&'a T),
    Removed(&'a T),
    Added(&'a T),
}

/// A diff by longest common subsequence, in which lines with the same `key` are equal. `new` is a short item of the
/// model, so the table is small. A diff crate would lengthen every student's first build.
fn diff<'a, T>(old: &'a [T], new: &'a [T], key: impl Fn(&T) -> String) -> Vec<Line<'a, T>> {
    let [old_keys, new_keys] = [old, new].map(|lines| Vec::from_iter(lines.iter().map(&key)));
    // Equal braces and blank lines must not outweigh an equal statement.
    let weight = |i: usize, j: usize| (old_keys[i] == new_keys[j]).then(|| 1 + new_keys[j].len());
    let mut common = vec![vec![0; new.len() + 1]; old.len() + 1];
    for i in (0..old.len()).rev() {
        for j in (0..new.len()).rev() {
            let skipped = common[i + 1][j].max(common[i][j + 1]);
            common[i][j] = weight(i, j).map_or(skipped, |weight| weight + common[i + 1][j + 1]);
        }
    }
    let (mut lines, mut i, mut j) = (Vec::new(), 0, 0);
    while i < old.len() && j < new.len() {
        if weight(i, j).is_some() {
            lines.push(Line::Kept(&new[j]));
            (i, j) = (i + 1, j + 1);
        } else if common[i + 1][j] >= common[i][j + 1] {
            lines.push(Line::Removed(&old[i]));
            i += 1;
        } else {
            lines.push(Line::Added(&new[j]));
            j += 1;
        }
    }
    lines.extend(old[i..].iter().map(Line::Removed));
    lines.extend(new[j..].iter().map(Line::Added));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lint::items;

    #[test]
    fn marks_are_beside_the_code_and_only_on_request() {
        let code =
            |more: &str| format!("impl State {{\n    fn step() {{\n        old();\n{more}    }}\n}}\n");
        let after = code("\n        if due {\n            new();\n        }\n");
        let answer =
            Answer { path: "raft.rs", before: items(&code("")).unwrap(), written: items(&after).unwrap() };
        let answers = [answer];
        let goal = ["Step.".into(), String::new(), "Not safe yet.".into()];
        let text = |has_marks| {
            let text = task(&Task { stage: "2b".into(), number: 6 }, &goal, &answers, has_marks);
            anstream::adapter::strip_str(&text).to_string()
        };
        let opening = "// Step.\n//\n// Not safe yet.\n\n// The answer to task 6 of 2B, in raft.rs.\n\n";
        assert_eq!(text(false), format!("{opening}{after}"));
        let marked =
            "          old();\n\n+         if due {\n+             new();\n+         }\n      }\n  }\n";
        assert!(text(true).contains(marked) && text(true).ends_with("2b 6 --apply\n"), "{}", text(true));
    }

    #[test]
    fn a_design_with_other_functions_gets_the_commented_model() {
        let model =
            "impl State {\n    fn start() {}\n\n    /// Why.\n    fn helper() {\n        // How.\n    }\n}\n";
        let answer = Answer { path: "raft.rs", before: Vec::new(), written: items(model).unwrap() };
        let own = items("impl Core { fn start() {} fn step() {} fn tick() {} }").unwrap();
        let students: Vec<_> = own.into_iter().map(|item| ("raft.rs", item)).collect();
        let text = comparison("2d", &answer, &students, 200);
        assert_eq!(text.split_once("\n\n").unwrap().1, model);
    }

    #[test]
    fn a_comparison_pairs_functions_by_name() {
        let model = "impl State {\n fn same() { 1 }\n fn moved() {\n  a();\n  b();\n }\n fn helper() {}\n}";
        let own = "impl State { /* Mine. */ fn same() {\n1\n} fn later() { todo!(\"2C\") } }\n\
                   impl Raft {\n fn moved() {\n    a();\n    c();\n }\n fn mine() {}\n}";
        let answer = Answer { path: "raft.rs", before: Vec::new(), written: items(model).unwrap() };
        let students = Vec::from_iter(items(own).unwrap().into_iter().map(|item| ("raft/log.rs", item)));
        let text = anstream::adapter::strip_str(&comparison("2b", &answer, &students, 200)).to_string();
        assert_eq!(
            text.split_once("\n\n").unwrap().1,
            "Raft::moved, in raft/log.rs\n      a();\n-     c();\n+     b();\n  }\n\n\
             State::helper, only in the model\n+ fn helper() {\n+ }\n\n\
             The same, apart from names of variables: State::same\n\nOnly in yours, or from a later \
             stage: Raft::mine\n"
        );
    }
}
