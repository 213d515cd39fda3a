//! The files that `cargo lab answer --apply` has written, and the tests that exactly those files pass. Like the saved
//! grades, this is a cache: without it, the tests run.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use labgrading::{Lab, text_hash};
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::Kit;
use crate::os::archive::Files;
use crate::os::disk;
use crate::students::{is_graded, is_of_lab};

/// Where the record is. It is outside the target folder, so `cargo clean` keeps it.
pub(crate) const RECORD: &str = ".raftlab/applied.json";

/// For the path of each file, a hash that ignores line ends.
pub(crate) type Hashes = BTreeMap<String, u32>;

/// The last answer that each lab got, by the lab's ID.
pub(crate) type Applied = BTreeMap<String, AppliedLab>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AppliedLab {
    /// The files of this lab and of those that it builds on, just after the answer was applied. Keyed by the lab's ID.
    pub(crate) files: BTreeMap<String, Hashes>,
    /// The IDs of the tests whose code the answer has.
    pub(crate) tests: BTreeSet<String>,
}

/// Reads the record; empty if no answer has been applied.
pub(crate) fn read(kit: &Kit) -> Result<Applied, Error> {
    disk::read_state(&kit.root().join(RECORD))
}

/// The student's graded files in a lab, in whatever encoding.
pub(crate) fn read_lab(kit: &Kit, lab: &Lab) -> Result<Files, Error> {
    let mut files = Files::new();
    for path in kit.paths_of(&lab.modules.iter().map(String::as_str).collect())? {
        let file = kit.root().join(&path);
        files.insert(path, fs::read(&file).map_err(|error| Error::file("read", &file, &error))?);
    }
    Ok(files)
}

pub(crate) fn hashes(files: &Files) -> Hashes {
    files.iter().map(|(path, content)| (path.clone(), text_hash(content))).collect()
}

/// A lab's graded files, of all those that a kit was `released` with.
pub(crate) fn skeletons(released: &Files, lab: &Lab) -> Files {
    let files = released.iter().filter(|(path, _)| is_of_lab(path, lab) && is_graded(path));
    files.map(|(path, content)| (path.clone(), content.clone())).collect()
}
