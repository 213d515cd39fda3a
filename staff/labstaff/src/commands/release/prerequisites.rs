//! Finds the stages that a course leaves out although its required stages build on them.

use labgrading::Catalog;

/// Each of the kit's stages, with the stages whose code its tests run. Every stage is listed after those.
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

/// False for a stage that a course has added.
pub(super) fn is_standard(stage: &str) -> bool {
    BUILDS_ON.iter().any(|(id, _)| *id == stage)
}

/// One warning for each stage that students must write, but that is optional or missing. `given` has the IDs of the labs
/// that come finished.
pub(super) fn warnings(catalog: &Catalog, given: &[&str]) -> Vec<String> {
    let is_required = |id: &str| catalog.stage(id).is_some_and(|stage| !stage.is_further);
    let stages = || BUILDS_ON.iter().map(|(id, _)| *id);
    let warning = |left_out: &str| {
        let needing: Vec<&str> = stages().filter(|id| is_required(id) && builds_on(id, left_out)).collect();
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
    stages().filter(|id| !is_required(id) && !is_given(id)).filter_map(warning).collect()
}

/// True if `stage` builds on `earlier`, directly or not.
fn builds_on(stage: &str, earlier: &str) -> bool {
    let mut direct = BUILDS_ON.iter().filter(|(id, _)| *id == stage).flat_map(|(_, direct)| *direct);
    direct.any(|id| *id == earlier || builds_on(id, earlier))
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
