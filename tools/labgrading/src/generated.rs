//! Generates the `#[test]` functions of a package: one per test in the catalogue, in one file per stage.
//!
//! The entry `vote_table` of stage 2A becomes the test `stage_2a::vote_table`. It calls the function `vote_table` in
//! `raft_2a/main.rs` or, for a checkpoint, in its module `rules`. An entry without a function does not compile, and the
//! compiler warns about a function without an entry, because nothing uses it.

use std::path::Path;
use std::{env, fs};

use crate::kit_files::{CATALOG_FILE, kit_root, with_remedy};
use crate::{Catalog, Requirement, Stage};

/// Generates the `#[test]` functions of a package with graded tests; call it from the build script. A stage's file
/// includes them with `include!(concat!(env!("OUT_DIR"), "/raft_2a.rs"))`. If the catalogue lacks the stage, a file
/// marked `#![cfg(in_catalog = "raft_2a")]` compiles to nothing, without warnings.
///
/// # Panics
///
/// If called outside a build script.
pub fn write_tests() {
    let Some(catalog) = load_catalog() else { return };
    // A course may delete a stage from the catalogue and keep its files.
    for binary in test_binaries(Path::new("tests")) {
        write(&binary, "");
    }
    let package = variable("CARGO_PKG_NAME");
    for stage in catalog.stages.iter().filter(|stage| stage.package == package) {
        write_stage(stage, &module_of(&catalog, stage, Host::Program));
    }
}

/// Like [`write_tests`], for the library `harness-stages`. Generates plain functions, and `table.rs`, which lists them.
///
/// # Panics
///
/// If called outside a build script.
pub fn write_library() {
    let Some(catalog) = load_catalog() else { return };
    let is_enabled =
        |feature: &str| env::var_os(format!("CARGO_FEATURE_{}", feature.to_uppercase())).is_some();
    let mut table = String::new();
    for stage in catalog.stages.iter().filter(|stage| stage.library_feature().is_some_and(is_enabled)) {
        // Cargo records these files by their absolute paths, so a copy of the kit would watch only the original's.
        println!("cargo::rerun-if-changed=../../{}", stage.binary);
        write_stage(stage, &module_of(&catalog, stage, Host::Library));
        for test in catalog.tests_of(&stage.id) {
            let path = test.path();
            table += &format!("    ({path:?}, {}::{path}),\n", stage.binary);
        }
    }
    write("table", &format!("&[\n{table}]\n"));
}

/// Reads the catalogue, and tells Cargo what depends on it. `None` if the catalogue is invalid, which fails the build.
fn load_catalog() -> Option<Catalog> {
    let here = env::current_dir().expect("cargo runs a build script in its package's folder");
    let root = kit_root(&here).expect("the package is in a kit");
    // With an absolute path, a kit that is copied together with its `target` folder would watch the original's file.
    let up = "../".repeat(here.components().count() - root.components().count());
    println!("cargo::rerun-if-changed={up}{CATALOG_FILE}");
    let catalog = match Catalog::load() {
        Ok(catalog) => catalog,
        Err(mistake) => {
            for line in with_remedy(root, mistake).lines() {
                println!("cargo::error={line}");
            }
            return None;
        }
    };
    println!("cargo::rustc-check-cfg=cfg(in_catalog, values(any()))");
    // Parsing the catalogue takes longer than many tests do, so the harness gets the labs from this variable.
    let labs = serde_json::to_string(&catalog.labs).expect("labs consist of strings");
    println!("cargo::rustc-env=CATALOG_LABS={labs}");
    Some(catalog)
}

fn variable(name: &str) -> String {
    env::var(name).expect("cargo sets this variable for build scripts")
}

fn write(name: &str, source: &str) {
    fs::write(Path::new(&variable("OUT_DIR")).join(format!("{name}.rs")), source)
        .expect("cargo's folder can be written to");
}

fn write_stage(stage: &Stage, source: &str) {
    println!("cargo::rustc-cfg=in_catalog={:?}", stage.binary);
    write(&stage.binary, source);
}

/// The names of the test binaries that cargo finds in a folder.
fn test_binaries(folder: &Path) -> Vec<String> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let programs = paths
        .filter(|path| path.join("main.rs").is_file() || path.extension().is_some_and(|end| end == "rs"));
    programs.filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned())).collect()
}

/// Where a stage's tests are compiled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Host {
    /// In a test program of their own, which depends on the student's crates.
    Program,
    /// In `harness-stages`, which does not.
    Library,
}

impl Host {
    /// The expression for a constant of a lab's crate, such as `labraft::HAS_READ_INDEX`.
    fn constant(self, path: &str) -> String {
        match path.strip_prefix("lab").and_then(|rest| rest.split_once("::")) {
            Some((lab, name)) if self == Host::Library => {
                format!("harness_{lab}::code().{}", name.to_lowercase())
            }
            _ => path.into(),
        }
    }
}

/// The source of the module that contains a stage's tests.
fn module_of(catalog: &Catalog, stage: &Stage, host: Host) -> String {
    let labs = catalog.up_to_lab(stage.lab());
    let sources: Vec<String> =
        labs.iter().map(|lab| host.constant(&format!("{}::SOURCE_HASH", lab.package))).collect();
    let mut setup = format!(
        ".in_course(env!(\"CATALOG_LABS\")).built_from(&[{}]).in_scope(harness::Scope::{:?})",
        sources.join(", "),
        stage.scope
    );
    for Requirement { flag, file, todo } in &stage.requires {
        setup += &format!(".requiring({}, {file:?}, {todo:?})", host.constant(flag));
    }
    let (marker, link) = match host {
        Host::Program => ("#[test]", "harness::link(); "),
        Host::Library => ("pub(crate)", ""),
    };
    let mut source = format!(
        "// Generated by the build script from catalog.toml.
pub(crate) mod stage_{} {{
    #[allow(dead_code)]
    fn run_listed(line: &str, function: fn(harness::Graded)) {{
        {link}harness::Graded::new(line){setup}.pass_to(function);
    }}
",
        stage.id
    );
    for test in catalog.tests_of(&stage.id) {
        let name = test.function();
        let module = if test.is_checkpoint { "super::rules" } else { "super" };
        source += &format!(
            "\n    {marker} fn {name}() {{ run_listed({:?}, {module}::{name}); }}\n",
            test.to_line()
        );
    }
    source + "}\n"
}
