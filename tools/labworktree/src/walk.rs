//! Walks a folder in a fixed order.

use std::io;
use std::path::Path;

use lab::Error;
use walkdir::{DirEntry, WalkDir};

/// Everything under `folder`, sorted by name, with each folder before its contents. Links are not followed.
pub fn below(folder: &Path) -> WalkDir {
    WalkDir::new(folder).min_depth(1).sort_by_file_name()
}

/// Converts a directory walk error into an [`Error`].
pub fn readable(entry: walkdir::Result<DirEntry>) -> Result<DirEntry, Error> {
    entry.map_err(|error| {
        let path = error.path().unwrap_or(Path::new("a folder")).to_owned();
        let error = error.into_io_error().unwrap_or_else(|| io::Error::other("it contains itself"));
        Error::file("read", &path, &error)
    })
}
