//! Reads and edits a `Cargo.toml`, preserving its comments.

use std::collections::BTreeSet;

use toml_edit::{Array, DocumentMut, Item, TableLike, Value};

/// The path of the workspace's manifest.
pub(super) const ROOT: &str = "Cargo.toml";

/// Parses the manifest at `path`.
pub(super) fn parse(path: &str, content: &[u8]) -> Result<DocumentMut, String> {
    String::from_utf8_lossy(content).parse().map_err(|error| format!("{path}, as students get it: {error}"))
}

/// The name of the package.
pub(super) fn name(manifest: &DocumentMut) -> Option<&str> {
    manifest.get("package")?.get("name")?.as_str()
}

/// The workspace's list of members.
pub(super) fn members(root: &mut DocumentMut) -> Result<&mut Array, String> {
    let members = table(root, "workspace")?.get_mut("members").and_then(Item::as_array_mut);
    members.ok_or(format!("{ROOT} has no list `workspace.members`"))
}

/// An array element on its own line.
pub(super) fn line(text: &str) -> Value {
    Value::from(text).decorated("\n    ", "")
}

/// The table of the root manifest with this dotted name.
pub(super) fn table<'a>(root: &'a mut DocumentMut, name: &str) -> Result<&'a mut dyn TableLike, String> {
    let item = name.split('.').try_fold(root.as_item_mut(), |item, key| item.get_mut(key));
    item.and_then(Item::as_table_like_mut).ok_or(format!("{ROOT} has no table `{name}`"))
}

/// The packages that a member of the workspace `root` depends on, for any purpose and platform.
pub(super) fn dependencies<'a>(manifest: &'a DocumentMut, root: &'a DocumentMut) -> BTreeSet<&'a str> {
    let entries = |item: &'a Item| item.as_table_like().into_iter().flat_map(TableLike::iter);
    let platforms = manifest.get("target").into_iter().flat_map(entries).map(|(_, platform)| platform);
    let tables = platforms.chain([manifest.as_item()]).flat_map(entries);
    let package = |(name, entry): (&'a str, &'a Item)| {
        let inherited =
            entry.get("workspace").and_then(|_| root.get("workspace")?.get("dependencies")?.get(name));
        inherited.unwrap_or(entry).get("package").and_then(Item::as_str).unwrap_or(name)
    };
    tables
        .filter(|(key, _)| key.ends_with("dependencies"))
        .flat_map(|(_, table)| entries(table))
        .map(package)
        .collect()
}

/// The manifest at `path` without the tables that only tests and benchmarks need.
pub(super) fn without_tests(path: &str, content: &[u8]) -> Result<Vec<u8>, String> {
    let mut manifest = parse(path, content)?;
    manifest.retain(|key, _| !matches!(key, "dev-dependencies" | "test" | "bench"));
    if let Some(platforms) = manifest.get_mut("target").and_then(Item::as_table_like_mut) {
        for platform in platforms.iter_mut().filter_map(|(_, platform)| platform.as_table_like_mut()) {
            platform.remove("dev-dependencies");
        }
    }
    Ok(manifest.to_string().into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_for_tests_are_removed_with_their_comments() {
        let (before, after) = ("[dependencies]\n# Unlike tar.\nzip = \"6\"\n\n", "# Shared.\n[lints]\n");
        let tests = "# Slow.\n[[bench]]\nname = \"a\"\n\n[target.'cfg(unix)'.dev-dependencies]\ntar.workspace = true\n\n";
        let full = [before, tests, after].concat();
        assert_eq!(without_tests("", full.as_bytes()).unwrap(), [before, after].concat().as_bytes());
    }

    #[test]
    fn dependencies_are_found_in_any_notation() {
        let text = "[dependencies] # not tar\nown.workspace = true\nzip = { features = ['flate2'] }\n\
                    [target.'cfg(unix)'.dev-dependencies.c]\npackage = 'libc'\n\
                    [workspace.dependencies]\nown = {package='renamed'}\nunused = '1'\n";
        let manifest = parse("", text.as_bytes()).unwrap();
        assert_eq!(dependencies(&manifest, &manifest), ["libc", "renamed", "zip"].into());
    }
}
