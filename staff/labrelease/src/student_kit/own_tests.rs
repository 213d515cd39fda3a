//! Removes the kit's own tests, fixtures and benchmarks from a student kit. They are found by cargo's conventions.

use super::modules::submodule_folder;
use super::{Files, manifest, test_items};

/// Removes the tests of the package in the folder `package`, except for graded tests and those in students' files.
pub(super) fn remove(files: &mut Files, package: &str, catalog: &str) -> Result<(), String> {
    let source = format!("{package}/src/");
    // A package without sources, such as `labtest`, exists to test the students' code.
    if !files.keys().any(|path| path.starts_with(&source)) {
        return Ok(());
    }
    let mut removed = Vec::new();
    for (path, content) in files.iter_mut() {
        if path.starts_with(&source) && path.ends_with(".rs") && !is_students(path, catalog) {
            let (text, modules) = test_items::remove(&String::from_utf8_lossy(content));
            removed.extend(modules.iter().map(|name| format!("{}/{name}", submodule_folder(path))));
            *content = text.into_bytes();
        }
    }
    // The catalogue names the labs, and any other package that has graded tests.
    if !names(catalog, package) {
        removed.extend(["tests", "benches"].map(|folder| format!("{package}/{folder}")));
        removed.extend(examples_that_need_tests(files, package));
        let path = format!("{package}/Cargo.toml");
        if let Some(content) = files.get_mut(&path) {
            *content = manifest::without_tests(&path, content)?;
        }
    }
    files.retain(|path, _| !removed.iter().any(|module| is_in_module(path, module)));
    Ok(())
}

/// True if `value` is one of the catalogue's strings.
fn names(catalog: &str, value: &str) -> bool {
    ['"', '\''].iter().any(|quote| catalog.contains(&format!("{quote}{value}{quote}")))
}

/// True if the catalogue lists this file, or the file that has grown into one of its folders.
fn is_students(path: &str, catalog: &str) -> bool {
    path.match_indices(['/', '.']).any(|(end, _)| names(catalog, &format!("{}.rs", &path[..end])))
}

/// True for `module.rs`, and for everything in the folder `module`.
fn is_in_module(path: &str, module: &str) -> bool {
    path.strip_prefix(module).is_some_and(|rest| rest == ".rs" || rest.starts_with('/'))
}

/// The examples that include a file from the package's `tests`, without their extension.
fn examples_that_need_tests(files: &Files, package: &str) -> Vec<String> {
    let folder = format!("{package}/examples/");
    let examples = files.iter().filter(|(path, _)| path.starts_with(&folder));
    examples
        .filter(|(_, content)| String::from_utf8_lossy(content).contains("\"../tests/"))
        .map(|(path, _)| path.trim_end_matches(".rs").to_owned())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_graded_tests_and_those_in_students_files_remain() {
        let declares = "#[cfg(test)]\nmod checks;\n";
        let kept = [
            ("grader/tests/grade.rs", ""),
            ("labx/src/lib.rs", declares),
            ("labx/src/x/checks.rs", ""),
            ("labx/src/x/mod.rs", declares),
            ("labx/tests/x_9a.rs", ""),
            ("tool/examples/usage.rs", ""),
            ("tool/src/a.rs", declares),
            ("tool/src/a/checksum.rs", ""),
        ];
        let removed = [
            ("labx/src/checks.rs", ""),
            ("tool/benches/speed.rs", ""),
            ("tool/examples/scale.rs", "#[path = \"../tests/data.rs\"]"),
            ("tool/src/a/checks/more.rs", ""),
            ("tool/tests/data.rs", ""),
        ];
        let mut files = kept.iter().chain(&removed).map(|&(path, text)| (path.into(), text.into())).collect();
        for package in ["grader", "labx", "tool"] {
            remove(&mut files, package, "crate = \"labx\"\nfiles = [\"labx/src/x.rs\"]").unwrap();
        }
        assert_eq!(Vec::from_iter(files.keys()), kept.map(|(path, _)| path));
    }
}
