//! Checks that each test in the catalogue has a function. Otherwise its whole stage would not compile for students.
//! A hidden test must have none.
//!
//! The check parses the stage's files, which takes far less time than building them.

use std::collections::BTreeSet;

use labgrading::{Catalog, Stage, Test};
use labrelease::Files;
use syn::{Item, UseTree};

/// The end of each refusal that may meet someone who is making a hidden test public.
pub(super) const TO_PUBLISH: &str =
    "To make a hidden test public, see \"Hidden tests\" in\nhandouts/src/instructors-reference.md.";

/// Checks the tests of every stage in `catalog` against a kit's files.
pub(super) fn check(catalog: &Catalog, files: &Files) -> Result<(), String> {
    let (mut missing, functions) = (String::new(), functions_in(files));
    for stage in &catalog.stages {
        let (root, rules) = modules_of(stage, files)?;
        for test in catalog.tests_of(&stage.id) {
            let module = if test.is_checkpoint { &rules } else { &root };
            if !module.may_define(test.function(), &functions) {
                missing += &format!("\n  {}: no `fn {}` in {}", test.id, test.function(), module.file);
            }
        }
    }
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!("tests/catalog.toml lists tests that do not exist:{missing}\n{TO_PUBLISH}")),
    }
}

/// The names of all functions in the kit's Rust files.
fn functions_in(files: &Files) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for (_, content) in files.iter().filter(|(path, _)| path.ends_with(".rs")) {
        let text = String::from_utf8_lossy(content);
        names.extend(text.split("fn ").skip(1).filter_map(|rest| Some(rest.split_once('(')?.0.to_owned())));
    }
    names
}

/// The tests that only the staff's catalogue lists.
pub(super) fn hidden<'a>(staffs: &'a Catalog, released: &Catalog) -> Vec<&'a Test> {
    staffs.tests.iter().filter(|test| released.test(&test.id).is_none()).collect()
}

/// Checks that `files` lack the function of each hidden test.
pub(super) fn check_hidden(staffs: &Catalog, released: &Catalog, files: &Files) -> Result<(), String> {
    let mut leaks = String::new();
    for test in hidden(staffs, released) {
        // Another stage may have a public test of the same name.
        let namesakes = released.tests.iter().filter(|other| other.function() == test.function());
        let public = Vec::from_iter(namesakes.filter_map(|other| released.stage(other.stage())).map(path_of));
        for (path, content) in
            files.iter().filter(|(path, _)| !public.iter().any(|stage| path.starts_with(stage)))
        {
            if defines_test(&String::from_utf8_lossy(content), test.function()) {
                leaks += &format!("\n  {}: `fn {}` in {path}", test.id, test.function());
            }
        }
    }
    match leaks.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "students would get the code of hidden tests:{leaks}\nMove each function to staff/hidden, and put its `mod` and `use` between\n  \
             // release: omit begin\n  // release: omit end\n{TO_PUBLISH}"
        )),
    }
}

/// True if `text` has a function of this name that takes a `Graded`, even in a comment or a macro.
fn defines_test(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(start, _)| {
        let parameters = text[start + name.len()..].split(')').next().unwrap_or_default().trim_start();
        text[..start].trim_end().ends_with("fn")
            && parameters.starts_with('(')
            && parameters.contains("Graded")
    })
}

/// The folder of a stage's tests, or its file without the extension.
fn path_of(stage: &Stage) -> String {
    format!("{}/{}", folder_of(stage), stage.binary)
}

/// The folder with the tests of a stage's package.
pub(super) fn folder_of(stage: &Stage) -> String {
    if stage.package == "harness" { "tests".into() } else { format!("{}/tests", stage.package) }
}

/// A module of a test binary.
struct Module {
    file: String,
    items: Vec<Item>,
}

