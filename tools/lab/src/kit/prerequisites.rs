//! Which stages build on which. The book's order does not say: lab 4 comes after 2F, but does not need it.

use labgrading::standard_stages;

use crate::students;

/// False for a stage that a course has added.
pub fn is_standard(stage: &str) -> bool {
    standard_stages().any(|id| id == stage)
}

/// True if `stage` builds on `earlier`, directly or not, according to the kit's catalogue.
pub(crate) fn builds_on(stage: &str, earlier: &str) -> bool {
    students::valid().builds_on(stage, earlier)
}

/// True if `other` has been written by the end of `stage`.
pub fn includes(stage: &str, other: &str) -> bool {
    stage == other || builds_on(stage, other)
}
