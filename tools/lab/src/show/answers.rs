//! Formats the answer to a task, and the comparison of a stage's answers with the student's code.

use labgrading::find_todos;

use crate::kit::answers::{Answer, Task};
use crate::lint::{Item, normalized};
use crate::terminal::{BAD, GOOD, STRONG, fitted, painted};

/// The answer to a task, as code that can be pasted. In colour, the lines that change in an earlier item stand out.
pub(crate) fn task(task: &Task, answer: &Answer<'_>) -> String {
    let mut text = format!(
        "// The answer to {task}, in {}.\n\
         // It builds on the earlier answers. Each function, type or constant is new, or\n\
         // replaces the one of the same name. Keep whatever is not shown.\n",
        answer.path
    );
    for block in answer.written.chunk_by(|one, next| one.block == next.block) {
        let header = &block[0].block;
        let indentation = if header.is_empty() { "" } else { "    " };
        let items = Vec::from_iter(block.iter().map(|item| highlighted(item, &answer.before, indentation)));
        text += &match header.is_empty() {
            true => format!("\n{}", items.join("\n")),
            false => format!("\n{header}\n{}}}\n", items.join("\n")),
        };
    }
    text
}

fn highlighted(item: &Item, before: &[Item], indentation: &str) -> String {
    let earlier = before.iter().find(|earlier| !item.name.is_empty() && earlier.path() == item.path());
    let lines = diff(&earlier.unwrap_or(item).text, &item.text).into_iter().map(|line| match line {
        Line::Removed(_) => String::new(),
        Line::Kept("") | Line::Added("") => "\n".into(),
        Line::Kept(text) => format!("{indentation}{text}\n"),
        Line::Added(text) => format!("{indentation}{}\n", painted(GOOD, text)),
    });
    lines.collect()
}

/// Compares what a stage writes in one file with the student's items, each of which comes with the path of its file.
pub(crate) fn comparison(
    stage: &str,
    answer: &Answer<'_>,
    students: &[(&str, Item)],
    width: usize,
) -> String {
    let (stage, path) = (stage.to_uppercase(), answer.path);
    let mut text = fitted(
        &format!(
            "Your {path}, compared with the model solution at the end of {stage}.\n\
             Lines with - are only in yours, and lines with + only in the model.\n\
             A difference need not be a mistake.\n"
        ),
        width,
    );
    let model = Vec::from_iter(answer.before.iter().chain(&answer.written));
    let (mut equal, mut compared) = (Vec::new(), Vec::new());
    for item in answer.written.iter().filter(|item| !item.name.is_empty()) {
        let found = counterpart(item, &model, students);
        compared.extend(found.map(|(_, own)| own));
        match found {
            Some((_, own)) if normalized(&own.text) == normalized(&item.text) => equal.push(item.path()),
            Some((file, own)) => text += &section(&format!("{}, in {file}", own.path()), &own.text, item),
            None => text += &section(&format!("{}, only in the model", item.path()), "", item),
        }
    }
    let is_extra = |own: &&Item| {
        let is_known = compared.contains(own) || model.iter().any(|item| item.path() == own.path());
        !is_known && !own.name.is_empty() && find_todos(&own.text).is_empty()
    };
    let extra = Vec::from_iter(students.iter().map(|(_, own)| own).filter(is_extra).map(Item::path));
    for (title, names) in
        [("The same, apart from comments and layout", equal), ("Only in yours, or from a later stage", extra)]
    {
        if !names.is_empty() {
            text += &fitted(&format!("\n{title}: {}\n", names.join(", ")), width);
        }
    }
    text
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

fn section(title: &str, own: &str, model: &Item) -> String {
    let lines = diff(own, &model.text).into_iter().map(|line| match line {
        Line::Kept(text) => format!("  {text}").trim_end().to_owned(),
        Line::Removed(text) => painted(BAD, format!("- {text}").trim_end()),
        Line::Added(text) => painted(GOOD, format!("+ {text}").trim_end()),
    });
    format!("\n{}\n{}\n", painted(STRONG, title), Vec::from_iter(lines).join("\n"))
}

/// A line of a diff.
#[derive(Debug, PartialEq, Eq)]
enum Line<'a> {
    Kept(&'a str),
    Removed(&'a str),
    Added(&'a str),
}

/// A diff by longest common subsequence, which ignores indentation. `new` is a short item of the model, so the table
/// is small. A diff crate would lengthen every student's first build.
fn diff<'a>(old: &'a str, new: &'a str) -> Vec<Line<'a>> {
    let (old, new) = (Vec::from_iter(old.lines()), Vec::from_iter(new.lines()));
    // Equal braces and blank lines must not outweigh an equal statement.
    let weight = |i: usize, j: usize| (old[i].trim() == new[j].trim()).then(|| 1 + new[j].trim().len());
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
            lines.push(Line::Kept(new[j]));
            (i, j) = (i + 1, j + 1);
        } else if common[i + 1][j] >= common[i][j + 1] {
            lines.push(Line::Removed(old[i]));
            i += 1;
        } else {
            lines.push(Line::Added(new[j]));
            j += 1;
        }
    }
    lines.extend(old[i..].iter().copied().map(Line::Removed));
    lines.extend(new[j..].iter().copied().map(Line::Added));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lint::items;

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
            "Raft::moved, in raft/log.rs\n  fn moved() {\n   a();\n-    c();\n+  b();\n  }\n\n\
             State::helper, only in the model\n+ fn helper() {}\n\n\
             The same, apart from comments and layout: State::same\n\nOnly in yours, or from a later stage: Raft::mine\n"
        );
    }
}
