//! The source text that the page shows. It is read at each build, so that its lines match the run.
//!
//! Only the labs and the student's own test are read: neither a request nor a trace file can name another path.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use lab::students;
use labgrading::sources_under;

/// The text of each file, by its path in a trace.
pub(crate) type Sources = BTreeMap<String, String>;

/// Reads the labs of the kit at `root`, and its `extra` files and folders. The build reports any file that cannot be read.
pub(crate) fn read(root: &Path, extra: &[PathBuf]) -> Sources {
    let folders = students::labs().iter().map(|lab| lab.source().into()).chain(extra.iter().cloned());
    let places = folders.map(|place: PathBuf| root.join(place));
    let files = places.flat_map(|place| {
        if place.is_file() { vec![place] } else { sources_under(&place).unwrap_or_default() }
    });
    let entry = |file: PathBuf| {
        let path = file.strip_prefix(root).ok()?.to_string_lossy().replace('\\', "/");
        Some((path, String::from_utf8_lossy(&fs::read(&file).ok()?).into_owned()))
    };
    files
        .filter(|file| file.extension().is_some_and(|extension| extension == "rs"))
        .filter_map(entry)
        .collect()
}
