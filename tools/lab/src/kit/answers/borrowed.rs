//! Finds the fields and helpers that an answer takes from the answers to earlier tasks.

use super::model::{Model, Task};
use crate::lint::{Item, code_lines, items};

/// A field, function, type or constant of the model solution.
pub(crate) struct Declaration {
    /// The type that it belongs to, if any.
    pub(crate) owner: String,
    name: String,
    kind: Kind,
    /// Its code, without any body.
    pub(crate) signature: String,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Field,
    Function,
    Other,
}

impl Declaration {
    fn is_same_as(&self, other: &Declaration) -> bool {
        (&self.owner, &self.name, self.kind) == (&other.owner, &other.name, other.kind)
    }

    fn is_used_in(&self, tokens: &[String]) -> bool {
        tokens.windows(3).filter(|window| window[1] == self.name).any(|window| match self.kind {
            Kind::Function => window[2] == "(",
            Kind::Field => window[2] == ":" || (window[0] == "." && window[2] != "("),
            Kind::Other => true,
        })
    }
}

fn declarations(items: &[Item]) -> Vec<Declaration> {
    let mut found = Vec::new();
    for item in items.iter().filter(|item| !item.name.is_empty()) {
        let mut lines =
            code_lines(&item.text).into_iter().filter(|line| !["#", "}"].contains(&&*line.tokens[0]));
        let Some(head) = lines.next() else { continue };
        let has = |keyword| head.tokens.iter().any(|token| token == keyword);
        let mut signature = head.text.trim_end_matches([' ', '{', ';']).to_owned();
        if has("struct") {
            found.extend(lines.map(|field| Declaration {
                owner: item.name.clone(),
                name: field.tokens[0].clone(),
                kind: Kind::Field,
                signature: field.text.trim_matches([' ', ',']).into(),
            }));
        } else if has("enum") {
            signature +=
                &format!(" {{ {} }}", Vec::from_iter(lines.map(|line| line.tokens.concat())).join(", "));
        }
        let kind = if has("fn") { Kind::Function } else { Kind::Other };
        found.push(Declaration { owner: item.owner.clone(), name: item.name.clone(), kind, signature });
    }
    found
}

/// The declarations in `before` that `written` uses without showing them, each after the task that introduces it.
/// The skeleton's own fields and types are left out.
pub(super) fn borrowed<'a>(
    model: &'a Model,
    before: &[Item],
    written: &[Item],
) -> Vec<(&'a Task, Declaration)> {
    let after = |last: Option<&Task>| {
        let code = model.code(|task| last.is_some_and(|last| last == task || last.needs(task)));
        declarations(&items(&code).unwrap_or_default())
    };
    let is_among = |one: &Declaration, all: &[Declaration]| all.iter().any(|other| other.is_same_as(one));
    let tokens =
        Vec::from_iter(written.iter().flat_map(|item| code_lines(&item.text)).flat_map(|line| line.tokens));
    let (shown, given, mut used) = (declarations(written), after(None), declarations(before));
    used.retain(|one| one.is_used_in(&tokens) && !is_among(one, &shown) && !is_among(one, &given));
    let mut borrowed = Vec::new();
    for task in model.tasks() {
        let known = if used.is_empty() { break } else { after(Some(task)) };
        borrowed.extend(used.extract_if(.., |one| is_among(one, &known)).map(|one| (task, one)));
    }
    borrowed
}
