//! Removes the files that only omitted code declares as modules, or includes.

use std::collections::{BTreeMap, BTreeSet};

use super::own_tests::{is_in_module, submodule_folder};

/// File contents, keyed by path.
type Sources = BTreeMap<String, Vec<u8>>;

/// Removes them from the student versions in `files`, and returns their paths. `original` reads the staff's version.
pub(super) fn remove(files: &mut Sources, original: impl Fn(&str) -> Vec<u8>) -> Vec<String> {
    let sources = || files.iter().filter(|(path, _)| path.ends_with(".rs"));
    let mut pending = Vec::new();
    for (path, released) in sources() {
        let whole = original(path);
        if whole != *released {
            pending.extend(&used_by(path, &whole, files) - &used_by(path, released, files));
        }
    }
    let mut hidden = BTreeSet::new();
    while let Some(path) = pending.pop() {
        if hidden.insert(path) {
            pending.extend(used_by(path, &files[path], files));
        }
    }
    // Released code may share a module with hidden code.
    pending.extend(sources().map(|(path, _)| path).filter(|path| !hidden.contains(path)));
    while let Some(path) = pending.pop().filter(|_| !hidden.is_empty()) {
        pending.extend(used_by(path, &files[path], files).into_iter().filter(|used| hidden.remove(used)));
    }
    let hidden = Vec::from_iter(hidden.into_iter().cloned());
    files.retain(|path, _| !hidden.contains(path));
    hidden
}

/// The files that the code of the file at `path` declares or includes.
fn used_by<'a>(path: &str, code: &[u8], files: &'a Sources) -> BTreeSet<&'a String> {
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    // A file in `tests` is the root of a crate.
    let modules = if folder.rsplit('/').next() == Some("tests") { folder } else { submodule_folder(path) };
    let file = |path: String| files.get_key_value(&path).map(|(path, _)| path);
    let (mut used, mut has_path) = (BTreeSet::new(), false);
    for line in String::from_utf8_lossy(code).lines().filter_map(|line| line.split("//").next()) {
        for start in ["#[path", "include!(", "include_str!(", "include_bytes!("] {
            let relative = line.split_once(start).and_then(|(_, rest)| rest.split('"').nth(1));
            // Data elsewhere, such as a chapter, has other uses.
            let own = relative.filter(|relative| relative.ends_with(".rs") || !relative.starts_with(".."));
            used.extend(own.and_then(|relative| file(joined(folder, relative))));
        }
        has_path |= line.contains("#[path");
        let Some(name) = line.split_whitespace().skip_while(|word| *word != "mod").nth(1) else { continue };
        let module = format!("{modules}/{}", name.trim_start_matches("r#").trim_end_matches([';', '{']));
        if line.contains('{') {
            used.extend(files.keys().filter(|path| is_in_module(path, &module)));
        } else if !has_path {
            used.extend([".rs", "/mod.rs"].into_iter().filter_map(|end| file(format!("{module}{end}"))));
        }
        has_path = false;
    }
    used
}

fn joined(folder: &str, relative: &str) -> String {
    let mut parts = Vec::new();
    for part in folder.split('/').chain(relative.split('/')) {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop(),
            name => parts.push(name),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::super::for_students;
    use super::*;

    #[test]
    fn a_module_is_hidden_unless_released_code_uses_it() {
        let main = "mod rules;\n// release: omit begin\npub mod exam; // Secret.\n\
                    #[path = \"../shared.rs\"]\nmod shared;\n// release: omit end\n";
        let originals = [
            ("tests/a/main.rs", main),
            ("tests/a/rules.rs", "// mod exam;"),
            ("tests/a/exam.rs", "mod part;\nconst RUN: &str = include_str!(\"exam.scenario\");"),
            ("tests/a/exam.scenario", ""),
            ("tests/a/exam/part.rs", ""),
            ("tests/b.rs", "mod shared;"),
            ("tests/shared.rs", ""),
        ];
        let originals = Sources::from(originals.map(|(path, code)| (path.into(), code.into())));
        let mut files =
            originals.iter().map(|(path, code)| (path.clone(), for_students(code).unwrap())).collect();
        let hidden = remove(&mut files, |path| originals[path].clone());
        assert_eq!(hidden, ["tests/a/exam.rs", "tests/a/exam.scenario", "tests/a/exam/part.rs"]);
        assert_eq!(files.len(), 4);
    }
}
