//! Finds module files whose names differ in case from their `mod` declarations.
//!
//! `mod util;` finds `Util.rs` on the default file systems of macOS and Windows, but not on Linux, where submissions are
//! graded. A file that is missing altogether is left to the compiler, which reports it on every platform.

use std::collections::{BTreeMap, BTreeSet};

use super::Finding;
use super::references::{module_files, submodule_folder};
use super::rules::{FILE_NAME, Verdict};
use super::tokens::tokens_of;
use crate::students::SourceFile;

/// No file has a longer path. The limit keeps the cost of deeply nested modules linear.
const PATH_MAX: usize = 4096;

/// The misnamed files.
#[derive(Debug, Default)]
pub(crate) struct MisnamedFiles {
    /// Those that certainly break the build on Linux.
    pub(crate) refusals: Vec<Finding>,
    /// Those that are declared under a `cfg` or in a macro, so the grader may not need them.
    pub(crate) warnings: Vec<String>,
}

/// A `mod name;` declaration.
struct Declaration<'a> {
    /// The module's path in the kit, without an extension.
    module: String,
    /// Its file and line. `None` for the modules that the kit declares.
    location: Option<(&'a str, usize)>,
    is_unconditional: bool,
}

/// Checks `modules` and all their submodules. `files` are their source files, and `paths` lists all files in their
/// crates' source folders, as the file system spells them.
pub(crate) fn misnamed_files(
    modules: &BTreeSet<&str>,
    files: &[SourceFile],
    paths: &[String],
) -> MisnamedFiles {
    let files: BTreeMap<&str, &SourceFile> = files.iter().map(|file| (&*file.path, file)).collect();
    let by_lowercase: BTreeMap<String, &String> =
        paths.iter().map(|path| (path.to_lowercase(), path)).collect();
    let root =
        |module: &&str| Declaration { module: module.to_string(), location: None, is_unconditional: true };
    let mut pending: Vec<Declaration> = modules.iter().rev().map(root).collect();
    let (mut misnamed, mut visited) = (MisnamedFiles::default(), BTreeSet::new());
    while let Some(Declaration { module, location, is_unconditional }) = pending.pop() {
        if !visited.insert((module.clone(), is_unconditional)) {
            continue;
        }
        let expected = module_files(&module);
        if let Some(file) = expected.iter().find_map(|path| files.get(&**path)) {
            // Tokenizing is slow in an unoptimized build, and most modules have no folder.
            let folder = format!("{module}/").to_lowercase();
            if by_lowercase.range(folder.clone()..).next().is_some_and(|(path, _)| path.starts_with(&folder))
            {
                pending.extend(declarations(file, is_unconditional).into_iter().rev());
            }
        } else if let Some((expected, actual)) =
            expected.iter().find_map(|path| Some((path, *by_lowercase.get(&path.to_lowercase())?)))
            && expected != actual
        {
            let (path, line) = location.unwrap_or((actual, 1));
            let finding = Finding {
                path: path.into(),
                line,
                item: format!("mod {};", module.rsplit('/').next().unwrap_or(&module)),
                verdict: Verdict::Refuse(FILE_NAME),
                remedy: Some(format!("rename {actual} to {expected}")),
            };
            match is_unconditional {
                true => misnamed.refusals.push(finding),
                false => misnamed.warnings.push(finding.to_string()),
            }
        }
    }
    misnamed
}

/// A file, or the inside of a pair of brackets.
#[derive(Clone, Copy)]
struct Scope {
    /// The length of the path of the folder that holds its modules.
    folder_length: usize,
    is_unconditional: bool,
    /// True if the item being read has a `cfg` attribute.
    has_cfg: bool,
}

