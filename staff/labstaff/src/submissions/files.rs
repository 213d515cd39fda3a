//! The files of a submission: those that are graded, and those that are ignored.

/// Metadata files that operating systems leave in folders and archives.
const JUNK: [&str; 4] = ["__macosx", ".ds_store", "thumbs.db", "desktop.ini"];

/// True for a file or folder that an operating system created.
pub(crate) fn is_junk(name: &str) -> bool {
    name.starts_with("._") || JUNK.contains(&name.to_lowercase().as_str())
}

/// The usual reason why something is ignored.
pub(crate) const NOT_GRADED: &str = "not a file to grade";

/// A file that is graded.
#[derive(Debug)]
pub(crate) struct GradedFile {
    /// Its path in the kit.
    pub(crate) path: String,
    pub(crate) content: Vec<u8>,
}

/// A file, a folder or a link that is not graded.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ignored {
    /// Its path in the submission.
    pub(crate) path: String,
    pub(crate) why: &'static str,
}
