//! The servers' state at one point in time.
//!
//! For example, S0 has saved term 3 and granted S1 its vote. Its row then has term 3 and vote S1, even if nothing is watched.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::event::Index;
use crate::groups::{Group, PLAIN};
use crate::raft_fields::{Memories, Memory};
use crate::report::{Detail, Level, Row, Section, SectionKind, ServerRow, ServerTable, lines_of};
use crate::server_state::{Log, Role, ServerState, ServerStates};
use crate::trace::Trace;
use crate::variables::Watching;

const TRACING_ADVICE: &str = "To see your code, put `#[labrpc::traced]` on each `impl`.";

/// The section with the servers of `group`; `None` if nothing is known.
pub(super) fn servers(trace: &Trace, group: Group, at: Duration) -> Option<Section> {
    let (origin, table) = server_table(trace, group, at)?;
    let mut rows = vec![Row::Servers(table)];
    for advice in trace.watching.advice().into_iter().chain((!trace.is_traced()).then_some(TRACING_ADVICE)) {
        rows.push(Detail::new(Level::Top, advice).into());
    }
    Some(Section::new(SectionKind::Servers, format!("at the failure, {origin}"), rows))
}

impl Trace {
    /// Formats the state of the first `shown` servers at time `at`. Returns no lines if nothing is known.
    pub fn state_table(&self, at: Duration, shown: usize) -> Vec<String> {
        match server_table(self, Group { letter: PLAIN, first: 1, servers: shown }, at) {
            Some((_, table)) => lines_of(&[Row::Servers(table)]),
            None => Vec::new(),
        }
    }
}

/// Watched variables have their real values. The others are inferred, and `?` marks those that the run has not revealed,
/// or on which its events disagree. A commit index of `5+` is at least 5, because the server has applied that entry.
/// The table comes after a phrase that says where the values come from.
pub(super) fn server_table(trace: &Trace, group: Group, at: Duration) -> Option<(String, ServerTable)> {
    let then = trace.states_at(at)?;
    let mut memories = Memories::new(trace);
    trace.updates.iter().take_while(|update| update.at <= at).for_each(|update| memories.apply(update));
    let server = |node| (then.get(node).cloned().unwrap_or_default(), memories.of(node).clone());
    let servers: Vec<(ServerState, Memory)> = group.nodes().map(server).collect();
    if servers.iter().all(|(seen, real)| seen.known.term.or(real.term).is_none()) {
        return None;
    }
    let mut rows = Vec::new();
    for (id, (seen, real)) in servers.iter().enumerate() {
        rows.push(Server::of(group.letter, id, seen, real, &then));
        rows.extend(Server::of_disk(group.letter, seen, real).filter(|_| then.has_disks));
    }
    let has_commands = rows.iter().any(|row| row.log.last() > 0);
    let is_real = |has: fn(&Memory) -> bool| servers.iter().any(|(_, real)| has(real));
    let is_disks_log = then.has_disks && !is_real(|real| real.log.is_some());
    let columns = [
        ("term", is_real(|real| real.term.is_some())),
        ("role", is_real(|real| real.role.is_some())),
        ("vote", is_real(|real| real.vote.is_some())),
        ("commit", !has_commands || is_real(|real| real.commit.is_some())),
        ("log", !has_commands || is_disks_log || is_real(|real| real.log.is_some())),
    ];
    let inferred = Vec::from_iter(columns.iter().filter(|(_, is_real)| !is_real).map(|(name, _)| *name));
    let source = if trace.watching == Watching::On && trace.gap.is_empty() {
        "from their variables"
    } else {
        "as last watched"
    };
    let title = match &inferred[..] {
        [] => source.into(),
        ["term", "role", "vote", ..] => "inferred from their output; real values may differ".into(),
        _ => format!("{source}; inferred: {}", inferred.join(", ")),
    };
    let window =
        ServerTable::window(rows.iter().map(|row| row.log.last()).collect(), ServerTable::ENTRIES_MAX);
    // A narrower layout may end earlier, and so begin earlier.
    let window = window.start().saturating_sub(ServerTable::ENTRIES_MAX).max(1)..=*window.end();
    let table = ServerTable {
        log_title: has_commands.then(|| if is_disks_log { "log on disk" } else { "log" }.into()),
        highest_term: rows.iter().flat_map(|row| row.log.terms.values()).copied().max().unwrap_or(0),
        rows: rows.into_iter().map(|row| row.with_entries(window.clone())).collect(),
    };
    Some((title, table))
}

