//! The stages, tests and rules that questions use. A test of `labstaff` compares these lists with the harness.

use lab::Error;
use labgrading::{Catalog, Stage};

const STAGES: [&str; 6] = ["2a", "2b", "2c", "2d", "3a", "3b"];

/// The tests that inject no fault. 2C has none, and relies on those of the earlier stages.
pub const HEALTHY_TESTS: [&str; 9] = [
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

/// The rules whose violation says something about Rust, but nothing about the protocol.
pub const PANIC_RULES: [&str; 3] = ["NO_PANIC", "NO_OVERFLOW", "REPEATABLE"];

/// The rules about what is on disk. A test reports their violation at once, without waiting for the crash that would
/// do the harm.
pub const PRECAUTION_RULES: [&str; 6] = [
    "SAVED_BEFORE_ANSWER",
    "VOTE_STAYS_SAVED",
    "SAVED_BEFORE_LEADING",
    "SAVED_BEFORE_COMMIT",
    "NO_HOLE",
    "SNAPSHOT_SAVED_WITH_INDEX",
];

/// The stages that have questions, in course order.
pub(crate) fn supported(catalog: &Catalog) -> impl Iterator<Item = &Stage> {
    catalog.stages.iter().filter(|stage| STAGES.contains(&&*stage.id))
}

/// The stage with this name or, without a name, all required stages that have questions.
///
/// # Errors
///
/// If there is no such stage, or if it has no questions.
pub fn stages<'a>(catalog: &'a Catalog, name: Option<&str>) -> Result<Vec<&'a Stage>, Error> {
    let is_chosen =
        |stage: &&Stage| name.map_or(!stage.is_further, |name| stage.id.eq_ignore_ascii_case(name));
    let chosen = Vec::from_iter(supported(catalog).filter(is_chosen));
    if !chosen.is_empty() {
        return Ok(chosen);
    }
    let names = Vec::from_iter(supported(catalog).map(|stage| stage.id.as_str())).join(", ");
    Err(Error::Usage(match name {
        _ if names.is_empty() => "the quiz covers 2A to 3B, and this course has none of these stages".into(),
        Some(name) => format!("there is no quiz for '{name}'; choose one of {names}"),
        None => format!("name a stage: one of {names}"),
    }))
}
