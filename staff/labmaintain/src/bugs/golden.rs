//! Golden reports. `NAME.report` beside a bug's patch is its whole report, as a terminal of 80 columns shows it.

use std::fs;
use std::io::ErrorKind;

use lab::Error;
use lab::os::disk;
use labtrace::report::Layout;

use super::patch::Patch;

pub(super) const LAYOUT: Layout = Layout::Terminal(80);

const EXTENSION: &str = "report";

/// The golden report of a patch, if it has one.
pub(super) fn read(patch: &Patch) -> Result<Option<String>, String> {
    match fs::read_to_string(patch.path.with_extension(EXTENSION)) {
        // Without this header, the report could come from any test that catches the bug.
        Ok(text) => patch.field("report").map(|_| Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(format!("its golden report cannot be read: {error}")),
    }
}

pub(super) fn write(patch: &Patch, report: &str) -> Result<(), Error> {
    disk::write(&patch.path.with_extension(EXTENSION), report)
}

/// How the `report` of a bug differs from its `golden` one, and how to accept that. `None` if they are equal.
pub(super) fn difference(id: &str, golden: &str, report: &str) -> Option<String> {
    (golden != report).then(|| {
        let mut options = diffy::DiffOptions::new();
        let diff =
            options.set_original_filename("golden").set_modified_filename("now").create_patch(golden, report);
        format!("{diff}If this change is intended, run: cargo lab bugs {id} --rewrite\n")
    })
}

#[cfg(test)]
mod tests {
    use lab::kit::Kit;

    use super::*;

    #[test]
    fn every_golden_report_belongs_to_a_patch() {
        let mut files = labgrading::files_under(&Kit::find().unwrap().root().join("staff/bugs")).unwrap();
        files.retain(|file| file.extension().is_some_and(|extension| extension == EXTENSION));
        assert!(!files.is_empty());
        for file in files {
            assert!(file.with_extension("patch").is_file(), "nothing checks {}", file.display());
        }
    }
}
