//! Generates the `#[test]` functions for the stages whose tests are in the `tests` folder.

fn main() {
    labgrading::write_tests();
}
