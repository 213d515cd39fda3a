//! A lab: a crate in which students write some files.

/// One lab. Its stages are graded in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lab {
    /// For example, `2`. The ids of its stages begin with it.
    pub id: String,
    /// What students implement in it, such as `Raft`.
    pub title: String,
    /// Its crate, which is also its folder in the kit.
    pub package: String,
    /// The modules that students write, by their paths in the kit without `.rs`. Each is a file, a folder, or both.
    pub modules: Vec<String>,
    /// The lab whose code it uses, if any.
    pub builds_on: Option<String>,
}

impl Lab {
    /// Its source folder, relative to the kit.
    pub fn source(&self) -> String {
        format!("{}/src", self.package)
    }

    /// Its name without the prefix `lab`, such as `raft`.
    pub fn short_name(&self) -> &str {
        self.package.strip_prefix("lab").unwrap_or(&self.package)
    }
}

/// The id of the lab that a stage or test id belongs to.
pub(super) fn lab_of(id: &str) -> &str {
    id.get(..1).unwrap_or(id)
}