/// A server or its disk, with its whole log.
struct Server<'a> {
    cells: ServerRow,
    log: &'a Log,
    /// True if the snapshot that the log follows is missing.
    has_gap: bool,
}

impl<'a> Server<'a> {
    fn of(
        letter: char,
        id: usize,
        seen: &'a ServerState,
        real: &'a Memory,
        run: &ServerStates,
    ) -> Server<'a> {
        let ServerState { known, evidence, .. } = seen;
        let term = or_unknown(real.term.or(evidence.term()));
        let vote = or_unknown(real.vote.or(evidence.vote()).map(|vote| named(letter, vote)));
        let role = match real.role.or(evidence.role()) {
            _ if !known.is_up => "(down)",
            None => "?",
            Some(Role::Follower) => "follower",
            Some(Role::Candidate) => "candidate",
            Some(Role::Leader) => "leader",
        };
        let commit = known.commit().filter(|&index| known.is_up && evidence.confirms_commit(index));
        let applied = (run.sees_applied && !evidence.has_gap).then_some(known.applied);
        let applied = real.applied.or(applied);
        let commit = match (real.commit.or(commit), applied) {
            (None, Some(applied @ 1..)) if known.is_up => format!("{applied}+"),
            (commit, _) => or_unknown(commit),
        };
        let cells = ServerRow {
            name: format!("{letter}{id}"),
            term,
            role: role.into(),
            vote,
            commit,
            applied: or_unknown(applied),
            ..ServerRow::default()
        };
        Server {
            cells,
            log: real.log.as_ref().unwrap_or(&seen.log),
            has_gap: evidence.has_gap && real.log.is_none(),
        }
    }

    /// The row of a server's disk, if that is known to differ from its memory.
    fn of_disk(letter: char, seen: &'a ServerState, real: &Memory) -> Option<Server<'a>> {
        let ((term, vote), log, has_gap) = (seen.disk, &seen.log, seen.evidence.has_gap);
        let differs = real.term.is_some_and(|real| real != term)
            || real.vote.is_some_and(|real| real != vote)
            || real
                .log
                .as_ref()
                .is_some_and(|real| has_gap || (real.covered, &real.terms) != (log.covered, &log.terms));
        let (term, role, vote) = (term.to_string(), "(on disk)".into(), named(letter, vote));
        differs.then(|| Server {
            cells: ServerRow { term, role, vote, ..ServerRow::default() },
            log,
            has_gap,
        })
    }

    fn with_entries(self, window: RangeInclusive<Index>) -> ServerRow {
        let cells = window.map(|index| (index, self.cell(index))).filter(|(_, cell)| !cell.is_empty());
        ServerRow { last_index: self.log.last(), log: cells.collect(), ..self.cells }
    }

    fn cell(&self, index: Index) -> String {
        match self.log.terms.get(&index) {
            Some(term) => term.to_string(),
            None if index <= self.log.covered && !self.has_gap => "s".into(),
            None if index <= self.log.last() => "?".into(),
            None => String::new(),
        }
    }
}

fn or_unknown(value: Option<impl ToString>) -> String {
    value.map_or("?".into(), |value| value.to_string())
}

fn named(letter: char, vote: Option<usize>) -> String {
    vote.map_or("-".into(), |vote| format!("{letter}{vote}"))
}
