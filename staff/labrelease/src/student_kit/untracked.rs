//! Decides which of the files that Git does not track belong in a student kit.
//!
//! An instructor who has tried a lab may have left a solution beside the skeleton. A committed file is never left out.

use std::collections::BTreeSet;
use std::path::Path;

use super::Files;
use super::modules::Source;
use super::version::git;

/// The extensions that editors, merge tools and people give to backups.
const BACKUPS: [&str; 9] = ["bak", "backup", "old", "orig", "rej", "save", "swo", "swp", "tmp"];

/// The untracked files in the folders from which a student kit is made.
#[derive(Debug, Default)]
pub struct Untracked {
    /// Backups, and Rust files in a lab's crate that are not compiled.
    pub left_out: Vec<String>,
    /// The others. Empty outside a Git repository, where this would be every file.
    pub included: Vec<String>,
    /// The backups that are included, because Git tracks them.
    pub committed_backups: Vec<String>,
    /// The files, tracked or not, that are left out because only omitted code uses them.
    pub hidden: Vec<String>,
    /// The modules and includes in omitted code whose files were not found.
    pub unresolved_code: Vec<HiddenCode>,
    /// The released lines that need hidden code, each after its file's path.
    pub dangling_code: Vec<String>,
    /// Each file that has marked regions, with their number.
    pub marked_regions: Vec<(String, usize)>,
}

/// A piece of code that students do not get.
#[derive(Debug)]
pub struct HiddenCode {
    /// Its file.
    pub path: String,
    /// Its line in that file.
    pub line: usize,
    /// The code.
    pub text: String,
}

/// Removes the untracked files that are not meant for students.
pub(super) fn remove(root: &Path, files: &mut Files) -> Untracked {
    let listed = git(root, &["ls-files", "-z"]);
    let tracked = BTreeSet::from_iter(listed.iter().flat_map(|paths| paths.split('\0')));
    let untracked = files.keys().filter(|path| !tracked.contains(path.as_str())).cloned();
    let (left_out, included): (Vec<_>, _) =
        untracked.partition(|path| is_backup(path) || is_stray(path, files));
    files.retain(|path, _| !left_out.contains(path));
    let committed_backups = files.keys().filter(|path| is_backup(path)).cloned().collect();
    Untracked {
        left_out,
        included: if listed.is_some() { included } else { Vec::new() },
        committed_backups,
        ..Untracked::default()
    }
}

fn is_backup(path: &str) -> bool {
    let has_extension = |name: &str| name.split('.').skip(1).any(|part| BACKUPS.contains(&part));
    path.to_lowercase()
        .split('/')
        .any(|name| name.ends_with(['~', '#']) || name.contains(".rs.") || has_extension(name))
}

/// True for a Rust file in a lab's crate that is neither a target of cargo nor one of the crate's modules.
fn is_stray(path: &str, files: &Files) -> bool {
    let targets = ["build.rs", "src/lib.rs", "src/main.rs", "src/bin/", "tests/", "examples/", "benches/"];
    // A crate's folder may contain another crate.
    let is_target = path.match_indices('/').any(|(slash, _)| {
        let (package, inside) = path.split_at(slash + 1);
        files.contains_key(&format!("{package}Cargo.toml"))
            && targets.iter().any(|target| inside.starts_with(target))
    });
    let is_module = path.starts_with("lab") && !is_target;
    if !is_module || !path.to_lowercase().ends_with(".rs") {
        return false;
    }
    let module = path.trim_end_matches("/mod.rs").trim_end_matches(".rs");
    let (folder, _) = module.rsplit_once('/').unwrap_or_default();
    let declares = |parent: &String| {
        let Some(code) = files.get(parent).filter(|_| parent != path) else { return false };
        let references = Source::module(parent).references(code, &|path| files.contains_key(path));
        references.into_iter().filter_map(|reference| reference.target).any(|target| target.path == path)
    };
    let parents = [".rs", "/mod.rs", "/lib.rs", "/main.rs"].map(|end| format!("{folder}{end}"));
    !parents.iter().any(|parent| declares(parent) && !is_stray(parent, files))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_modules_of_a_nested_crate_are_not_stray() {
        let files = [
            ("labx/Cargo.toml", ""),
            ("labx/macros/Cargo.toml", ""),
            ("labx/macros/src/lib.rs", "mod first; mod used;\nmod unused {} // mod unused;"),
            ("labx/macros/src/unused.rs", ""),
            ("labx/macros/src/used.rs", ""),
            ("labx/old/src/lib.rs", ""),
        ];
        let files = Files::from(files.map(|(path, text)| (path.into(), text.into())));
        let stray = Vec::from_iter(files.keys().filter(|path| is_stray(path, &files)));
        assert_eq!(stray, ["labx/macros/src/unused.rs", "labx/old/src/lib.rs"]);
    }
}
