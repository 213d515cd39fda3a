//! The servers' state at one point in time, as a table like the paper's Figure 8.

use std::time::Duration;

use crate::event::Index;
use crate::groups::{Group, PLAIN};
use crate::server_state::{Role, ServerState};
use crate::trace::Trace;

/// The width of the table. A report indents it by 4, for a total of 80 columns.
const WIDTH: usize = 76;

impl Trace {
    /// Formats the state of the first `shown` servers at time `at`. Returns no lines if nothing is known. `?` marks
    /// values that the run has not revealed, or on which its events disagree.
    pub fn state_table(&self, at: Duration, shown: usize) -> Vec<String> {
        self.state_table_in(Group { letter: PLAIN, first: 1, servers: shown }, at)
    }

    /// Like [`Trace::state_table`], for the servers of one group.
    pub fn state_table_in(&self, group: Group, at: Duration) -> Vec<String> {
        let Some(then) = self.states_at(at) else { return Vec::new() };
        let servers: Vec<ServerState> =
            group.nodes().map(|node| then.get(node).cloned().unwrap_or_default()).collect();
        if servers.iter().all(|server| server.known.term.is_none()) {
            return Vec::new();
        }
        drawn(group.letter, &servers, then.has_disks, then.sees_applied)
    }
}

impl ServerState {
    fn cell(&self, index: Index) -> String {
        match self.log.terms.get(&index) {
            Some(term) => term.to_string(),
            None if index <= self.log.covered && !self.evidence.has_gap => "s".into(),
            None if index <= self.log.last() => "?".into(),
            None => String::new(),
        }
    }
}

fn drawn(letter: char, servers: &[ServerState], has_disks: bool, sees_applied: bool) -> Vec<String> {
    let has_commands = servers.iter().any(|server| server.log.last() > 0);
    let mut rows = vec![String::from("    term  role       vote")];
    for (id, server) in servers.iter().enumerate() {
        let term = server.evidence.term().map_or("?".into(), |term| term.to_string());
        let vote = match server.evidence.vote() {
            Some(Some(vote)) => format!("{letter}{vote}"),
            Some(None) => "-".into(),
            None => "?".into(),
        };
        rows.push(format!("{letter}{id} {term:>5}  {:<9}  {vote:<4}", role(server)));
    }
    if has_commands {
        rows[0].push_str("  commit  applied  ");
        for (row, ServerState { known, evidence, .. }) in rows[1..].iter_mut().zip(servers) {
            let is_current = |&index: &Index| known.is_up && evidence.confirms_commit(index);
            let commit = known.commit().filter(is_current).map_or("?".into(), |index| index.to_string());
            let applied =
                if sees_applied && !evidence.has_gap { known.applied.to_string() } else { "?".into() };
            row.push_str(&format!("  {commit:>6}  {applied:>7}  "));
        }
        add_logs(&mut rows, servers, has_disks);
    }
    rows.iter().map(|row| row.trim_end().to_owned()).collect()
}

fn role(server: &ServerState) -> &'static str {
    match server.evidence.role() {
        _ if !server.known.is_up => "(down)",
        None => "?",
        Some(Role::Follower) => "follower",
        Some(Role::Candidate) => "candidate",
        Some(Role::Leader) => "leader",
    }
}

/// Appends the tail of each log, with one column per index.
fn add_logs(rows: &mut [String], servers: &[ServerState], has_disks: bool) {
    let title = if has_disks { "log on disk" } else { "log" };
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
