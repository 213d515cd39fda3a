//! A server's process. Threads do its I/O, so that a server that is stuck cannot block the supervisor.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, PipeReader, Read};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use super::reconcile::State;
use crate::node::NodeStatus;
use crate::node::supervision::Request;
use crate::os::json_lines::{receive, send};

/// How long a server may take to answer before it counts as silent.
const ANSWER_TIME: Duration = Duration::from_secs(2);

/// The minimum intervals between two polls, and between two samples of the throughput.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// How many lines of output are kept to explain an exit, and the length at which a line is split.
const LAST_LINES: usize = 30;
const LINE_BYTES: u64 = 4096;

/// A server's process, which is killed when this value is dropped.
pub(super) struct Process {
    child: Child,
    last_signal: Option<Signal>,
    requests: Sender<Request>,
    reports: Receiver<NodeStatus>,
    /// When each unanswered request was sent, and whether a command waits for its answer.
    unanswered: VecDeque<(Instant, bool)>,
    next_poll: Instant,
    status: Option<NodeStatus>,
    /// A recent count of operations, and its time.
    sample: (u64, Instant),
    pub(super) operations_per_second: u64,
    /// Delivers the last lines of output once the process has closed it.
    output: Receiver<Vec<String>>,
    pub(super) last_lines: Option<Vec<String>>,
}

impl Process {
    /// Starts a server. Each line that it prints is passed to `log`.
    pub(super) fn spawn(mut command: Command, log: impl Fn(&str) + Send + 'static) -> io::Result<Process> {
        let ((socket, theirs), (reader, writer)) = (UnixStream::pair()?, io::pipe()?);
        let (requests, requested) = mpsc::channel();
        let (report, reports) = mpsc::channel();
        let (close, output) = mpsc::channel();
        let mut replies = receive(socket.try_clone()?);
        thread::Builder::new().spawn(move || requested.iter().try_for_each(|next| send(&socket, &next)))?;
        thread::Builder::new().spawn(move || replies.all(|status| report.send(status).is_ok()))?;
        thread::Builder::new().spawn(move || close.send(forward(reader, log)))?;
        Ok(Process {
            child: command.stdin(OwnedFd::from(theirs)).stdout(writer.try_clone()?).stderr(writer).spawn()?,
            last_signal: None,
            requests,
            reports,
            unanswered: VecDeque::new(),
            next_poll: Instant::now(),
            status: None,
            sample: (0, Instant::now()),
            operations_per_second: 0,
            output,
            last_lines: None,
        })
    }

    pub(super) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal, unless the process has exited.
    pub(super) fn signal(&mut self, signal: Signal) {
        if matches!(self.child.try_wait(), Ok(None)) {
            _ = kill_process(Pid::from_child(&self.child), signal);
        }
        self.last_signal = Some(signal);
        self.restart_deadlines();
    }

    /// Sends a request. A routine poll, which no command waits for, is skipped if the last one is recent or unanswered.
    pub(super) fn ask(&mut self, request: Request, is_awaited: bool) {
        let now = Instant::now();
        if is_awaited || self.unanswered.is_empty() && self.next_poll <= now {
            // If the process has exited, `state` will notice.
            _ = self.requests.send(request);
            self.unanswered.push_back((now, is_awaited));
            self.next_poll = now + POLL_INTERVAL;
        }
    }

    /// True if the server has reported since the last command.
    pub(super) fn is_current(&self) -> bool {
        !self.unanswered.iter().any(|&(_, is_awaited)| is_awaited)
    }

    /// Takes the reports that have arrived, and returns the server's state.
    pub(super) fn state(&mut self) -> State {
        while let Ok(status) = self.reports.try_recv() {
            self.status = Some(status);
            self.unanswered.pop_front();
            self.restart_deadlines();
            let (operations, time) =
                (status.operations.saturating_sub(self.sample.0), self.sample.1.elapsed());
            if time >= SAMPLE_INTERVAL {
                self.operations_per_second = (operations as f64 / time.as_secs_f64()).round() as u64;
                self.sample = (status.operations, Instant::now());
            }
        }
        self.last_lines = self.last_lines.take().or_else(|| self.output.try_recv().ok());
        let is_overdue = self.unanswered.front().is_some_and(|(sent, _)| sent.elapsed() > ANSWER_TIME);
        match (self.last_signal, self.status) {
            _ if self.last_lines.is_some() && !matches!(self.child.try_wait(), Ok(None)) => State::Down,
            (Some(Signal::KILL), _) => State::Stopping,
            (Some(Signal::STOP), _) if self.is_suspended() => State::Paused,
            (_, None) => State::Starting,
            _ if is_overdue => State::Silent,
            (_, Some(status)) => State::Up(status),
        }
    }

    /// A server that has just started or resumed is not to blame for the age of its requests.
    fn restart_deadlines(&mut self) {
        self.unanswered.iter_mut().for_each(|(sent, _)| *sent = Instant::now());
    }

    /// On a busy machine, the threads of a process can run on for a while after SIGSTOP.
    fn is_suspended(&self) -> bool {
        let options = WaitIdOptions::STOPPED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        matches!(waitid(WaitId::Pid(Pid::from_child(&self.child)), options), Ok(Some(_)))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may already have exited.
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

/// Passes each line of a server's output to `log`, and returns the last ones.
fn forward(output: PipeReader, log: impl Fn(&str)) -> Vec<String> {
    let (mut output, mut bytes, mut last) = (BufReader::new(output), Vec::new(), VecDeque::new());
    while output.by_ref().take(LINE_BYTES).read_until(b'\n', &mut bytes).is_ok_and(|length| length > 0) {
        let line = String::from_utf8_lossy(&bytes).trim_end().to_owned();
        log(&line);
        last.push_back(line);
        last.drain(..last.len().saturating_sub(LAST_LINES));
        bytes.clear();
    }
    last.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a shell script in place of a server.
    fn spawn(script: &str) -> (Process, Receiver<String>) {
        let (log, lines) = mpsc::channel();
        let mut command = Command::new("bash");
        command.args(["-c", script]);
        (Process::spawn(command, move |line| _ = log.send(line.to_owned())).expect("bash starts"), lines)
    }

    #[test]
    fn output_is_shown_and_is_never_taken_for_a_report() {
        let report = serde_json::to_string(&NodeStatus::default()).expect("it is serializable");
        let (mut process, lines) = spawn(&format!(r"echo '{report}'; printf '\377\n' >&2; read; printf ..."));
        assert_eq!(Vec::from_iter(lines.iter().take(2)), [&report, "\u{fffd}"]);
        assert_eq!(process.state(), State::Starting);
        process.ask(Request::default(), true);
        assert_eq!(Vec::from_iter(lines), ["..."]);
    }

    #[test]
    fn a_server_that_reads_nothing_does_not_block_its_supervisor() {
        let (mut process, _) = spawn("kill -STOP $$");
        (0..50_000).for_each(|_| process.ask(Request::default(), true));
        assert_eq!((process.state(), process.is_current()), (State::Starting, false));
    }
}
