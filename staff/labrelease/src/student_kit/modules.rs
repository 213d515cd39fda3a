//! Resolves the module declarations and includes of a Rust file.

use std::collections::BTreeSet;

use super::Files;

/// The files that the code of the file at `path` declares or includes.
pub(super) fn used_by<'a>(path: &str, code: &[u8], files: &'a Files) -> BTreeSet<&'a String> {
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    // A file in `tests` is the root of a crate.
    let modules = if folder.rsplit('/').next() == Some("tests") { folder } else { submodule_folder(path) };
    let file = |path: String| files.get_key_value(&path).map(|(path, _)| path);
    let (mut used, mut has_path) = (BTreeSet::new(), false);
    let code = String::from_utf8_lossy(code);
    let lines = code.lines().filter_map(|line| line.split("//").next());
    for line in lines.flat_map(|line| line.split_inclusive(';')) {
        for start in ["#[path", ", path =", "include!(", "include_str!(", "include_bytes!("] {
            let relative = line.split_once(start).and_then(|(_, rest)| rest.split('"').nth(1));
            // Data elsewhere, such as a chapter, has other uses.
            let own = relative.filter(|relative| relative.ends_with(".rs") || !relative.starts_with(".."));
            used.extend(own.and_then(|relative| file(joined(folder, relative))));
        }
        has_path |= line.contains("#[path");
        let Some(name) = line.split_whitespace().skip_while(|word| *word != "mod").nth(1) else { continue };
        let module = format!("{modules}/{}", name.trim_start_matches("r#").trim_end_matches([';', '{']));
        if line.contains('{') {
            let folder = format!("{module}/");
            used.extend(files.keys().filter(|path| path.starts_with(&folder)));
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

/// The folder in which Rust looks for the modules that `file` declares.
pub(super) fn submodule_folder(file: &str) -> &str {
    ["/mod.rs", "/lib.rs", "/main.rs", ".rs"].iter().find_map(|end| file.strip_suffix(end)).unwrap_or(file)
}
