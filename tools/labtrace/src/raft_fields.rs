//! Finds Raft's state among the watched variables, by the field names of the skeleton and of etcd.
//!
//! A field with another name or type is not interpreted. Tables and pages then fall back on what the events reveal.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::event::{EventKind, Index, Term};
use crate::meaning::Subject;
use crate::server_state::{Log, Role};
use crate::trace::Trace;
use crate::variables::{Field, LIST, MAP, Update, Write};

/// The real values in a server's memory; `None` for one that is not watched.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory {
    pub(crate) term: Option<Term>,
    pub(crate) role: Option<Role>,
    pub(crate) vote: Option<Option<usize>>,
    pub(crate) commit: Option<Index>,
    pub(crate) applied: Option<Index>,
    pub(crate) log: Option<Log>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Meaning {
    Term,
    Role,
    Vote,
    Commit,
    Applied,
    Covered,
    /// The log, and the index of the entry with key 0.
    Log(Index),
}

/// Replays updates.
pub(crate) struct Memories {
    meanings: BTreeMap<Arc<Field>, Meaning>,
    /// Keyed by node.
    servers: BTreeMap<usize, Memory>,
}

impl Memories {
    /// The servers of `trace` before its first update.
    pub(crate) fn new(trace: &Trace) -> Memories {
        let first_node = trace.updates.first().map(|update| update.node);
        let updates =
            trace.updates.iter().filter(|update| update.is_initial && Some(update.node) == first_node);
        let mut fields: Vec<&[Write]> =
            updates.flat_map(Update::by_field).filter(|writes| writes[0].field.is_rafts()).collect();
        // Of two fields with one name, the more deeply nested is a copy, such as the last value that was saved.
        fields.sort_by_key(|writes| {
            writes[0].field.name.trim_start_matches("persistent.").matches('.').count()
        });
        let mut meanings = BTreeMap::new();
        for writes in fields {
            let is_new = |new: &Meaning| {
                meanings.values().all(|old| std::mem::discriminant(old) != std::mem::discriminant(new))
            };
            if let Some(meaning) = meaning(writes, trace).filter(is_new) {
                meanings.insert(writes[0].field.clone(), meaning);
            }
        }
        Memories { meanings, servers: BTreeMap::new() }
    }

    pub(crate) fn apply(&mut self, update: &Update) {
        let memory = self.servers.entry(update.node).or_default();
        for writes in update.by_field() {
            if let Some(&meaning) = self.meanings.get(&writes[0].field) {
                writes.iter().for_each(|write| memory.apply(meaning, write));
            }
        }
    }

    /// True if the field holds one of the values of a [`Memory`].
    pub(crate) fn interprets(&self, field: &Field) -> bool {
        self.meanings.contains_key(field)
    }

    pub(crate) fn of(&mut self, node: usize) -> &mut Memory {
        self.servers.entry(node).or_default()
    }
}

/// What a field with these initial values stands for.
fn meaning(writes: &[Write], trace: &Trace) -> Option<Meaning> {
    let field = &writes[0].field;
    Some(match (field.standard(), writes[0].new.as_deref()?) {
        (_, initial) if field.is_role(initial) => Meaning::Role,
        (Some(Subject::Term), _) => Meaning::Term,
        (Some(Subject::Vote), _) => Meaning::Vote,
        (Some(Subject::Commit), _) => Meaning::Commit,
        (Some(Subject::Applied), _) => Meaning::Applied,
        (Some(Subject::Snapshot), _) => Meaning::Covered,
        (Some(Subject::Log), MAP) if has_terms(field, trace) => Meaning::Log(0),
        // Positions in the student's own list tell the indexes only until it is compacted.
        (Some(Subject::Log), LIST) if has_terms(field, trace) && !has_snapshots(trace) => {
            let has_sentinel = writes.get(1).and_then(|first| term_in(first.new.as_ref()?)) == Some(0);
            Meaning::Log(Index::from(!has_sentinel))
        }
        _ => return None,
    })
}

fn has_terms(log: &Field, trace: &Trace) -> bool {
    let mut writes = trace.updates.iter().flat_map(|update| &update.writes);
    let entry = writes.find(|write| write.key.is_some() && *write.field == *log);
    entry.and_then(|entry| entry.new.as_deref()).is_none_or(|entry| term_in(entry).is_some())
}

fn has_snapshots(trace: &Trace) -> bool {
    trace.events.iter().any(|event| match &event.deed {
        EventKind::Saved(saved) => saved.covered.index > 0,
        EventKind::Sent(message) => message.kind == "InstallSnapshot",
        _ => false,
    })
}

/// The term in `5@2 "a"`, `@2 "a"` or `Entry { term: 2, .. }`.
fn term_in(entry: &str) -> Option<Term> {
    let kits = entry.trim_start_matches(|next: char| next.is_ascii_digit()).strip_prefix('@');
    let rest = kits.or_else(|| Some(entry.split_once(" term: ")?.1))?;
    rest.split([' ', ',']).next()?.parse().ok()
}

impl Memory {
    fn apply(&mut self, meaning: Meaning, write: &Write) {
        let value = write.new.as_deref().unwrap_or_default();
        match meaning {
            Meaning::Term => self.term = value.parse().ok(),
            Meaning::Commit => self.commit = value.parse().ok(),
            Meaning::Applied => self.applied = value.parse().ok(),
            Meaning::Vote if value == "None" => self.vote = Some(None),
            Meaning::Vote => {
                self.vote =
                    value.strip_prefix("Some(").and_then(|id| id.strip_suffix(')')?.parse().ok()).map(Some);
            }
            Meaning::Role => {
                self.role = match value.split('(').next() {
                    Some("Follower") => Some(Role::Follower),
                    Some("Candidate") => Some(Role::Candidate),
                    Some("Leader") => Some(Role::Leader),
                    _ => None,
                }
            }
            Meaning::Covered => {
                if let Some(index) = value.split_once('@').and_then(|(index, _)| index.parse().ok()) {
                    self.log.get_or_insert_default().covered = index;
                }
            }
            Meaning::Log(first) => {
                let log = self.log.get_or_insert_default();
                match write.key.as_ref().and_then(|key| key.parse::<Index>().ok()) {
                    Some(key) => log.set(first + key, term_in(value)),
                    None => log.clear(),
                }
            }
        }
    }
}
