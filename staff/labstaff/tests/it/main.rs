//! Tests of the staff's commands, the book and the kit's structure. Those that build whole kits are in `../kits`.

mod answers;
mod book;
mod cli;
#[path = "../../../../tools/laboutput/tests/support/mod.rs"]
mod foreign;
mod hidden;
mod imports;
mod pasting;
mod readme;
mod released;
mod rules;
mod seed_target;
#[path = "../../../../tools/lab/tests/support/mod.rs"]
mod support;
mod updates;
