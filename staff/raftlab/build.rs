//! Embeds the student kit in the program. This works because cargo checks out the whole repository to build it.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

// The library has functions that this script does not need.
#[allow(dead_code, unreachable_pub, unused_imports)]
#[path = "../labrelease/src/student_kit/mod.rs"]
mod student_kit;

/// Only the messages of `cargo lab release` need line numbers.
fn line_of(_: proc_macro2::Span) -> usize {
    0
}

fn main() {
    let folder = |name: &str| PathBuf::from(env::var_os(name).expect("cargo sets this variable"));
    let package = folder("CARGO_MANIFEST_DIR");
    let root = package.ancestors().nth(2).expect("the package is in the kit");
    if let Err(why) = write(root, &folder("OUT_DIR")) {
        println!("cargo::error={}", why.replace('\n', " "));
    }
}

/// Writes out the kit's files, the example and the model solution.
fn write(root: &Path, out: &Path) -> Result<(), String> {
    for part in student_kit::parts(root)?.iter().map(String::as_str).chain([
        "staff/labrelease",
        student_kit::ANSWERS,
        student_kit::EXAMPLE,
    ]) {
        println!("cargo::rerun-if-changed={}", root.join(part).display());
    }
    if let Some(reflog) = student_kit::version::reflog(root) {
        println!("cargo::rerun-if-changed={}", reflog.display());
    }
    println!("cargo::rustc-env=KIT_VERSION={}", student_kit::version::version(root).unwrap_or_default());
    embed(student_kit::files(root)?, out, "kit")?;
    embed(student_kit::example(root)?, out, "example")?;
    embed(student_kit::model_solution(root)?, out, "answers")
}

/// Writes out `files`, along with the table `NAME.rs` for the program to include.
fn embed(files: student_kit::Files, out: &Path, name: &str) -> Result<(), String> {
    let io_error = |error| format!("cannot write the kit into {}: {error}", out.display());
    let mut table = String::from("&[\n");
    for (number, (path, content)) in files.into_iter().enumerate() {
        let file = out.join(format!("{name}-{number}"));
        fs::write(&file, content).map_err(io_error)?;
        writeln!(table, "    ({path:?}, include_bytes!({file:?})),")
            .expect("writing to a String cannot fail");
    }
    fs::write(out.join(format!("{name}.rs")), table + "]\n").map_err(io_error)
}
