//! Generates the `#[test]` functions of a package: one per test in the catalogue, in one file per stage.
//!
//! The entry `vote_table` of stage 2A becomes the test `stage_2a::vote_table`. It calls the function `vote_table` in
//! `raft_2a/main.rs` or, for a checkpoint, in its module `rules`. An entry without a function does not compile, and the
//! compiler warns about a function without an entry, because nothing uses it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{env, fs};

use crate::catalog::{FullCatalog, TEXT};
use crate::source::scan;
use crate::{Catalog, Precautions, Requirement, Stage};

/// Generates the `#[test]` functions of a package with graded tests; call it from the build script. A stage's file
/// includes them with `include!(concat!(env!("OUT_DIR"), "/raft_2a.rs"))`. If the catalogue lacks the stage, a file
/// marked `#![cfg(in_catalog = "raft_2a")]` compiles to nothing, without warnings.
///
/// The generated file also installs the allocator that enforces the memory limit, unless the stage declares a global
/// allocator itself.
///
/// # Panics
///
/// If called outside a build script.
pub fn write_tests() {
    let FullCatalog { catalog, precautions, .. } = match FullCatalog::read(TEXT) {
        Ok(full) => full,
        Err(mistake) => {
            println!("cargo::error={mistake}");
            return;
        }
    };
    let variable = |name| env::var(name).expect("cargo sets this variable for build scripts");
    let (package, folder) = (variable("CARGO_PKG_NAME"), variable("OUT_DIR"));
    let write = |binary: &str, source: &str| {
        fs::write(Path::new(&folder).join(format!("{binary}.rs")), source)
            .expect("cargo's folder can be written to");
    };
    // The path is relative to the package, so that a copy of the kit watches its own files.
    let tests = Path::new("tests");
    // A course may delete a stage from the catalogue and keep its files.
    for binary in test_binaries(tests) {
        write(&binary, "");
    }
    println!("cargo::rustc-check-cfg=cfg(in_catalog, values(any()))");
    // Parsing the catalogue takes longer than many tests do, so the harness gets the labs from this variable.
    let labs = serde_json::to_string(&catalog.labs).expect("labs consist of strings");
    println!("cargo::rustc-env=CATALOG_LABS={labs}");
    for stage in catalog.stages.iter().filter(|stage| stage.package == package) {
        println!("cargo::rustc-cfg=in_catalog={:?}", stage.binary);
        let sources = sources_of(tests, &stage.binary);
        sources.keys().for_each(|path| println!("cargo::rerun-if-changed={}", path.display()));
        if sources.is_empty() && tests.is_dir() {
            // The stage's file may be written after its entry in the catalogue.
            println!("cargo::rerun-if-changed={}", tests.display());
        }
        let allocator = if needs_allocator(&sources) { "harness::use_caching_allocator!();\n" } else { "" };
        write(&stage.binary, &(tests_of(&catalog, stage, &precautions) + allocator));
    }
}

/// True if a program is known to lack a global allocator. A second one would not compile.
fn needs_allocator(sources: &BTreeMap<PathBuf, String>) -> bool {
    !sources.is_empty() && !sources.values().any(|code| scan::declares_allocator(code))
}

/// Reads the source files of a test binary in the folder `tests`.
fn sources_of(tests: &Path, binary: &str) -> BTreeMap<PathBuf, String> {
    let mut pending = vec![tests.join(format!("{binary}.rs")), tests.join(binary).join("main.rs")];
    let (mut sources, mut visited) = (BTreeMap::new(), BTreeSet::new());
    while let Some(path) = pending.pop() {
        let is_new = path.canonicalize().is_ok_and(|canonical| visited.insert(canonical));
        let Some(code) = is_new.then(|| fs::read_to_string(&path).ok()).flatten() else { continue };
        for file in scan::included_files(&code) {
            // The modules of `a.rs` are beside it if it is a crate root or a `mod.rs`, and otherwise in `a/`.
            pending.extend([path.with_file_name("").join(&file), path.with_extension("").join(&file)]);
        }
        sources.insert(path, code);
    }
    sources
}

/// The names of the test binaries that cargo finds in a folder.
fn test_binaries(folder: &Path) -> Vec<String> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let programs = paths
        .filter(|path| path.join("main.rs").is_file() || path.extension().is_some_and(|end| end == "rs"));
    programs.filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned())).collect()
}

/// The source of the module that contains a stage's tests.
fn tests_of(catalog: &Catalog, stage: &Stage, precautions: &BTreeMap<String, Precautions>) -> String {
    let labs = catalog.up_to_lab(stage.lab());
    let sources: Vec<String> = labs.iter().map(|lab| format!("{}::SOURCE_HASH", lab.package)).collect();
    let mut setup =
        format!(".built_from(&[{}]).in_scope(harness::Scope::{:?})", sources.join(", "), stage.scope);
    for Requirement { flag, file, todo } in &stage.requires {
        setup += &format!(".requiring({flag}, {file:?}, {todo:?})");
    }
    let mut source =
        format!("// Generated by the build script from catalog.toml.\nmod stage_{} {{", stage.id);
    for test in catalog.tests_of(&stage.id) {
        let (name, line) = (test.function(), test.to_line());
        let setup = format!("{setup}.with_precautions(harness::Precautions::{:?})", precautions[&test.id]);
        let module = if test.is_checkpoint { "super::rules" } else { "super" };
        source += &format!(
            "
    #[test]
    fn {name}() {{
        {module}::{name}(harness::Graded::new({line:?}){setup});
    }}
"
        );
    }
    source + "}\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gets_allocator(files: &[(&str, &str)]) -> bool {
        let folder = tempfile::tempdir().unwrap();
        for (path, code) in files {
            let path = folder.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, code).unwrap();
        }
        needs_allocator(&sources_of(folder.path(), "x"))
    }

    #[test]
    fn a_stage_gets_an_allocator_unless_one_of_its_files_declares_one() {
        for declaration in
            ["harness::use_caching_allocator!();", "#[global_allocator] static A: System = System;"]
        {
            let comment = format!("// {declaration}");
            assert!(gets_allocator(&[("x.rs", &comment), ("other.rs", declaration)]));
            for files in [
                &[("x.rs", declaration)][..],
                &[("x/main.rs", declaration)],
                &[("x.rs", "mod common;"), ("common/mod.rs", declaration)],
                &[("x/main.rs", "mod a;"), ("x/a.rs", "mod b;"), ("x/a/b.rs", declaration)],
                &[("x/main.rs", "#[path = \"../shared.rs\"] mod a;"), ("shared.rs", declaration)],
                &[("x.rs", "include!(\"setup.in\");"), ("setup.in", declaration)],
            ] {
                assert!(!gets_allocator(files), "{files:?}");
            }
        }
    }

    #[test]
    fn missing_and_circular_files_are_tolerated() {
        assert!(!gets_allocator(&[]), "a program that the manifest places elsewhere may have an allocator");
        assert!(gets_allocator(&[("x/main.rs", "mod missing; #[path = \"../x/main.rs\"] mod a; mod")]));
    }
}
