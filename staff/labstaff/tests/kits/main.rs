//! Tests that build whole kits, which takes minutes. Run them with `cargo test -p labstaff --features kits`.

mod bugs;
mod building;
mod copy;
mod grading;
mod labs;
mod submitting;

#[path = "../../../../tools/lab/tests/support/mod.rs"]
mod support;
