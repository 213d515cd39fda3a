//! Builds a single bug, mutant, variant or step for other commands, such as `replay`, `sweep` and `torture`.

use std::fs;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::build::scenario::Subject;
use lab::build::{self, Binaries};
use lab::commands::{ClusterArguments, cluster};
use lab::kit::{Code, Kit};
use lab::run::scenario::Runner;
use labgrading::{Catalog, Test};
use lablauncher::code::{REFERENCE, SOLUTION, uses_file};
use labstaff::commands::{Implementation, Source};
use labworktree::{Overlay, WorkTree};

use super::builder::Builder;
use super::collection::{Collection, replay_suffix};
use super::habits::Habit;
use super::mutants::MutantName;
use super::patch::Patch;
use super::steps::{self, STEPS};
use super::variants::{self, Variant};
use crate::profile::Profile;

/// A bug or a variant, for the commands that run one test, scenario or cluster.
pub(crate) struct InPlaceOfReference<'a>(pub(crate) Implementation<'a>);

impl InPlaceOfReference<'_> {
    /// Its files, and the option that selects it in replay commands.
    fn resolve(&self, catalog: &Catalog, kit: &Kit) -> Result<(Overlay, String), Error> {
        match self.0 {
            Implementation::Bug(id) => {
                if let Some(mutant) = MutantName::parse(id) {
                    return Ok((mutant.overlay(catalog, kit)?, replay_suffix(id)));
                }
                let collection = Collection::read(catalog, kit)?;
                let bug = collection.bug(id)?;
                Ok((bug.overlay(kit)?, replay_suffix(&bug.id)))
            }
            Implementation::Variant(name) => {
                let variant = Variant::named(kit, name)?;
                Ok((variant.overlay(kit)?, variant.replay_suffix()))
            }
        }
    }

    /// Builds a real cluster. Returns the path of the binary, which no other build overwrites.
    fn build_cluster(&self, catalog: &Catalog, kit: &Kit) -> Result<PathBuf, Error> {
        let tree = WorkTree::of(kit, &[])?;
        tree.lay_over(&self.resolve(catalog, kit)?.0)?;
        let built = cluster::build(tree.kit(), SOLUTION)?;
        let (Implementation::Bug(name) | Implementation::Variant(name)) = self.0;
        let program = kit.target().join("lab").join(format!("labnode-{name}"));
        // A running program cannot be overwritten, but it can be removed.
        _ = fs::remove_file(&program);
        fs::copy(&built, &program).map_err(|error| Error::file("copy", &built, &error))?;
        Ok(program)
    }
}

impl Source for InPlaceOfReference<'_> {
    fn code(&self) -> Code {
        SOLUTION
    }

    fn is_overlaid(&self) -> bool {
        true
    }

    fn build_test(&self, catalog: &Catalog, kit: &Kit, test: &Test) -> Result<Binaries, Error> {
        let (overlay, replay_suffix) = self.resolve(catalog, kit)?;
        if let Implementation::Variant(name) = self.0
            && matches!(Variant::named(kit, name)?.source, variants::Source::Folder(_))
            && !overlay.files.iter().any(|(file, _)| uses_file(catalog, test, file))
        {
            return Err(Error::Usage(format!("{} uses no file of {name}; use --solution", test.id)));
        }
        let tree = WorkTree::of(kit, &[])?;
        match Habit::chosen()? {
            Some(habit) => tree.lay_over(&habit.added_to(&overlay, &tree))?,
            None => tree.lay_over(&overlay)?,
        }
        Ok(build::stages_unchecked(catalog, tree.kit(), &[test], SOLUTION, None)?
            .replayed_with(&replay_suffix))
    }

    fn run_cluster(
        &self,
        catalog: &Catalog,
        kit: &Kit,
        command: &str,
        arguments: &ClusterArguments,
    ) -> Result<u8, Error> {
        let program = self.build_cluster(catalog, kit)?;
        Err(cluster::become_program(kit, &program, command, arguments))
    }

    fn build_runner(&self, catalog: &Catalog, kit: &Kit, subject: Subject) -> Result<Option<Runner>, Error> {
        let (overlay, options) = self.resolve(catalog, kit)?;
        let changes = |lab: &str| {
            overlay.files.iter().any(|(file, _)| file.starts_with(Path::new(REFERENCE).join(lab)))
        };
        if !subject.labs().iter().any(|lab| changes(lab.short_name())) {
            return Err(Error::Usage(match catalog.labs.iter().find(|lab| changes(lab.short_name())) {
                Some(lab) => format!("{} changes only lab {}; use one of its stages", options.trim(), lab.id),
                None => format!("scenarios run no code that{options} changes"),
            }));
        }
        let tree = WorkTree::of(kit, &[])?;
        tree.lay_over(&overlay)?;
        Runner::install(kit, &build::scenario::build(tree.kit(), SOLUTION, subject, None)?, &options)
            .map(Some)
    }
}

/// A variant that has been built for a sweep.
pub(crate) struct BuiltVariant<'a> {
    pub(crate) tests: Vec<&'a Test>,
    pub(crate) binaries: Binaries,
    /// The stages that the variant may leave unimplemented.
    pub(crate) optional_stages: Vec<&'a str>,
    /// The binaries are valid only while this lock is held, since it blocks other builds.
    pub(crate) tree: WorkTree,
}

/// Builds a variant with the tests that apply to it, or with the subset that `names` selects.
pub(crate) fn build_variant<'a>(
    catalog: &'a Catalog,
    kit: &Kit,
    name: &str,
    names: &[String],
    profile: Profile,
) -> Result<BuiltVariant<'a>, Error> {
    let variant = Variant::named(kit, name)?;
    let overlay = variant.overlay(kit)?;
    let (mut tests, selected) = (variant.tests(catalog, &overlay)?, catalog.select(names)?);
    tests.retain(|test| names.is_empty() || selected.iter().any(|selected| selected.id == test.id));
    if tests.is_empty() {
        return Err(Error::Usage(format!(
            "none of these tests applies to {name}; name other stages, or none"
        )));
    }
    let tree = WorkTree::of(kit, &[])?;
    let builder = Builder {
        habit: Habit::chosen()?,
        catalog,
        kit,
        tree: &tree,
        profile,
        overlay: &overlay,
        bundle: None,
        replay_suffix: variant.replay_suffix(),
    };
    let binaries = builder.build(&tests)?;
    Ok(BuiltVariant { tests, binaries, optional_stages: variant.optional_stages(catalog, kit)?, tree })
}

/// The reference files changed by a bug or step, and the stage it belongs to.
pub(crate) fn changed_reference(
    catalog: &Catalog,
    kit: &Kit,
    name: &str,
) -> Result<(Overlay, String), Error> {
    let step = kit.root().join(STEPS).join(format!("{name}.patch"));
    if step.is_file() {
        return Ok((Patch::read(&step)?.apply(kit)?.into_iter().collect(), steps::stage_of(name).into()));
    }
    let collection = Collection::read(catalog, kit)?;
    let bug = collection.bug(name)?;
    Ok((bug.overlay(kit)?, bug.stage.clone()))
}
