//! The graded and ignored files of a submission.

/// Metadata files that operating systems leave in folders and archives.
const JUNK: [&str; 4] = ["__macosx", ".ds_store", "thumbs.db", "desktop.ini"];

/// True for a file or folder created by an operating system.
pub(crate) fn is_junk(name: &str) -> bool {
    name.starts_with("._") || JUNK.contains(&name.to_lowercase().as_str())
}

// Reasons for ignoring a file. They are stored with the results.
pub(crate) const NOT_GRADED: &str = "not a file to grade";
pub(crate) const KIT_FILE: &str = "part of the kit";
pub(super) const TOO_LARGE: &str = "larger than 1 MiB";

/// The reasons for which an archive is not opened.
pub(super) const UNOPENED: [&str; 4] =
    ["too large to unpack", "too many files to unpack", "nested too deeply", "damaged or unsupported"];

/// True for a file that may hold a student's work: Rust source, even as `raft.rs.txt`, or an unopened archive.
pub(crate) fn may_be_work(path: &str, why: &str) -> bool {
    UNOPENED.contains(&why) || split(path).1.split('.').skip(1).any(|part| part.eq_ignore_ascii_case("rs"))
}

/// Splits a path into its folder, with the trailing slash, and its last component.
pub(super) fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |slash| slash + 1))
}

/// A file that is graded.
#[derive(Debug)]
pub(crate) struct GradedFile {
    /// Its path within the kit.
    pub(crate) path: String,
    pub(crate) content: Vec<u8>,
}

/// A file or link that is not graded.
#[derive(Debug)]
pub(crate) struct Ignored {
    /// Its path within the submission.
    pub(crate) path: String,
    pub(crate) why: &'static str,
}
