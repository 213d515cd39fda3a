//! The supervisor's output. A thread prints it, because a terminal or a pipe can block for any length of time.

use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use super::reconcile::{State, View};
use super::servers::Cluster;
use super::wording::list;
use crate::console::print::{put, warn};
use crate::node::NodeStatus;

/// How many lines from the servers may wait to be printed. Further ones are dropped.
const BACKLOG_MAX: usize = 50_000;

/// How long a supervisor that exits waits for its output to be printed.
const FLUSH_TIME: Duration = Duration::from_secs(1);

/// Something to print.
pub(super) enum Output {
    Text(String),
    Warning(String),
    /// A server's line. Before the greeting, it may explain a failure, and so goes to standard error.
    Log(String),
    /// On a terminal, these lines replace the previous ones. Otherwise, only the new ones are printed.
    Status(Vec<String>),
    Flush(Sender<()>),
}

/// A handle to the thread that prints.
#[derive(Clone)]
pub(super) struct Screen {
    queue: Sender<Output>,
    backlog: Arc<AtomicUsize>,
    dropped: Arc<AtomicUsize>,
    is_terminal: bool,
}

impl Screen {
    pub(super) fn new() -> Screen {
        let ((queue, queued), (backlog, dropped)) = (mpsc::channel(), Default::default());
        let screen = Screen { queue, backlog, dropped, is_terminal: std::io::stdout().is_terminal() };
        let printer = screen.clone();
        thread::spawn(move || printer.print_all(queued));
        screen
    }

    pub(super) fn print(&self, output: Output) {
        if matches!(output, Output::Log(_)) && self.backlog.load(Ordering::Relaxed) >= BACKLOG_MAX {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        } else {
            self.backlog.fetch_add(1, Ordering::Relaxed);
            _ = self.queue.send(output);
        }
    }

    /// Shows the servers' states.
    pub(super) fn show(&self, cluster: &Cluster) {
        if let lines @ 1.. = self.dropped.swap(0, Ordering::Relaxed) {
            self.print(Output::Text(format!(
                "({lines} lines from the servers could not be shown in time)\n"
            )));
        }
        self.print(Output::Status(match self.is_terminal {
            true => table(cluster).lines().map(str::to_owned).collect(),
            false => cluster.members().into_iter().map(|server| news(cluster, server)).collect(),
        }));
    }

    pub(super) fn flush(&self) {
        let (done, is_done) = mpsc::channel();
        self.print(Output::Flush(done));
        _ = is_done.recv_timeout(FLUSH_TIME);
    }

    fn print_all(&self, queued: Receiver<Output>) {
        let (mut shown, mut has_started) = (Vec::new(), false);
        for output in queued {
            self.backlog.fetch_sub(1, Ordering::Relaxed);
            if self.is_terminal && !shown.is_empty() && !matches!(output, Output::Flush(_)) {
                put(format_args!("\x1b[{}A\x1b[J", shown.len()));
                shown.clear();
            }
            match output {
                Output::Text(text) => {
                    put(text);
                    has_started = true;
                }
                Output::Log(line) if has_started => put(line + "\n"),
                Output::Log(line) | Output::Warning(line) => warn(line),
                Output::Status(lines) => {
                    let new = lines.iter().filter(|line| !shown.contains(*line));
                    put(new.flat_map(|line| [line, "\n"]).collect::<String>());
                    shown = lines;
                }
                Output::Flush(done) => _ = done.send(()),
            }
        }
    }
}

/// Describes a server in one line, for piped output. Omits the fields that change often.
fn news(cluster: &Cluster, server: usize) -> String {
    let state = cluster.view.states[server];
    if state == State::Down {
        return format!("server {server} is down");
    }
    let (process, role) = (cluster.processes[&server].id(), role(&cluster.view, server));
    let term = state.status().map(|status| format!(" in term {}", status.term)).unwrap_or_default();
    format!("server {server} (process {process}) is {role}{term}")
}

fn role(view: &View, server: usize) -> &'static str {
    match view.states[server] {
        State::Down => "down",
        State::Starting => "starting",
        State::Silent => "silent",
        State::Paused => "paused",
        State::Stopping => "stopping",
        State::Up(status) if view.leader() == Some((server, status)) => "leader",
        State::Up(status) if status.leads => "deposed",
        State::Up(_) if view.voters().contains(server) => "follower",
        State::Up(_) if view.joining() == Some(server) => "learner",
        State::Up(_) => "non-voter",
    }
}

/// Returns a table with a line for each server, followed by the voters and any partition or change in progress.
pub(super) fn table(cluster: &Cluster) -> String {
    let mut text = format!(
        "{:<7}{:<16}{:<9}{:<9}{:>5}{:>8}{:>8}{:>9}{:>7}\n",
        "server", "clients at", "process", "", "term", "last", "commit", "applied", "ops/s"
    );
    for server in cluster.members() {
        let (state, role) = (cluster.view.states[server], role(&cluster.view, server));
        let id = if state == State::Down { "-".into() } else { cluster.processes[&server].id().to_string() };
        let rest =
            state.status().map_or(role.into(), |NodeStatus { term, last, commit, applied, .. }| {
                let rate = cluster.processes[&server].operations_per_second;
                format!("{role:<9}{term:>5}{last:>8}{commit:>8}{applied:>9}{rate:>7}")
            });
        text += &format!("{server:<7}{:<16}{id:<9}{rest}\n", cluster.address(server));
    }
    let voters = cluster.view.voters();
    text += &format!("voters: {}; a majority is {}\n", list(voters.voters()), voters.len() / 2 + 1);
    if let Some((change, waiting_for)) = cluster.progress() {
        text += &format!("in progress: {change}\n  {waiting_for}\n");
    }
    for (one, other) in cluster.cuts() {
        text += &format!("servers {one} and {other} are partitioned from each other\n");
    }
    text
}
