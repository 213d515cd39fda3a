//! The command that starts a cluster, shows the status of its servers, and executes commands from other terminals.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use clap::Args;

use super::action::Action;
use super::control::{self, Caller, Control};
use super::default_folder;
use super::folder::{SERVERS_MAX, remove};
use super::reconcile::State;
use super::screen::{Output, Screen, table};
use super::servers::Cluster;
use crate::console::print::put;
use crate::console::suggest::{command, set_folder};
use crate::error::{Error, PASSED};
use crate::membership::probe;
use crate::os::program::termination_flag;

/// How often the screen and the progress of a command are updated.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// The time between two turns of the loop: while something is in progress, and otherwise.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);
const IDLE_INTERVAL: Duration = Duration::from_millis(200);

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

/// Starts a cluster and supervises it, or sends a command to a running one.
pub(crate) fn run(arguments: &ClusterArguments) -> Result<u8, Error> {
    let folder = match &arguments.data {
        Some(folder) => folder.clone(),
        None if arguments.action.is_some() => default_folder::find(),
        None => default_folder::prepare()?,
    };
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
    let mut cluster = Cluster::open(&folder, arguments.nodes.map(usize::from), arguments.port)?;
    let support = probe::check();
    // Unfinished work on 2F must not affect a cluster that does not need it.
    if let (Err(lack), true) = (&support, cluster.folder.has_changed()) {
        let folder = folder.display();
        return Err(Error::usage(format!(
            "the membership of the cluster in {folder} has changed,\nbut {lack}"
        )));
    }
    let screen = Screen::new();
    let log = screen.clone();
    cluster.log = Arc::new(move |line| log.print(Output::Log(line)));
    cluster.options.extend(arguments.no_batch.then_some("--no-batch"));
    cluster.is_reconfigurable = support.is_ok();
    let control = Control::open(&cluster.claim, &folder)?;
    Supervisor { control, cluster, support, screen, is_starting: true, pending: Vec::new() }.run()
}

/// A cluster, and those who watch it.
struct Supervisor {
    control: Control,
    cluster: Cluster,
    /// Whether the code can handle membership changes, and if not, what it lacks.
    support: Result<(), String>,
    screen: Screen,
    /// True until each server has reported or exited.
    is_starting: bool,
    pending: Vec<Pending>,
}

/// A command that has begun.
struct Pending {
    caller: Caller,
    /// What the reports have yet to show.
    awaited: Action,
    /// When the caller last got a reply.
    told: Instant,
}

impl Supervisor {
    /// Starts the servers, and runs the loop until the cluster is stopped and all of them have exited.
    fn run(mut self) -> Result<u8, Error> {
        // Until here, a signal simply ends the process.
        let is_interrupted = termination_flag()?;
        for server in self.cluster.members() {
            if let Err(error) = self.cluster.begin(&Action::Start { server }) {
                self.screen.print(Output::Warning(error.text));
            }
        }
        let (mut result, mut next_look) = (Ok(()), Instant::now() + LOOK_INTERVAL);
        while !(self.cluster.view.is_stopping && self.cluster.view.shows(&Action::Stop)?) {
            let is_busy = self.is_starting || self.cluster.view.is_stopping || self.cluster.is_changing();
            let interval = if is_busy || !self.pending.is_empty() { BUSY_INTERVAL } else { IDLE_INTERVAL };
            if let Ok(caller) = self.control.callers.recv_timeout(interval) {
                self.begin(caller);
            }
            self.cluster.turn();
            self.answer();
            // Ctrl-C also ends the servers, which must not be blamed for that.
            self.cluster.view.is_stopping |= is_interrupted.load(Ordering::Relaxed);
            if !self.cluster.view.is_stopping {
                result = self.cluster.folder.check_in_place().and_then(|()| self.end_startup());
                self.cluster.view.is_stopping = result.is_err();
                if next_look <= Instant::now() {
                    next_look = Instant::now() + LOOK_INTERVAL;
                    self.screen.show(&self.cluster);
                }
            }
        }
        self.screen.flush();
        // Once `stop` returns, the folder must be free for the next supervisor.
        drop((self.control, self.cluster));
        for pending in self.pending.iter().filter(|pending| pending.awaited == Action::Stop) {
            pending.caller.finish(Ok("the cluster has stopped\n".into()));
        }
        result.map(|()| PASSED)
    }

