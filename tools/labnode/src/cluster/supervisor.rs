//! The command that starts a cluster, shows the status of its servers, and executes commands from other terminals.

use std::fmt::Write as _;
use std::io::IsTerminal;
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use clap::Args;
use signal_hook::consts::TERM_SIGNALS;
use signal_hook::iterator::Signals;

use super::control::{self, Control, ControlRequest};
use super::{Action, Cluster, LogLine, SERVERS_MAX, Server, State, remove};
use crate::error::{Error, PASSED};
use crate::node::NodeStatus;
use crate::print::{put, warn};
use crate::suggest::{command, set_folder};

/// How often the servers are polled for their status.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// The options of `cargo lab cluster`.
#[derive(Args, Debug)]
pub(crate) struct ClusterArguments {
    /// The number of servers in a new cluster; 3 by default.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=SERVERS_MAX as i64))]
    nodes: Option<u8>,
    /// The first client port; the others follow it. By default, the first free ports are used.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1024..65000))]
    port: Option<u16>,
    /// Delete the existing cluster's data, and start a new cluster.
    #[arg(long)]
    fresh: bool,
    /// Sync each write individually: lower throughput, with the same guarantees.
    #[arg(long)]
    no_batch: bool,
    /// Sync writes in batches (group commit). This is the default.
    #[arg(long, hide = true, overrides_with = "no_batch")]
    batch: bool,
    /// The folder for the servers' data.
    #[arg(long, value_name = "DIR", global = true)]
    data: Option<PathBuf>,
    #[command(subcommand)]
    action: Option<Action>,
}

/// An event that the supervisor waits for.
enum Event {
    LogLine(LogLine),
    ControlRequest(ControlRequest),
    /// Ctrl-C, or another request to stop.
    End,
}

impl From<ControlRequest> for Event {
    fn from(asked: ControlRequest) -> Event {
        Event::ControlRequest(asked)
    }
}

/// Starts a cluster and supervises it, or sends a command to a running one.
pub(crate) fn run(arguments: &ClusterArguments) -> Result<u8, Error> {
    let folder = arguments.data.clone().unwrap_or_else(|| crate::args::folder("cluster"));
    set_folder(&folder);
    if let Some(action) = &arguments.action {
        let ClusterArguments { nodes, port, fresh, no_batch, batch, .. } = arguments;
        if nodes.is_some() || port.is_some() || *fresh || *no_batch || *batch {
            return Err(Error::usage("commands to a running cluster accept no options except --data"));
        }
        put(control::send(&folder, action)?);
        return Ok(PASSED);
    }
    if arguments.fresh {
        remove(&folder)?;
    }
    let (events, happened) = mpsc::channel();
    watch_for_signals(events.clone())?;
    let said = forward(events.clone());
    let options: &[&str] = if arguments.no_batch { &["--no-batch"] } else { &[] };
    let nodes = arguments.nodes.map(usize::from);
    let started = Cluster::start_most(&folder, nodes, arguments.port, options, said);
    if started.as_ref().map_or(true, |(_, troubles)| !troubles.is_empty()) {
        print_server_logs(&happened);
    }
    let (mut cluster, troubles) = started?;
    troubles.iter().for_each(warn);
    // These have just been printed.
    take_refusals(&mut cluster);
    let control = Control::open(cluster.listener()?, &folder, events)?;
    put(greeting(&mut cluster, control.is_reachable));
    supervise(&mut cluster, &happened);
    Ok(PASSED)
}

fn watch_for_signals(events: Sender<Event>) -> Result<(), Error> {
    let mut signals = Signals::new(TERM_SIGNALS).map_err(Error::cannot("handle signals"))?;
    thread::spawn(move || signals.forever().try_for_each(|_| events.send(Event::End)));
    Ok(())
}

/// Returns a channel that forwards the servers' output to `events`.
fn forward(events: Sender<Event>) -> Sender<LogLine> {
    let (said, heard) = mpsc::channel();
    thread::spawn(move || heard.into_iter().try_for_each(|line| events.send(Event::LogLine(line))));
    said
}

fn print_server_logs(happened: &Receiver<Event>) {
    while let Ok(event) = happened.recv_timeout(Duration::from_millis(100)) {
        if let Event::LogLine((server, line)) = event {
            warn(format_args!("S{server}: {line}"));
        }
    }
}

