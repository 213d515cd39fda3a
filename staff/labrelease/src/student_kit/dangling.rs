//! Finds released code that needs a module or a file which students do not get. Their kit would not compile.

use std::collections::BTreeSet;
use std::path::Path;

use proc_macro2::{TokenStream, TokenTree};

use super::modules::{Source, submodule_folder};
use super::originals::{Files, HIDDEN};
use crate::line_of;

/// Describes each such line in `files`, the student versions of `originals`.
pub(super) fn find(files: &Files, originals: &Files) -> Vec<String> {
    let sources = || files.iter().filter(|(path, _)| path.ends_with(".rs") && originals.contains_key(*path));
    let mut found = BTreeSet::new();
    for (path, code) in sources() {
        if String::from_utf8_lossy(code).contains(HIDDEN) {
            let references = Source::module(path).references(code, &|_| false);
            found.extend(
                references.iter().filter(|one| one.text.contains(HIDDEN)).map(|one| (path, one.line)),
            );
        }
        if originals[path] == *code {
            continue;
        }
        let kept = Names::of(code);
        let mut removed = &Names::of(&originals[path]).modules - &kept.bound;
        if removed.is_empty() {
            continue;
        }
        found.extend(kept.uses_of(&removed).map(|line| (path, line)));
        let below = sources().filter(|(other, _)| Path::new(other).starts_with(submodule_folder(path)));
        let below: Vec<(&String, Names)> = below.map(|(other, code)| (other, Names::of(code))).collect();
        // A submodule may mean another module of the same name.
        removed.retain(|name| below.iter().all(|(_, names)| !names.bound.contains(name)));
        for (other, names) in below {
            found.extend(names.uses_of(&removed).map(|line| (other, line)));
        }
    }
    let describe = |(path, line): (&String, usize)| {
        let code = String::from_utf8_lossy(&files[path]);
        format!("{path}: {}", code.lines().nth(line.saturating_sub(1)).unwrap_or_default().trim())
    };
    found.into_iter().map(describe).collect()
}

/// The names of modules in a file. They come from its tokens, because a macro's arguments have paths too.
#[derive(Default)]
struct Names {
    /// Those that `mod` declares.
    modules: BTreeSet<String>,
    /// Those, the aliases, and the names that may be imported from another crate.
    bound: BTreeSet<String>,
    /// Each name before a `::`, with its line, if it begins a path or the path is within this crate.
    used: Vec<(String, usize)>,
}

impl Names {
    fn of(code: &[u8]) -> Names {
        let mut names = Names::default();
        names.read(String::from_utf8_lossy(code).parse().unwrap_or_default(), None);
        names
    }

    /// `outer` is the first name of the path that these tokens continue, as in `use outer::{...}`.
    fn read(&mut self, tokens: TokenStream, outer: Option<&str>) {
        let tokens: Vec<TokenTree> = tokens.into_iter().collect();
        let is_colon =
            |at: usize| matches!(tokens.get(at), Some(TokenTree::Punct(mark)) if mark.as_char() == ':');
        let mut first: Option<String> = None;
        for (at, token) in tokens.iter().enumerate() {
            let continues = at >= 2 && is_colon(at - 2) && is_colon(at - 1);
            let root = outer.or(if continues { first.as_deref() } else { None });
            match token {
                TokenTree::Group(group) => self.read(group.stream(), root),
                TokenTree::Ident(word) => {
                    let name = word.to_string();
                    let follows = |keyword: &str| matches!(tokens[..at].last(), Some(TokenTree::Ident(last)) if last == keyword);
                    let is_foreign =
                        root.is_some_and(|root| !["crate", "self", "super", &name].contains(&root));
                    if follows("mod") {
                        self.modules.insert(name.clone());
                    }
                    if follows("mod") || follows("as") || is_foreign {
                        self.bound.insert(name.clone());
                    } else if is_colon(at + 1) && is_colon(at + 2) {
                        self.used.push((name.clone(), line_of(word.span())));
                    }
                    if !continues {
                        first = Some(name);
                    }
                }
                _ => {}
            }
        }
    }

    fn uses_of(&self, modules: &BTreeSet<String>) -> impl Iterator<Item = usize> {
        self.used.iter().filter(|(name, _)| modules.contains(name)).map(|(_, line)| *line)
    }
}

#[cfg(test)]
mod tests {
    use super::super::convert;
    use super::*;

    fn found(main: &str, rules: &str) -> Vec<String> {
        let main = format!("mod rules;\n// release: omit begin\nmod exam;\n// release: omit end\n{main}");
        let originals = [("a/main.rs", &*main), ("a/rules.rs", rules), ("b/main.rs", "use exam::other;")];
        let originals = Files::from(originals.map(|(path, code)| (path.into(), code.into())));
        find(&convert(&originals).unwrap(), &originals)
    }

    #[test]
    fn a_line_that_needs_hidden_code_is_quoted() {
        for line in [
            "use exam::held_votes;",
            "use exam::exam;",
            "use crate::{exam::*, rules};",
            "fn f() { assert!(exam::holds()); }",
            r#"#[path = "../staff/hidden/quiz.rs"] mod quiz;"#,
            r#"const A: &str = include_str!("../staff/hidden/a.txt");"#,
        ] {
            assert_eq!(found(line, ""), [format!("a/main.rs: {line}")]);
            assert_eq!(found("", line), [format!("a/rules.rs: {line}")]);
        }
    }

    #[test]
    fn another_thing_of_the_same_name_is_harmless() {
        for line in [
            "// exam::held_votes is in staff/hidden",
            "fn f(exam: u8) { harness::exam::run(exam); }",
            "use harness::{exam, rule}; fn f() { exam::run(); }",
            "mod exam {} use exam::*;",
        ] {
            assert_eq!([found(line, ""), found("", line)], [[""; 0]; 2], "{line}");
        }
    }
}
