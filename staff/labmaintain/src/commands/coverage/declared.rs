//! The situations that each stage's tests should reach.

use std::collections::BTreeMap;

use lab::Error;
use lab::kit::Kit;
use serde::Deserialize;

/// The file with the declarations, relative to the kit. Its header explains the format.
pub(super) const DECLARATIONS: &str = "staff/bugs/coverage.toml";

/// The whole file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Declarations {
    #[serde(default)]
    lists: BTreeMap<String, Vec<String>>,
    stages: BTreeMap<String, Declared>,
}

/// The declarations of one stage.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Declared {
    #[serde(skip)]
    pub(super) id: String,
    pub(super) operations: Vec<String>,
    pub(super) faults: Vec<String>,
    pub(super) situations: Vec<String>,
    /// The least number of distinct cases in each enumerated space.
    pub(super) distinct: BTreeMap<String, usize>,
}

impl Declarations {
    pub(super) fn read(kit: &Kit) -> Result<Declarations, Error> {
        let path = kit.root().join(DECLARATIONS);
        Declarations::parse(
            &std::fs::read_to_string(&path).map_err(|error| Error::file("read", &path, &error))?,
        )
    }

    pub(super) fn parse(text: &str) -> Result<Declarations, Error> {
        toml::from_str(text).map_err(|error| Error::Usage(format!("{DECLARATIONS}: {error}")))
    }

    /// A stage's declarations, with the lists expanded.
    pub(super) fn of(&self, id: &str) -> Result<Declared, Error> {
        let stage = self.stages.get(id).ok_or_else(|| missing(&format!("table [stages.{id}]")))?;
        Ok(Declared {
            id: id.into(),
            operations: self.expand(&stage.operations)?,
            faults: self.expand(&stage.faults)?,
            situations: self.expand(&stage.situations)?,
            distinct: stage.distinct.clone(),
        })
    }

    fn expand(&self, entries: &[String]) -> Result<Vec<String>, Error> {
        let mut expanded = Vec::new();
        for entry in entries {
            match entry.strip_prefix('@') {
                Some(name) => {
                    let list = self.lists.get(name).ok_or_else(|| missing(&format!("list `{name}`")))?;
                    expanded.extend_from_slice(list);
                }
                None => expanded.push(entry.clone()),
            }
        }
        Ok(expanded.iter().flat_map(|entry| combinations(entry)).collect())
    }
}

/// Expands each `{a|b}` in an entry.
fn combinations(entry: &str) -> Vec<String> {
    let parts = entry.split_once('{').and_then(|(before, rest)| Some((before, rest.split_once('}')?)));
    let Some((before, (choices, after))) = parts else { return vec![entry.into()] };
    choices.split('|').flat_map(|choice| combinations(&format!("{before}{choice}{after}"))).collect()
}

fn missing(what: &str) -> Error {
    Error::Usage(format!("{DECLARATIONS} has no {what}; add it"))
}

impl Declared {
    /// Every situation: each fault, each operation during each fault, and the others.
    pub(super) fn all(&self) -> Vec<String> {
        self.faults.iter().flat_map(|fault| self.with_fault(fault)).chain(self.situations.clone()).collect()
    }

    /// A fault, followed by each operation during it, as the probes name them.
    pub(super) fn with_fault(&self, fault: &str) -> Vec<String> {
        let during = self.operations.iter().map(|operation| format!("{operation} during {fault}"));
        [fault.to_owned()].into_iter().chain(during).collect()
    }
}
