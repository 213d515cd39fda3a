//! Reduces `Cargo.lock` to the packages that a student kit needs, so that `cargo build --locked` accepts it.

use std::collections::{BTreeMap, BTreeSet};

/// The separator between two packages in the file.
const BETWEEN: &str = "\n[[package]]\n";

/// Dependencies that exist only because staff packages or tests enable additional features. The lock file does not
/// record features; a test in `tests/kit.rs` detects omissions from this list.
const OF_STAFFS_FEATURES: [(&str, &str); 2] = [("digest", "const-oid"), ("hashbrown", "foldhash")];

/// A package entry in the lock file.
struct Package<'a> {
    name: &'a str,
    version: &'a str,
    /// True for a workspace member.
    is_local: bool,
    /// The lines before its dependencies.
    head: &'a str,
    /// Package names, each with its version if the file has several packages of that name.
    dependencies: Vec<&'a str>,
}

impl<'a> Package<'a> {
    fn read(text: &'a str) -> Package<'a> {
        let value = |key: &str| {
            let line = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = "));
            line.map(|value| value.trim_matches('"'))
        };
        let (head, list) = text.split_once("dependencies = [").unwrap_or((text, ""));
        let name = value("name").unwrap_or_default();
        let is_needed = |dependency: &&str| !OF_STAFFS_FEATURES.contains(&(name, dependency));
        Package {
            name,
            version: value("version").unwrap_or_default(),
            is_local: value("source").is_none(),
            head,
            dependencies: list.split('"').skip(1).step_by(2).filter(is_needed).collect(),
        }
    }

    /// True if the entry `dependency` refers to this package.
    fn is(&self, dependency: &str) -> bool {
        let mut words = dependency.split(' ');
        words.next() == Some(self.name) && words.next().is_none_or(|version| version == self.version)
    }
}

/// The entry `dependency` without its version.
fn name_of(dependency: &str) -> &str {
    dependency.split(' ').next().unwrap_or(dependency)
}

/// The subset of `lock` that the workspace `members` depend on, directly or transitively. `members` maps each name to
/// the packages that its manifest depends on.
pub(super) fn reduced(lock: &str, members: &BTreeMap<&str, BTreeSet<&str>>) -> String {
    let mut parts = lock.split(BETWEEN);
    let start = parts.next().unwrap_or_default();
    let mut packages: Vec<Package> = parts.map(Package::read).collect();
    for package in packages.iter_mut().filter(|package| package.is_local) {
        let declared = members.get(package.name);
        package.dependencies.retain(|entry| declared.is_some_and(|names| names.contains(name_of(entry))));
    }
    let is_member = |package: &Package| package.is_local && members.contains_key(package.name);
    let find = |dependency: &str| packages.iter().position(|package| package.is(dependency));
    let is_wanted = |&place: &usize| !packages[place].is_local || is_member(&packages[place]);
    let mut wanted = BTreeSet::new();
    let mut next: Vec<usize> = (0..packages.len()).filter(|&place| is_member(&packages[place])).collect();
    while let Some(place) = next.pop() {
        if wanted.insert(place) {
            next.extend(packages[place].dependencies.iter().filter_map(|name| find(name)).filter(is_wanted));
        }
    }
    let mut text = start.to_owned();
    for &place in &wanted {
        text.push_str(BETWEEN);
        text.push_str(packages[place].head);
        let dependencies = packages[place]
            .dependencies
            .iter()
            .filter(|name| find(name).is_some_and(|place| wanted.contains(&place)));
        let lines: String = dependencies
            .map(|dependency| {
                // Cargo includes the version only when the name alone is ambiguous.
                let name = name_of(dependency);
                let is_unique = wanted.iter().filter(|&&place| packages[place].name == name).count() == 1;
                format!(" \"{}\",\n", if is_unique { name } else { dependency })
            })
            .collect();
        if !lines.is_empty() {
            text.push_str(&format!("dependencies = [\n{lines}]\n"));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::reduced;

    #[test]
    fn only_what_members_need_is_left_and_named_as_cargo_names_it() {
        let package = |name: &str, version: &str, is_local: bool, dependencies: &[&str]| {
            let source = if is_local { "" } else { "source = \"registry\"\n" };
            let lines: String = dependencies.iter().map(|name| format!(" \"{name}\",\n")).collect();
            let list = if lines.is_empty() { lines } else { format!("dependencies = [\n{lines}]\n") };
            format!("\n[[package]]\nname = \"{name}\"\nversion = \"{version}\"\n{source}{list}")
        };
        let start = "version = 4\n";
        let lock = [
            start,
            &package("grader", "0.1.0", true, &["labs", "syn 3.0.0"]),
            &package("labs", "0.1.0", true, &["grader", "syn 2.0.0"]),
            &package("syn", "2.0.0", false, &["ident"]),
            &package("syn", "3.0.0", false, &["ident", "more"]),
            &package("ident", "1.0.0", false, &[]),
            &package("more", "1.0.0", false, &[]),
        ];
        let expected = [
            start,
            &package("labs", "0.1.0", true, &["syn"]),
            &package("syn", "2.0.0", false, &["ident"]),
            &package("ident", "1.0.0", false, &[]),
        ];
        let all = || ["grader", "labs", "syn"].into();
        let alone = [start, &package("labs", "0.1.0", true, &[])];
        assert_eq!(reduced(&lock.concat(), &[("labs", [].into())].into()), alone.concat());
        assert_eq!(reduced(&lock.concat(), &[("labs", all())].into()), expected.concat());
        assert_eq!(reduced(&lock.concat(), &[("labs", all()), ("grader", all())].into()), lock.concat());
    }
}
