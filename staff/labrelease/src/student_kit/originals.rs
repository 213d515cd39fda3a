//! Reads files from the staff's kit, and converts them to their student versions.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::marks;

/// File contents, keyed by path within the kit.
pub type Files = BTreeMap<String, Vec<u8>>;

/// The folder in the staff kit with a course's own files, such as a syllabus. A release puts them at the top of the
/// kit.
pub const COURSE_FILES: &str = "for-students";

/// The folder for a course's hidden tests, with their helpers and data. Like all of `staff`, it is never released.
pub const HIDDEN: &str = "staff/hidden";

/// Never read: the book's staff-only content, and the built book.
const LEFT_OUT: &[&str] = &[
    "handouts/book",
    "handouts/runs.toml",
    "handouts/src/instructors.md",
    "handouts/src/instructors-reference.md",
    "handouts/src/zh/instructors-reference.md",
    "handouts/src/zh/instructors.md",
    "handouts/zh/hints.toml",
];

/// Reads the files and folders at `paths` under `root`.
pub(super) fn read<'a>(root: &Path, paths: impl IntoIterator<Item = &'a str>) -> Result<Files, String> {
    let mut files = Files::new();
    paths.into_iter().try_for_each(|path| read_into(root, path, &mut files))?;
    Ok(files)
}

fn read_into(root: &Path, path: &str, files: &mut Files) -> Result<(), String> {
    if LEFT_OUT.contains(&path) {
        return Ok(());
    }
    let full_path = root.join(path);
    let io_error = |error| format!("cannot read {}: {error}", full_path.display());
    if !full_path.is_dir() {
        files.insert(path.into(), fs::read(&full_path).map_err(io_error)?);
        return Ok(());
    }
    for entry in fs::read_dir(&full_path).map_err(io_error)? {
        let name = entry.map_err(io_error)?.file_name().to_string_lossy().into_owned();
        // Leftovers from an editor, a build or a failed test are not part of any kit.
        let is_leftover = name.ends_with(".snap.new")
            || name.starts_with("._")
            || name.starts_with(".#")
            || ["target", ".git", ".DS_Store", "Thumbs.db", "desktop.ini"].contains(&&*name);
        if !is_leftover && (!name.starts_with('.') || Path::new(path).starts_with(COURSE_FILES)) {
            read_into(root, &format!("{path}/{name}"), files)?;
        }
    }
    Ok(())
}

/// Applies [`for_students`] to each file.
pub(super) fn convert(originals: &Files) -> Result<Files, String> {
    let convert_one = |(path, content): (&String, &Vec<u8>)| {
        Ok((path.clone(), for_students(content).map_err(|why| format!("{path}, {why}"))?))
    };
    originals.iter().map(convert_one).collect()
}

/// Converts a file to its student version. Only text files can contain markers.
///
/// # Errors
///
/// If the markers are unbalanced. The message includes the line number.
pub fn for_students(content: &[u8]) -> Result<Vec<u8>, String> {
    match std::str::from_utf8(content) {
        Ok(text) => marks::without_omitted(text).map(String::into_bytes),
        Err(_) => Ok(content.to_owned()),
    }
}
