//! Does nothing. The manifest explains why this package has a build dependency.

// Without this, cargo would warn that the dependency is unused.
use syn as _;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
