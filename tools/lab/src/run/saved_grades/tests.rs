//! Tests of how evidence is kept, and of the status that follows from it.

use labgrading::Class;

use super::*;
use crate::run::status::Changes;
use crate::students::sample_catalog;

const UNCONFIRMED: Option<Unconfirmed> = Some(Unconfirmed { seed: 922, long_run: 2766 });

struct Runs {
    test: Test,
    saved: SavedGrades,
}

impl Runs {
    fn new() -> Runs {
        Runs { test: sample_catalog().tests[0].clone(), saved: SavedGrades::default() }
    }

    /// Returns true if it is news.
    fn add(&mut self, grade: SavedGrade) -> bool {
        let source = grade.source.clone();
        let old = self.saved.status(&self.test, |other| other.source == source);
        self.saved.insert(&self.test, grade);
        let mut changes = Changes::default();
        changes.add(&self.test, old.as_ref(), &self.status(&source), &[]);
        changes != Changes::default()
    }

    fn status(&self, source: &str) -> Status {
        self.saved.status(&self.test, |grade| grade.source == source).unwrap()
    }

    fn failed_seed(&self, source: &str) -> Option<u64> {
        let Status::Failed(failure) = self.status(source) else { return None };
        failure.seed
    }

    fn seeds(&self) -> Vec<String> {
        self.saved.seeds(&self.test).iter().map(SeedRange::to_string).collect()
    }
}

/// A run of this seed alone, which fails.
fn failure(source: &str, seed: u64) -> SavedGrade {
    SavedGrade::failing(source, SavedFailure { seed: Some(seed), ..SavedFailure::saying(Class::Safety, "") })
}

/// A run from seed 1, which first fails on this seed.
fn found(source: &str, seed: u64) -> SavedGrade {
    SavedGrade { passed: vec![SeedRange { first: 1, last: seed - 1 }], ..failure(source, seed) }
}

#[test]
fn only_a_run_of_its_own_seed_removes_a_failure() {
    let mut runs = Runs::new();
    runs.add(found("a", 922));
    for last in [1, 20, 921] {
        assert!(!runs.add(SavedGrade::passing("a", 1, last)));
        assert_eq!(runs.failed_seed("a"), Some(922));
    }
    runs.add(SavedGrade::passing("a", 922, 922));
    assert_eq!(runs.status("a"), Status::Passed { seeds: 922, unconfirmed: UNCONFIRMED });
}

#[test]
fn a_fix_is_unconfirmed_until_one_version_has_passed_three_times_its_seed_and_the_seed_stays() {
    let mut runs = Runs::new();
    runs.add(found("a", 922));
    runs.add(failure("b", 922));
    runs.add(failure("c", 4));
    for edit in ["d", "e", "f"] {
        assert!(!runs.add(SavedGrade::passing(edit, 1, 20)));
        assert_eq!(runs.status(edit), Status::PartlyRun);
        assert!(!runs.add(SavedGrade::passing(edit, 922, 922)));
        assert!(!runs.add(SavedGrade::passing(edit, 21, 1500)));
        assert!(!runs.add(SavedGrade::passing(edit, 1000, 2765)));
        assert_eq!(runs.status(edit), Status::Passed { seeds: 2765, unconfirmed: UNCONFIRMED });
    }
    assert_eq!(runs.saved.grade(&runs.test, |_| true).unwrap().next_seed(), 2766);
    assert!(runs.add(SavedGrade::passing("f", 2766, 2766)));

    runs.add(SavedGrade::passing("g", 1, 20));
    runs.add(SavedGrade::passing("g", 922, 922));
    assert_eq!(runs.status("g"), Status::Passed { seeds: 21, unconfirmed: None });
    assert_eq!(runs.seeds(), ["seeds 1-20", "seed 922"]);
    assert_eq!(runs.failed_seed("a"), Some(922), "a checkout brings the failure back");
}

#[test]
fn a_test_keeps_its_newest_seeds_but_none_that_reached_a_todo() {
    let mut runs = Runs::new();
    for seed in 101..=108 {
        runs.add(failure(&seed.to_string(), seed));
    }
    let todo = SavedFailure { seed: Some(500), ..SavedFailure::saying(Class::NotStarted, "") };
    runs.add(SavedGrade::failing("skeleton", todo));
    assert_eq!(runs.seeds(), ["seeds 1-20", "seed 108", "seed 107", "seed 106", "seed 105", "seed 104"]);
    assert_eq!(runs.saved.unconfirmed(&runs.test), None, "no long run has found them");
}

