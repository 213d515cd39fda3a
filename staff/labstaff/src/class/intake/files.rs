//! The graded and ignored files of a submission.

use lab::students::modules;
use serde::{Deserialize, Serialize};

/// Metadata files that operating systems leave in folders and archives.
const JUNK: [&str; 4] = ["__macosx", ".ds_store", "thumbs.db", "desktop.ini"];

/// True for a file or folder created by an operating system.
pub(crate) fn is_junk(name: &str) -> bool {
    name.starts_with("._") || JUNK.contains(&name.to_lowercase().as_str())
}

/// True for a path in build output, a cluster's data, junk, or Git's data other than refs.
pub(crate) fn is_skipped(path: &str) -> bool {
    if let Some((folder, file)) = split_git_path(path) {
        let has_refs = ["", "HEAD", "packed-refs", "refs", "reftable", "reftable/tables.list"]
            .contains(&file)
            || file.starts_with("refs/");
        return !has_refs || is_skipped(folder) || is_junk(split(file).1);
    }
    // A submodule may be called `target` too.
    let module = modules().filter_map(|module| path.find(&format!("{module}/"))).min();
    path[..module.unwrap_or(path.len())].split('/').any(|name| name == "target")
        || path.split('/').any(|name| name == ".raftlab" || is_junk(name))
}

/// Splits a path at its first `.git` into the working tree's folder and the path within `.git`.
pub(super) fn split_git_path(path: &str) -> Option<(&str, &str)> {
    let folders = folders_of(path).filter(|folder| path[folder.len()..].split('/').next() == Some(".git"));
    folders.last().map(|folder| (folder, path[folder.len() + ".git".len()..].trim_start_matches('/')))
}

// Reasons for ignoring a file. They are stored with the results.
pub(crate) const NOT_GRADED: &str = "not a file to grade";
pub(crate) const KIT_FILE: &str = "part of the kit";
pub(super) const MISNAMED: &str = "a module under another extension";
pub(super) const TOO_LARGE: &str = "larger than 1 MiB";

/// The reasons for which an archive is not opened.
pub(super) const UNOPENED: [&str; 4] =
    ["too large to unpack", "too many files to unpack", "nested too deeply", "damaged or unsupported"];

/// True for a file that may hold a student's work: Rust source, even as `raft.txt`, or an unopened archive.
pub(crate) fn may_be_work(path: &str, why: &str) -> bool {
    why == MISNAMED
        || UNOPENED.contains(&why)
        || split(path).1.split('.').skip(1).any(|part| part.eq_ignore_ascii_case("rs"))
}

/// Splits a path into its folder, with the trailing slash, and its last component.
pub(crate) fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |slash| slash + 1))
}

/// The folders that contain a path, with trailing slashes, from the innermost to the empty one.
pub(super) fn folders_of(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/').map(|(slash, _)| &path[..=slash]).chain([""])
}

/// A file that is graded.
#[derive(Debug)]
pub(crate) struct GradedFile {
    /// Its path within the kit.
    pub(crate) path: String,
    pub(crate) content: Vec<u8>,
    /// Its path within the submission, unless it was found at the kit's own path.
    pub(crate) origin: Option<String>,
}

/// A report's entry for a graded file that was not at the kit's own path.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Moved {
    /// Its paths within the kit and within the submission.
    pub(crate) path: String,
    pub(crate) from: String,
}

impl Moved {
    pub(crate) fn of(file: &GradedFile) -> Option<Moved> {
        Some(Moved { path: file.path.clone(), from: file.origin.clone()? })
    }

    /// The remark for the class's table. A plain `raft.rs` needs none.
    pub(crate) fn remark(&self) -> Option<String> {
        let Moved { path, from } = self;
        (!path.ends_with(&format!("/{from}"))).then(|| format!("{from} as {path}"))
    }
}

/// A file or link that is not graded.
#[derive(Debug)]
pub(crate) struct Ignored {
    /// Its path within the submission.
    pub(crate) path: String,
    pub(crate) why: &'static str,
}
