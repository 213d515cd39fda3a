//! Finds the stages that a course leaves out although its required stages build on them.

use std::collections::BTreeSet;

use labgrading::{Catalog, standard_stages};

/// One warning for each stage that students must write, but that is optional or missing. `given` has the IDs of the labs
/// that come finished.
pub(super) fn warnings(catalog: &Catalog, given: &[&str]) -> Vec<String> {
    let stages = &catalog.stages;
    let required: Vec<&str> =
        stages.iter().filter(|stage| !stage.is_optional).map(|stage| stage.id.as_str()).collect();
    let mut all: BTreeSet<&str> = stages.iter().map(|stage| stage.id.as_str()).collect();
    for id in standard_stages() {
        all.insert(id);
    }
    let mut warnings = Vec::new();
    for &id in &all {
        let needing: Vec<&str> = all
            .iter()
            .copied()
            .filter(|other| required.contains(other) && catalog.builds_on(other, id))
            .collect();
        if !needing.is_empty() && !required.contains(&id) && !given.iter().any(|lab| id.starts_with(*lab)) {
            warnings.push(format!(
                "{} is left out, but required stages build on it: {}\n  \
                 Students must still write it. Require it, or leave those stages out too.",
                id.to_uppercase(),
                needing.join(", ").to_uppercase()
            ));
        }
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_that_is_left_out_but_needed_is_named() {
        let mut catalog = Catalog::load().unwrap();
        let mut require = |required: &str| {
            for stage in &mut catalog.stages {
                stage.is_optional = !required.contains(&stage.id);
            }
            (warnings(&catalog, &[]), warnings(&catalog, &["2"]))
        };
        assert_eq!(require("2a 2b 2c 3a"), (Vec::new(), Vec::new()));
        let (from_scratch, with_raft) = require("2a 2b 2c 2e 3a 3b 4a");
        assert_eq!((from_scratch.len(), with_raft.len()), (1, 0));
        assert!(from_scratch[0].starts_with("2D is left out, but required stages build on it: 2E, 3B, 4A\n"));
    }
}
