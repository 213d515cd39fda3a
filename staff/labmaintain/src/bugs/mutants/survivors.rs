//! Known survivors: mutants that pass the tests, with explanations.

use std::collections::BTreeSet;

use lab::Error;
use lab::kit::Kit;
use labquiz::mutation::Mutant;
use serde::Deserialize;

/// The file that lists the explanations, relative to the kit.
pub(super) const REASONS: &str = "staff/bugs/mutants.toml";

/// The mutants that the tests are not expected to catch.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Survivors {
    /// Mutants that are as correct as the reference.
    #[serde(default)]
    pub(super) equivalent: Vec<Reason>,
    /// Mutants that are real bugs.
    #[serde(default)]
    pub(super) open: Vec<Reason>,
}

/// Mutants that survive for the same reason.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Reason {
    pub(super) why: String,
    pub(super) mutants: Vec<String>,
}

impl Survivors {
    /// Reads the reasons, and rejects entries for mutants that do not exist.
    pub(super) fn read(kit: &Kit, mutants: &[Mutant]) -> Result<Survivors, Error> {
        let path = kit.root().join(REASONS);
        let text = std::fs::read_to_string(&path).map_err(|error| Error::file("read", &path, &error))?;
        let known: Survivors =
            toml::from_str(&text).map_err(|error| Error::Kit(format!("{REASONS}: {error}")))?;
        let names: BTreeSet<&str> = mutants.iter().map(|mutant| mutant.name.as_str()).collect();
        let listed = known.equivalent.iter().chain(&known.open).flat_map(|reason| &reason.mutants);
        let unknown: Vec<&str> = listed.map(String::as_str).filter(|name| !names.contains(name)).collect();
        if unknown.is_empty() {
            return Ok(known);
        }
        let unknown = unknown.join("\n  ");
        Err(Error::Kit(format!("{REASONS} lists mutants that no longer exist; remove them:\n  {unknown}")))
    }

    pub(super) fn is_equivalent(&self, mutant: &Mutant) -> bool {
        self.equivalent.iter().any(|reason| reason.mutants.contains(&mutant.name))
    }

    pub(super) fn is_open(&self, mutant: &Mutant) -> bool {
        self.open.iter().any(|reason| reason.mutants.contains(&mutant.name))
    }
}
