//! A lab: a crate in which students implement some of the modules.

use serde::{Deserialize, Serialize};

/// One lab. Its stages are graded in order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lab {
    /// The lab's id, such as `2`. Its stage ids begin with this prefix.
    pub id: String,
    /// What students implement in the lab, such as `Raft`.
    pub title: String,
    /// The name of the lab's crate, which is also its folder in the kit.
    pub package: String,
    /// The modules that students write, as kit-relative paths without `.rs`. Each is a file, a folder, or both.
    pub modules: Vec<String>,
    /// The lab that this one builds on, if any.
    pub builds_on: Option<String>,
    /// The stages that stay optional in a course that starts at this lab. The course may have deleted some of them.
    pub extensions: Vec<String>,
}

impl Lab {
    /// The lab's source folder, relative to the kit.
    pub fn source(&self) -> String {
        format!("{}/src", self.package)
    }

    /// The crate name without the `lab` prefix, such as `raft`.
    pub fn short_name(&self) -> &str {
        self.package.strip_prefix("lab").unwrap_or(&self.package)
    }
}

/// The id of the lab that a stage or test id belongs to.
pub fn lab_of(id: &str) -> &str {
    id.get(..1).unwrap_or(id)
}
