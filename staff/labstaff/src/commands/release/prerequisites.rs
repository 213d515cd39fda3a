//! Finds the stages that a course leaves out although its required stages build on them.

use lab::kit::prerequisites::{builds_on, standard_stages};
use labgrading::Catalog;

/// One warning for each stage that students must write, but that is optional or missing. `given` has the IDs of the labs
/// that come finished.
pub(super) fn warnings(catalog: &Catalog, given: &[&str]) -> Vec<String> {
    let is_required = |id: &str| catalog.stage(id).is_some_and(|stage| !stage.is_further);
    let warning = |left_out: &str| {
        let needing: Vec<&str> =
            standard_stages().filter(|id| is_required(id) && builds_on(id, left_out)).collect();
        (!needing.is_empty()).then(|| {
            format!(
                "{} is left out, but required stages build on it: {}\n  \
                 Students must still write it. Require it, or leave those stages out too.",
                left_out.to_uppercase(),
                needing.join(", ").to_uppercase()
            )
        })
    };
    let is_given = |id: &str| given.iter().any(|lab| id.starts_with(*lab));
    standard_stages().filter(|id| !is_required(id) && !is_given(id)).filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_that_is_left_out_but_needed_is_named() {
        let mut catalog = Catalog::load().unwrap();
        let mut require = |required: &str| {
            catalog.stages.iter_mut().for_each(|stage| stage.is_further = !required.contains(&stage.id));
            (warnings(&catalog, &[]), warnings(&catalog, &["2"]))
        };
        assert_eq!(require("2a 2b 2c 3a"), (Vec::new(), Vec::new()));
        let (from_scratch, with_raft) = require("2a 2b 2c 2e 3a 3b 4a");
        assert_eq!((from_scratch.len(), with_raft.len()), (1, 0));
        assert!(from_scratch[0].starts_with("2D is left out, but required stages build on it: 2E, 3B, 4A\n"));
    }
}