/// The declarations in a file, including those in its inline modules.
fn declarations(file: &SourceFile, is_unconditional: bool) -> Vec<Declaration<'_>> {
    let tokens = tokens_of(&file.text).unwrap_or_default();
    let texts: Vec<&str> = tokens.iter().map(|token| token.text.as_str()).collect();
    let mut folder = submodule_folder(&file.path).to_owned();
    let mut scope = Scope { folder_length: folder.len(), is_unconditional, has_cfg: false };
    let (mut enclosing, mut found) = (Vec::new(), Vec::new());
    for at in 0..texts.len() {
        let is_unconditional = scope.is_unconditional && !scope.has_cfg;
        match texts[at..] {
            ["#", "[", "cfg" | "cfg_attr", ..] => scope.has_cfg = true,
            ["#", "!", "[", "cfg" | "cfg_attr", ..] => scope.is_unconditional = false,
            ["mod", name, ";", ..] if folder.len() < PATH_MAX => found.push(Declaration {
                module: format!("{folder}/{name}"),
                location: Some((&file.path, tokens[at].line)),
                is_unconditional,
            }),
            [";", ..] => scope.has_cfg = false,
            [bracket @ ("{" | "(" | "["), ..] => {
                let is_module = bracket == "{" && at >= 2 && texts[at - 2] == "mod";
                if is_module {
                    folder.extend(["/", texts[at - 1]]);
                }
                // An attribute applies to one item, which ends with a semicolon or a block.
                enclosing.push(Scope { has_cfg: scope.has_cfg && bracket != "{", ..scope });
                let is_unconditional = is_unconditional && is_module;
                scope = Scope { folder_length: folder.len(), is_unconditional, has_cfg: false };
            }
            ["}" | ")" | "]", ..] => {
                scope = enclosing.pop().expect("the brackets of a token stream are balanced");
                folder.truncate(scope.folder_length);
            }
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::students::is_graded;

    /// Checks a lab whose source folder has these files.
    fn check(files: &[(&str, &str)]) -> MisnamedFiles {
        let file = |(path, text): &(&str, &str)| SourceFile {
            path: format!("labraft/src/{path}"),
            text: text.to_string(),
        };
        let mut files = Vec::from_iter(files.iter().map(file));
        let paths = Vec::from_iter(files.iter().map(|file| file.path.clone()));
        files.retain(|file| is_graded(&file.path));
        misnamed_files(&["labraft/src/raft"].into(), &files, &paths)
    }

    #[test]
    fn any_part_of_a_path_in_the_wrong_case_is_refused_with_the_right_name() {
        for (text, actual, expected) in [
            ("mod util;", "raft/Util.rs", "raft/util.rs"),
            ("pub(crate) mod Util;", "raft/util.rs", "raft/Util.rs"),
            ("mod util;", "raft/util.RS", "raft/util.rs"),
            ("mod util;", "Raft/util.rs", "raft/util.rs"),
            ("mod util;", "raft/Util/mod.rs", "raft/util/mod.rs"),
            ("mod util;", "raft/util/Mod.rs", "raft/util/mod.rs"),
            ("#[allow(unused)] mod r#type;", "raft/Type.rs", "raft/type.rs"),
            ("mod a { mod b {} mod util; }", "raft/A/util.rs", "raft/a/util.rs"),
            ("#[cfg(test)] mod a {} mod util;", "raft/Util.rs", "raft/util.rs"),
            ("#[cfg(test)] use a::b; mod util;", "raft/Util.rs", "raft/util.rs"),
        ] {
            let remedies =
                check(&[("raft.rs", text), (actual, "")]).refusals.into_iter().map(|found| found.remedy);
            let remedy = format!("rename labraft/src/{actual} to labraft/src/{expected}");
            assert_eq!(Vec::from_iter(remedies), [Some(remedy)], "{text}");
        }
    }

    #[test]
    fn top_level_and_nested_modules_are_checked() {
        let location =
            |files| Vec::from_iter(check(files).refusals.into_iter().map(|found| (found.path, found.line)));
        assert_eq!(location(&[("Raft.rs", "")]), [("labraft/src/Raft.rs".into(), 1)]);
        let nested = [("raft/mod.rs", "mod log;"), ("raft/log.rs", "\nmod util;"), ("raft/log/Util.rs", "")];
        assert_eq!(location(&nested), [("labraft/src/raft/log.rs".into(), 2)]);
    }

    #[test]
    fn a_module_that_the_grader_may_not_build_gets_only_a_warning() {
        for text in [
            "#[cfg(test)] #[allow(unused)] pub(crate) mod util;",
            "#![cfg(test)] mod util;",
            "macro_rules! unused { () => { mod util; } }",
            "#[cfg(test)] mod tests { mod util; }",
            "#[cfg(test)] mod log;",
        ] {
            let others = ["raft/Util.rs", "raft/tests/Util.rs", "raft/log/Util.rs"].map(|path| (path, ""));
            let found = check(&[&[("raft.rs", text), ("raft/log.rs", "mod util;")], &others[..]].concat());
            assert_eq!((found.refusals.len(), found.warnings.len()), (0, 1), "{text}");
        }
    }

    #[test]
    fn exact_missing_and_undeclared_files_are_accepted() {
        for text in
            ["mod log;", "mod missing;", "// mod util;", "const A: &str = \"mod util;\";", "mod util; {"]
        {
            let others = [("raft/log.rs", ""), ("raft/Log.rs", ""), ("raft/Util.rs", "")];
            let found = check(&[&[("raft.rs", text)], &others[..]].concat());
            assert_eq!((found.refusals, found.warnings), (vec![], vec![]), "{text}");
        }
    }
}
