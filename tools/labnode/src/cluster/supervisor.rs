//! The command that starts a cluster, shows the status of its servers, and executes commands from other terminals.

use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use clap::Args;
use signal_hook::consts::TERM_SIGNALS;
use signal_hook::iterator::Signals;

use super::control::{self, Control, ControlRequest, Reply};
use super::screen::{Screen, table};
use super::{Action, Cluster, LogLine, SERVERS_MAX, Server, State, remove};
use crate::console::print::{put, warn};
use crate::console::suggest::{command, set_folder};
use crate::error::{Error, PASSED};
use crate::membership::probe;

/// How often the servers are polled for their status.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// How often a membership change is taken further.
const CHANGE_INTERVAL: Duration = Duration::from_millis(20);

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
    let folder = arguments.data.clone().unwrap_or_else(|| crate::os::files::folder("cluster"));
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
    let mut cluster = Cluster::prepare(&folder, nodes, arguments.port, options, said)?;
    let support = probe::check();
    match &support {
        Ok(()) => cluster.make_reconfigurable(),
        Err(lack) if cluster.folder.has_changed() => {
            return Err(Error::usage(format!(
                "the membership of the cluster in {} has changed,\nbut {lack}",
                folder.display()
            )));
        }
        // Unfinished work on 2F must not affect a cluster that does not need it.
        Err(_) => {}
    }
    let troubles = cluster.start_most();
    if !troubles.as_ref().is_ok_and(Vec::is_empty) {
        print_server_logs(&happened);
    }
    troubles?.iter().for_each(warn);
    // These have just been printed.
    take_refusals(&mut cluster);
    let control = Control::open(cluster.listener()?, &folder, events)?;
    put(greeting(&mut cluster, control.is_reachable));
    if let Some((change, _)) = cluster.progress() {
        put(format_args!("Resuming an interrupted membership change: {change}.\n\n"));
    }
    Supervisor { cluster, support, screen: Screen::new(), waiting: Vec::new() }.run(&happened);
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
    let states = cluster.states();
    let up: Vec<usize> =
        cluster.members().into_iter().filter(|&server| states[server] != State::Down).collect();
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
    let others = "The other commands are start, pause, resume, cut, heal, status and stop,\nand with stage 2F, add, remove and replace.";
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

/// A running cluster, and those who watch it.
struct Supervisor {
    cluster: Cluster,
    /// Whether the code can handle membership changes, and if not, what it lacks.
    support: Result<(), String>,
    screen: Screen,
    /// The commands that are waiting for the membership change in progress.
    waiting: Vec<Sender<Reply>>,
}

impl Supervisor {
    /// Shows the status of the servers and executes commands until the cluster is stopped.
    fn run(&mut self, happened: &Receiver<Event>) {
        let mut next_look = Instant::now();
        loop {
            self.advance_change();
            if next_look <= Instant::now() {
                next_look = Instant::now() + LOOK_INTERVAL;
                self.look();
            }
            let longest = if self.cluster.is_changing() { CHANGE_INTERVAL } else { LOOK_INTERVAL };
            match happened.recv_timeout(next_look.saturating_duration_since(Instant::now()).min(longest)) {
                Err(RecvTimeoutError::Timeout) => {}
                Ok(Event::LogLine((server, line))) => self.screen.say(&format!("S{server}: {line}")),
                Ok(Event::ControlRequest(ControlRequest { action, answer })) => {
                    self.execute(&action, answer);
                    if action == Action::Stop {
                        return;
                    }
                    if !action.changes_membership() {
                        next_look = Instant::now();
                    }
                }
                Ok(Event::End) | Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn look(&mut self) {
        let states = self.cluster.states();
        self.screen.show(&self.cluster, &states);
        if let Some((_, waiting_for)) = self.cluster.progress() {
            self.waiting.retain(|caller| caller.send(Reply::Progress(format!("  {waiting_for}\n"))).is_ok());
        }
    }

    fn execute(&mut self, action: &Action, answer: Sender<Reply>) {
        let done = match &self.support {
            Err(lack) if action.changes_membership() => {
                Err(format!("{lack}\nThen restart the cluster. Nothing has been changed."))
            }
            // The user is looking at another terminal than the one that shows the servers' output.
            _ => self.cluster.act(action).map_err(|error| take_refusals(&mut self.cluster) + &error.text),
        };
        // In each case, the caller may have disconnected.
        match done.map(|()| describe(&mut self.cluster, action)) {
            Ok(begun) if action.changes_membership() => {
                if *action == Action::Cancel {
                    self.answer_waiting(&Err("the change was cancelled".into()));
                }
                _ = answer.send(Reply::Progress(begun));
                self.waiting.push(answer);
            }
            done => _ = answer.send(Reply::Done(done)),
        }
    }

    fn advance_change(&mut self) {
        match self.cluster.advance_change() {
            Ok(None) => {}
            Ok(Some(result)) => {
                result.lines().for_each(|line| self.screen.say(line));
                self.answer_waiting(&Ok(result));
            }
            // The change stays in progress, and completes once there is room on the disk.
            Err(error) => self.cluster.driver.waiting_for = error.text,
        }
    }

    fn answer_waiting(&mut self, result: &Result<String, String>) {
        self.waiting.drain(..).for_each(|caller| _ = caller.send(Reply::Done(result.clone())));
    }
}

/// Returns what the servers that failed to start have said since the last call.
fn take_refusals(cluster: &mut Cluster) -> String {
    cluster.servers.values_mut().map(Server::take_refusal).collect()
}

/// Returns the output of a control command.
fn describe(cluster: &mut Cluster, action: &Action) -> String {
    match action {
        Action::Add | Action::Remove { .. } | Action::Replace { .. } | Action::Cancel => cluster
            .progress()
            .map(|(change, _)| format!("{change}; this continues if you press Ctrl-C\n"))
            .unwrap_or_default(),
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
