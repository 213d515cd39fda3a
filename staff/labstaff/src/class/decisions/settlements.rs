//! Settlements: what one submission's tests without a verdict earn.
//!
//! A settlement holds only for the files and the tests that it was made for, so it never decides a case that nobody has seen.

use std::collections::BTreeMap;
use std::str::FromStr;

use lab::Error;
use serde::{Deserialize, Serialize};

use crate::class::verdicts::facts::Facts;
use crate::class::verdicts::unscored::Earns;

/// A value of `--settle`, such as `ann=full`.
#[derive(Clone, Debug)]
pub(crate) struct SettleArgument {
    /// A submission, or its author.
    pub(crate) name: String,
    /// `None` withdraws the settlement.
    pub(crate) earns: Option<Earns>,
}

impl FromStr for SettleArgument {
    type Err = String;

    fn from_str(text: &str) -> Result<SettleArgument, String> {
        let (name, choice) =
            text.rsplit_once('=').ok_or("expected a student and a choice, such as ann=full")?;
        let earns = Earns::ALL.into_iter().find(|earns| earns.word() == choice.trim());
        if earns.is_none() && choice.trim() != "default" {
            return Err("after `=`, expected `zero`, `full`, `excluded` or `default`".into());
        }
        Ok(SettleArgument { name: name.into(), earns })
    }
}

/// A class's settlements, by the submission's name.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Settlements(BTreeMap<String, Settlement>);

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct Settlement {
    pub(crate) earns: Earns,
    /// See [`Facts::files_hash`].
    files: String,
    /// The IDs of the tests, with their points. The result of an unchecked test does not have them.
    pub(crate) tests: BTreeMap<String, u32>,
}

impl Settlements {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&String, &Settlement)> {
        self.0.iter()
    }

    /// The settlement of the submission `name`, unless it was made for other files.
    pub(crate) fn of(&self, name: &str, facts: &Facts) -> Option<&Settlement> {
        self.0.get(name).filter(|settlement| settlement.files == facts.files_hash())
    }

    pub(crate) fn withdraw(&mut self, name: &str) {
        self.0.remove(name);
    }

    pub(crate) fn add(&mut self, name: &str, facts: &Facts, tests: BTreeMap<String, u32>, earns: Earns) {
        self.0.insert(name.into(), Settlement { earns, files: facts.files_hash(), tests });
    }
}

/// The error for a value of `--settle` that cannot be applied.
pub(crate) fn refusal(name: &str, why: &str) -> Error {
    Error::Usage(crate::stderr::folded(&format!("--settle {name}: {why}; nothing was changed")))
}
