//! Which stages build on which. The book's order does not say: lab 4 comes after 2F, but does not need it.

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

/// The last stage of the core: the stages that the standard course requires.
pub const END_OF_CORE: &str = "3b";

/// The IDs of the kit's own stages, each after those that it builds on.
pub fn standard_stages() -> impl Iterator<Item = &'static str> {
    BUILDS_ON.iter().map(|(id, _)| *id)
}

/// False for a stage that a course has added.
pub fn is_standard(stage: &str) -> bool {
    standard_stages().any(|id| id == stage)
}

/// True if `stage` builds on `earlier`, directly or not.
///
/// A stage that a course has added builds on those before it, except for the kit's optional ones.
pub fn builds_on(stage: &str, earlier: &str) -> bool {
    match BUILDS_ON.iter().find(|(id, _)| *id == stage) {
        Some((_, direct)) => direct.iter().any(|id| includes(id, earlier)),
        None => earlier < stage && (includes(END_OF_CORE, earlier) || !is_standard(earlier)),
    }
}

/// True if `other` has been written by the end of `stage`.
pub fn includes(stage: &str, other: &str) -> bool {
    stage == other || builds_on(stage, other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_builds_only_on_what_it_needs() {
        let needs = |stage| Vec::from_iter(standard_stages().filter(|id| builds_on(stage, id))).join(" ");
        assert_eq!(needs("3c"), "2a 2b 2c 2d 2e 3a 3b");
        assert_eq!(needs("3e"), "2a 2b 2c 2d 3a 3b 3d");
        assert_eq!(needs("4b"), "2a 2b 2c 2d 3a 3b 4a");
        assert_eq!(needs("2x"), "2a 2b 2c 2d");
        assert!(builds_on("2y", "2x") && !builds_on("2x", "2y") && !builds_on("3a", "2x"));
    }
}
