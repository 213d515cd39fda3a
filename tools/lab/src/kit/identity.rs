//! The course and the version of a student kit, in `kit-release.json`.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

use crate::kit::Kit;
use crate::os::archive::Files;

/// The file that identifies a student kit. Kits from the first two releases lack it.
pub const IDENTITY: &str = "kit-release.json";

/// The course and the version of a student kit.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
pub struct Identity {
    /// The course that the kit was released for.
    pub course: Course,
    /// The time of the commit that the kit was released from, in UTC, such as `2027-03-01T09:30:00Z`. These sort as text.
    /// `None` if it was not released from a Git repository.
    pub version: Option<String>,
}

/// The course that a kit belongs to.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Course {
    /// No course: the kit that `raftlab init` writes.
    Standard,
    /// A course whose instructor gave it no name. Two such kits may belong to different courses.
    Unnamed,
    /// The course with this name.
    Named(String),
}

impl Identity {
    /// The identity of the kit with these files, if it has one.
    pub fn of(files: &Files) -> Option<Identity> {
        Identity::parse(files.get(IDENTITY)?)
    }

    pub(crate) fn read(kit: &Kit) -> Option<Identity> {
        Identity::parse(&std::fs::read(kit.root().join(IDENTITY)).ok()?)
    }

    pub(crate) fn parse(content: &[u8]) -> Option<Identity> {
        serde_json::from_slice(content).ok()
    }

    /// Adds the identity to a kit's files.
    pub fn stamp(&self, mut files: Files) -> Files {
        let text = serde_json::to_string_pretty(self).expect("it consists of strings") + "\n";
        files.insert(IDENTITY.into(), text.into_bytes());
        files
    }
}

impl Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.course {
            Course::Standard => f.write_str("the standard kit")?,
            Course::Unnamed => f.write_str("an unnamed course")?,
            Course::Named(name) => write!(f, "the course {name:?}")?,
        }
        write!(f, ", version {}", self.version.as_deref().unwrap_or("unknown"))
    }
}
