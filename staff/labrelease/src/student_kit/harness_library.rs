//! Moves the crate `harness` out of a student kit's root package, so that `cargo test` grades lab 2 even if lab 3 does
//! not compile.
//!
//! Every target of the root package depends on lab 3. Despite `test = false`, `cargo test 2a` builds a package's
//! library, and plain `cargo test` its examples, so the root package must have neither. It keeps its name, features and
//! dependencies, which `cargo test --test kv_3a` and students' own tests need. In the staff's kit, the library stays
//! in the package that other projects depend on.

use std::collections::BTreeMap;

use super::{lockfile, manifest};

/// The library's new package. The crate is still called `harness`.
const PACKAGE: &str = "harness-api";

/// The start of that package's manifest. Its features and dependencies are those of the root package.
const LIBRARY: &str = r#"# This library is separate from the root package, so that `cargo test` can grade lab 2 while lab 3 does not compile.
[package]
name = "harness-api"
description = "The crate `harness`, which the graded tests use"
version.workspace = true
edition.workspace = true
rust-version.workspace = true
license.workspace = true
publish.workspace = true

[lib]
name = "harness"
test = false
doctest = false
harness = false

"#;

/// Replaces the root package's `[lib]` table.
const PROGRAM: &str = r#"[[bin]]
name = "check"
path = "tests/harness/check.rs"
required-features = ["kv"]
test = false

"#;

/// The lines to insert into the root manifest, each with the line that it follows.
const INSERTED: [(&str, &str); 3] = [
    ("[dependencies]", r#"harness-api = { path = "tests/harness", default-features = false }"#),
    ("members = [", r#"    "tests/harness","#),
    ("[profile.dev.package]", "harness-api = { opt-level = 0, debug-assertions = false }"),
];

/// Gives the library its own package, and moves the examples to `tests/labtest`. The lock file must be pruned afterwards.
pub(super) fn split_off(files: &mut BTreeMap<String, Vec<u8>>) -> Result<(), String> {
    let text = |path: &str| String::from_utf8_lossy(&files[path]).replace("\r\n", "\n");
    let (root, lock) = (text("Cargo.toml"), text("Cargo.lock"));
    let is_shared =
        |table: &str| matches!(table, "[features]" | "[lints]") || table.starts_with("[dependencies");
    let library = format!("{LIBRARY}{}\n", manifest::tables(&root, is_shared).trim_end());
    let examples = manifest::tables(&root, |table| table == "[[example]]");
    let examples = format!("\n{}\n", examples.trim_end().replace("path = \"", "path = \"../../"));

    files.entry("tests/labtest/Cargo.toml".into()).or_default().extend(examples.bytes());
    files.insert("tests/harness/Cargo.toml".into(), library.into_bytes());
    files.insert("Cargo.toml".into(), without_library(&root)?.into_bytes());
    files.insert("Cargo.lock".into(), lockfile::split(&lock, "harness", PACKAGE).into_bytes());
    Ok(())
}

/// The root manifest, with a dependency on the library instead of the library itself.
fn without_library(root: &str) -> Result<String, String> {
    let mut text = String::new();
    for (table, line) in manifest::lines(root) {
        match (table, line.split_once(" = [")) {
            ("[lib]", _) if line.starts_with(table) => text.push_str(PROGRAM),
            ("[lib]" | "[[example]]", _) => {}
            ("[features]", Some((feature, rest))) if feature != "default" => {
                text.push_str(&format!("{feature} = [\"{PACKAGE}/{feature}\", {rest}"));
            }
            _ => text.push_str(line),
        }
    }
    for (line, next) in INSERTED {
        text = replace_line(&text, line, &format!("{line}\n{next}"))?;
    }
    let renamed = format!(r#"harness = {{ package = "{PACKAGE}", path = "tests/harness" }}"#);
    replace_line(&text, r#"harness = { path = "." }"#, &renamed)
}

fn replace_line(root: &str, old: &str, new: &str) -> Result<String, String> {
    let (before, after) =
        root.split_once(&format!("\n{old}\n")).ok_or(format!("Cargo.toml has no line `{old}`"))?;
    Ok(format!("{before}\n{new}\n{after}"))
}
