//! The changes to a student kit that can affect the student's build, but that the grader will not use.
//!
//! The grader takes only the files that [`is_graded`] accepts. Backups, notes and the student's own tests are not
//! graded either, but the labs are not built from them, so they need no warning.

use std::collections::BTreeSet;
use std::fs;

use crate::error::Error;
use crate::kit::{Kit, checksums};
use crate::lint;
use crate::students::{SourceFile, is_graded, labs, modules};
use crate::terminal::{DULL, painted, say};

/// The maximum number of files that the one-line warning names.
const NAMED_MAX: usize = 3;

/// A file that differs from the grader's.
#[derive(Debug)]
pub struct Change {
    /// Its path in the kit.
    pub file: String,
    /// True if the grader has no such file.
    pub(crate) is_new: bool,
}

/// Finds the changes, sorted by path. The staff kit has none.
///
/// # Errors
///
/// If a file cannot be read.
pub fn changes(kit: &Kit) -> Result<Vec<Change>, Error> {
    if !kit.root().join(checksums::LIST).is_file() {
        return Ok(Vec::new());
    }
    let shipped = checksums::shipped(kit)?;
    let differing = checksums::changes(kit)?.into_iter().map(|change| change.file);
    // Apart from cargo's configuration, a new file matters only if another one refers to it.
    let mut files: BTreeSet<String> = differing
        .filter(|file| (shipped.contains_key(file) && is_built(file)) || file == ".cargo/config")
        .collect();
    let source = |path: &String| {
        let text = fs::read_to_string(kit.root().join(path)).ok().filter(|_| path.ends_with(".rs"))?;
        Some(SourceFile { path: path.clone(), text })
    };
    let mut pending: Vec<SourceFile> =
        kit.paths_of(&modules().collect())?.iter().chain(&files).filter_map(source).collect();
    while let Some(file) = pending.pop() {
        for path in lint::references(&file) {
            let is_new =
                !is_graded(&path) && !shipped.contains_key(&path) && kit.root().join(&path).is_file();
            if is_new && files.insert(path.clone()) {
                pending.extend(source(&path));
            }
        }
    }
    // Cargo updates the lock file whenever a manifest changes.
    if files.iter().any(|file| file.ends_with("Cargo.toml")) {
        files.remove("Cargo.lock");
    }
    Ok(files.into_iter().map(|file| Change { is_new: !shipped.contains_key(&file), file }).collect())
}

/// The paths of the [`changes`]; `None` if they are unknown.
pub(crate) fn files(kit: &Kit) -> Option<Vec<String>> {
    Some(changes(kit).ok()?.into_iter().map(|change| change.file).collect())
}

/// False for the kit's files that no graded test is built from.
fn is_built(file: &str) -> bool {
    !["clippy.toml", "rustfmt.toml", ".md"].iter().any(|end| file.ends_with(end))
        && !file.starts_with("experiments/")
}

/// A one-line warning about the changes, if there are any.
pub(crate) fn warning(kit: &Kit) -> Option<String> {
    let changes = match changes(kit) {
        Ok(changes) if changes.is_empty() => return None,
        Ok(changes) => changes,
        Err(error) => return Some(format!("cannot compare your kit with the grader's: {error}")),
    };
    let mut files = Vec::from_iter(changes.iter().take(NAMED_MAX).map(|change| &*change.file)).join(", ");
    if changes.len() > NAMED_MAX {
        files += &format!(" and {} more", changes.len() - NAMED_MAX);
    }
    Some(format!("the grader will not use your {files}; run `cargo lab doctor`"))
}

/// Prints the [`warning`].
pub(crate) fn warn(kit: &Kit) {
    if let Some(warning) = warning(kit) {
        say(format_args!("{} {warning}", painted(DULL, "warning:")));
    }
}

/// Lists each change with its remedy, and then says how to restore the kit.
pub(crate) fn describe(changes: &[Change]) -> String {
    let mut text = "the grader will not use your changes to these files:\n".to_owned();
    for alike in changes.chunk_by(|one, other| one.remedy() == other.remedy()) {
        text.extend(alike.iter().map(|change| format!("  {}\n", change.file)));
        text += &format!("    {}\n", alike[0].remedy());
    }
    if changes.iter().any(|change| !change.is_new) {
        text += "  Then run `cargo lab doctor --restore` to undo your edits to the kit's files.\n";
    }
    text
}

impl Change {
    /// False if the labs compile with the original whenever they do with this file.
    pub(crate) fn can_affect_labs(&self) -> bool {
        // The labs' build scripts use `labgrading`, and only the harness's top crate names the student's types.
        let is_in = |folders: [&str; 2]| folders.iter().any(|folder| self.file.starts_with(folder));
        self.is_new
            || self.file.ends_with("Cargo.toml")
            || is_in(["tools/labgrading/", "tests/harness/src/"])
            || !is_in(["tools/", "tests/"])
    }

