//! Records which files the crate is built from, and generates the `#[test]` functions of its stages.

fn main() {
    labgrading::note_lab();
    labgrading::write_tests();
}
