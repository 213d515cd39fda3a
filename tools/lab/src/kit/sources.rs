//! Reads the source files behind a run. A trace has only their hashes.

use std::path::Path;
use std::{env, fs};

use labgrading::text_hash;
use labtrace::report::source_lines;

/// If this variable is set, no command shows source text. This keeps solutions out of the book's outputs.
pub const HIDE_SOURCE: &str = "LAB_HIDE_SOURCE";

/// The lines of a source file in the kit at `root`, if they are those that ran.
pub(crate) fn matching(root: &Path, file: &str, hash: Option<u32>) -> Option<Vec<String>> {
    let path = root.join(file);
    let is_source = file.ends_with(".rs")
        && !file.contains("..")
        && path.starts_with(root)
        && env::var_os(HIDE_SOURCE).is_none();
    let text = is_source.then(|| fs::read_to_string(path))?.ok()?;
    (hash? == text_hash(text.as_bytes())).then(|| source_lines(&text))
}
