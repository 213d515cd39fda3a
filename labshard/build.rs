//! Records which source files this crate was built from, and writes the `#[test]` functions of its stages.

fn main() {
    labgrading::note_lab();
    labgrading::note_tracing();
    labgrading::write_tests();
}
