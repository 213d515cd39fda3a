//! Tests of when the screen is laid out and drawn again.

use std::cell::Cell;

use labgrading::Evidence;
use labtrace::report::Report;

use super::super::guide::{TestResult, Update};
use super::*;
use crate::kit::choice::Choice;
use crate::run::next_step::{Version, Work};
use crate::run::saved_grades::{SavedFailure, SavedGrade, SavedGrades};
use crate::students::sample_catalog;

const WIDE: Size = Size { columns: 120, rows: 24 };

thread_local! {
    /// How often this test has laid out a body.
    static LAYOUTS: Cell<usize> = const { Cell::new(0) };
}

fn version() -> Version {
    Version { sources: [("2".into(), vec!["hash".into()])].into(), ..Version::default() }
}

/// Makes a test fail, with a report of 50 lines that each begin with `word`.
fn fail(session: &mut Session<'_>, id: &str, word: &str) {
    let lines: Vec<String> = (1..=50).map(|number| format!("{word} {number}.")).collect();
    let grade = SavedGrade::failing("hash", SavedFailure::violating("ONE_VOTE", Evidence::Act));
    let result = TestResult { id: id.into(), grade, report: Some(Report::from_text(&lines.join("\n"))) };
    session.guide.update(&version(), Update::Graded(vec![result]));
    session.refresh();
}

/// Runs `check` on a session that shows a report.
fn with_report(check: impl Fn(&mut Session<'_>)) {
    let catalog = sample_catalog();
    let folder = tempfile::tempdir().unwrap();
    let kit = Kit::at(folder.path().into(), folder.path().join("target"));
    let mut guide = Guide::new(&catalog);
    guide.save(Work::new(&catalog, version(), SavedGrades::default()));
    guide.choose(Choice::default().with_test(catalog.test("2a::vote_table").unwrap()));
    let mut session = Session::new(&catalog, &kit, guide);
    LAYOUTS.set(0);
    session.lay_out = |body, width| {
        LAYOUTS.set(LAYOUTS.get() + 1);
        body.laid_out(width)
    };
    fail(&mut session, "2a::vote_table", "first");
    assert!(session.frame(Size::USUAL, None).contains("first 1."));
    check(&mut session);
}

#[test]
fn a_report_is_laid_out_once_for_each_width() {
    with_report(|session| {
        for key in [KeyCode::Down, KeyCode::End, KeyCode::Char('l'), KeyCode::Esc] {
            session.press(key);
            session.frame(Size::USUAL, None);
        }
        fail(session, "2a::re_election", "other");
        session.frame(Size::USUAL, Some("3 s".into()));
        session.frame(Size { rows: 40, ..Size::USUAL }, None);
        assert_eq!(LAYOUTS.get(), 1);

        for size in [WIDE, Size::USUAL, WIDE] {
            session.frame(size, None);
        }
        assert_eq!(LAYOUTS.get(), 2);

        fail(session, "2a::vote_table", "second");
        assert!(session.frame(WIDE, None).contains("second 1."));
        assert_eq!(LAYOUTS.get(), 3);
    });
}

#[test]
fn a_frame_is_drawn_again_only_after_a_change() {
    with_report(|session| {
        // Drawing would lay the pane out again.
        session.pane_layouts.clear();
        session.frame(Size::USUAL, None);
        assert!(session.pane_layouts.is_empty());

        assert!(session.frame(Size::USUAL, Some("3 s".into())).contains("Grading... 3 s"));
        session.press(KeyCode::End);
        assert!(session.frame(Size::USUAL, Some("3 s".into())).contains("first 50."));
    });
}
