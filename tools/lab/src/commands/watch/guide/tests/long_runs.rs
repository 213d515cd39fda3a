//! Tests of when the guide asks for a long run, and of what it shows.

use super::*;

/// The first seed and the last one of each goal's test.
fn goals(guide: &Guide<'_>) -> Vec<(String, u64, u64)> {
    guide.long_run().iter().map(|goal| (goal.test.id.clone(), goal.seeds.first, goal.seeds.last)).collect()
}

fn add(guide: &mut Guide<'_>, code: &Code, id: &str, grade: SavedGrade) {
    let report = grade.failures.first().map(|_| Report::from_text(&format!("FAIL {id}")));
    guide.update(&code.version(), Update::Graded(vec![TestResult { id: id.into(), grade, report }]));
}

#[test]
fn a_finished_stage_gets_new_seeds_until_the_next_is_begun() {
    let catalog = sample_catalog();
    let mut guide = Guide::at(&catalog, &code(("2a", 3), &[]));
    assert_eq!(goals(&guide), []);
    let finished = code(("2a", 4), &[]);
    guide.edit(&finished);
    assert_eq!(goals(&guide), [], "the default seeds come first");
    guide.finish(&finished);
    assert_eq!(goals(&guide).len(), catalog.tests_of("2a").count());
    add(&mut guide, &finished, "2a::vote_table", SavedGrade::passing(&finished.hash(), 21, 500));
    assert!(guide.text().starts_with("2A is complete") && !guide.text().contains("--seeds"));

    let mut restarted = Guide::new(&catalog);
    restarted.work.saved = guide.work.saved.clone();
    restarted.edit(&finished).finish(&finished);
    assert_eq!(goals(&restarted)[0], ("2a::vote_table".into(), 501, u64::MAX));
    let passed = catalog.tests_of("2a").map(|test| test.seeds).min().unwrap();
    let line = restarted.screen().long_run.unwrap().line(true);
    assert_eq!(line, format!("Trying more seeds of 2A: each test has passed at least {passed}."));

    let without_stubs = code(("2b", 1), &["2b::start_appends"]);
    guide.edit(&without_stubs).finish(&without_stubs);
    assert_eq!(goals(&guide).len(), catalog.tests_of("2a").count());

    let begun = code(("2b", 1), &[]);
    guide.edit(&begun).finish(&begun);
    assert_eq!(goals(&guide), []);
}

#[test]
fn a_rare_failure_is_shown_despite_a_choice_and_is_looked_for_after_each_edit() {
    const TEST: &str = "2a::re_election";
    let catalog = sample_catalog();
    let finished = code(("2a", 4), &[]);
    let mut guide = Guide::at(&catalog, &finished);
    guide.choose_stage("2b");
    let failure = SavedFailure { seed: Some(90), ..SavedFailure::saying(Class::Safety, "") };
    add(&mut guide, &finished, TEST, SavedGrade::passing(&finished.hash(), 21, 89));
    add(&mut guide, &finished, TEST, SavedGrade::failing(&finished.hash(), failure));
    assert_eq!(
        guide.text(),
        format!("This failure is rare: seed 90 fails, and 89 others pass.\nFAIL {TEST}")
    );

    for edited in [code(("2b", 1), &[]), code(("2b", 2), &["2b::start_appends"])] {
        guide.edit(&edited).finish(&edited);
        add(&mut guide, &edited, TEST, SavedGrade::passing(&edited.hash(), 90, 90));
        guide.finish(&edited);
        assert_eq!(goals(&guide), [(TEST.into(), 21, 270)]);
        assert!(
            guide.text().contains("Unconfirmed fix: 2a::re_election failed on seed 90"),
            "{}",
            guide.text()
        );
        add(&mut guide, &edited, TEST, SavedGrade::passing(&edited.hash(), 21, 269));
        assert!(guide.screen().long_run.unwrap().line(true).ends_with("269 of 270 have passed."));
    }
    let last = code(("2b", 2), &["2b::start_appends"]);
    add(&mut guide, &last, TEST, SavedGrade::passing(&last.hash(), 270, 270));
    assert!(goals(&guide).iter().all(|(.., last)| *last == u64::MAX), "no fix is left to confirm");
    assert!(!guide.text().contains("Unconfirmed"));
}
