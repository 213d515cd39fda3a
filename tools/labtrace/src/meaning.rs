//! Decides what a student's field means, from its name. Nothing else interprets names.

use crate::variables::{Field, RAFT};

/// What a variable or a rule is about.
///
/// Reports compare subjects, so their order matters: those up to `Timer` concern elections, and those from `Service` on
/// are not variables of the Raft paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The current term.
    Term,
    /// Votes, whether granted or received.
    Vote,
    /// Follower, candidate or leader.
    Role,
    /// The election and heartbeat timers.
    Timer,
    /// The log's entries.
    Log,
    /// What a leader sends next.
    Next,
    /// What a leader knows to be replicated.
    Match,
    /// The commit index.
    Commit,
    /// What Raft has delivered to its service.
    Applied,
    /// The snapshot, and the entries that it covers.
    Snapshot,
    /// Any variable of a server outside Raft.
    Service,
    /// A client, a lock or a controller.
    Client,
    /// A copy of another variable, such as the last value that was saved.
    Bookkeeping,
    /// Any other variable of Raft.
    Other,
}

use Subject::{Applied, Commit, Log, Match, Next, Role, Snapshot, Term, Timer, Vote};

/// Parts of the names of timers.
const TIMERS: &[&str] = &["election", "deadline", "time", "heartbeat", "heard", "contact"];

/// Parts of field names. The first match applies. A wrong match only changes which true facts a report shows.
const PARTS: [(&[&str], Subject); 11] = [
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
    (TIMERS, Timer),
];

impl Subject {
    /// The subject that the name of a Raft server's field suggests.
    pub(crate) fn suggested_by(name: &str) -> Option<Subject> {
        let has = |parts: &[&str]| parts.iter().any(|part| name.contains(part));
        Some(match PARTS.iter().find(|(parts, _)| has(parts))?.1 {
            // In `next_heartbeat` or `next_to_apply`, the other word decides.
            Next if has(&["next"]) && (has(TIMERS) || has(&["tick"])) => Timer,
            Next if has(&["appl"]) => Applied,
            subject => subject,
        })
    }

    /// Recognizes Raft's applier and its election timer by their threads' names.
    pub(crate) fn of_thread(name: &str) -> Option<Subject> {
        let parts = [("appl", Applied), ("election", Timer), ("ticker", Timer)];
        parts.into_iter().find(|(part, _)| name.contains(part)).map(|(_, subject)| subject)
    }

    /// True if Raft only ever raises such a variable.
    pub(crate) fn is_monotonic(self) -> bool {
        matches!(self, Term | Commit | Applied | Snapshot)
    }

    pub(crate) fn is_rafts(self) -> bool {
        !matches!(self, Subject::Service | Subject::Client)
    }
}

impl Field {
    pub(crate) fn is_rafts(&self) -> bool {
        self.owner.starts_with(RAFT)
    }

    /// The shard that the field belongs to, as in `shards[3].status` or `data[3]`.
    pub(crate) fn shard(&self) -> Option<usize> {
        self.name.split_once('[')?.1.split_once(']')?.0.parse().ok().filter(|_| !self.is_rafts())
    }

    /// What the field is probably about. `is_primary` is true if it is known not to be a copy.
    pub(crate) fn subject(&self, is_primary: bool) -> Subject {
        match Subject::suggested_by(self.short_name()).or_else(|| Subject::suggested_by(&self.name)) {
            _ if !self.is_rafts() => Subject::Service,
            _ if self.name.contains("saved") && !is_primary => Subject::Bookkeeping,
            found => found.unwrap_or(Subject::Other),
        }
    }

    /// The subject of which this is the skeleton's or etcd's own variable, so that tables and pictures can show its value.
    pub(crate) fn standard(&self) -> Option<Subject> {
        Some(match self.short_name() {
            _ if !self.is_rafts() => return None,
            "current_term" => Term,
            "term" if ["term", "hard.term", "hard_state.term"].contains(&self.name.as_str()) => Term,
            "voted_for" | "vote" => Vote,
            "role" => Role,
            "election_due" | "election_deadline" => Timer,
            "log" | "logs" => Log,
            "entries" if ["log.entries", "logs.entries"].contains(&self.name.as_str()) => Log,
            "next_index" => Next,
            "match_index" => Match,
            "commit_index" | "commit" | "committed" => Commit,
            "last_applied" | "applied" => Applied,
            "last_included" => Snapshot,
            _ => return None,
        })
    }

    /// True if it holds the role, given its first value.
    pub fn is_role(&self, initial: &str) -> bool {
        initial == "Follower" || self.standard() == Some(Role)
    }

    /// True if a list of this many numbers up to 255 is a byte string, rather than terms or indexes.
    pub fn is_bytes(&self, length: usize) -> bool {
        match Subject::suggested_by(self.short_name()) {
            Some(Snapshot) => self.name.ends_with("snapshot") || length > 16,
            Some(Term | Log) => false,
            _ => length > 64,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn not_every_next_is_a_replication_index() {
        for (name, subject) in [
            ("next_index", Next),
            ("next_log_index", Next),
            ("next_heartbeat", Timer),
            ("next_election_at", Timer),
            ("next_tick", Timer),
            ("next_to_apply", Applied),
        ] {
            assert_eq!(Subject::suggested_by(name), Some(subject), "{name}");
        }
    }
}
