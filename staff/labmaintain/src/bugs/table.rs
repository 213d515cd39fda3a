//! The files written by `cargo lab bugs`: the table of which test catches which bug, and example reports.

use std::collections::BTreeMap;
use std::fs;

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use labstaff::stderr::say;

use super::collection::Bug;
use super::detection::Detection;
use super::outcome::TableEntry;

/// The table's path within the kit.
const TABLE: &str = "staff/bugs/TABLE.md";

/// The path of the latest run's example reports, within the target folder.
const REPORTS: &str = "lab/REPORTS.md";

const HEAD: &str = "\
# Which test catches which bug

Each bug is a patch in this folder. It is listed under one test of its stage that catches it; `cargo lab bugs ID` shows
all such tests, and updates this table.

| test | bugs |
|---|---|
";

/// Writes `entries`, keyed by bug ID, to both files. The remaining `bugs` keep their places in the table.
pub(super) fn write(kit: &Kit, bugs: &[Bug], entries: &BTreeMap<&str, &TableEntry>) -> Result<(), Error> {
    let recorded = recorded_tests(kit);
    let mut rows: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for Bug { id, .. } in bugs {
        if let Some(test) = entries.get(&**id).map_or(recorded.get(id), |entry| entry.test.as_ref()) {
            rows.entry(test).or_default().push(id);
        }
    }
    let rows = rows.iter().map(|(test, ids)| format!("| `{test}` | {} |\n", ids.join(" ")));
    disk::write(&kit.root().join(TABLE), HEAD.to_owned() + &String::from_iter(rows))?;

    let examples = String::from_iter(entries.values().map(|entry| &*entry.example));
    if !examples.is_empty() {
        let path = kit.target().join(REPORTS);
        disk::write(&path, format!("# Example reports\n{examples}"))?;
        say(&format!("wrote {}", path.display()));
    }
    Ok(())
}

/// The test under which the table lists each bug, keyed by bug ID.
pub(super) fn recorded_tests(kit: &Kit) -> BTreeMap<String, String> {
    let table = fs::read_to_string(kit.root().join(TABLE)).unwrap_or_default();
    let rows =
        table.lines().filter_map(|row| row.strip_prefix("| `")?.strip_suffix(" |")?.split_once("` | "));
    rows.flat_map(|(test, ids)| ids.split(' ').map(move |id| (id.into(), test.into()))).collect()
}

/// A bug's test and example. The `recorded` test stays in the table for as long as it catches the bug.
pub(super) fn entry(bug: &Bug, detection: Option<&Detection>, recorded: Option<&str>) -> TableEntry {
    let Some(detection) = detection else { return TableEntry::default() };
    let kept = detection.catching.iter().find(|test| Some(test.as_str()) == recorded);
    let example = bug.report.is_some().then(|| {
        let report = detection.example.as_ref().unwrap_or(&detection.first.report);
        format!("\n## {} {}\n\n{}\n\n```text\n{report}```\n", bug.id, bug.name, bug.patch.description())
    });
    TableEntry {
        test: Some(kept.unwrap_or(&detection.first.test).clone()),
        example: example.unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use labgrading::Class;

    use super::*;
    use crate::bugs::collection::example_bug;
    use crate::bugs::detection::failure;

    #[test]
    fn a_bug_stays_under_its_test_until_that_misses_it() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        disk::write(&kit.root().join(TABLE), "| `2a::early` | A1 A2 |\n| `2a::later` | A3 A4 deleted |\n")
            .unwrap();
        let bugs = ["A1", "A2", "A3", "A4"].map(|id| Bug { id: id.into(), ..example_bug() });
        let failures = vec![
            failure(1, "2a::early", Class::Liveness),
            failure(7, "2a::late", Class::Safety),
            failure(9, "2a::later", Class::Safety),
        ];
        let detection = Detection::from_failures(&bugs[0], failures);
        let [moved, kept] =
            ["2a::early", "2a::later"].map(|test| entry(&bugs[0], detection.as_ref(), Some(test)));
        let missed = entry(&bugs[1], None, Some("2a::early"));
        write(&kit, &bugs, &BTreeMap::from([("A1", &moved), ("A2", &missed), ("A3", &kept)])).unwrap();
        let table = fs::read_to_string(kit.root().join(TABLE)).unwrap();
        assert_eq!(table, format!("{HEAD}| `2a::late` | A1 |\n| `2a::later` | A3 A4 |\n"));
    }
}
