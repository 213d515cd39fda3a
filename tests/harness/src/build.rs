//! Writes the `#[test]` functions of the stages whose tests are in the folder `tests`.

fn main() {
    // The catalogue is part of `labgrading`, so this script is rebuilt and rerun whenever it changes.
    println!("cargo::rerun-if-changed=tests/harness/src/build.rs");
    labgrading::write_tests();
}
