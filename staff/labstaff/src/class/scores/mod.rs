//! Computes grades, in this order: settlements, weights, penalties, adjustments, and an export's scaling.
//!
//! `scoring.rs` does that, and `report.rs` is its output. `doubts.rs` and `unstarted.rs` find grades that the staff should look at.

pub(crate) mod corrections;
pub(crate) mod deduction;
pub(crate) mod doubts;
pub(crate) mod report;
pub(crate) mod scoring;
mod settling;
pub(crate) mod unstarted;