    fn remedy(&self) -> String {
        let in_lab = labs().iter().find_map(|lab| {
            Some((lab.modules.first()?, self.file.strip_prefix(&format!("{}/", lab.source()))?))
        });
        match (in_lab, self.is_new) {
            _ if self.file.ends_with("Cargo.toml") => {
                "Use only the crates and features that the kit came with.".into()
            }
            _ if self.file.starts_with(".cargo/") => {
                "Make sure that your code works without these settings.".into()
            }
            (_, true) if !self.file.ends_with(".rs") => {
                "Put its content into a `const` in one of your modules.".into()
            }
            (Some((module, inner)), true) => {
                let (parent, name) = (module.rsplit('/').next(), inner.split(['/', '.']).next());
                let (parent, name) = (parent.unwrap_or(module), name.unwrap_or(inner));
                format!(
                    "Move it to {module}/{inner}, declare `pub(crate) mod {name};` in the module `{parent}`, and \
                     refer to it as `crate::{parent}::{name}`."
                )
            }
            (Some(_), false) | (None, true) => "Move the code that you added into your own modules.".into(),
            (None, false) => "Make sure that your code works with the original.".into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kit::pristine;
    use crate::os::disk;

    const LIB: &str = "labraft/src/lib.rs";
    const RAFT: &str = "labraft/src/raft.rs";

    /// The warning and the description for a small student kit in which these files were written.
    fn after(edits: &[(&str, &str)]) -> Option<(String, String)> {
        let folder = tempfile::tempdir().unwrap();
        let others = [LIB, "labraft/Cargo.toml", "Cargo.lock", ".rustfmt.toml", "tests/raft_2a/main.rs"];
        let paths = modules().map(|module| format!("{module}.rs")).chain(others.map(String::from));
        let mut files = pristine::complete(paths.map(|path| (path, b"// As shipped.\n".to_vec())).collect());
        files.extend(edits.iter().map(|&(path, text)| (path.into(), text.into())));
        files.iter().for_each(|(path, content)| disk::write(&folder.path().join(path), content).unwrap());
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        Some((warning(&kit)?, describe(&changes(&kit).unwrap())))
    }

    #[test]
    fn an_edit_to_a_test_or_a_tool_cannot_affect_the_labs() {
        let can_affect = |file: &str| Change { file: file.into(), is_new: false }.can_affect_labs();
        for file in
            [LIB, "Cargo.lock", "labrpc/src/lib.rs", "tests/harness/src/raft.rs", "tools/lab/Cargo.toml"]
        {
            assert!(can_affect(file), "{file}");
        }
        for file in ["tests/raft_2a/rules.rs", "tests/catalog.toml", "tools/lab/src/lib.rs"] {
            assert!(!can_affect(file), "{file}");
        }
    }

    #[test]
    fn an_added_crate_is_named_by_its_manifest() {
        let (warning, remedies) = after(&[("labraft/Cargo.toml", "log"), ("Cargo.lock", "log")]).unwrap();
        assert_eq!(warning, "the grader will not use your labraft/Cargo.toml; run `cargo lab doctor`");
        assert!(remedies.contains("Use only the crates"), "{remedies}");
    }

    #[test]
    fn a_module_in_lib_rs_is_named_with_its_proper_place() {
        let (warning, remedies) = after(&[(LIB, "mod util;"), ("labraft/src/util.rs", "")]).unwrap();
        assert!(warning.contains("labraft/src/lib.rs, labraft/src/util.rs;"), "{warning}");
        assert!(remedies.contains("Move it to labraft/src/raft/util.rs"), "{remedies}");
    }

    #[test]
    fn included_files_and_edited_tests_are_named() {
        let include = "const A: &str = include_str!(\"../../a.txt\");";
        let (warning, _) = after(&[(RAFT, include), ("a.txt", ""), ("tests/raft_2a/main.rs", "")]).unwrap();
        assert!(warning.contains("your a.txt, tests/raft_2a/main.rs;"), "{warning}");
    }

    #[test]
    fn work_backups_own_tests_and_line_endings_get_no_warning() {
        let edits = [
            (RAFT, "mod log; // include_str!(\"raft_old.rs\")"),
            ("labraft/src/raft/log.rs", ""),
            ("labraft/src/raft_old.rs", ""),
            ("labraft/tests/raft.rs", ""),
            ("tests/mine.rs", ""),
            (".rustfmt.toml", ""),
            (LIB, "// As shipped.\r\n"),
        ];
        assert_eq!(after(&edits), None);
    }
}
