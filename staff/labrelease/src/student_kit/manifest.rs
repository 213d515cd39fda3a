//! Reads and edits a `Cargo.toml`, preserving its comments.

use std::collections::BTreeSet;
use std::path::Path;

use toml_edit::{Array, DocumentMut, Item, TableLike, Value};

use super::Files;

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

/// The entries of a manifest's dependency tables, for any purpose and platform.
fn dependency_entries<'a>(manifest: &'a DocumentMut) -> impl Iterator<Item = (&'a str, &'a Item)> {
    let entries = |item: &'a Item| item.as_table_like().into_iter().flat_map(TableLike::iter);
    let platforms = manifest.get("target").into_iter().flat_map(entries).map(|(_, platform)| platform);
    let tables = platforms.chain([manifest.as_item()]).flat_map(entries);
    tables.filter(|(key, _)| key.ends_with("dependencies")).flat_map(move |(_, table)| entries(table))
}

/// The packages that a member of the workspace `root` depends on, for any purpose and platform.
pub(super) fn dependencies<'a>(manifest: &'a DocumentMut, root: &'a DocumentMut) -> BTreeSet<&'a str> {
    let package = |(name, entry): (&'a str, &'a Item)| {
        let inherited =
            entry.get("workspace").and_then(|_| root.get("workspace")?.get("dependencies")?.get(name));
        inherited.unwrap_or(entry).get("package").and_then(Item::as_str).unwrap_or(name)
    };
    dependency_entries(manifest).map(package).collect()
}

/// Removes the workspace dependencies that no member inherits. Cargo would warn about them before every command.
pub(super) fn prune_workspace_dependencies(files: &mut Files) -> Result<(), String> {
    let mut inherited = BTreeSet::new();
    for (path, content) in files.iter().filter(|(path, _)| Path::new(path).ends_with("Cargo.toml")) {
        let manifest = parse(path, content)?;
        let entries = dependency_entries(&manifest).filter(|(_, entry)| entry.get("workspace").is_some());
        inherited.extend(entries.map(|(name, _)| name.to_owned()));
    }
    let mut root = parse(ROOT, &files[ROOT])?;
    let declared = table(&mut root, "workspace.dependencies")?;
    for name in Vec::from_iter(declared.iter().map(|(name, _)| name.to_owned())) {
        if !inherited.contains(&name) {
            declared.remove(&name);
        }
    }
    files.insert(ROOT.into(), root.to_string().into_bytes());
    Ok(())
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
    fn only_inherited_workspace_dependencies_remain() {
        let kept =
            "[dependencies]\na.workspace = true\n[workspace.dependencies]\na = '1'\nb = { package = 'c' }\n";
        let root = format!("{kept}# For tests.\nunused = '1'\ndirect = '1'\n");
        let member = "[target.'cfg(unix)'.build-dependencies]\nb = { workspace = true }\ndirect = '2'\n";
        let mut files = [(ROOT.into(), root.into()), ("member/Cargo.toml".into(), member.into())].into();
        prune_workspace_dependencies(&mut files).unwrap();
        assert_eq!(String::from_utf8_lossy(&files[ROOT]), kept);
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
