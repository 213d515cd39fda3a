//! Chooses and builds the programs that run a stage's tests.
//!
//! The kit's stages are a library, so after an edit Cargo compiles only the student's crates and one small program. A
//! stage that a course has added is a program of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use labgrading::{Lab, Stage};

use super::cargo::{LocatedError, errors_of, is_in_library, message_format, program};
use super::current::Builder;
use super::tracing::{self, Build};
use crate::error::Error;
use crate::kit::{Code, Kit, PROFILE};
use crate::os::process_group;
use crate::os::sandbox::{Sandbox, Task};
use crate::run::installed;
use crate::students;

/// The options that select the package of the kit's programs, and the one that has their features.
pub(super) const PACKAGES: [&str; 2] = ["--package=harness-programs", "--package=harness-api"];

/// The program that links `harness-stages`.
const SHARED_PROGRAM: &str = "graded";

/// The package of the stages in the folder `tests`.
pub(super) const ROOT: &str = "harness";

/// What messages call the programs.
const WHAT: &str = "the tests";

/// Which programs contain the kit's stages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// One program has all of them.
    Shared,
    /// Each has a program of its own.
    Separate,
}

impl Layout {
    fn shares(self, stage: &Stage) -> bool {
        self == Layout::Shared && stage.library_feature().is_some()
    }

    fn program_of(self, stage: &Stage) -> &str {
        if self.shares(stage) { SHARED_PROGRAM } else { &stage.binary }
    }
}

/// A course's tests may name what only a program can, such as the student's `Raft`. The library then does not compile.
/// If the tests have a real error, the second build shows it.
fn with_either_layout<T>(mut build: impl FnMut(Layout) -> Result<T, Error>) -> Result<T, Error> {
    match build(Layout::Shared) {
        Err(error) if is_in_library(&error) => build(Layout::Separate),
        result => result,
    }
}

/// Builds the programs for `stages`, and returns them by stage ID.
pub(super) fn build(builder: &mut Builder<'_>, stages: &[&Stage], code: Code) -> Result<Build, Error> {
    let kit = builder.kit;
    let for_humans = builder.log.is_none();
    with_either_layout(|layout| {
        let command =
            |features: &[String]| command(kit, &test_action(features), stages, layout, code, for_humans);
        let mut built = tracing::build(builder, code, labs_of(stages), WHAT, command)?;
        // Cargo also builds a package's other programs.
        built.programs.retain(|name, _| stages.iter().any(|stage| layout.program_of(stage) == name));
        make_runnable(kit, &mut built)?;
        let mut programs = BTreeMap::new();
        for stage in stages {
            programs.insert(stage.id.clone(), program(&built.programs, layout.program_of(stage))?);
        }
        Ok(Build { programs, ..built })
    })
}

/// Builds like [`build`], and returns the compiler's errors.
pub(super) fn compile_errors(
    builder: &mut Builder<'_>,
    stages: &[&Stage],
    code: Code,
) -> Result<Vec<LocatedError>, Error> {
    let kit = builder.kit;
    let features = tracing::features(&tracing::packages(kit, code, labs_of(stages)));
    with_either_layout(|layout| {
        errors_of(builder, WHAT, || command(kit, &test_action(&features), stages, layout, code, false))
    })
}

/// The labs that are built for `stages`, with repeats.
fn labs_of(stages: &[&Stage]) -> Vec<&'static Lab> {
    stages.iter().flat_map(|stage| students::up_to_lab(stage.lab())).collect()
}

/// The cargo action that builds test binaries with these options.
fn test_action(features: &[String]) -> Vec<&str> {
    ["test", "--no-run"].into_iter().chain(features.iter().map(String::as_str)).collect()
}

/// Windows lets no linker replace a running program. So there, tests run from copies, and never block another build.
pub(super) fn make_runnable(kit: &Kit, build: &mut Build) -> Result<(), Error> {
    if cfg!(windows) {
        for program in build.programs.values_mut() {
            // The file's name differs for each set of features.
            let folder = kit.target().join("lab").join("tests").join(program.file_stem().unwrap_or_default());
            let (copy, in_use) =
                installed::install(program, &folder).map_err(|error| Error::file("copy", program, &error))?;
            *program = copy;
            build.in_use.extend(in_use);
        }
    }
    Ok(())
}

/// The cargo command that builds or checks the programs for `stages`.
pub(super) fn command(
    kit: &Kit,
    action: &[&str],
    stages: &[&Stage],
    layout: Layout,
    code: Code,
    for_humans: bool,
) -> Command {
    let mut cargo = kit.cargo();
    cargo.args(action).arg(PROFILE).args(selection(stages, layout));
    if let Some(feature) = code.feature {
        cargo.args(["--features", feature]);
    }
    if kit.sandbox().is_some_and(Sandbox::has_kernel_confinement) {
        cargo.args(["--features", "confined"]);
    }
    cargo.arg(message_format(for_humans));
    let Some(sandbox) = kit.sandbox() else { return cargo };
    // All dependencies were downloaded when the kit itself was built.
    cargo.arg("--offline");
    sandbox.wrap(
        &cargo,
        Task::Build { seconds: process_group::cpu_seconds(), memory: process_group::MEMORY >> 10 },
    )
}

/// Cargo's options for the packages, programs and labs of `stages`. A lab must build even if later ones do not compile.
fn selection(stages: &[&Stage], layout: Layout) -> BTreeSet<String> {
    let mut options = BTreeSet::new();
    for stage in stages {
        options.insert(format!("--test={}", layout.program_of(stage)));
        if layout.shares(stage) {
            options.extend(PACKAGES.map(String::from));
            options.insert("--features=stages".into());
        } else {
            options.insert(format!("--package={}", stage.package));
        }
        if stage.package == ROOT && students::builds_on_another(stage.lab()) {
            let is_sharded = students::up_to_lab(stage.lab()).iter().any(|lab| lab.package == "labshard");
            options.insert(format!("--features={}", if is_sharded { "shard" } else { "kv" }));
        }
    }
    // A course's own lab keeps its default features.
    if stages.iter().all(|stage| stage.package == ROOT || !students::builds_on_another(stage.lab())) {
        options.insert("--no-default-features".into());
    }
    options
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::students::sample_catalog;

    fn options(stage: &Stage, layout: Layout) -> String {
        selection(&[stage], layout).into_iter().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_stage_builds_no_later_lab_and_only_the_kits_stages_share_a_program() {
        let catalog = sample_catalog();
        let stage = |id| catalog.stage(id).unwrap();
        let shared = "--no-default-features --package=harness-api --package=harness-programs --test=graded";
        assert_eq!(options(stage("2a"), Layout::Shared), format!("--features=stages {shared}"));
        assert_eq!(options(stage("3a"), Layout::Shared), format!("--features=kv --features=stages {shared}"));
        // This catalogue still names `labshard` as the package of lab 4's tests.
        assert_eq!(
            options(stage("4a"), Layout::Separate),
            "--features=shard --no-default-features --package=harness --test=shard_4a"
        );
        let mut added = stage("2a").clone();
        added.binary = "raft_2x".into();
        assert_eq!(options(&added, Layout::Shared), "--no-default-features --package=harness --test=raft_2x");
    }
}
