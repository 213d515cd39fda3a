//! The graded and ignored files of a submission.

/// Metadata files that operating systems leave in folders and archives.
const JUNK: [&str; 4] = ["__macosx", ".ds_store", "thumbs.db", "desktop.ini"];

/// True for a file or folder created by an operating system.
pub(crate) fn is_junk(name: &str) -> bool {
    name.starts_with("._") || JUNK.contains(&name.to_lowercase().as_str())
}

/// The default reason for ignoring a file.
pub(crate) const NOT_GRADED: &str = "not a file to grade";

/// A file that is graded.
#[derive(Debug)]
pub(crate) struct GradedFile {
    /// Its path within the kit.
    pub(crate) path: String,
    pub(crate) content: Vec<u8>,
}

/// A file, folder or link that is not graded.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ignored {
    /// Its path within the submission.
    pub(crate) path: String,
    pub(crate) why: &'static str,
}
