//! Copies the test catalogue and the hints into `OUT_DIR` for the crate to include.
//!
//! The two files are outside the package. If the source included them directly, the compiler would record their
//! absolute paths. A kit that was copied together with its `target` folder would then keep watching the original
//! kit's files. Cargo resolves the paths below relative to the package, wherever it is located.

use std::path::Path;
use std::{env, fs};

// Without this, cargo would warn that the dependency is unused. The manifest explains it.
use syn as _;

#[allow(dead_code, unreachable_pub)]
#[path = "src/text.rs"]
mod text;

/// The files' paths, relative to the package.
const FILES: [&str; 2] = ["../../tests/catalog.toml", "../../handouts/hints.toml"];

fn main() {
    let folder = |name| env::var_os(name).expect("cargo sets this variable for build scripts");
    for file in FILES {
        println!("cargo::rerun-if-changed={file}");
        let from = Path::new(&folder("CARGO_MANIFEST_DIR")).join(file);
        let to = Path::new(&folder("OUT_DIR")).join(from.file_name().expect("it is a file"));
        let bytes = fs::read(&from).unwrap_or_else(|error| panic!("{}: {error}", from.display()));
        let name = file.trim_start_matches("../");
        let text = match text::decode(&bytes) {
            Ok(text) => text,
            Err(why) => return println!("cargo::error={name}: {why}; save the file as UTF-8"),
        };
        fs::write(&to, text).unwrap_or_else(|error| panic!("{}: {error}", to.display()));
    }
}
