//! Changes that the staff make to points after grading. None of them alters a verdict.
//!
//! A grade is computed in this order: weights, penalties, adjustments, and an export's scaling.

pub(crate) mod adjustments;
mod applied;
pub(crate) mod bases;
pub(crate) mod weights;

pub(crate) use self::applied::{Adjustment, Corrections};

/// The limit of a weight or an adjustment, which keeps every sum far from overflowing.
const POINTS_MAX: u32 = 10_000;
