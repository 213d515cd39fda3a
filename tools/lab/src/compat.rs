//! Aliases for public items that have been moved or renamed, so that programs built on an earlier release still
//! compile.

use std::path::PathBuf;

use crate::kit::Kit;
use crate::os::sandbox::Sandbox;
use crate::run::grade::NotJudged;

pub use crate::commands::{cluster, submit};
pub use crate::error::Error as Trouble;
pub use crate::kit::pristine as original;
pub use crate::os::{archive, disk, nonce, sandbox};
pub use crate::run::traces;
pub use crate::show::xml;
pub use crate::terminal::{interrupt, progress};

/// Now part of [`crate::commands`].
pub mod args {
    pub use crate::commands::{
        Arguments, ClusterArguments, Command, DrawArguments, Part, RecordedRun, RunArguments, TestArguments,
        TraceArguments, ViewArguments, parse_count,
    };
}

/// Empty, because this module never had any public items.
pub mod doctor {}

/// Now part of [`crate::run`].
pub mod grade {
    pub use crate::run::grade::{Grade, Grades, NotJudged};
    pub use crate::run::runner::{all, failure_of};
}

/// Now [`crate::lint`].
pub mod reach {
    pub use crate::lint::{Finding, describe as in_words, notes};
}

#[doc(hidden)]
impl NotJudged {
    pub fn in_words(self) -> Option<String> {
        self.describe()
    }
}

#[doc(hidden)]
impl Sandbox {
    pub fn around(kit: &Kit, has_bubblewrap: bool, labconfine: Option<PathBuf>) -> Result<Sandbox, String> {
        Sandbox::new(kit.root(), kit.target(), has_bubblewrap, labconfine)
    }

    pub fn has_walls(&self) -> bool {
        self.has_kernel_confinement()
    }
}
