//! The servers' state at one point in time, as a table like the paper's Figure 8.

use std::time::Duration;

use crate::event::Index;
use crate::groups::{Group, PLAIN};
use crate::memory::{Memories, Memory};
use crate::server_state::{Log, Role, ServerState, ServerStates};
use crate::trace::Trace;
use crate::variables::Watching;

/// The width of the table. A report indents it by 4, for a total of 80 columns.
const WIDTH: usize = 76;

impl Trace {
    /// Formats the state of the first `shown` servers at time `at`. Returns no lines if nothing is known. Watched
    /// variables have their real values. The others are inferred, and `?` marks those that the run has not revealed,
    /// or on which its events disagree.
    pub fn state_table(&self, at: Duration, shown: usize) -> Vec<String> {
        self.state_table_in(Group { letter: PLAIN, first: 1, servers: shown }, at)
    }

    /// Like [`Trace::state_table`], for the servers of one group.
    pub fn state_table_in(&self, group: Group, at: Duration) -> Vec<String> {
        self.titled_table(group, at).1
    }

    /// The lines of [`Trace::state_table_in`], after a phrase that says where the values come from.
    #[doc(hidden)]
    pub fn titled_table(&self, group: Group, at: Duration) -> (String, Vec<String>) {
        let Some(then) = self.states_at(at) else { return Default::default() };
        let mut memories = Memories::new(self);
        self.updates.iter().take_while(|update| update.at <= at).for_each(|update| memories.apply(update));
        let server = |node| (then.get(node).cloned().unwrap_or_default(), memories.of(node).clone());
        let servers: Vec<(ServerState, Memory)> = group.nodes().map(server).collect();
        if servers.iter().all(|(seen, real)| seen.known.term.or(real.term).is_none()) {
            return Default::default();
        }
        let mut rows = Vec::new();
        for (id, (seen, real)) in servers.iter().enumerate() {
            rows.push(Row::of(group.letter, id, seen, real, &then));
            rows.extend(Row::of_disk(group.letter, seen, real).filter(|_| then.has_disks));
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
        let source = if self.watching == Watching::On { "from their variables" } else { "as last watched" };
        let title = match &inferred[..] {
            [] => source.into(),
            ["term", "role", "vote", ..] => "inferred from their output; real values may differ".into(),
            _ => format!("{source}; inferred: {}", inferred.join(", ")),
        };
        (title, drawn(&rows, has_commands.then_some(if is_disks_log { "log on disk" } else { "log" })))
    }
}

/// A server, or its disk.
struct Row<'a> {
    /// The name, term, role and vote.
    election: String,
    commit: String,
    applied: String,
    log: &'a Log,
    /// True if the snapshot that the log follows is missing.
    has_gap: bool,
}

impl<'a> Row<'a> {
    fn of(letter: char, id: usize, seen: &'a ServerState, real: &'a Memory, run: &ServerStates) -> Row<'a> {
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
        Row {
            election: format!("{letter}{id} {term:>5}  {role:<9}  {vote:<4}"),
            commit: or_unknown(real.commit.or(commit)),
            applied: or_unknown(real.applied.or(applied)),
            log: real.log.as_ref().unwrap_or(&seen.log),
            has_gap: evidence.has_gap && real.log.is_none(),
        }
    }

    /// The row of a server's disk, if that is known to differ from its memory.
    fn of_disk(letter: char, seen: &'a ServerState, real: &Memory) -> Option<Row<'a>> {
        let ((term, vote), log, has_gap) = (seen.disk, &seen.log, seen.evidence.has_gap);
        let differs = real.term.is_some_and(|real| real != term)
            || real.vote.is_some_and(|real| real != vote)
            || real
                .log
                .as_ref()
                .is_some_and(|real| has_gap || (real.covered, &real.terms) != (log.covered, &log.terms));
        let election = format!("   {term:>5}  (on disk)  {:<4}", named(letter, vote));
        differs.then_some(Row { election, commit: String::new(), applied: String::new(), log, has_gap })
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

/// Without a title for the log, only the columns of elections are drawn.
fn drawn(servers: &[Row<'_>], log_title: Option<&str>) -> Vec<String> {
    let mut rows = vec![String::from("    term  role       vote")];
    rows.extend(servers.iter().map(|server| server.election.clone()));
    if let Some(title) = log_title {
        rows[0].push_str("  commit  applied  ");
        for (row, Row { commit, applied, .. }) in rows[1..].iter_mut().zip(servers) {
            row.push_str(&format!("  {commit:>6}  {applied:>7}  "));
        }
        add_logs(&mut rows, servers, title);
    }
    rows.iter().map(|row| row.trim_end().to_owned()).collect()
}

/// Appends the tail of each log, with one column per index.
fn add_logs(rows: &mut [String], servers: &[Row<'_>], title: &str) {
    let mut lasts: Vec<Index> = servers.iter().map(|server| server.log.last()).collect();
    lasts.sort_unstable();
    let longest = lasts.last().copied().unwrap_or(0);
    let term = servers.iter().filter_map(|server| server.log.terms.values().max()).max();
    let cell = longest.to_string().len().max(term.map_or(1, |term| term.to_string().len())) + 1;
    let room = (WIDTH.saturating_sub(rows[0].len() + title.len()) / cell).max(2);
    // One log may be far longer than the others. Showing only its tail would hide the other logs.
    let second = lasts.iter().rev().nth(1).copied().unwrap_or(longest);
    let last = longest.min(second + room / 2);
    let first = (last + 1).saturating_sub(room).max(1);
    rows[0].push_str(title);
    rows[1..].iter_mut().for_each(|row| row.push_str(&" ".repeat(title.len())));
    for index in first..=last {
        rows[0].push_str(&format!("{index:>cell$}"));
        for (row, server) in rows[1..].iter_mut().zip(servers) {
            row.push_str(&format!("{:>cell$}", server.cell(index)));
        }
    }
}