fn greeting(cluster: &mut Cluster, accepts_commands: bool) -> String {
    let up: Vec<bool> = cluster.states().iter().map(|state| *state != State::Down).collect();
    let up: Vec<usize> = (0..cluster.len()).filter(|&server| up[server]).collect();
    let (first, second) = (up[0], up[1 % up.len()]);
    let servers = match (up.len(), cluster.len()) {
        (1, 1) => "1 server is up. It stores its data in".to_owned(),
        (up, all) if up == all => format!("{all} servers are up. They store their data in"),
        (up, all) => {
            format!("{up} of {all} servers are up, and run without the others. They store their data in")
        }
    };
    // Do not suggest a kill that would leave the cluster without a majority.
    let order = if (up.len() - 1) * 2 > cluster.len() { format!("kill {first}") } else { "status".into() };
    let others = "The other commands are start, pause, resume, cut, heal, status and stop.";
    let commands =
        if accepts_commands { format!("  {}\n\n{others}", command(&order)) } else { String::new() };
    format!(
        "{servers}\n  {}\n\n\
         Try this in a second terminal:\n  \
         redis-cli -p {} set greeting hello\n  \
         redis-cli -p {} get greeting\n\
         {commands}\n\
         Ctrl-C stops the cluster.\n\n",
        cluster.folder().display(),
        cluster.address(first).port(),
        cluster.address(second).port(),
    )
}

/// Shows the status of the servers and executes commands until the cluster is stopped.
fn supervise(cluster: &mut Cluster, happened: &Receiver<Event>) {
    let mut screen = Screen { is_terminal: std::io::stdout().is_terminal(), shown: Vec::new() };
    let mut next_look = Instant::now();
    loop {
        match happened.recv_timeout(next_look.saturating_duration_since(Instant::now())) {
            Err(RecvTimeoutError::Timeout) => {
                next_look = Instant::now() + LOOK_INTERVAL;
                let states = cluster.states();
                screen.show(cluster, &states);
            }
            Ok(Event::LogLine((server, line))) => screen.say(&format!("S{server}: {line}")),
            Ok(Event::ControlRequest(ControlRequest { action, answer })) => {
                let done = match cluster.act(&action) {
                    Ok(()) => Ok(describe(cluster, &action)),
                    // The user is looking at another terminal than the one that shows the servers' output.
                    Err(error) => Err(take_refusals(cluster) + &error.to_string()),
                };
                // The caller may have disconnected.
                _ = answer.send(done);
                if action == Action::Stop {
                    return;
                }
                next_look = Instant::now();
            }
            Ok(Event::End) | Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

/// Returns what the servers that failed to start have said since the last call.
fn take_refusals(cluster: &mut Cluster) -> String {
    cluster.servers.iter_mut().map(Server::take_refusal).collect()
}

/// Returns the output of a control command.
fn describe(cluster: &mut Cluster, action: &Action) -> String {
    match action {
        Action::Status => {
            let states = cluster.states();
            table(cluster, &states)
        }
        Action::Kill { server } => {
            format!("server {server} is down; `{}` starts it\n", command(&format!("start {server}")))
        }
        Action::Start { server } => format!("server {server} restarted from its saved state\n"),
        Action::Pause { server } => {
            format!("server {server} is paused; `{}` resumes it\n", command(&format!("resume {server}")))
        }
        Action::Resume { server } => format!("server {server} is running again\n"),
        Action::Cut { one, other } => {
            format!(
                "servers {one} and {other} are partitioned from each other; to reconnect them:\n  {}\n",
                command("heal")
            )
        }
        Action::Heal => "all servers are connected\n".into(),
        Action::Stop => "the cluster is stopping\n".into(),
    }
}

/// Displays the servers' states. On a terminal, this is a table that is updated in place; otherwise, each change is
/// printed on its own line.
struct Screen {
    is_terminal: bool,
    /// The lines that are currently shown.
    shown: Vec<String>,
}

impl Screen {
    fn show(&mut self, cluster: &Cluster, states: &[State]) {
        let text = table(cluster, states);
        if self.is_terminal {
            self.clear();
            put(&text);
            self.shown = text.lines().map(str::to_owned).collect();
        } else {
            let lines: Vec<String> = (0..).zip(states).map(|(server, state)| news(server, state)).collect();
            let changed = lines.iter().filter(|line| !self.shown.contains(line));
            changed.for_each(|line| put(format_args!("{line}\n")));
            self.shown = lines;
        }
    }

    /// Prints a line above the table.
    fn say(&mut self, line: &str) {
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
fn news(server: usize, state: &State) -> String {
    match state {
        State::Up { process, status: NodeStatus { term, leads, .. }, .. } => {
            format!("server {server} (process {process}) is {} in term {term}", role(*leads))
        }
        State::Starting { process } => format!("server {server} (process {process}) is starting"),
        State::Paused { process } => format!("server {server} (process {process}) is paused"),
        State::Down => format!("server {server} is down"),
    }
}

fn role(leads: bool) -> &'static str {
    if leads { "leader" } else { "follower" }
}

/// Returns a table with a line for each server.
fn table(cluster: &Cluster, states: &[State]) -> String {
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
                    role(*leads)
                );
                row(&process.to_string(), &rest);
            }
            State::Starting { process } => row(&process.to_string(), "starting"),
            State::Paused { process } => row(&process.to_string(), "paused"),
            State::Down => row("-", "down"),
        }
    }
    for (one, other) in cluster.cuts() {
        writeln!(text, "servers {one} and {other} are partitioned from each other")
            .expect("writing to a String cannot fail");
    }
    text
}
