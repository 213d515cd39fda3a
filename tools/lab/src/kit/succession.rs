//! Decides whether one student kit may replace another.
//!
//! Identities alone are not enough: early kits have none, and an instructor can forget an option for a later release.
//! The contents of the two kits are therefore compared as well.

use labgrading::{Catalog, bytes_hash, find_todos, is_of_module};

use crate::kit::identity::{Course, Identity};
use crate::os::archive::Files;
use crate::students::modules;

pub(crate) const CATALOG: &str = "tests/catalog.toml";

/// The hashes of the standard catalogue in the releases whose kits have no identity.
const STANDARD_CATALOGS: [&str; 2] = ["be73fde8d49bd711", "5ae52915c4cd9bee"];

/// The reasons why the kit `new` should not replace `old`. Each is a sentence, which may be followed by a list.
pub(crate) fn objections(old: &Files, new: &Files) -> Vec<(&'static str, Vec<String>)> {
    let (ours, theirs) = (Identity::of(old), Identity::of(new));
    let mut objections = Vec::new();
    let mut is_same_course = false;
    match (ours, theirs) {
        (Some(ours), Some(theirs)) if ours.course != theirs.course => {
            objections.push(("The new kit does not belong to the same course.", Vec::new()));
        }
        (Some(ours), Some(theirs)) => {
            is_same_course = matches!(ours.course, Course::Named(_));
            if theirs.version.is_some() && theirs.version < ours.version {
                objections.push(("The new kit is older than this one.", Vec::new()));
            }
        }
        (Some(_), None) => objections.push(("The new kit is older than this one.", Vec::new())),
        (None, Some(theirs)) if theirs.course == Course::Standard && has_own_catalog(old, new) => {
            objections
                .push(("This kit's catalogue may be a course's own, and would be replaced.", Vec::new()));
        }
        (None, _) => {}
    }
    let provided = modules().filter(|module| is_provided(old, module) && !is_provided(new, module));
    // A course may withdraw its own tests.
    let tests = if is_same_course { Vec::new() } else { removed_tests(old, new) };
    let losses = [
        ("This kit came with finished code that the new kit lacks:", provided.map(str::to_owned).collect()),
        ("This kit has tests that the new kit lacks:", tests),
    ];
    objections.extend(losses.into_iter().filter(|(_, lost)| !lost.is_empty()));
    objections
}

/// True if the catalogue of `old` is neither that of `new` nor a released standard one.
fn has_own_catalog(old: &Files, new: &Files) -> bool {
    let is_standard = |catalog: &Vec<u8>| STANDARD_CATALOGS.contains(&bytes_hash(catalog).as_str());
    old.get(CATALOG) != new.get(CATALOG) && !old.get(CATALOG).is_some_and(is_standard)
}

/// True if a kit contains one of the students' modules with nothing left to write.
fn is_provided(kit: &Files, module: &str) -> bool {
    let mut files = kit.iter().filter(|(path, _)| is_of_module(path, module)).peekable();
    files.peek().is_some()
        && files.all(|(_, content)| find_todos(&String::from_utf8_lossy(content)).is_empty())
}

