//! Records which source files this crate was built from, so that `cargo lab` can check that a verdict
//! belongs to the files being graded.

#[allow(dead_code, unreachable_pub)]
#[path = "../tools/labgrading/src/source.rs"]
mod source;

fn main() {
    source::note_lab();
    source::note_tracing();
}
