//! Matches the rule that was violated with the variables that it concerns.
//!
//! Both are classified by their words, so that this also works for a course's own rules and a student's own fields. A
//! wrong match only changes which true facts a report shows.

use crate::memory::Memories;
use crate::variables::{Field, RAFT};

/// What a variable is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    Term,
    Vote,
    Role,
    Timer,
    Log,
    Next,
    Match,
    Commit,
    Applied,
    Snapshot,
    /// Any variable outside Raft.
    Service,
    /// A copy of another variable, such as the last value that was saved.
    Bookkeeping,
    Other,
}

use Subject::{
    Applied, Bookkeeping, Commit, Log, Match, Next, Other, Role, Service, Snapshot, Term, Timer, Vote,
};

/// Parts of field names. The first match applies.
const FIELDS: [(&[&str], Subject); 11] = [
    (&["snapshot", "included"], Snapshot),
    (&["next"], Next),
    (&["match"], Match),
    (&["commit"], Commit),
    (&["appl"], Applied),
    (&["vote"], Vote),
    (&["log", "entries"], Log),
    (&["term"], Term),
    (&["progress", "follower"], Next),
    (&["role", "state", "is_leader"], Role),
    (&["election", "deadline", "time", "heartbeat", "heard", "contact"], Timer),
];

/// Phrases in rules, and their subjects, most relevant first. The first match applies.
const RULES: [(&[&str], &[Subject]); 15] = [
    (
        &["operation", "lineariz", "session", "handler", "swap", "limit", "restores", "of the service"],
        &[Service],
    ),
    (&["timer", "timeout", " an election"], &[Timer, Role, Term]),
    (&["sends its snapshot", "sending its snapshot"], &[Next, Snapshot, Match]),
    (&["service"], &[Applied, Commit, Snapshot, Log]),
    (&["snapshot", "compacted", "own index"], &[Snapshot, Log, Applied, Commit]),
    (&["persist", "saves"], &[Log, Vote, Term]),
    (&["votes from", "of votes", "vote counts", "one leader", "becomes leader"], &[Role, Vote, Term]),
    (&["vote", "Vote"], &[Vote, Term, Role]),
    (&["backtrack", "sends each", "resend", "repairs", "up to date"], &[Next, Match, Log]),
    (
        &["follower commits", "follower accepts", "same command", "is applied", "Completeness"],
        &[Commit, Log, Applied],
    ),
    (&["agree", "applies it"], &[Commit, Next, Log, Applied, Match, Role]),
    (
        &["commit", "match_index", "a reply acknowledges", "a reply counts", "read"],
        &[Commit, Match, Role, Log],
    ),
    (&["log", "entr", "`start` on"], &[Log, Next, Commit]),
    (&["elect"], &[Role, Vote, Timer, Term]),
    (&["term", "leader", "follower"], &[Term, Role, Vote]),
];

impl Subject {
    pub(super) fn of(field: &Field, memories: &Memories) -> Subject {
        let is_copy = field.name.contains("saved") && !memories.interprets(field);
        let find = |name: &str| FIELDS.iter().find(|(parts, _)| parts.iter().any(|part| name.contains(part)));
        match find(field.short_name()).or_else(|| find(&field.name)) {
            _ if !field.owner.starts_with(RAFT) => Service,
            _ if is_copy => Bookkeeping,
            found => found.map_or(Other, |(_, subject)| *subject),
        }
    }

    /// The subjects of a violation, most relevant first; empty if it could concern any part of Raft, as a panic does.
    pub(super) fn of_violation(rule: &str, seen: &str) -> &'static [Subject] {
        if rule.contains("thread") {
            return if seen.contains("/server") { &[Service] } else { &[] };
        }
        let found = RULES.iter().find(|(phrases, _)| phrases.iter().any(|phrase| rule.contains(phrase)));
        found.map_or(&[], |(_, subjects)| subjects)
    }
}
