//! Removes the files that only omitted code declares as modules, or includes.

use std::collections::BTreeSet;

use super::Files;
use super::modules::used_by;

/// Removes them from `files`, the student versions of `originals`, and returns their paths.
pub(super) fn remove(files: &mut Files, originals: &Files) -> Vec<String> {
    let sources = || files.iter().filter(|(path, _)| path.ends_with(".rs"));
    let mut pending = Vec::new();
    for (path, released) in sources() {
        let whole = &originals[path];
        if whole != released {
            pending.extend(&used_by(path, whole, files) - &used_by(path, released, files));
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

#[cfg(test)]
mod tests {
    use super::super::convert;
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
        let originals = Files::from(originals.map(|(path, code)| (path.into(), code.into())));
        let mut files = convert(&originals).unwrap();
        let hidden = remove(&mut files, &originals);
        assert_eq!(hidden, ["tests/a/exam.rs", "tests/a/exam.scenario", "tests/a/exam/part.rs"]);
        assert_eq!(files.len(), 4);
    }
}
