//! Explains why plain `cargo test` fails in the staff's checkout.
//!
//! Cargo runs test programs in alphabetical order and stops at the first that fails. This one precedes the stages, so
//! its message replaces their many reports of unwritten code.

#![cfg(not(feature = "reference-raft"))]

use std::fs;

use labgrading::{Catalog, Stage, find_todos};

#[test]
fn the_labs_are_written() {
    let is_unfinished = |stage: &&Stage| {
        let prefix = format!("{}:", stage.id.to_uppercase());
        let code = fs::read_to_string(&stage.file).unwrap_or_default();
        find_todos(&code).into_iter().filter_map(|(_, message)| message).any(|text| text.starts_with(&prefix))
    };
    let catalog = Catalog::load().expect("the build script has read it");
    if let Some(stage) = catalog.stages.iter().filter(|stage| !stage.is_optional).find(is_unfinished) {
        panic!(
            "{} is the unfinished skeleton that students start from,\n\
             so the graded tests cannot pass. Use one of these commands.\n\n\
             To test the kit with the reference solution:\n  cargo test --features solution\n\
             To grade your own work:\n  cargo lab test\n\
             To write a kit in which `cargo test` grades:\n  cargo lab release ../my-labs\n",
            stage.file
        );
    }
}
