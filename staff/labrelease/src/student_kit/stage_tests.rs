//! Excludes the stages' own test programs from plain `cargo test` in a student kit.
//!
//! There, `tests/labtest` runs the stages that the catalogue requires. If cargo ran them too, it would ignore the
//! catalogue and stop at the first failure. `cargo test --test raft_2a` still runs the program that it names.

use super::Files;

/// Appends a `[[test]]` table with `test = false` to the root manifest for each test program in `tests`.
pub(super) fn exclude(files: &mut Files) {
    let names = files.keys().filter_map(|path| program_at(path));
    let mut tables = String::new();
    for name in names {
        tables += &format!("\n[[test]]\nname = \"{name}\"\ntest = false\n");
        // Without its feature, the program would have no tests, and would pass.
        if name.starts_with("shard_") {
            tables += "required-features = [\"shard\"]\n";
        }
    }
    let comment = "\n# Plain `cargo test` grades these through `tests/labtest`. `cargo test --test raft_2a` runs one directly.";
    files.entry("Cargo.toml".into()).or_default().extend(format!("{comment}{tables}").bytes());
}

/// The name of the test program whose main file is at `path`, by cargo's rules for discovering them.
fn program_at(path: &str) -> Option<&str> {
    let file = path.strip_prefix("tests/")?;
    file.strip_suffix("/main.rs").or_else(|| file.strip_suffix(".rs")).filter(|name| !name.contains('/'))
}
