//! Shares a stage's build between the processes of one `cargo nextest run`.
//!
//! Nextest starts a process per test. Asking cargo whether the binary is up to date takes longer than most tests, so
//! only a stage's first process builds it, and records its path for the others.

use std::fs::{self, File};
use std::path::PathBuf;

use labgrading::{Catalog, Test};

use super::{Binaries, Build};
use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::os::disk;
use crate::run::installed;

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
    let recorded =
        fs::read(&record).ok().and_then(|json| serde_json::from_slice::<(String, PathBuf, _)>(&json).ok());
    if let Some((_, program, untraced)) = recorded.filter(|(id, ..)| id == run_id) {
        let sources = [(test.lab().to_owned(), kit.source(Code::STUDENT, test.lab())?)].into();
        let in_use = installed::mark_in_use(&program).into_iter().collect();
        let programs = [(test.stage().to_owned(), program)].into();
        return Ok(super::binaries(
            kit,
            Code::STUDENT,
            sources,
            Build { programs, in_use, untraced, warning: None },
        ));
    }
    let binaries = super::stages(catalog, kit, &[test], Code::STUDENT, None)?;
    let program = binaries.program(test.stage()).to_string_lossy();
    disk::write(&record, serde_json::json!([run_id, program, binaries.untraced]).to_string())?;
    Ok(binaries)
}
