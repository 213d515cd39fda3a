//! Shows the status of a cluster's servers.

use std::fmt::Write as _;
use std::io::IsTerminal;

use super::wording::list;
use super::{Cluster, State};
use crate::console::print::put;
use crate::node::NodeStatus;

/// Displays the servers' states. On a terminal, this is a table that is updated in place; otherwise, each change is
/// printed on its own line.
pub(super) struct Screen {
    is_terminal: bool,
    /// The lines that are currently shown.
    shown: Vec<String>,
}

impl Screen {
    pub(super) fn new() -> Screen {
        Screen { is_terminal: std::io::stdout().is_terminal(), shown: Vec::new() }
    }

    pub(super) fn show(&mut self, cluster: &Cluster, states: &[State]) {
        let text = table(cluster, states);
        if self.is_terminal {
            self.clear();
            put(&text);
            self.shown = text.lines().map(str::to_owned).collect();
        } else {
            let lines: Vec<String> =
                (0..).zip(states).filter_map(|(server, state)| news(cluster, server, state)).collect();
            let changed = lines.iter().filter(|line| !self.shown.contains(line));
            changed.for_each(|line| put(format_args!("{line}\n")));
            self.shown = lines;
        }
    }

    /// Prints a line above the table.
    pub(super) fn say(&mut self, line: &str) {
        if self.is_terminal {
            self.clear();
            self.shown.clear();
        }
        put(format_args!("{line}\n"));
    }

    /// Erases the table to make room for other output.
    fn clear(&self) {
        if !self.shown.is_empty() {
            put(format_args!("\x1b[{}A\x1b[J", self.shown.len()));
        }
    }
}

/// Describes a server in one line, for piped output. Omits the fields that change often.
fn news(cluster: &Cluster, server: usize, state: &State) -> Option<String> {
    Some(match state {
        State::Up { process, status: NodeStatus { term, leads, .. }, .. } => {
            format!("server {server} (process {process}) is {} in term {term}", role(cluster, server, *leads))
        }
        State::Starting { process } => format!("server {server} (process {process}) is starting"),
        State::Paused { process } => format!("server {server} (process {process}) is paused"),
        State::Down => format!("server {server} is down"),
        State::Absent => return None,
    })
}

fn role(cluster: &Cluster, server: usize, leads: bool) -> &'static str {
    let is_joining = cluster.folder.membership().change.is_some_and(|change| change.add == Some(server));
    match (leads, cluster.voters().contains(server)) {
        (true, _) => "leader",
        (false, true) => "follower",
        (false, false) if is_joining => "learner",
        (false, false) => "non-voter",
    }
}

/// Returns a table with a line for each server, followed by the voters and any partition or change in progress.
pub(super) fn table(cluster: &Cluster, states: &[State]) -> String {
    let mut text = format!(
        "{:<7}{:<16}{:<9}{:<9}{:>5}{:>8}{:>8}{:>9}{:>7}\n",
        "server", "clients at", "process", "", "term", "last", "commit", "applied", "ops/s"
    );
    for (server, state) in states.iter().enumerate() {
        let address = cluster.address(server).to_string();
        let mut row = |process: &str, rest: &str| {
            writeln!(text, "{server:<7}{address:<16}{process:<9}{rest}")
                .expect("writing to a String cannot fail");
        };
        match state {
            State::Up { process, status, operations_per_second } => {
                let NodeStatus { term, leads, last, commit, applied, .. } = status;
                let rest = format!(
                    "{:<9}{term:>5}{last:>8}{commit:>8}{applied:>9}{operations_per_second:>7}",
                    role(cluster, server, *leads)
                );
                row(&process.to_string(), &rest);
            }
            State::Starting { process } => row(&process.to_string(), "starting"),
            State::Paused { process } => row(&process.to_string(), "paused"),
            State::Down => row("-", "down"),
            State::Absent => {}
        }
    }
    let voters = cluster.voters();
    text += &format!("voters: {}; a majority is {}\n", list(voters.voters()), voters.len() / 2 + 1);
    if let Some((change, waiting_for)) = cluster.progress() {
        text += &format!("in progress: {change}\n  {waiting_for}\n");
    }
    for (one, other) in cluster.cuts() {
        writeln!(text, "servers {one} and {other} are partitioned from each other")
            .expect("writing to a String cannot fail");
    }
    text
}
