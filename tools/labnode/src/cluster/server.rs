//! A single server in a cluster: a process that the supervisor starts, stops and monitors.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use crate::error::Error;
use crate::node::NodeStatus;
use crate::node::supervision::SupervisorCommand;

/// The startup timeout. A starting server reads and verifies all of its data.
const START_TIME: Duration = Duration::from_secs(300);

/// How long to wait for a server to confirm a partition.
const CUT_TIME: Duration = Duration::from_secs(1);

/// How many requests for a report may be outstanding. More could fill the pipe to a server that is stuck.
const UNANSWERED_MAX: usize = 100;

/// How much of a server's standard error is kept to explain a failed start.
const REFUSAL_BYTES: usize = 4096;

/// A server's ID, and a line that it wrote to standard error.
pub(crate) type LogLine = (usize, String);

/// A server.
pub(crate) struct Server {
    id: usize,
    process: Option<Process>,
    is_paused: bool,
    /// The peers that this server is partitioned from.
    cut: BTreeSet<usize>,
    /// What the server wrote to standard error during a start that failed.
    refusal: String,
}

/// A server process, which is killed when this value is dropped.
struct Process {
    child: Child,
    commands: ChildStdin,
    reports: Arc<Mutex<Reports>>,
    /// The partitions that the server has confirmed.
    cuts: Receiver<BTreeSet<usize>>,
}

/// A server's last two status reports. The difference between them shows how busy it is.
#[derive(Clone, Copy, Default)]
struct Reports {
    last: Option<(NodeStatus, Instant)>,
    before: Option<(NodeStatus, Instant)>,
    /// The number of requests since the last report.
    unanswered: usize,
}

/// A server's state, as seen by the supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// The cluster has no server with this ID.
    Absent,
    Down,
    /// The server has not reported its status yet.
    Starting {
        process: u32,
    },
    Paused {
        process: u32,
    },
    Up {
        process: u32,
        status: NodeStatus,
        operations_per_second: u64,
    },
}

impl Server {
    /// Creates a server without starting it.
    pub(crate) fn new(id: usize) -> Server {
        Server { id, process: None, is_paused: false, cut: BTreeSet::new(), refusal: String::new() }
    }

    /// Runs the command line `words`, and waits until the server is ready. Its standard error is sent to `said`.
    pub(crate) fn start(&mut self, words: &[OsString], said: &Sender<LogLine>) -> Result<(), Error> {
        let id = self.id;
        if self.is_up() {
            return Err(Error::usage(format!("server {id} is running")));
        }
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).arg("--supervised");
        if !self.cut.is_empty() {
            let cut: Vec<String> = self.cut.iter().map(usize::to_string).collect();
            command.arg("--cut").arg(cut.join(","));
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let child = command.spawn();
        let mut child = child.map_err(Error::cannot(format!("start server {id}")))?;
        let (commands, output) = (child.stdin.take().expect("piped"), child.stdout.take().expect("piped"));
        let errors = child.stderr.take().expect("piped");
        let said = said.clone();
        let speaker = thread::spawn(move || {
            let mut beginning = String::new();
            for line in BufReader::new(errors).lines().map_while(Result::ok) {
                if beginning.len() < REFUSAL_BYTES {
                    beginning.extend([&line, "\n"]);
                }
                // The receiver may be gone.
                _ = said.send((id, line));
            }
            beginning
        });
        let (ready, is_ready) = mpsc::channel();
        let reports = Arc::new(Mutex::default());
        let notes = reports.clone();
        let (confirm, cuts) = mpsc::channel();
        thread::spawn(move || listen(output, &ready, &notes, &confirm));
        self.process = Some(Process { child, commands, reports, cuts });
        self.is_paused = false;
        self.wait_until_ready(&is_ready).inspect_err(|_| {
            // Forward the server's own output first.
            self.refusal = speaker.join().unwrap_or_default();
        })
    }

    /// Returns the server's own explanation of a failed start, once.
    pub(crate) fn take_refusal(&mut self) -> String {
        std::mem::take(&mut self.refusal)
    }

    fn wait_until_ready(&mut self, is_ready: &Receiver<()>) -> Result<(), Error> {
        is_ready.recv_timeout(START_TIME).map_err(|_| {
            self.kill();
            Error::failed(format!("server {} did not start", self.id))
        })
    }

