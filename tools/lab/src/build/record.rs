//! Records which files a target folder was built from, and removes what Cargo would wrongly take for up to date.
//!
//! Cargo rebuilds a package if one of its files is newer than its last build. That is right after an ordinary save, and
//! then nothing happens here. It is wrong if a file is restored with its old date, or if the clock has gone back. The
//! record finds such a file by its content, and `cargo clean --package` removes all that contains its other version.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use super::workspace::Workspace;
use crate::error::Error;
use crate::kit::Kit;
use crate::kit::inputs::{Input, Inputs};
use crate::os::disk::{self, TIME_RESOLUTION};

/// The record's file in the target folder. Its date is that of the latest build, even if the clock has since gone back.
const FILE: &str = "lab-inputs.json";

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// By path in the kit.
    files: BTreeMap<String, Version>,
    /// What Cargo has compiled for each of the kit's packages, relative to the target folder.
    artifacts: BTreeMap<String, BTreeSet<PathBuf>>,
    /// True if a build has happened since the file was written.
    #[serde(skip)]
    is_ahead: bool,
}

/// A file's checksum, and a digest of its dates.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Version(u64, u64);

impl Version {
    fn of(input: &Input) -> Version {
        let nanos =
            |time: SystemTime| time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_nanos();
        Version(input.checksum, nanos(input.modified).wrapping_add(nanos(input.changed)) as u64)
    }
}

impl Record {
    /// Without a record, the folder is new, or was seeded from a current one.
    pub(super) fn read(kit: &Kit) -> Result<Record, Error> {
        disk::read_state(&kit.target().join(FILE))
    }

    /// Makes sure that Cargo's next build is of `inputs`. `was_building` says that a compiler may have read versions that
    /// the record never saw.
    pub(super) fn update(&mut self, kit: &Kit, inputs: &Inputs, was_building: bool) -> Result<(), Error> {
        let files: BTreeMap<String, Version> =
            inputs.0.iter().map(|(path, input)| (path.clone(), Version::of(input))).collect();
        if files == self.files {
            return Ok(());
        }
        if let Some(built) = latest_build(kit)
            && !self.files.is_empty()
        {
            self.remove_outdated(kit, inputs, built, was_building)?;
        }
        self.files = files;
        self.is_ahead = true;
        self.save(kit)
    }

    fn remove_outdated(
        &self,
        kit: &Kit,
        inputs: &Inputs,
        built: SystemTime,
        was_building: bool,
    ) -> Result<(), Error> {
        // The files whose change Cargo may miss, each with whether it is known to have had other content.
        let mut missed = Vec::new();
        for (path, input) in &inputs.0 {
            let recorded = self.files.get(path);
            if recorded != Some(&Version::of(input)) && !is_ordinary_save(input, built) {
                missed.push((path, recorded.is_none_or(|old| old.0 != input.checksum)));
            }
        }
        if built > SystemTime::now() {
            missed.extend(
                self.files.keys().filter(|path| !inputs.0.contains_key(*path)).map(|path| (path, true)),
            );
        }
        if missed.is_empty() {
            return Ok(());
        }
        let workspace = Workspace::read(kit)?;
        let mut outdated = BTreeSet::new();
        for (path, has_differed) in missed {
            let packages = workspace.packages_with(path);
            // New dates alone come from a copy of the kit or from `chmod`, but also from an edit that was undone.
            let was_compiled = || packages.iter().any(|package| self.has_artifact_after(kit, package, built));
            if has_differed || was_building || was_compiled() {
                outdated.extend(packages);
            }
        }
        workspace.clean(kit, outdated)
    }

    fn has_artifact_after(&self, kit: &Kit, package: &str, time: SystemTime) -> bool {
        let mut artifacts = self.artifacts.get(package).into_iter().flatten();
        artifacts.any(|artifact| date_of(&kit.target().join(artifact)).is_some_and(|date| date > time))
    }

    /// Notes a file that Cargo has compiled for one of the kit's packages, or has reused.
    pub(super) fn note_artifact(&mut self, kit: &Kit, package: &str, file: &Path, is_reused: bool) {
        let file = file.strip_prefix(kit.target()).unwrap_or(file);
        let is_new = self.artifacts.entry(package.into()).or_default().insert(file.into());
        self.is_ahead |= is_new || !is_reused;
    }

    pub(super) fn save(&mut self, kit: &Kit) -> Result<(), Error> {
        if !std::mem::take(&mut self.is_ahead) {
            return Ok(());
        }
        for artifacts in self.artifacts.values_mut() {
            artifacts.retain(|artifact| kit.target().join(artifact).exists());
        }
        let file = kit.target().join(FILE);
        let earlier = latest_build(kit);
        disk::write(&file, serde_json::to_vec(self).expect("the paths come from JSON"))?;
        match earlier {
            Some(earlier) if Some(earlier) > latest_build(kit) => {
                let dated =
                    File::options().append(true).open(&file).and_then(|file| file.set_modified(earlier));
                dated.map_err(|error| Error::file("write", &file, &error))
            }
            _ => Ok(()),
        }
    }
}

/// True if the file's date says when it changed, and is later than all builds.
fn is_ordinary_save(input: &Input, built: SystemTime) -> bool {
    input.modified > built && input.changed <= input.modified + TIME_RESOLUTION
}

/// The date of the latest build in the kit's target folder.
pub(crate) fn latest_build(kit: &Kit) -> Option<SystemTime> {
    date_of(&kit.target().join(FILE))
}

fn date_of(file: &Path) -> Option<SystemTime> {
    fs::metadata(file).ok()?.modified().ok()
}
