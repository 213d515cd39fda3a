//! Checks that a student's files compile in a pristine kit, as they must for the grader.

use std::fs;
use std::path::Path;

use labgrading::{Catalog, Lab, Stage, files_under, is_of_module};

use super::cargo::with_recovery;
use super::current;
use super::programs::{Layout, command};
use crate::error::Error;
use crate::kit::{Code, Kit, pristine};
use crate::os::archive::Files;
use crate::os::disk;
use crate::students::{SourceFile, is_of_lab, labs, modules};

/// The first lab of `sources` that does not compile, with the compiler's errors. It never uses the network.
///
/// # Errors
///
/// If the check is inconclusive, for example because a crate has not been downloaded.
pub(crate) fn first_broken_lab(
    catalog: &Catalog,
    kit: &Kit,
    sources: &[SourceFile],
) -> Result<Option<(&'static Lab, String)>, Error> {
    let mut files = pristine::as_listed(kit)?;
    for module in modules().filter(|module| sources.iter().any(|file| is_of_module(&file.path, module))) {
        files.retain(|path, _| !is_of_module(path, module));
    }
    files.extend(sources.iter().map(|file| (file.path.clone(), file.text.clone().into_bytes())));
    let folder = kit.target().join("lab").join("pristine");
    let copy = Kit::at(folder.join("kit"), folder.join("target"));
    mirror(&files, copy.root())?;
    for lab in labs().iter().filter(|lab| sources.iter().any(|file| is_of_lab(&file.path, lab))) {
        let stages: Vec<&Stage> = catalog.stages.iter().filter(|stage| stage.lab() == lab.id).collect();
        if stages.is_empty() {
            continue;
        }
        let check =
            || command(&copy, &["check", "--offline"], &stages, Layout::Separate, Code::STUDENT, false);
        let mut errors = String::new();
        let checked = current::build(&copy, Some(&mut errors), |builder| {
            with_recovery(builder, "your submission", check, &[]).map_err(|failed| failed.error)
        });
        match checked {
            Ok(_) => {}
            Err(Error::DoesNotCompile { package, is_students, .. })
                if is_students || package.starts_with("harness") =>
            {
                return Ok(Some((lab, errors)));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

/// Makes `root` contain exactly `files`. Unchanged files keep their timestamps, so that the next check is quick.
fn mirror(files: &Files, root: &Path) -> Result<(), Error> {
    for (path, content) in files {
        let file = root.join(path);
        if !fs::read(&file).is_ok_and(|present| present == *content) {
            disk::write(&file, content)?;
        }
    }
    for file in files_under(root).map_err(|error| Error::file("read", root, &error))? {
        let path = file.strip_prefix(root).unwrap_or(&file).to_string_lossy().replace('\\', "/");
        if !files.contains_key(&path) {
            fs::remove_file(&file).map_err(|error| Error::file("remove", &file, &error))?;
        }
    }
    Ok(())
}
