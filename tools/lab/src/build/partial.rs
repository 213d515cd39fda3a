//! Builds as many of the requested labs as possible, so that an error in one lab does not affect those below it.

use labgrading::{Catalog, Lab, Test};

use super::Binaries;
use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::terminal::say;
use crate::{lint, students};

/// Like [`super::stages`], but leaves out each lab whose code is rejected or does not compile, and the labs that build
/// on it. Their tests fail without running.
///
/// # Errors
///
/// If none of the tests can be built, or if the kit or the machine is at fault.
pub(crate) fn working_stages(
    catalog: &Catalog,
    kit: &Kit,
    tests: &[&Test],
    code: Code,
) -> Result<Binaries, Error> {
    let error = match super::stages(catalog, kit, tests, code, None) {
        Ok(binaries) => return Ok(binaries),
        Err(error) => error,
    };
    let Some((lab, problem)) = broken_lab(&error) else { return Err(error) };
    let (affected, rest): (Vec<&Test>, Vec<&Test>) =
        tests.iter().partition(|test| students::up_to_lab(test.lab()).contains(&lab));
    if affected.is_empty() || rest.is_empty() {
        return Err(error);
    }
    if let Error::Refused(refusals) = &error {
        say(format_args!("lab {} cannot be graded:\n{}", lab.id, lint::describe(refusals)));
    }
    let mut binaries = working_stages(catalog, kit, &rest, code)?;
    let reason = format!("{} {problem}; see the errors above", lab.package);
    binaries.unbuilt.extend(affected.iter().map(|test| (test.lab().to_owned(), reason.clone())));
    Ok(binaries)
}

/// The first lab whose code caused `error`, and what is wrong with it.
fn broken_lab(error: &Error) -> Option<(&'static Lab, &'static str)> {
    students::labs().iter().find_map(|lab| match error {
        Error::DoesNotCompile { package, .. } if *package == lab.package => Some((lab, "does not compile")),
        Error::Refused(refusals)
            if refusals.iter().any(|refusal| students::is_of_lab(&refusal.path, lab)) =>
        {
            Some((lab, "was rejected"))
        }
        _ => None,
    })
}
