//! Finds the code that a graded build can contain, so that the lint leaves a student's unit tests alone.
//!
//! For example, with `#[cfg(test)] mod tests;` in `raft.rs`, neither that line nor `raft/tests.rs` is graded.
//!
//! A macro can remove an attribute, so a module inside one is never left out. A macro can also declare a module, but it
//! cannot invent the name. So a file counts if graded code has its name after `mod`, or anywhere in a macro.

use std::collections::BTreeSet;

use labgrading::is_of_module;

use super::tokens::{Kind, Token, end_of_group, tokens_of};
use crate::students::{SourceFile, modules};

/// The `files` that may be compiled, each with its tokens outside test modules; `None` after a lexical error.
pub(super) fn graded_code(files: &[SourceFile]) -> Vec<(&SourceFile, Option<Vec<Token>>)> {
    let mut graded = Vec::new();
    let mut declared = BTreeSet::new();
    let mut may_declare_any = false;
    let mut waiting: Vec<&SourceFile> = files.iter().collect();
    loop {
        let (reached, others): (Vec<_>, Vec<_>) =
            waiting.into_iter().partition(|file| may_declare_any || is_declared(&file.path, &declared));
        if reached.is_empty() {
            graded.sort_by_key(|(file, _): &(&SourceFile, _)| &file.path);
            return graded;
        }
        waiting = others;
        for file in reached {
            let tokens = tokens_of(&file.text).map(without_test_modules);
            match &tokens {
                Some(tokens) => declared.extend(module_names(tokens)),
                None => may_declare_any = true,
            }
            graded.push((file, tokens));
        }
    }
}

/// True if every module on the way from a lab's own module to this file is among the `declared` ones.
fn is_declared(path: &str, declared: &BTreeSet<String>) -> bool {
    let Some(root) = modules().find(|module| is_of_module(path, module)) else { return true };
    let below = &path[root.len()..];
    let below = below.strip_suffix("/mod.rs").or(below.strip_suffix(".rs")).unwrap_or(below);
    // macOS and Windows ignore case, and may take other letters for ASCII ones.
    below.split('/').skip(1).all(|name| !name.is_ascii() || declared.contains(&name.to_lowercase()))
}

/// The words that can become the name of a module, in lower case.
fn module_names(tokens: &[Token]) -> Vec<String> {
    let mut names = Vec::new();
    let mut end_of_macro = 0;
    for (at, token) in tokens.iter().enumerate() {
        let before = &tokens[at.saturating_sub(2)..at];
        // This covers both `name!(` and `macro_rules! name {`.
        if at >= end_of_macro && token.opens_group() && before.iter().any(|token| token.is_mark("!")) {
            end_of_macro = end_of_group(tokens, at + 1);
        }
        if token.kind == Kind::Word
            && (at < end_of_macro || before.last().is_some_and(|last| last.is_word("mod")))
        {
            names.push(token.text.trim_start_matches("r#").to_lowercase());
        }
    }
    names
}

/// Removes the modules with `#[cfg(test)]` that are at the top of the file, or only inside other modules.
fn without_test_modules(tokens: Vec<Token>) -> Vec<Token> {
    let mut kept = Vec::new();
    let mut is_at_top = true;
    let mut is_for_tests = false;
    // The first token of the current item, and the next one to read.
    let mut start = 0;
    let mut at = 0;
    let text = |at: usize| tokens.get(at).map_or("", |token| token.text.as_str());
    while at < tokens.len() {
        let attribute = at + if text(at + 1) == "!" { 3 } else { 2 };
        if text(at) == "#" && text(attribute - 1) == "[" {
            let is_inner = attribute == at + 3;
            at = end_of_group(&tokens, attribute) + 1;
            if !is_inner {
                is_for_tests |= needs_test(&tokens[attribute..]);
                continue;
            }
            if is_at_top && needs_test(&tokens[attribute..]) {
                return Vec::new();
            }
            // An inner attribute is no part of the next item.
            kept.extend_from_slice(&tokens[start..at]);
            start = at;
            continue;
        }
        if text(at) == "pub" {
            at = if text(at + 1) == "(" { end_of_group(&tokens, at + 2) + 1 } else { at + 1 };
            continue;
        }
        let is_module = text(at) == "mod" && tokens.get(at + 1).is_some_and(|name| name.kind == Kind::Word);
        at = match (is_module, text(at + 2)) {
            (true, "{") if is_for_tests => end_of_group(&tokens, at + 3) + 1,
            (true, "{" | ";") => at + 3,
            _ => {
                is_for_tests = false;
                if tokens[at].opens_group() { end_of_group(&tokens, at + 1) + 1 } else { at + 1 }
            }
        };
        if !is_for_tests {
            kept.extend_from_slice(&tokens[start..at]);
        }
        is_at_top = false;
        is_for_tests = false;
        start = at;
    }
    kept.extend_from_slice(&tokens[start..]);
    kept
}

