//! Selects the bugs, variants and steps named on the command line.

use std::path::Path;

use lab::Error;
use lab::kit::Kit;
use labgrading::Catalog;
use labstaff::class::Shard;
use labstaff::folder::name_of;
use labworktree::Overlay;

use super::collection::{Bug, Collection, Malformed};
use super::patch::{Patch, patches_in};
use super::steps::{self, STEPS};
use super::variants::{Source, Variant};

/// An item to be graded.
#[derive(Debug)]
pub(super) enum Subject {
    Bug(Box<Bug>),
    Malformed(Malformed),
    Variant(Variant),
    Step(Patch),
}

impl Subject {
    /// The name that selects it on the command line.
    pub(super) fn id(&self) -> String {
        match self {
            Subject::Bug(bug) => bug.id.clone(),
            Subject::Malformed(Malformed { id, .. }) => id.clone(),
            Subject::Variant(variant) => variant.name.clone(),
            Subject::Step(step) => name_of(&step.path),
        }
    }

    /// The name that selects all subjects of its kind.
    pub(super) fn group(&self) -> &'static str {
        match self {
            Subject::Bug(_) | Subject::Malformed(_) => "bugs",
            Subject::Variant(_) => "variants",
            Subject::Step(_) => "steps",
        }
    }

    /// The first two columns of its line in the output.
    pub(super) fn label(&self) -> (String, String) {
        match self {
            Subject::Bug(bug) => (self.id(), bug.name.clone()),
            Subject::Malformed(malformed) => (self.id(), format!("{}.patch", name_of(&malformed.path))),
            Subject::Variant(_) => ("variant".into(), self.id()),
            Subject::Step(_) => ("step".into(), self.id()),
        }
    }

    /// Its patch file, unless it is a folder or the reference.
    pub(super) fn patch_file(&self) -> Option<&Path> {
        match self {
            Subject::Bug(bug) => Some(&bug.patch.path),
            Subject::Variant(Variant { source: Source::Patch(patch), .. }) | Subject::Step(patch) => {
                Some(&patch.path)
            }
            Subject::Malformed(malformed) => Some(&malformed.path),
            Subject::Variant(_) => None,
        }
    }

    /// Applies its patch, and checks its header against the catalogue.
    pub(super) fn overlay(&self, catalog: &Catalog, kit: &Kit) -> Result<Overlay, Error> {
        match self {
            Subject::Bug(bug) => bug.overlay(kit),
            Subject::Malformed(malformed) => Err(Error::Kit(malformed.why.clone())),
            Subject::Variant(variant) => {
                let overlay = variant.overlay(kit)?;
                variant.tests(catalog, &overlay).map(|_| overlay)
            }
            Subject::Step(step) => {
                steps::expectations(step, &catalog.tests)?;
                Ok(step.apply(kit)?.into_iter().collect())
            }
        }
    }
}

/// The subjects selected for one command.
pub(crate) struct Selection {
    pub(super) subjects: Vec<Subject>,
    names: Vec<String>,
}

impl Selection {
    /// Keeps only the bugs of these labs, unless none is named.
    ///
    /// # Errors
    ///
    /// If that leaves nothing.
    pub(crate) fn keep_bugs_of(&mut self, catalog: &Catalog, labs: &[String]) -> Result<(), Error> {
        if labs.is_empty() {
            return Ok(());
        }
        self.subjects.retain(|subject| {
            let Subject::Bug(bug) = subject else { return false };
            catalog.stage(&bug.stage).is_some_and(|stage| labs.iter().any(|lab| lab == stage.lab()))
        });
        if self.subjects.is_empty() {
            return Err(Error::Usage(format!("no selected bug belongs to lab {}", labs.join(" or "))));
        }
        Ok(())
    }

    /// Selects subjects by ID or group, or all subjects if `names` is empty. A shard takes every Nth subject.
    ///
    /// # Errors
    ///
    /// If a name is unknown, or if nothing is selected.
    pub(crate) fn new(
        catalog: &Catalog,
        kit: &Kit,
        names: &[String],
        shard: Shard,
    ) -> Result<Selection, Error> {
        let Collection { bugs, malformed } = Collection::read(catalog, kit)?;
        let resolve =
            |name: &String| bugs.iter().find(|bug| bug.has_id(name)).map_or(name, |bug| &bug.id).clone();
        let names = Vec::from_iter(names.iter().map(resolve));
        let mut all: Vec<Subject> = malformed.into_iter().map(Subject::Malformed).collect();
        all.extend(bugs.into_iter().map(Box::new).map(Subject::Bug));
        all.extend(Variant::all(kit)?.into_iter().map(Subject::Variant));
        for file in patches_in(&kit.root().join(STEPS))? {
            all.push(Subject::Step(Patch::read(&file)?));
        }
        let selects = |name: &String, subject: &Subject| {
            name.eq_ignore_ascii_case(&subject.id()) || name.eq_ignore_ascii_case(subject.group())
        };
        if let Some(unknown) = names.iter().find(|name| !all.iter().any(|subject| selects(name, subject))) {
            return Err(Error::Usage(format!(
                "there is no bug, variant or step called '{unknown}';\nsee staff/bugs, staff/variants and staff/steps"
            )));
        }
        all.retain(|subject| names.is_empty() || names.iter().any(|name| selects(name, subject)));
        let (total, Shard { number, of }) = (all.len(), shard);
        let subjects: Vec<Subject> = all.into_iter().skip(number - 1).step_by(of).collect();
        if subjects.is_empty() {
            return Err(Error::Usage(format!("shard {number}/{of} is empty; use at most {total} shards")));
        }
        Ok(Selection { subjects, names })
    }

    /// True if this ID or group was named on the command line.
    pub(super) fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|given| given.eq_ignore_ascii_case(name))
    }
}
