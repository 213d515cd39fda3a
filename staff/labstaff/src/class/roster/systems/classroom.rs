//! GitHub Classroom and Classroom 50: a repository for each student, and a roster that lists the usernames.
//!
//! GitHub Classroom names a repository `ASSIGNMENT-USERNAME`. Its roster has the columns `identifier`, `github_username`,
//! `github_id` and `name` (abc-classroom.readthedocs.io, "Managing the classroom roster"). Classroom 50 uses
//! `CLASSROOM-ASSIGNMENT-USERNAME`, and the columns `username`, `first_name`, `last_name`, `email`, `section`,
//! `github_id` and `role` (the teacher's guide of foundation50/classroom50). Every part of a name may contain hyphens.

use std::collections::{BTreeMap, BTreeSet};

use crate::class::roster::names::plain;

/// The username in each repository's name. ASSIGNMENT is taken to be the prefix that most often precedes one of the
/// `usernames`; if two prefixes tie, nothing is returned.
pub(crate) fn usernames<'a>(
    repositories: &[&'a str],
    usernames: &BTreeSet<String>,
) -> BTreeMap<&'a str, String> {
    let mut by_prefix: BTreeMap<&str, BTreeMap<&str, String>> = BTreeMap::new();
    for &repository in repositories {
        for (at, _) in repository.match_indices('-') {
            let username = plain(&repository[at + 1..]);
            if usernames.contains(&username) {
                by_prefix.entry(&repository[..at]).or_default().insert(repository, username);
            }
        }
    }
    let most = by_prefix.values().map(BTreeMap::len).max();
    let mut best = by_prefix.into_values().filter(|found| Some(found.len()) == most);
    best.next().filter(|_| best.next().is_none()).unwrap_or_default()
}
