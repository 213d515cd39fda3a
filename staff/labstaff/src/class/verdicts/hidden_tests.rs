//! Hidden tests: those that are graded, but left out of student kits by `release: omit` markers.

use std::collections::BTreeSet;
use std::fs;

use lab::Error;
use lab::kit::Kit;
use labgrading::{Catalog, Test};
use labrelease::student_kit::{CATALOG, check_markers, for_students};
use labtrace::report::{Report, SectionKind};

/// The IDs of the hidden tests among `tests`.
///
/// # Errors
///
/// If a marker in the catalogue cannot be read, because any test could then be hidden.
pub(crate) fn among(kit: &Kit, tests: &[&Test]) -> Result<BTreeSet<String>, Error> {
    let released = released_catalog(kit).map_err(|error| {
        Error::Usage(format!("{error}\nSo it is unknown which tests are hidden. Nothing was written."))
    })?;
    Ok(tests.iter().filter(|test| released.test(&test.id).is_none()).map(|test| test.id.clone()).collect())
}

/// The catalogue that students get.
pub fn released_catalog(kit: &Kit) -> Result<Catalog, Error> {
    Ok(Catalog::read(&released_text(kit, CATALOG)?)?)
}

/// The text of a file in the kit, without what is hidden from students.
pub fn released_text(kit: &Kit, file: &str) -> Result<String, Error> {
    let path = kit.root().join(file);
    let content = fs::read(&path).map_err(|error| Error::file("read", &path, &error))?;
    let text = labgrading::text::decode(&content).map_err(|why| Error::Usage(format!("{file}: {why}")))?;
    check_markers(file, text.as_bytes()).map_err(Error::Usage)?;
    let released = for_students(text.as_bytes()).map_err(|why| Error::Usage(format!("{file}, {why}")))?;
    Ok(String::from_utf8_lossy(&released).into())
}

/// The failure report of a hidden test, without the commands that replay it.
pub(crate) fn report(mut report: Report) -> String {
    report.sections.retain(|section| !section.kind.is_command());
    report.add(SectionKind::Note, "this test is hidden; only the course staff can replay it");
    report.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::tests::samples::{kit, kit_file, write};

    /// The hidden tests if `2a::re_election` stands between these lines.
    fn hidden_between(before: &str, after: &str) -> Result<BTreeSet<String>, Error> {
        let catalog = Catalog::load().unwrap();
        let tests: Vec<&Test> = catalog.tests.iter().collect();
        let folder = tempfile::tempdir().unwrap();
        let text = String::from_utf8(kit_file(CATALOG)).unwrap();
        let line = text.lines().find(|line| line.contains("name = \"re_election\"")).unwrap();
        write(
            folder.path(),
            &[(CATALOG, text.replace(line, &format!("{before}\n{line}\n{after}")).as_bytes())],
        );
        let hidden = among(&Kit::at(folder.path().into(), folder.path().join("target")), &tests)?;
        Ok(&hidden - &among(&kit(), &tests).unwrap())
    }

    #[test]
    fn a_test_between_markers_is_hidden() {
        let hidden = hidden_between("# release: omit begin", "# release: omit end").unwrap();
        assert_eq!(hidden, ["2a::re_election".to_owned()].into());
    }

    #[test]
    fn a_marker_that_cannot_be_read_never_makes_a_test_public() {
        for (before, after) in [
            ("# release: omit begin", ""),
            ("", "# release: omit end"),
            ("# release: omit begin\n# release: omit begin", "# release: omit end\n# release: omit end"),
            ("# release: omit-begin", "# release: omit-end"),
            ("# release: omit begin\n# release: omit end", ""),
        ] {
            let error = hidden_between(before, after).unwrap_err().to_string();
            assert!(error.starts_with("tests/catalog.toml, line "), "{error}");
        }
    }

    #[test]
    fn its_report_offers_no_command() {
        let mut full = Report::from_text("FAIL 2b::hidden  seed 1\n  S0 printed cargo lab replay 2b::hidden");
        full.add(SectionKind::Replay, "cargo lab replay 2b::hidden --seed 1");
        full.add(SectionKind::Debug, "cargo lab play 2b::hidden --seed 1");
        let expected = "FAIL 2b::hidden  seed 1\n  S0 printed cargo lab replay 2b::hidden\n  \
            note      this test is hidden; only the course staff can replay it\n";
        assert_eq!(report(full), expected);
    }
}
