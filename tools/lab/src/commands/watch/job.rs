//! Another `cargo lab` command, which runs in the background while the screen shows its output.

use std::env;
use std::io::{self, BufRead, BufReader, PipeWriter};
use std::net::{Ipv4Addr, TcpListener};
use std::process::Command;
use std::sync::mpsc::{self, Receiver};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use crate::terminal::interrupt::UNTIL_INPUT_CLOSES;
use crate::terminal::progress::JOB_PROGRESS;

/// The debugger's port, unless it is taken. It is fixed, so that it can be forwarded before `watch` starts.
const DEBUGGER_PORT: u16 = 6824;

/// The command ends when this is dropped, or when this process is killed: either closes its input.
pub(super) struct Job {
    pub(super) arguments: Vec<String>,
    _input: PipeWriter,
    /// Runs the command, and returns its port if it had one.
    thread: JoinHandle<Option<u16>>,
    begun: Instant,
    lines: Receiver<String>,
    output: Output,
}

/// What a command has printed.
#[derive(Default)]
struct Output {
    text: String,
    /// Its latest progress line, which is empty between phases.
    progress: String,
}

impl Output {
    fn add(&mut self, line: &str) {
        match line.split_once(JOB_PROGRESS) {
            Some((unfinished, progress)) => {
                self.text.push_str(unfinished);
                progress.clone_into(&mut self.progress);
            }
            None => self.text.extend([line, "\n"]),
        }
    }
}

impl Job {
    /// Ends the `previous` job, and starts this one once that has exited. A server takes over its port.
    pub(super) fn start(arguments: Vec<String>, is_server: bool, previous: Option<Job>) -> io::Result<Job> {
        let previous = previous.map(|job| job.thread);
        let (stdin, input) = io::pipe()?;
        let (reader, writer) = io::pipe()?;
        let mut command = Command::new(env::current_exe()?);
        // Ctrl-Z must not stop the debugger, or a browser that it has started.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        command.args(&arguments).env(UNTIL_INPUT_CLOSES, "1");
        command.stdin(stdin).stdout(writer.try_clone()?).stderr(writer);
        let (sender, lines) = mpsc::channel();
        let errors = sender.clone();
        let thread = thread::Builder::new().spawn(move || {
            let last_port = previous.and_then(|thread| thread.join().ok()?);
            let port = if is_server { free_port(last_port.unwrap_or(DEBUGGER_PORT)) } else { None };
            if let Err(error) = command.args(port.map(|port| format!("--port={port}"))).status() {
                // Nobody reads this if the job has been dropped.
                let _ = errors.send(format!("cannot start it: {error}"));
            }
            port
        })?;
        thread::Builder::new().spawn(move || {
            BufReader::new(reader).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        })?;
        Ok(Job {
            output: Output { text: format!("$ cargo lab {}\n", arguments.join(" ")), ..Output::default() },
            arguments,
            _input: input,
            thread,
            begun: Instant::now(),
            lines,
        })
    }

    pub(super) fn is_running(&self) -> bool {
        !self.thread.is_finished()
    }

    /// Its output so far, and its progress.
    pub(super) fn text(&mut self) -> String {
        self.lines.try_iter().for_each(|line| self.output.add(&line));
        let is_running = self.is_running();
        let Output { text, progress } = &self.output;
        match is_running {
            true => format!(
                "{text}{progress}\n\nRunning for {} s. It continues if you go back, and ends when you quit.",
                self.begun.elapsed().as_secs()
            ),
            false => text.clone(),
        }
    }
}

/// The `preferred` port if it is free, or else any other.
fn free_port(preferred: u16) -> Option<u16> {
    let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    Some(bind(preferred).or_else(|_| bind(0)).ok()?.local_addr().ok()?.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_progress_line_replaces_the_last_one() {
        let mut output = Output::default();
        for line in ["\u{1}building", "a warning", "\u{1}run 1 of 9", "\u{1}run 5 of 9"] {
            output.add(line);
        }
        assert_eq!((&*output.text, &*output.progress), ("a warning\n", "run 5 of 9"));
    }
}
