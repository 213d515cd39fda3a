//! Finds the units in Cargo's build folder: one compilation of a crate, or one run of a build script, with its files.
//!
//! Cargo trusts a unit's fingerprint without checking all of its outputs. So a unit must be copied whole, or not at all.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::walk::below;

/// The kinds of unit that a copy of the kit can reuse. Programs, and the output of `cargo check`, are of none.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A compiled build script.
    Script,
    /// What a build script has generated.
    ScriptOutput,
    /// A library or a procedural macro.
    Library,
}

pub(crate) struct Unit {
    pub(crate) kind: Kind,
    /// Its folders, which may be empty, and its files.
    pub(crate) folders: Vec<PathBuf>,
    pub(crate) files: Vec<PathBuf>,
}

impl Unit {
    /// The unit that consists of these files and folders, if it is of a reusable kind.
    pub(crate) fn read(places: &[PathBuf]) -> io::Result<Option<Unit>> {
        let mut folders = Vec::new();
        let mut files = Vec::new();
        for entry in places.iter().flat_map(|place| below(place).min_depth(0)) {
            let entry = entry?;
            if entry.file_type().is_dir() {
                folders.push(entry.into_path());
            } else {
                files.push(entry.into_path());
            }
        }
        let Some(kind) = kind_of(&files) else { return Ok(None) };
        if kind != Kind::ScriptOutput {
            // This is debug information, which macOS also keeps from earlier builds.
            files.retain(|file| !has_extension(file, &["o", "pdb"]));
        }
        Ok(Some(Unit { kind, folders, files }))
    }

    pub(crate) fn has_file_older_than(&self, time: SystemTime) -> io::Result<bool> {
        for file in &self.files {
            if file.metadata()?.modified()? < time {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn kind_of(files: &[PathBuf]) -> Option<Kind> {
    let has_fingerprint = |prefix| files.iter().any(|file| name_of(file).starts_with(prefix));
    if has_fingerprint("run-build-script-") {
        Some(Kind::ScriptOutput)
    } else if has_fingerprint("build-script-") {
        Some(Kind::Script)
    } else if files.iter().any(|file| has_extension(file, &["rlib", "so", "dylib", "dll"])) {
        Some(Kind::Library)
    } else {
        None
    }
}

/// Lists the units in the folder of a profile, each as its package and the files and folders that it consists of.
pub(crate) fn list(profile: &Path) -> io::Result<Vec<(String, Vec<PathBuf>)>> {
    let mut units: BTreeMap<String, (String, Vec<PathBuf>)> = BTreeMap::new();
    let mut add = |package: &str, hash: &str, place: &Path| {
        units.entry(hash.into()).or_insert_with(|| (package.into(), Vec::new())).1.push(place.into());
    };
    // A unit's folders are named PACKAGE-HASH. Since Cargo 1.100, it has only one, `build/PACKAGE/HASH`.
    for place in [entries(&profile.join(".fingerprint"))?, entries(&profile.join("build"))?].concat() {
        let name = name_of(&place);
        match split_hash(&name) {
            Some((package, hash)) => add(package, hash, &place),
            None => {
                for folder in entries(&place)? {
                    add(&name, &name_of(&folder), &folder);
                }
            }
        }
    }
    // These are named CRATE-HASH, with extensions.
    for file in entries(&profile.join("deps"))? {
        let name = name_of(&file);
        let hash = name.split('.').next().and_then(split_hash).map(|(_, hash)| hash);
        if let Some((_, places)) = hash.and_then(|hash| units.get_mut(hash)) {
            places.push(file);
        }
    }
    Ok(units.into_values().collect())
}

fn split_hash(name: &str) -> Option<(&str, &str)> {
    name.rsplit_once('-').filter(|(_, hash)| hash.len() == 16)
}

/// The contents of a folder. Anything else, such as a missing one, has none.
fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    if !folder.is_dir() {
        return Ok(Vec::new());
    }
    fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

pub(crate) fn has_extension(file: &Path, extensions: &[&str]) -> bool {
    file.extension().is_some_and(|own| extensions.iter().any(|extension| own == *extension))
}
