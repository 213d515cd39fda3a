//! The stages and tests that questions use.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lab::Error;
use lab::students::builds_on_another;
use labgrading::{Catalog, Faults, Stage, Test};

const STAGES: [&str; 6] = ["2a", "2b", "2c", "2d", "3a", "3b"];

/// The tests that inject no fault, for a catalogue of an earlier release, which does not say so.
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

pub(crate) fn faults(test: &Test) -> Faults {
    static STATED: LazyLock<BTreeMap<String, Faults>> = LazyLock::new(Faults::load);
    match STATED.get(&test.id) {
        Some(faults) => *faults,
        None if test.is_checkpoint && !builds_on_another(test.lab()) => Faults::Scripted,
        // These two are for catalogues of earlier releases.
        None if test.function() == "random_peers" => Faults::Scripted,
        None if HEALTHY_TESTS.contains(&&*test.id) => Faults::None,
        None => Faults::Injected,
    }
}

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
