//! Defaults for catalogues from earlier releases, which omit settings that used to be built into the kit.

use super::lab::Lab;
use super::policy::Precautions;
use super::stage::{Requirement, Scope};

/// The default labs, for a catalogue that lists none.
pub(super) fn labs() -> Vec<Lab> {
    let lab = |id: &str, title: &str, package: &str, modules: &[&str], builds_on: Option<&str>| Lab {
        id: id.into(),
        title: title.into(),
        package: package.into(),
        modules: modules.iter().map(|module| format!("{package}/src/{module}")).collect(),
        builds_on: builds_on.map(Into::into),
    };
    vec![
        lab("2", "Raft", "labraft", &["raft"], None),
        lab("3", "service", "labkv", &["server", "client"], Some("2")),
    ]
}

/// The default extensions, for a lab that has no such list.
pub(super) fn extensions(lab: &str) -> Vec<String> {
    match lab {
        "4" => ["4d", "4e", "4f"].map(String::from).into(),
        _ => Vec::new(),
    }
}

/// The scope of a stage that checks less than the rest of its lab.
pub(super) fn scope(stage: &str) -> Option<Scope> {
    match stage {
        "2a" => Some(Scope::Elections),
        "2b" => Some(Scope::Logs),
        "2c" => Some(Scope::Disk),
        _ => None,
    }
}

/// The default requirements, for a stage that lists none.
pub(super) fn requires(stage: &str) -> Vec<Requirement> {
    let read_index = |package: &str, file: &str, todo: &str| Requirement {
        flag: format!("{package}::HAS_READ_INDEX"),
        file: format!("{package}/src/{file}"),
        todo: todo.into(),
    };
    let in_raft = read_index("labraft", "raft.rs", "2E: `read_index`, in `impl RaftServer for Raft`");
    match stage {
        "2e" => vec![in_raft],
        "3c" => vec![in_raft, read_index("labkv", "server.rs", "3C: call `self.raft.read_index()` in `get`")],
        _ => Vec::new(),
    }
}

/// The setting of a test that has none, and no default.
pub(super) fn precautions(stage: &str, name: &str) -> Precautions {
    let lines = include_str!("released_warnings.txt").lines();
    let mut names = lines
        .filter_map(|line| line.strip_prefix(stage)?.strip_prefix(' '))
        .flat_map(|names| names.split(' '));
    if names.any(|listed| listed == name) { Precautions::Warn } else { Precautions::Enforce }
}
