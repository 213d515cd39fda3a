//! Tests that build whole kits, which takes minutes. Run them with `cargo test -p labstaff --features kits`.

mod bugs;
mod building;
mod copy;
mod grading;
mod labs;
mod outputs;
mod submitting;

#[path = "../../../../tools/laboutput/tests/support/mod.rs"]
mod foreign;
#[path = "../../../../tools/lab/tests/support/mod.rs"]
mod support;
