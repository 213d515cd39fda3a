//! One row of a chapter's table of usual causes.

use crate::rule::Rule;

pub(super) struct Cause {
    pub(super) stage: &'static str,
    pub(super) rules: &'static [&'static Rule],
    pub(super) text: &'static str,
}
