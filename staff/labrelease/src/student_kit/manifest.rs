//! Reads and edits a `Cargo.toml` line by line, which preserves its comments.

/// The name of the package.
pub(super) fn name(manifest: &str) -> Option<&str> {
    Some(manifest.lines().find_map(|line| line.strip_prefix("name = "))?.trim_matches('"'))
}

/// True if one of the package's dependency tables names `dependency`.
pub(super) fn depends_on(manifest: &str, dependency: &str) -> bool {
    let is_of_name = |letter: char| letter.is_alphanumeric() || matches!(letter, '-' | '_');
    lines(manifest)
        .filter(|(table, _)| table.contains("dependencies") && !table.starts_with("[workspace"))
        .filter(|(_, line)| !line.starts_with('#'))
        .any(|(_, line)| line.split(|letter| !is_of_name(letter)).any(|word| word == dependency))
}

/// The name under which the workspace's members depend on `package`, if the workspace's manifest renames it.
pub(super) fn alias<'a>(manifest: &'a str, package: &str) -> Option<&'a str> {
    let renaming = format!(" = {{ package = \"{package}\"");
    manifest.lines().find_map(|line| Some(line.split_once(&renaming)?.0))
}

/// Removes the tables that only tests and benchmarks need.
pub(super) fn without_tests(manifest: &str) -> String {
    let is_for_tests =
        |table: &str| table.contains("dev-dependencies") || matches!(table, "[[test]]" | "[[bench]]");
    tables(manifest, |table| !is_for_tests(table))
}

/// The tables with a header that `is_wanted` accepts.
pub(super) fn tables(manifest: &str, is_wanted: impl Fn(&str) -> bool) -> String {
    lines(manifest).filter(|(table, _)| is_wanted(table)).map(|(_, line)| line).collect()
}

/// Each line, preceded by the header of its table. A comment belongs to the line below it.
pub(super) fn lines(manifest: &str) -> impl Iterator<Item = (&str, &str)> {
    let (mut table, mut rest) = ("", manifest);
    manifest.split_inclusive('\n').map(move |line| {
        let subject = rest.lines().find(|line| !line.starts_with('#'));
        table = subject.filter(|line| line.starts_with('[')).unwrap_or(table);
        rest = &rest[line.len()..];
        (table, line)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_for_tests_are_removed_with_their_comments() {
        let (before, after) = ("[dependencies]\n# Unlike tar.\nzip = \"6\"\n\n", "# Shared.\n[lints]\n");
        let tests = "# Slow.\n[[bench]]\nname = \"a\"\n\n[target.'cfg(unix)'.dev-dependencies]\ntar.workspace = true\n\n";
        let full = [before, tests, after].concat();
        let reduced = without_tests(&full);
        assert_eq!(reduced, [before, after].concat());
        assert!(depends_on(&full, "tar") && depends_on(&reduced, "zip") && !depends_on(&reduced, "tar"));
    }
}