/// The IDs of the tests that are in the catalogue of `old`, but not in that of `new`.
pub(crate) fn removed_tests(old: &Files, new: &Files) -> Vec<String> {
    let text = |kit: &Files| kit.get(CATALOG).and_then(|bytes| labgrading::text::decode(bytes).ok());
    let (old, new) = (text(old).unwrap_or_default(), text(new).unwrap_or_default());
    let (tests, parsed) = (Catalog::read(&old).map(|catalog| catalog.tests), Catalog::read(&new));
    let removed = tests.into_iter().flatten().filter(|test| match &parsed {
        Ok(catalog) => catalog.test(&test.id).is_none(),
        // A later release may use fields that this one cannot parse.
        Err(_) => !new.contains(&format!("\"{}\"", test.function())),
    });
    removed.map(|test| test.id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SKELETON: (&str, &str) = ("labraft/src/raft.rs", "todo!()");
    const FINISHED: (&str, &str) = ("labraft/src/raft/mod.rs", "fn done() {}");

    fn kit(identity: Option<(Course, &str)>, (raft, code): (&str, &str), tests: &[&str]) -> Files {
        let limits = "{ points = 1, seeds = 1, time_limit_s = 1, step_limit = 1 }";
        let tests: String =
            tests.iter().map(|name| format!("{{ name = \"{name}\", title = \"\" }},")).collect();
        let catalog = format!(
            "checkpoint_defaults = {limits}\n[[stage]]\nid = \"2a\"\ntitle = \"\"\nchapter = \"\"\nbinary = \"\"\n\
             defaults = {limits}\ntests = [{tests}]"
        );
        let files = Files::from([(raft.into(), code.into()), (CATALOG.into(), catalog.into())]);
        let Some((course, version)) = identity else { return files };
        Identity { course, version: Some(version.to_owned()).filter(|version| !version.is_empty()) }
            .stamp(files)
    }

    fn named(name: &str) -> Course {
        Course::Named(name.into())
    }

    fn said(old: &Files, new: &Files) -> String {
        objections(old, new).iter().map(|(sentence, list)| format!("{sentence}{}", list.join(" "))).collect()
    }

    #[test]
    fn only_a_kit_of_the_same_course_that_is_not_older_is_accepted() {
        let with = |course, version| kit(Some((course, version)), SKELETON, &["a"]);
        let ours = with(named("CS 1"), "2027-02");
        for version in ["2027-02", "2027-03", ""] {
            assert_eq!(said(&ours, &with(named("CS 1"), version)), "");
        }
        for older in [with(named("CS 1"), "2027-01"), kit(None, SKELETON, &["a"])] {
            assert_eq!(said(&ours, &older), "The new kit is older than this one.");
        }
        for course in [named("CS 2"), Course::Unnamed, Course::Standard] {
            assert_eq!(
                said(&ours, &with(course, "2027-03")),
                "The new kit does not belong to the same course."
            );
        }
    }

    #[test]
    fn provided_code_is_never_lost_and_only_a_named_course_may_withdraw_a_test() {
        let update = |course: Course, raft| {
            said(
                &kit(Some((course.clone(), "1")), FINISHED, &["a", "b"]),
                &kit(Some((course, "2")), raft, &["a"]),
            )
        };
        assert_eq!(update(named("CS 1"), FINISHED), "");
        assert!(update(named("CS 1"), SKELETON).ends_with("lacks:labraft/src/raft"));
        assert_eq!(update(Course::Unnamed, FINISHED), "This kit has tests that the new kit lacks:2a::b");
    }

    #[test]
    fn a_kit_without_an_identity_is_judged_by_its_content() {
        let old = kit(None, FINISHED, &["a"]);
        let new = |course, raft, tests| said(&old, &kit(Some((course, "1")), raft, tests));
        assert_eq!(new(named("CS 1"), FINISHED, &["a", "b"]), "");
        assert_eq!(new(Course::Standard, FINISHED, &["a"]), "");
        assert!(new(Course::Standard, FINISHED, &["a", "b"]).contains("catalogue may be a course's own"));
        assert!(new(named("CS 1"), SKELETON, &["a"]).ends_with("labraft/src/raft"));
        assert!(new(named("CS 1"), FINISHED, &["b"]).ends_with("2a::a"));
    }

    #[test]
    fn tests_are_found_in_a_catalogue_with_unknown_fields() {
        let mut new = kit(None, SKELETON, &["a"]);
        new.get_mut(CATALOG).unwrap().extend(b"\nnovel = true");
        assert_eq!(removed_tests(&kit(None, SKELETON, &["a", "b"]), &new), ["2a::b"]);
    }
}
