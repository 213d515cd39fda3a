//! Removes the files that only omitted code declares as modules, or includes.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::modules::{Reference, Source, submodule_folder};
use super::untracked::HiddenCode;
use super::{CATALOG, Files, Untracked};

/// Removes them from `files`, the student versions of `originals`, and lists them in `findings`.
pub(super) fn remove(
    root: &Path,
    files: &mut Files,
    originals: &Files,
    findings: &mut Untracked,
) -> Result<(), String> {
    let exists = |path: &str| {
        // On macOS, a path in the wrong case would open the file, but not match its name in the kit.
        let is_misspelled = || originals.keys().any(|name| name.eq_ignore_ascii_case(path));
        originals.contains_key(path) || (root.join(path).is_file() && !is_misspelled())
    };
    let sources = || files.iter().filter(|(path, _)| path.ends_with(".rs"));
    let mut pending: Vec<(String, Reference)> = Vec::new();
    for (path, released) in sources().filter(|(path, released)| originals[*path] != **released) {
        let [mut omitted, kept] =
            [&originals[path], released].map(|code| Source::module(path).references(code, &exists));
        omitted
            .retain(|one| !kept.iter().any(|other| (&other.text, &other.target) == (&one.text, &one.target)));
        pending.extend(omitted.into_iter().map(|reference| (path.clone(), reference)));
    }
    let mut used = BTreeSet::new();
    while let Some((path, Reference { line, text, target })) = pending.pop() {
        match target {
            // A course may have deleted the reference solution.
            None if text.contains("../staff/") => {}
            None => {
                findings.unresolved_code.push(HiddenCode { path, line, text });
            }
            Some(source) if used.insert(source.clone()) => {
                let code = match originals.get(&source.path) {
                    Some(code) => code.clone(),
                    None => fs::read(root.join(&source.path))
                        .map_err(|error| format!("cannot read {}: {error}", source.path))?,
                };
                let references = source.references(&code, &exists);
                pending.extend(references.into_iter().map(|reference| (source.path.clone(), reference)));
            }
            Some(_) => {}
        }
    }
    let mut hidden = BTreeSet::from_iter(used.into_iter().map(|source| source.path));
    hidden.retain(|path| files.contains_key(path) && !is_read_otherwise(path, files));
    // Released code may share a file with hidden code. Parsing is slow, so most of it is ruled out by a text search.
    let may_share = |code: &[u8]| hidden.iter().any(|path| mentions(code, submodule_folder(path)));
    let released = sources().filter(|(path, code)| !hidden.contains(*path) && may_share(code));
    let mut released = Vec::from_iter(released.map(|(path, _)| Source::module(path)));
    while let Some(source) = released.pop() {
        let targets = source.references(&files[&source.path], &exists).into_iter().filter_map(|it| it.target);
        released.extend(targets.filter(|target| hidden.remove(&target.path)));
    }
    files.retain(|path, _| !hidden.contains(path));
    findings.hidden = Vec::from_iter(hidden);
    Ok(())
}

/// True if `text` contains `name`, other than as a part of a longer name. On macOS and Windows, the case may differ.
fn has_name(text: &str, name: &str) -> bool {
    let text = text.to_lowercase();
    let continues = |letter: char| letter.is_alphanumeric() || "_-".contains(letter);
    text.match_indices(&name.to_lowercase()).any(|(at, found)| {
        !text[..at].ends_with(continues) && !text[at + found.len()..].starts_with(continues)
    })
}

/// True for a file that Cargo, the tools or the book need, whichever code includes it.
fn is_read_otherwise(path: &str, files: &Files) -> bool {
    let is_in_book = |path: &str| path.starts_with("handouts/");
    let mut pages = files.iter().filter(|(page, _)| is_in_book(page) && page.ends_with(".md"));
    let name = path.rsplit('/').next().unwrap_or(path);
    [CATALOG, "handouts/hints.toml"].contains(&path)
        || is_read_by_cargo(path, files)
        || (is_in_book(path) && pages.any(|(_, text)| has_name(&String::from_utf8_lossy(text), name)))
}

/// True for a package's manifest, its README, or one of its crate roots.
fn is_read_by_cargo(path: &str, files: &Files) -> bool {
    let packages = files.iter().filter_map(|(manifest, text)| {
        Some((path.strip_prefix(manifest.strip_suffix("Cargo.toml")?)?, text))
    });
    let Some((relative, manifest)) = packages.min_by_key(|(relative, _)| relative.len()) else {
        return false;
    };
    match relative.split('/').collect::<Vec<_>>()[..] {
        ["Cargo.toml" | "Cargo.lock" | "README.md" | "build.rs"] | ["src", "lib.rs" | "main.rs"] => true,
        ["tests" | "examples" | "benches", _, "main.rs"] | ["src", "bin", _, "main.rs"] => true,
        ["tests" | "examples" | "benches", file] | ["src", "bin", file] => file.ends_with(".rs"),
        _ => String::from_utf8_lossy(manifest).split(['"', '\'']).any(|text| text == relative),
    }
}

