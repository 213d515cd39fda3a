//! The hash of the kit that a result depends on.
//!
//! A file counts unless it is known not to matter: a needless regrade costs only time, but a stale result is a wrong grade.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use labgrading::bytes_hash;
use labrelease::student_kit::{ALLOWED, CATALOG, COURSE_FILES};

use crate::class::intake::files::is_junk;
use crate::class::results_folder::plan::{PLAN, Plan};

/// The folder for the staff's own files, such as rubrics and appeals.
pub(crate) const NOTES: &str = "staff/notes";

/// Documentation, and the settings of other tools.
const UNUSED: [&str; 12] = [
    "handouts",
    "docs",
    ".ci",
    ".github",
    ".gitignore",
    ".idea",
    ".vscode",
    "staff/ci",
    NOTES,
    "staff/labstaff/engines",
    ALLOWED,
    COURSE_FILES,
];

/// The extensions of tables, exports, logs, downloads and backups. Except at the top of the kit or of `staff`, such a file may be a test's data.
const DOCUMENTS: [&str; 18] = [
    "csv", "tsv", "xls", "xlsx", "ods", "json", "xml", "html", "pdf", "md", "txt", "log", "out", "err",
    "zip", "gz", "tgz", "bak",
];

/// Hashes a kit's files, which are keyed by relative path. The hash is the same on every machine.
pub(crate) fn of(files: &BTreeMap<PathBuf, Vec<u8>>) -> String {
    bytes_hash(list(files).as_bytes())
}

/// A line for each file that counts, with its hash and its path.
pub(crate) fn list(files: &BTreeMap<PathBuf, Vec<u8>>) -> String {
    // The results of other assignments may be in the kit's folder.
    let is_plan = |path: &&PathBuf| {
        path.ends_with(format!("{PLAN}.json")) && serde_json::from_slice::<Plan>(&files[*path]).is_ok()
    };
    let plans = files.keys().filter(is_plan);
    let results: Vec<&Path> =
        plans.filter_map(|plan| plan.parent()).filter(|folder| !has_code(files, folder)).collect();
    let mut list = String::new();
    for (path, content) in files {
        if !is_unused(path) && !results.iter().any(|folder| path.starts_with(folder)) {
            let catalog = (path == Path::new(CATALOG)).then(|| without_policy(content)).flatten();
            let hash = bytes_hash(catalog.as_ref().unwrap_or(content));
            list += &format!("{hash}  {}\n", path.to_string_lossy().replace('\\', "/"));
        }
    }
    list
}

/// The paths of the files in which two [`list`]s differ.
pub(crate) fn changed<'a>(old: &'a str, new: &'a str) -> Vec<&'a str> {
    let old: BTreeSet<&str> = old.lines().collect();
    let new: BTreeSet<&str> = new.lines().collect();
    let paths: BTreeSet<&str> =
        old.symmetric_difference(&new).filter_map(|line| Some(line.split_once("  ")?.1)).collect();
    paths.into_iter().collect()
}

fn has_code(files: &BTreeMap<PathBuf, Vec<u8>>, folder: &Path) -> bool {
    files.keys().any(|path| path.starts_with(folder) && path.extension() == Some("rs".as_ref()))
}

fn is_unused(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let extension = path.extension().unwrap_or_default();
    let is_document = DOCUMENTS.iter().any(|known| extension.eq_ignore_ascii_case(known));
    let is_of_editor = name.ends_with(['~', '#']) || extension == "swp";
    UNUSED.iter().any(|unused| path.starts_with(unused))
        || (is_document && path.components().count() == 1)
        || (is_document && path.parent() == Some(Path::new("staff")))
        || (extension == "md" && (name == "README.md" || path.starts_with("staff")))
        || is_of_editor
        || is_junk(&name)
}

/// The values in a catalogue, except for the policy and the first lab, which each assignment keeps for itself.
fn without_policy(catalog: &[u8]) -> Option<Vec<u8>> {
    let mut catalog: toml::Table = labgrading::text::decode(catalog).ok()?.parse().ok()?;
    catalog.remove("policy");
    catalog.remove("first_lab");
    serde_json::to_vec(&catalog).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(files: &[(&str, &str)]) -> String {
        of(&files
            .iter()
            .chain(&[("tests/a.rs", "")])
            .map(|&(path, text)| (path.into(), text.into()))
            .collect())
    }

    #[test]
    fn every_file_counts_unless_it_is_known_not_to() {
        for path in
            ["class.csv", "class.json", ".~lock.late.csv#", "raftlab-3.log", "handouts/src/2a-election.md"]
        {
            assert_eq!(hash(&[(path, "x")]), hash(&[]), "{path}");
        }
        for path in ["staff/appeals.csv", "staff/hidden/RUBRIC.md", "staff/notes/old/exam.rs"] {
            assert_eq!(hash(&[(path, "x")]), hash(&[]), "{path}");
        }
        let plan = serde_json::to_string(&Plan::default()).unwrap();
        assert_eq!(hash(&[("results/class.json", &plan), ("results/ann/index.html", "")]), hash(&[]));
        for path in [
            "Cargo.lock",
            "rust-toolchain",
            ".cargo/config.toml",
            "labrpc/src/lib.rs",
            "tests/cases.csv",
            "staff/hidden/cases.csv",
            "data/class.json",
        ] {
            assert_ne!(hash(&[(path, "x")]), hash(&[(path, "y")]), "{path}");
        }
    }

    #[test]
    fn the_changed_files_are_named() {
        let list = |files: &[(&str, &str)]| {
            list(&files.iter().map(|&(path, text)| (path.into(), text.into())).collect())
        };
        let old = list(&[("a/same.rs", ""), ("a/edited.rs", "1"), ("a/removed.rs", "")]);
        let new = list(&[("a/same.rs", ""), ("a/edited.rs", "2"), ("a/new  one.rs", ""), ("a.csv", "")]);
        assert_eq!(changed(&old, &new), ["a/edited.rs", "a/new  one.rs", "a/removed.rs"]);
    }

    #[test]
    fn the_catalogue_counts_except_for_its_policy() {
        let policy = |text: &str| hash(&[(CATALOG, &format!("[policy]\n{text}"))]);
        assert_eq!(policy("free_late_days = 0"), policy("# Since March.\n  free_late_days=2"));
        assert_eq!(policy("credit = 'all-or-nothing'"), policy("credit = 'share-of-seeds'"));
        assert_ne!(policy("[limits]\nseeds = 1"), policy("[limits]\nseeds = 2"));
    }
}
