//! An empty program. A student kit's root package has no library, so without this target, plain `cargo check` and
//! `cargo build` would not compile the labs.

fn main() {}