/// True if `text` contains the last component of `path`.
fn mentions(text: &[u8], path: &str) -> bool {
    String::from_utf8_lossy(text).contains(path.rsplit('/').next().unwrap_or(path))
}

#[cfg(test)]
mod tests {
    use super::super::convert;
    use super::*;

    /// What is found if `tests/a/main.rs` hides this code.
    fn hiding(code: &str) -> Untracked {
        let main = format!("mod rules;\n// release: omit begin\n{code}\n// release: omit end\n");
        let originals = [
            ("handouts/src/SUMMARY.md", "[Threads](threads.md)"),
            ("handouts/src/threads.md", ""),
            ("handouts/reads.md", ""),
            ("tests/Cargo.toml", r#"test = [{ path = "b.rs" }]"#),
            ("tests/src/lib.rs", ""),
            ("tests/a/exam/README.md", ""),
            ("tests/a/main.rs", &main),
            ("tests/a/rules.rs", "// mod exam;"),
            ("tests/a/exam.rs", "mod part;"),
            ("tests/a/exam/part.rs", ""),
            ("tests/a/inline/part.rs", ""),
            ("tests/b.rs", "mod shared;"),
            ("tests/exam.txt", "mod b;"),
            ("tests/hidden/exam.rs", "mod part;"),
            ("tests/hidden/part.rs", ""),
            ("tests/shared.rs", ""),
        ];
        let originals = Files::from(originals.map(|(path, code)| (path.into(), code.into())));
        let (mut files, mut findings) = (convert(&originals).unwrap(), Untracked::default());
        remove(tempfile::tempdir().unwrap().path(), &mut files, &originals, &mut findings).unwrap();
        assert_eq!(files.len() + findings.hidden.len(), originals.len());
        findings
    }

    #[test]
    fn a_file_is_hidden_unless_something_else_uses_it() {
        for (code, expected) in [
            ("pub mod\nexam; // Secret.", "a/exam.rs a/exam/part.rs"),
            ("cfg_if! { if #[cfg(unix)] { mod exam; } }", "a/exam.rs a/exam/part.rs"),
            ("mod inline { mod part; }", "a/inline/part.rs"),
            (r#"#[path = "../hidden/exam.rs"] mod exam;"#, "hidden/exam.rs hidden/part.rs"),
            (r#"include!(r"..\hidden\exam.rs");"#, "hidden/exam.rs hidden/part.rs"),
            (r#"fn f() { assert_eq!(include_str!("../exam.txt",), ""); }"#, "exam.txt"),
            (
                r#"const A: &str = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/exam.txt"));"#,
                "exam.txt",
            ),
            (r#"#[path = "../shared.rs"] mod shared;"#, ""),
            (r#"#[doc = include_str!("../../handouts/src/threads.md")] struct A;"#, ""),
            (r#"#[doc = include_str!("exam/README.md")] struct A;"#, "a/exam/README.md"),
            (r#"#[doc = include_str!("../../handouts/reads.md")] struct A;"#, "handouts/reads.md"),
            (r#"const A: [&str; 2] = [include_str!("../src/lib.rs"), include_str!("../Cargo.toml")];"#, ""),
            (r#"const A: &str = include_str!("../b.rs");"#, ""),
            (r#"include!(concat!(env!("OUT_DIR"), "/a.rs"));"#, ""),
        ] {
            let found = hiding(code);
            assert_eq!(found.hidden.join(" ").replace("tests/", ""), expected, "{code}");
            assert!(found.unresolved_code.is_empty(), "{code}");
        }
    }

    #[test]
    fn a_reference_that_cannot_be_resolved_is_named_with_its_line() {
        for code in [
            "mod missing;",
            "mod Exam;",
            r#"const A: &str = include_str!(env!("EXAM"));"#,
            "macro_rules! load { ($name:ident) => { mod $name; } }",
            "mod exam; fn f() {)",
        ] {
            let locate = |code: &HiddenCode| format!("{}:{}: {}", code.path, code.line, code.text);
            let found: Vec<String> = hiding(code).unresolved_code.iter().map(locate).collect();
            assert!(
                matches!(&found[..], [one] if one.starts_with("tests/a/main.rs:3: ")),
                "{code}: {found:?}"
            );
        }
    }
}
