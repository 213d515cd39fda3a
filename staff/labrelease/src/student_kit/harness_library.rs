//! Moves the crate `harness` out of a student kit's root package, so that `cargo test` grades lab 2 even if lab 3 does
//! not compile.
//!
//! Every target of the root package depends on lab 3. Despite `test = false`, `cargo test 2a` builds a package's
//! library, and plain `cargo test` its examples, so the root package must have neither. It keeps its name, features and
//! dependencies, which `cargo test --test kv_3a` and students' own tests need. In the staff's kit, the library stays
//! in the package that other projects depend on.

use toml_edit::{DocumentMut, InlineTable, Item, Value, value};

use super::Files;
use super::lockfile;
use super::manifest::{self, ROOT};

/// The library's new package. The crate is still called `harness`.
const PACKAGE: &str = "harness-api";

/// That package's folder.
const FOLDER: &str = "tests/harness";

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
const PROGRAM: &str = r#"
[[bin]]
name = "check"
path = "tests/harness/check.rs"
required-features = ["kv"]
test = false
"#;

/// Gives the library its own package, and moves the examples to `tests/labtest`. The lock file must be pruned afterwards.
pub(super) fn split_off(files: &mut Files) -> Result<(), String> {
    let mut root = manifest::parse(ROOT, &files[ROOT])?;
    let mut shared = root.clone();
    shared.retain(|key, _| matches!(key, "features" | "dependencies" | "lints"));
    let examples = take_examples(&mut root);
    depend_on_library(&mut root)?;
    let lock = String::from_utf8_lossy(&files["Cargo.lock"]).replace("\r\n", "\n");

    files.entry("tests/labtest/Cargo.toml".into()).or_default().extend(examples.to_string().bytes());
    files.insert(format!("{FOLDER}/Cargo.toml"), format!("{LIBRARY}{shared}").into_bytes());
    files.insert(ROOT.into(), format!("{root}{PROGRAM}").into_bytes());
    files.insert("Cargo.lock".into(), lockfile::split(&lock, "harness", PACKAGE).into_bytes());
    Ok(())
}

/// Removes the root package's examples, and returns them with paths relative to `tests/labtest`.
fn take_examples(root: &mut DocumentMut) -> DocumentMut {
    let mut moved = DocumentMut::new();
    if let Some(Ok(mut examples)) = root.remove("example").map(Item::into_array_of_tables) {
        for path in examples.iter_mut().filter_map(|example| example.get_mut("path")) {
            *path = value(format!("../../{}", path.as_str().unwrap_or_default()));
        }
        moved.insert("example", Item::ArrayOfTables(examples));
    }
    moved
}

/// Replaces the root package's library with a dependency on it.
fn depend_on_library(root: &mut DocumentMut) -> Result<(), String> {
    root.remove("lib");
    for (feature, enabled) in manifest::table(root, "features")?.iter_mut() {
        if let Some(enabled) = enabled.as_array_mut().filter(|_| feature.get() != "default") {
            enabled.push(format!("{PACKAGE}/{}", feature.get()));
        }
    }
    manifest::members(root)?.insert_formatted(0, manifest::line(FOLDER));
    for (table, key, fields) in [
        ("dependencies", PACKAGE, [("path", Value::from(FOLDER)), ("default-features", false.into())]),
        ("workspace.dependencies", "harness", [("package", PACKAGE.into()), ("path", FOLDER.into())]),
        ("profile.dev.package", PACKAGE, [("opt-level", 0.into()), ("debug-assertions", false.into())]),
    ] {
        let table = manifest::table(root, table)?;
        table.insert(key, value(InlineTable::from_iter(fields)));
        // A blank line separates a new entry from the comment on the previous ones.
        if let Some(mut added) = table.key_mut(PACKAGE) {
            added.leaf_decor_mut().set_prefix("\n");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_spacing_in_the_manifest_make_no_difference() {
        let split = |root: &str| {
            let mut files = [(ROOT.into(), root.into()), ("Cargo.lock".into(), Vec::new())].into();
            split_off(&mut files).unwrap();
            let text = String::from_utf8(files.into_values().flatten().collect()).unwrap();
            text.replace("# course", "").replace([' ', '\r'], "")
        };
        let root = include_str!("../../../../Cargo.toml");
        assert!(split(root).contains("\"harness-api/kv\""));
        for (old, new) in [("]\n", "] # course\n"), (" = ", "="), ("\n[", "\n  ["), ("\n", "\r\n")] {
            assert_eq!(split(&root.replace(old, new)), split(root), "{new:?}");
        }
    }
}