/// The root module of a stage's binary, and its module `rules`, which holds the checkpoints.
fn modules_of(stage: &Stage, files: &Files) -> Result<(Module, Module), String> {
    let binary = path_of(stage);
    let mut root = Module::read([format!("{binary}/main.rs"), format!("{binary}.rs")], files)?;
    let folder = root.file.rsplit_once('/').map_or("", |(folder, _)| folder);
    let declared = root.items.iter_mut().find_map(|item| match item {
        Item::Mod(module) if module.ident == "rules" => Some(module),
        _ => None,
    });
    let rules = match declared {
        Some(syn::ItemMod { content: Some((_, items)), .. }) => {
            Module { file: root.file.clone(), items: std::mem::take(items) }
        }
        other => match other.and_then(|module| path_attribute(module)) {
            Some(path) => Module::read([format!("{folder}/{path}")], files)?,
            None => Module::read([format!("{folder}/rules.rs"), format!("{folder}/rules/mod.rs")], files)?,
        },
    };
    Ok((root, rules))
}

/// The value of a module's `#[path]` attribute.
fn path_attribute(module: &syn::ItemMod) -> Option<String> {
    let attribute = module.attrs.iter().find(|attribute| attribute.path().is_ident("path"))?;
    match &attribute.meta.require_name_value().ok()?.value {
        syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(path), .. }) => Some(path.value()),
        _ => None,
    }
}

impl Module {
    /// Parses the first of these files that exists. If none does, the module is empty.
    fn read<const N: usize>(paths: [String; N], files: &Files) -> Result<Module, String> {
        let Some((file, content)) = paths.iter().find_map(|path| files.get_key_value(path)) else {
            return Ok(Module { file: paths[0].clone(), items: Vec::new() });
        };
        let parsed = syn::parse_file(&String::from_utf8_lossy(content));
        let items = parsed.map_err(|error| format!("{file} does not compile: {error}"))?.items;
        Ok(Module { file: file.clone(), items })
    }

    /// False if the module certainly has no function `name`. Globs and macros are not expanded: a glob counts if the
    /// kit's `functions` include the name, and a macro if its arguments contain the name.
    fn may_define(&self, name: &str, functions: &BTreeSet<String>) -> bool {
        self.items.iter().any(|item| match item {
            Item::Fn(function) => function.sig.ident == name,
            Item::Use(import) => imports(&import.tree, name, functions.contains(name)),
            Item::Macro(call) => {
                let tokens = call.mac.tokens.to_string();
                tokens
                    .split(|letter: char| !letter.is_alphanumeric() && letter != '_')
                    .any(|word| word == name)
            }
            _ => false,
        })
    }
}

fn imports(tree: &UseTree, name: &str, is_in_glob: bool) -> bool {
    match tree {
        UseTree::Path(path) => imports(&path.tree, name, is_in_glob),
        UseTree::Name(import) => import.ident == name,
        UseTree::Rename(import) => import.rename == name,
        UseTree::Glob(_) => is_in_glob,
        UseTree::Group(group) => group.items.iter().any(|tree| imports(tree, name, is_in_glob)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CATALOG: &str = r#"checkpoint_defaults = { points = 1, seeds = 1, time_limit_s = 1, step_limit = 1 }
[[stage]]
id = "2x"
title = ""
chapter = ""
binary = "x"
defaults = { points = 1, seeds = 1, time_limit_s = 1, step_limit = 1 }
checkpoints = [{ name = "rule", title = "", task = 1 }]
tests = [{ name = "storm", title = "" }]
"#;

    fn checked(files: &[(&str, &str)]) -> Result<(), String> {
        let files = files.iter().map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_owned()));
        check(&Catalog::read(CATALOG).unwrap(), &files.collect())
    }

    #[test]
    fn a_test_needs_a_function_in_its_module() {
        let (rules, more) = (("tests/x/rules.rs", "fn rule() {}"), ("tests/x/more.rs", "pub fn storm() {}"));
        for main in ["fn storm() {}", "use more::{a, storm};", "use more::*;", "define!(storm);"] {
            assert_eq!(checked(&[("tests/x/main.rs", main), rules, more]), Ok(()), "{main}");
        }
        assert_eq!(checked(&[("tests/x.rs", "fn storm() {} mod rules { fn rule() {} }")]), Ok(()));
        let missing = checked(&[("tests/x/main.rs", "// fn storm() {}\nfn rule() {}"), more]).unwrap_err();
        assert_eq!(
            missing.lines().skip(1).take(2).collect::<Vec<_>>(),
            ["  2x::rule: no `fn rule` in tests/x/rules.rs", "  2x::storm: no `fn storm` in tests/x/main.rs"]
        );
    }
}