/// True if an attribute that begins with these tokens holds only under `cargo test`.
fn needs_test(attribute: &[Token]) -> bool {
    let texts: Vec<&str> = attribute.iter().take(6).map(|token| token.text.as_str()).collect();
    matches!(texts[..], ["cfg", "(", "test", ")", "]", ..] | ["cfg", "(", "all", "(", "test", ","])
}

#[cfg(test)]
mod tests {
    use super::super::refusals;
    use super::*;

    const RUN: &str = "fn f() { labrpc::run(); }";

    /// True if a lab is refused whose `raft.rs` is `text`. `RUN` stands for forbidden code, which each of the `others` has too.
    fn is_refused(text: &str, others: &[&str]) -> bool {
        let mut files =
            vec![SourceFile { path: "labraft/src/raft.rs".into(), text: text.replace("RUN", RUN) }];
        for path in others {
            files.push(SourceFile { path: format!("labraft/src/raft/{path}"), text: RUN.into() });
        }
        !refusals(&files).is_empty()
    }

    #[test]
    fn a_module_that_only_cargo_test_compiles_is_not_refused() {
        for text in [
            "#[cfg(test)] mod tests { RUN }",
            "//! Raft.\nstruct S; /// Tests.\n#[cfg(test)] #[allow(unused)] pub(crate) mod tests { mod a { RUN } } fn g() {}",
            "#[cfg(all(test, unix))] mod tests { static X: Cell<u8> = C; }",
            "mod log { fn g() {} #[cfg(test)] mod tests { RUN } }",
            "#[cfg(test)] #[path = \"elsewhere.rs\"] mod tests;",
            "//! Tests.\n#![cfg(test)] mod tests; RUN",
        ] {
            assert!(!is_refused(text, &["tests.rs"]), "{text}");
        }
        assert!(!is_refused("#[cfg(test)] mod test; #[cfg(test)] fn g() {}", &["test/mod.rs", "test/a.rs"]));
    }

    #[test]
    fn code_that_only_resembles_a_test_module_is_refused() {
        for text in [
            "#[cfg(test)] mod tests {} RUN",
            "#[cfg(test)] use a::b; mod tests { RUN }",
            "#[cfg(not(test))] mod tests { RUN }",
            "#[cfg(any(test, unix))] mod tests { RUN }",
            "#[cfg_attr(test, cfg(test))] mod tests { RUN }",
            "#[doc = \"cfg(test)\"] mod tests { RUN }",
            "strip! { #[cfg(test)] mod tests { RUN } }",
            "r#mod! { #[cfg(test)] mod tests { RUN } }",
            "macro_rules! r#mod { () => { #[cfg(test)] mod tests { RUN } } }",
            "mod a { #![cfg(test)] } mod tests { RUN }",
            "mod a { #![path = \"..\"] #[cfg(test)] mod tests; mod b; }",
            "#[test] RUN",
        ] {
            assert!(is_refused(text, &[]), "{text}");
        }
    }

    #[test]
    fn a_file_that_graded_code_can_declare_is_refused() {
        for (text, path) in [
            ("#[cfg(test)] mod tests; #[cfg(not(test))] mod tests;", "tests.rs"),
            ("#[cfg(test)] mod tests; declare!(tests);", "tests.rs"),
            ("#[cfg(test)] mod tests; macro_rules! m { ($k:tt) => { $k tests; } }", "tests/mod.rs"),
            ("#[cfg(test)] mod tests; mod tests { mod inner; }", "tests/inner.rs"),
            ("#[cfg(test)] mod tests; mod TESTS;", "tests.rs"),
            ("#[cfg(test)] mod r#mod;", "mod.rs"),
            ("mod r#static;", "static.rs"),
            ("mod tests; \"", "tests.rs"),
        ] {
            assert!(is_refused(text, &[path]), "{text}");
        }
    }
}
