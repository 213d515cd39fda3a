//! Generates the `#[test]` functions for the stages whose tests are in the `tests` folder.

fn main() {
    // The catalogue is part of `labgrading`, so this script is rebuilt and rerun whenever it changes.
    println!("cargo::rerun-if-changed=tests/harness/src/build.rs");
    labgrading::write_tests();
}