#[test]
fn single_seeds_neither_earn_points_nor_refute_a_median() {
    let mut runs = Runs::new();
    let sample = Some(runs.test.default_seeds());
    runs.add(SavedGrade::failing(
        "slow",
        SavedFailure { sample, ..SavedFailure::saying(Class::Performance, "") },
    ));
    for source in ["slow", "fast"] {
        for seed in 1..=20 {
            assert!(!runs.add(SavedGrade::passing(source, seed, seed)));
        }
        assert_eq!(runs.status(source).is_open(), source == "slow");
    }
    assert_eq!(runs.status("fast"), Status::PartlyRun);
    assert!(runs.add(SavedGrade::passing("fast", 1, 20)));
}

#[test]
fn a_test_keeps_a_bounded_number_of_versions() {
    let mut runs = Runs::new();
    for edit in 0..200 {
        runs.add(failure(&format!("rare {edit}"), 922));
        runs.add(failure(&format!("common {edit}"), 1));
    }
    assert_eq!(runs.saved.grades[&runs.test.id].len(), VERSIONS_MAX);
}

/// The file is from commit 4a79b50d.
#[test]
fn released_grades_open_as_outdated() {
    let folder = tempfile::tempdir().unwrap();
    let kit = Kit::at(folder.path().into(), folder.path().join("target"));
    disk::write(
        &notes::path(kit.target(), GRADES),
        include_bytes!("../../../../../staff/released/status.json"),
    )
    .unwrap();
    let catalog = sample_catalog();
    let [failed, passed] = ["2a::vote_table", "2a::re_election"].map(|id| catalog.test(id).unwrap());
    for _ in ["as released", "after a save"] {
        let saved = read(&kit).unwrap();
        let status = |test| saved.status(test, |grade| !grade.source.is_empty()).unwrap();
        assert!(status(failed).is_outdated() && status(passed).is_outdated());
        assert_eq!(status(failed).failure().unwrap().rule.as_deref(), Some("ONE_VOTE"));
        assert_eq!(saved.seeds(failed)[1], SeedRange::only(922));
        assert_eq!(*status(passed).last(), Status::Passed { seeds: 20, unconfirmed: None });
        store(&kit, &[]).unwrap();
    }
}

#[test]
fn the_grades_of_c09d42f7_open_as_they_were() {
    let folder = tempfile::tempdir().unwrap();
    let kit = Kit::at(folder.path().into(), folder.path().join("target"));
    let released = include_bytes!("../../../../../staff/released/status-c09d42f7.json");
    disk::write(&notes::path(kit.target(), GRADES), released).unwrap();
    let saved = read(&kit).unwrap();
    let status = |id| saved.status(sample_catalog().test(id).unwrap(), |_| true).unwrap();
    assert_eq!(status("2a::vote_table").failure().unwrap().rule.as_deref(), Some("ONE_VOTE"));
    assert_eq!(status("2a::re_election"), Status::Passed { seeds: 20, unconfirmed: None });
}

#[test]
fn a_rare_failure_that_c09d42f7_had_closed_is_unconfirmed() {
    let folder = tempfile::tempdir().unwrap();
    let kit = Kit::at(folder.path().into(), folder.path().join("target"));
    let released = include_bytes!("../../../../../staff/released/status-rare-c09d42f7.json");
    disk::write(&notes::path(kit.target(), GRADES), released).unwrap();
    let catalog = sample_catalog();
    let test = catalog.test("2a::vote_table").unwrap();
    for _ in ["as released", "after a save"] {
        let saved = read(&kit).unwrap();
        let Unconfirmed { seed, long_run } = saved.unconfirmed(test).unwrap();
        assert_eq!((saved.seeds(test)[1], long_run), (SeedRange::only(seed), 3 * seed));
        assert_eq!(saved.status(test, |_| true), Some(Status::PartlyRun));
        store(&kit, &[]).unwrap();
    }
}

#[test]
fn a_long_run_in_several_turns_counts_as_one() {
    let mut runs = Runs::new();
    runs.add(SavedGrade::passing("a", 1, 20));
    runs.add(SavedGrade::passing("a", 21, 921));
    runs.add(failure("a", 922));
    assert_eq!(runs.saved.unconfirmed(&runs.test), UNCONFIRMED);
}

#[test]
fn failed_seeds_survive_cargo_clean_and_so_do_those_of_c72fb099() {
    let catalog = sample_catalog();
    let test = catalog.test("2a::vote_table").unwrap();
    for is_released in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        if is_released {
            let released = include_bytes!("../../../../../staff/released/status-c72fb099.json");
            disk::write(&notes::path(kit.target(), GRADES), released).unwrap();
            read(&kit).unwrap();
        } else {
            store(&kit, &[(test, found("a", 922))]).unwrap();
        }
        fs::remove_dir_all(kit.target()).unwrap();
        let saved = read(&kit).unwrap();
        assert_eq!(saved.seeds(test), [test.default_seeds(), SeedRange::only(922)]);
        assert_eq!(saved.unconfirmed(test), UNCONFIRMED);
    }
}
