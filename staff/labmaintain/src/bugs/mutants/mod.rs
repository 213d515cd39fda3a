//! Mutation testing: grades hundreds of mutants, which `labquiz::mutation` embeds in a single build.
//!
//! `reference.rs` lists the reference's files to mutate, `grading.rs` runs the tests, `survivors.rs` reads the
//! explanations for surviving mutants, and `table.rs` writes the result. `designs.rs` samples the mutants of a variant,
//! and `reports.rs` measures their reports.

pub(crate) mod designs;
mod grading;
mod reference;
mod reports;
mod survivors;
mod table;
mod verdict;

use std::collections::BTreeSet;

use lab::Error;
use lab::kit::Kit;
use labgrading::Catalog;
use labworktree::{Overlay, read_kit};

use self::designs::MutatedDesign;
use self::grading::numbered;
pub(crate) use self::grading::run;

/// What a name such as `mutant-17` or `mutant-17@pure_core,pure_core_kv` says.
pub(crate) struct MutantName<'a> {
    number: usize,
    /// The variants that it changes; none for the reference.
    variants: Vec<&'a str>,
}

impl<'a> MutantName<'a> {
    pub(crate) fn parse(name: &'a str) -> Option<MutantName<'a>> {
        let mut parts = name.strip_prefix("mutant-")?.split(['@', ',']);
        let number = parts.next()?.parse().ok()?;
        Some(MutantName { number, variants: parts.collect() })
    }

    /// The files with this mutant, which is always enabled.
    pub(crate) fn overlay(&self, catalog: &Catalog, kit: &Kit) -> Result<Overlay, Error> {
        if !self.variants.is_empty() {
            return MutatedDesign::read(catalog, kit, &self.variants)?.with_mutant(self.number);
        }
        let mutated = reference::mutate(kit)?;
        let number = numbered(&mutated, self.number)?.number;
        Ok(mutated.overlay(&read_kit(kit, &[])?, &BTreeSet::from([number]), number))
    }
}
