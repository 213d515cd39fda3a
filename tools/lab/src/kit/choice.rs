//! The stage or the test that the learner has chosen, and the stages that they have set aside. Unlike grades, these cannot be
//! worked out again from the files.

use std::collections::BTreeSet;

use labgrading::Test;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::prerequisites::includes;
use crate::kit::{Kit, backups};
use crate::os::disk;

/// Where the choice is stored. It is outside the target folder, so `cargo clean` keeps it.
pub(crate) const FILE: &str = ".raftlab/choice.json";

/// A chosen stage or test holds until it passes. The default is to follow the course.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Choice {
    pub(crate) stage: Option<String>,
    /// A test of that stage, or of one that it builds on.
    pub(crate) test: Option<String>,
    /// The optional stages that are begun, but stay off the route until they are chosen again.
    #[serde(default)]
    pub(crate) set_aside: BTreeSet<String>,
}

impl Choice {
    /// The choice of another stage, or of none.
    pub(crate) fn with_stage(&self, stage: Option<&str>) -> Choice {
        let mut set_aside = self.set_aside.clone();
        set_aside.retain(|aside| stage.is_none_or(|stage| !includes(stage, aside)));
        Choice { stage: stage.map(String::from), test: None, set_aside }
    }

    /// The choice of `test`. The chosen stage stays if it builds on that test's.
    pub(crate) fn with_test(&self, test: &Test) -> Choice {
        let stage = self.stage.as_deref().filter(|stage| includes(stage, test.stage()));
        Choice { test: Some(test.id.clone()), ..self.with_stage(Some(stage.unwrap_or(test.stage()))) }
    }

    /// True if this stage is set aside, or one that it builds on.
    pub(crate) fn is_set_aside(&self, stage: &str) -> bool {
        self.set_aside.iter().any(|aside| includes(stage, aside))
    }

    pub(crate) fn read(kit: &Kit) -> Result<Choice, Error> {
        disk::read_state(&kit.root().join(FILE))
    }

    pub(crate) fn write(&self, kit: &Kit) -> Result<(), Error> {
        if Choice::read(kit)? == *self {
            return Ok(());
        }
        backups::write_record(kit.root(), FILE, &serde_json::to_vec(self).expect("it consists of strings"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Choice {
        pub(crate) fn of_stage(id: &str) -> Choice {
            Choice::default().with_stage(Some(id))
        }
    }

    /// The file is from commit 4a79b50d.
    #[test]
    fn a_released_choice_is_read() {
        let folder = tempfile::tempdir().unwrap();
        disk::write(&folder.path().join(FILE), include_bytes!("../../../../staff/released/choice.json"))
            .unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        assert_eq!(Choice::read(&kit).unwrap(), Choice::of_stage("2b"));
    }
}
