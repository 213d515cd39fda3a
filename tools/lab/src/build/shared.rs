//! Shares a stage's build between the processes of one `cargo nextest run`.
//!
//! Nextest starts a process per test. Asking cargo whether the binary is up to date takes longer than most tests, so
//! only a stage's first process builds it, and records its path for the others.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;

use labgrading::{Catalog, Test};
use serde::{Deserialize, Serialize};

use super::{Binaries, Build};
use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::os::disk;
use crate::run::installed;

/// What the other processes need of [`Binaries`].
#[derive(Serialize, Deserialize)]
struct Shared {
    run_id: String,
    program: PathBuf,
    untraced: Vec<String>,
    sources: BTreeMap<String, String>,
    tests: String,
}

/// Builds the binary that contains `test` with the student's code, unless a process with the same `run_id` has.
///
/// # Errors
///
/// As for [`super::stages`].
pub(crate) fn once_per_run(
    catalog: &Catalog,
    kit: &Kit,
    test: &Test,
    run_id: &str,
) -> Result<Binaries, Error> {
    let folder = kit.target().join("lab/nextest");
    let path = folder.join("lock");
    let lock = fs::create_dir_all(&folder).and_then(|()| File::create(&path));
    let _lock = lock
        .and_then(|file| file.lock().map(|()| file))
        .map_err(|error| Error::file("lock", &path, &error))?;

    let record = folder.join(test.stage());
    if let Some(built) = disk::read_state::<Option<Shared>>(&record)?
        && built.run_id == run_id
    {
        let Shared { program, untraced, sources, tests, .. } = built;
        let in_use = installed::mark_in_use(&program).into_iter().collect();
        let programs = [(test.stage().to_owned(), program)].into();
        let build = Build { programs, in_use, untraced, warning: None };
        return Ok(super::binaries(kit, Code::STUDENT, sources, tests, build));
    }
    let binaries = super::stages(catalog, kit, &[test], Code::STUDENT, None)?;
    let Binaries { untraced, sources, tests, .. } = binaries.clone();
    let program = binaries.program(test.stage()).to_string_lossy().into_owned().into();
    let shared = Shared { run_id: run_id.into(), program, untraced, sources, tests };
    disk::write(&record, serde_json::to_vec(&shared).expect("it consists of strings"))?;
    Ok(binaries)
}
