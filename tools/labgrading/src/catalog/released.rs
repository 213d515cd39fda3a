//! Defaults for catalogues from earlier releases, which omit settings that used to be built into the kit.

use super::lab::Lab;
use super::policy::{Faults, Precautions};
use super::stage::{Requirement, Scope};

/// Each of the kit's own stages, with its default `builds_on`. Every stage is listed after those.
const BUILDS_ON: [(&str, &[&str]); 17] = [
    ("2a", &[]),
    ("2b", &["2a"]),
    ("2c", &["2b"]),
    ("2d", &["2c"]),
    ("2e", &["2d"]),
    ("2f", &["2e"]),
    ("3a", &["2c"]),
    ("3b", &["2d", "3a"]),
    ("3c", &["2e", "3b"]),
    ("3d", &["3b"]),
    ("3e", &["3d"]),
    ("4a", &["3b"]),
    ("4b", &["4a"]),
    ("4c", &["4b"]),
    ("4d", &["4c"]),
    ("4e", &["4d"]),
    ("4f", &["4e"]),
];

/// The last stage of the core: the stages that the standard course requires.
pub const END_OF_CORE: &str = "3b";

/// The IDs of the kit's own stages, each after those that it builds on.
pub fn standard_stages() -> impl Iterator<Item = &'static str> {
    BUILDS_ON.iter().map(|(id, _)| *id)
}

/// True if a stage that does not state its prerequisites builds on `earlier`, directly or not.
///
/// A stage that a course has added builds on those before it, except for the kit's optional ones.
pub(super) fn builds_on(stage: &str, earlier: &str) -> bool {
    let includes = |stage: &str| stage == earlier || builds_on(stage, earlier);
    match BUILDS_ON.iter().find(|(id, _)| *id == stage) {
        Some((_, direct)) => direct.iter().any(|id| includes(id)),
        None => earlier < stage && (includes(END_OF_CORE) || standard_stages().all(|id| id != earlier)),
    }
}

/// The default labs, for a catalogue that lists none.
pub(super) fn labs() -> Vec<Lab> {
    let lab = |id: &str, title: &str, package: &str, modules: &[&str], builds_on: Option<&str>| Lab {
        id: id.into(),
        title: title.into(),
        package: package.into(),
        modules: modules.iter().map(|module| format!("{package}/src/{module}")).collect(),
        builds_on: builds_on.map(Into::into),
        extensions: Vec::new(),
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

/// The package of a stage's tests. Earlier catalogues name `labshard` for lab 4, whose tests are in `tests`.
pub(super) fn package(listed: String) -> String {
    if listed == "labshard" { "harness".into() } else { listed }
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

/// The tests that inject no fault.
const HEALTHY_TESTS: [&str; 9] = [
    "2a::initial_election",
    "2a::quiet_cluster",
    "2b::basic_agree",
    "2b::concurrent_starts",
    "2d::snapshot_basic",
    "3a::basic",
    "3a::concurrent",
    "3b::snapshot_size",
    "3b::speed",
];

/// The faults of a test that states none, and that is no checkpoint of the lowest lab.
pub(super) fn faults(stage: &str, name: &str) -> Faults {
    if name == "random_peers" {
        Faults::Scripted
    } else if HEALTHY_TESTS.contains(&format!("{stage}::{name}").as_str()) {
        Faults::None
    } else {
        Faults::Injected
    }
}