    /// Greets the user once no server is starting any more. Fails if no majority has started.
    fn end_startup(&mut self) -> Result<(), Error> {
        let cluster = &self.cluster;
        if !self.is_starting || cluster.view.states.contains(&State::Starting) {
            return Ok(());
        }
        for server in cluster.view.members_that(|state| state == State::Down) {
            self.screen.print(Output::Warning(format!("server {server} did not start")));
        }
        let up = cluster.view.members_that(|state| state != State::Down);
        // During a change, only the servers' logs can tell which of them are a majority.
        if up.is_empty() || 2 * up.len() <= cluster.len() && !cluster.is_changing() {
            let count = format!("{} of {}", up.len(), cluster.len());
            return Err(Error::failed(format!(
                "only {count} servers started, but a cluster needs a majority"
            )));
        }
        self.is_starting = false;
        self.screen.print(Output::Text(greeting(cluster, &up, self.control.is_reachable)));
        if let Some((change, _)) = cluster.progress() {
            self.screen
                .print(Output::Text(format!("Resuming an interrupted membership change: {change}.\n\n")));
        }
        self.screen.show(cluster);
        Ok(())
    }

    fn begin(&mut self, caller: Caller) {
        let is_change = caller.action.changes_membership();
        let begun = match &self.support {
            Err(lack) if is_change => {
                Err(format!("{lack}\nThen restart the cluster. Nothing has been changed."))
            }
            _ => self.cluster.begin(&caller.action).map_err(|error| error.text),
        };
        let awaited = match begun {
            Ok(awaited) => awaited,
            Err(refusal) => return caller.finish(Err(refusal)),
        };
        if caller.action == Action::Cancel {
            self.end_change(&Err("the change was cancelled".into()));
        }
        if let Some((change, _)) = self.cluster.progress().filter(|_| is_change) {
            caller.progress(format!("{change}; this continues if you press Ctrl-C\n"));
        }
        self.pending.push(Pending { caller, awaited, told: Instant::now() });
    }

    /// Replies to the pending commands.
    fn answer(&mut self) {
        if let Some(result) = self.cluster.finished.take() {
            self.screen.print(Output::Text(result.clone()));
            self.end_change(&Ok(result));
        }
        self.pending.retain_mut(|pending| pending.advance(&self.cluster));
    }

    fn end_change(&mut self, result: &Result<String, String>) {
        let waiting = self.pending.extract_if(.., |pending| pending.caller.action.changes_membership());
        waiting.for_each(|pending| pending.caller.finish(result.clone()));
    }
}

impl Pending {
    /// Tells the caller its command's result or progress. Returns true if it is still waiting.
    fn advance(&mut self, cluster: &Cluster) -> bool {
        let action = &self.caller.action;
        let result = match cluster.view.shows(&self.awaited) {
            Ok(false) => None,
            Ok(true) => {
                self.awaited = action.clone();
                describe(cluster, action).map(Ok)
            }
            Err(mut error) => {
                if action.changes_membership() {
                    error.text += "\nThe change is waiting for that server. To give up:\n  ";
                    error.text += &command("cancel");
                }
                Some(Err(cluster.explain(&self.awaited, error).text))
            }
        };
        if let Some(result) = result {
            self.caller.finish(result);
            return false;
        }
        if self.told.elapsed() < LOOK_INTERVAL {
            return true;
        }
        self.told = Instant::now();
        self.caller.progress(match (&self.awaited, cluster.progress()) {
            (Action::Start { server }, _) => {
                format!("  waiting for server {server} to read its data and run `make`\n")
            }
            (_, Some((_, waiting_for))) if action.changes_membership() => format!("  {waiting_for}\n"),
            _ => "waiting for the servers\n".into(),
        })
    }
}

fn greeting(cluster: &Cluster, up: &[usize], accepts_commands: bool) -> String {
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
        "{}{servers}\n  {}\n\n\
         Try this in a second terminal:\n  \
         redis-cli -p {} set greeting hello\n  \
         redis-cli -p {} get greeting\n\
         {commands}\n\
         Ctrl-C stops the cluster.\n\n",
        labloopback::warning(),
        cluster.folder.path().display(),
        cluster.address(first).port(),
        cluster.address(second).port(),
    )
}

/// Returns the output of a command that has taken effect; `None` if the supervisor has more to do for it.
fn describe(cluster: &Cluster, action: &Action) -> Option<String> {
    Some(match action {
        Action::Status => table(cluster),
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
        Action::Add | Action::Remove { .. } | Action::Replace { .. } | Action::Cancel | Action::Stop => {
            return None;
        }
    })
}
