//! Hidden tests: those that are graded, but left out of student kits by `release: omit` markers.

use std::collections::BTreeSet;
use std::fs;

use lab::kit::Kit;
use labgrading::{Catalog, Test};
use labrelease::student_kit::{CATALOG, for_students};

/// Takes the place of a report's commands.
const NOTE: &str = "  note      this test is hidden; only the course staff can replay it\n";

/// The IDs of the hidden tests among `tests`; none if no student kit can be made from this catalogue.
pub(crate) fn among(kit: &Kit, tests: &[&Test]) -> BTreeSet<String> {
    let Some(released) = released_catalog(kit) else { return BTreeSet::new() };
    tests.iter().filter(|test| released.test(&test.id).is_none()).map(|test| test.id.clone()).collect()
}

fn released_catalog(kit: &Kit) -> Option<Catalog> {
    let content = for_students(&fs::read(kit.root().join(CATALOG)).ok()?).ok()?;
    Catalog::read(&labgrading::text::decode(&content)?.0).ok()
}

/// The failure report of the hidden test `id`, without the commands that its process has suggested.
pub(super) fn report(id: &str, report: &str) -> String {
    let is_command = |line: &str| line.split_once("cargo lab ").is_some_and(|(_, rest)| rest.contains(id));
    report.split_inclusive('\n').filter(|line| !is_command(line)).chain([NOTE]).collect()
}

#[cfg(test)]
mod tests {
    use super::super::samples::{kit, kit_file, write};
    use super::*;

    #[test]
    fn a_test_between_markers_is_hidden() {
        let catalog = Catalog::load().unwrap();
        let (tests, folder) = (Vec::from_iter(&catalog.tests), tempfile::tempdir().unwrap());
        let text = String::from_utf8(kit_file(CATALOG)).unwrap();
        let line = text.lines().find(|line| line.contains("name = \"re_election\"")).unwrap();
        let text = text.replace(line, &format!("# release: omit begin\n{line}\n# release: omit end"));
        write(folder.path(), &[(CATALOG, text.as_bytes())]);
        let hidden = among(&Kit::at(folder.path().into(), folder.path().join("target")), &tests);
        assert_eq!(&hidden - &among(&kit(), &tests), ["2a::re_election".to_owned()].into());
    }

    #[test]
    fn its_report_offers_no_command() {
        let full = include_str!("../../tests/kits/snapshots/kits__bugs__A02.snap");
        let shown = report("2b::ack_for_what_was_sent", full);
        assert!(full.contains("cargo lab") && !shown.contains("cargo lab"), "{shown}");
        assert!(shown.contains("FAIL 2b::ack_for_what_was_sent  seed 1") && shown.ends_with(NOTE));
    }
}
