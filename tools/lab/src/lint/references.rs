//! Finds the other files that a source file brings into the build.

use std::path::Path;

use super::tokens::tokens_of;
use crate::students::SourceFile;

/// The paths, relative to the kit, that a file's `mod` declarations, `#[path]` attributes and `include` macros may
/// refer to. They need not exist. Macros are not expanded, and `cfg` is not evaluated.
pub(crate) fn references(file: &SourceFile) -> Vec<String> {
    let (folder, _) = file.path.rsplit_once('/').unwrap_or_default();
    let children = submodule_folder(&file.path);
    let tokens = tokens_of(&file.text).unwrap_or_default();
    let texts: Vec<&str> = tokens.iter().map(|token| token.text.as_str()).collect();
    let mut paths = Vec::new();
    for at in 0..texts.len() {
        match texts[at..] {
            ["mod", name, ";", ..] => paths.extend(module_files(&format!("{children}/{name}"))),
            ["[", "path", "=", literal, ..]
            | ["include" | "include_str" | "include_bytes", "!", _, literal, ..] => {
                paths.extend(literal.split('"').nth(1).map(|path| resolve(folder, path)));
            }
            _ => {}
        }
    }
    paths
}

/// The folder in which the compiler looks for the modules that the file at `path` declares.
pub(super) fn submodule_folder(path: &str) -> &str {
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    let is_root = ["lib.rs", "main.rs", "mod.rs", "build.rs"].contains(&name);
    if is_root { folder } else { path.trim_end_matches(".rs") }
}

/// The two paths that a module's file can have.
pub(super) fn module_files(module: &str) -> [String; 2] {
    [format!("{module}.rs"), format!("{module}/mod.rs")]
}

/// Joins `path` to `folder`, and removes the components `.` and `..` where possible.
fn resolve(folder: &str, path: &str) -> String {
    if Path::new(path).is_absolute() {
        return path.into();
    }
    let mut parts = Vec::new();
    for part in folder.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => parts.truncate(parts.len() - 1),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}