    /// Kills the process, as `kill -9` does. Returns false if it was not running.
    pub(crate) fn kill(&mut self) -> bool {
        self.is_paused = false;
        self.process.take().is_some()
    }

    /// Suspends or resumes the process. To its peers, a suspended server just appears very slow.
    pub(crate) fn set_paused(&mut self, is_paused: bool) -> Result<(), Error> {
        if !self.is_up() {
            return Err(Error::usage(format!("server {} is down", self.id)));
        }
        let pid = Pid::from_child(&self.process.as_ref().expect("it is up").child);
        // If the process has exited, `is_up` will notice.
        if kill_process(pid, if is_paused { Signal::STOP } else { Signal::CONT }).is_ok() && is_paused {
            // On a busy machine, its threads can run on for a while after the signal.
            _ = waitid(
                WaitId::Pid(pid),
                WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT,
            );
        }
        self.is_paused = is_paused;
        Ok(())
    }

    /// Partitions the server from exactly these peers, and waits for that to take effect if it is running.
    pub(crate) fn cut_off(&mut self, others: BTreeSet<usize>) {
        if self.cut == others {
            return;
        }
        self.cut = others;
        self.send(&SupervisorCommand::Cut(self.cut.clone()));
        if let Some(process) = self.process.as_ref().filter(|_| !self.is_paused) {
            while process.cuts.recv_timeout(CUT_TIME).is_ok_and(|cut| cut != self.cut) {}
        }
    }

    /// The peers that this server is partitioned from.
    pub(crate) fn cut(&self) -> &BTreeSet<usize> {
        &self.cut
    }

    /// Requests a status report. Once it arrives, [`Server::state`] reflects it.
    pub(crate) fn ask(&mut self) {
        let Some(process) = self.process.as_ref().filter(|_| !self.is_paused) else { return };
        let mut reports = process.reports.lock();
        reports.unanswered += 1;
        if reports.unanswered <= UNANSWERED_MAX {
            drop(reports);
            self.send(&SupervisorCommand::Report);
        }
    }

    /// Checks whether the process has exited, and returns the server's last known state.
    pub(crate) fn state(&mut self) -> State {
        if !self.is_up() {
            return State::Down;
        }
        let Some(process) = &self.process else { return State::Down };
        let id = process.child.id();
        if self.is_paused {
            return State::Paused { process: id };
        }
        let Reports { last, before, .. } = *process.reports.lock();
        let Some((status, at)) = last else { return State::Starting { process: id } };
        let operations_per_second = before.map_or(0, |(earlier, since)| {
            let operations = status.operations.saturating_sub(earlier.operations) as f64;
            (operations / (at - since).as_secs_f64().max(1e-3)).round() as u64
        });
        State::Up { process: id, status, operations_per_second }
    }

    /// Returns true if the process is alive, even if it is paused.
    pub(crate) fn is_up(&mut self) -> bool {
        if self.process.as_mut().is_some_and(|process| !matches!(process.child.try_wait(), Ok(None))) {
            self.process = None;
            self.is_paused = false;
        }
        self.process.is_some()
    }

    /// Sends a command, unless the server is down.
    pub(super) fn send(&mut self, command: &SupervisorCommand) {
        let line = serde_json::to_string(command).expect("a command is serializable");
        if let Some(process) = &mut self.process {
            // If the process has exited, `is_up` will notice.
            _ = writeln!(process.commands, "{line}");
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may already have exited.
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

/// Reads a server's standard output: one line that signals readiness, followed by replies.
fn listen(output: impl Read, ready: &Sender<()>, reports: &Mutex<Reports>, cuts: &Sender<BTreeSet<usize>>) {
    let mut lines = BufReader::new(output).lines().map_while(Result::ok);
    if lines.next().is_none() || ready.send(()).is_err() {
        return;
    }
    for line in lines {
        if let Ok(SupervisorCommand::Cut(cut)) = serde_json::from_str(&line) {
            _ = cuts.send(cut);
        }
        let Ok(status) = serde_json::from_str(&line) else { continue };
        let mut reports = reports.lock();
        reports.before = reports.last.replace((status, Instant::now()));
        reports.unanswered = 0;
    }
}
