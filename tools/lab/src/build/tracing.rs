//! Builds the student's code with `#[labrpc::traced]` turned on, or else without it.
//!
//! The attribute rewrites code, which must never cost a student anything. If a lab does not compile that way, its
//! diagnostics are discarded and it is built as written. Any errors then come from the plain code.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

use labgrading::Lab;

use super::cargo::{Failed, Output, with_recovery};
use super::current::Builder;
use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::run::binaries::why_untraced;
use crate::run::compile_error::{self, FailedBuild};
use crate::terminal::{self, DULL, fitted, painted};

/// The feature of a lab's crate that turns the attribute on.
const FEATURE: &str = "traced";

/// The result of a build.
#[derive(Default)]
pub(super) struct Build {
    /// By name.
    pub(super) programs: BTreeMap<String, PathBuf>,
    /// The locks that keep those programs from being deleted, if they are copies.
    pub(super) in_use: Vec<File>,
    /// The labs' packages that compile only without the attribute.
    pub(super) untraced: Vec<String>,
    /// See [`Output::warning`].
    pub(super) warning: Option<String>,
}

/// Runs the cargo command that `command` returns, for features that trace as many of the student's `labs` as possible.
pub(super) fn build<'a>(
    builder: &mut Builder<'_>,
    code: Code,
    labs: impl IntoIterator<Item = &'a Lab>,
    what: &'static str,
    command: impl Fn(&[String]) -> Command,
) -> Result<Build, Error> {
    let kit = builder.kit;
    let mut own = Vec::from_iter(labs.into_iter().filter(|lab| code.given_for(lab).is_none()));
    own.sort_by_key(|lab| &lab.id);
    own.dedup_by_key(|lab| &lab.id);
    // Only the student's own kit keeps errors for hints. A save during the build must make them look out of date, so the
    // files are hashed first.
    let hinted = if kit.sandbox().is_some() { &[] } else { &own[..] };
    let sources =
        hinted.iter().map(|lab| kit.source(Code::STUDENT, &lab.id)).collect::<Result<Vec<_>, _>>()?;
    let (mut traced, mut untraced) = (packages(kit, code, own.iter().copied()), Vec::new());
    let Output { programs, warning } = loop {
        let features = features(&traced);
        let failed = match with_recovery(builder, what, || command(&features), &traced) {
            Ok(output) => break output,
            Err(failed) => failed,
        };
        if let Some(package) = failed.traced_package(&traced) {
            traced.retain(|other| *other != package);
            untraced.push(package.to_owned());
            continue;
        }
        let Failed { error, first_error, .. } = failed;
        if let (Error::DoesNotCompile { package, .. }, Some(first_error)) = (&error, first_error)
            && let Some((lab, source)) = hinted.iter().zip(sources).find(|(lab, _)| lab.package == *package)
        {
            compile_error::keep(kit, &FailedBuild { lab: lab.id.clone(), source, error: *first_error })?;
        }
        return Err(error);
    };
    hinted.iter().try_for_each(|lab| compile_error::forget(kit, &lab.id))?;
    if builder.log.is_none() {
        for package in &untraced {
            let text = fitted(&format!("warning: {}", why_untraced(package)), terminal::width());
            terminal::say(text.trim_end().replacen("warning:", &painted(DULL, "warning:"), 1));
        }
    }
    Ok(Build { programs, in_use: Vec::new(), untraced, warning })
}

/// The packages of the `labs` that can be traced.
pub(super) fn packages<'a>(kit: &Kit, code: Code, labs: impl IntoIterator<Item = &'a Lab>) -> Vec<&'a str> {
    let is_traced = |lab: &&Lab| code.given_for(lab).is_none() && has_feature(kit, lab);
    let packages = labs.into_iter().filter(is_traced).map(|lab| lab.package.as_str());
    BTreeSet::from_iter(packages).into_iter().collect()
}

/// The options of cargo that trace these packages.
pub(super) fn features(packages: &[&str]) -> Vec<String> {
    packages.iter().map(|package| format!("--features={package}/{FEATURE}")).collect()
}

/// False for a course's own lab that has no such feature. The attribute is then always on.
fn has_feature(kit: &Kit, lab: &Lab) -> bool {
    kit.manifest(lab).get("features").is_some_and(|features| features.get(FEATURE).is_some())
}
