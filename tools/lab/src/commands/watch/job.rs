//! Another `cargo lab` command, which runs in the background while the screen shows its output.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::Instant;
use std::{env, thread};

use crate::terminal::interrupt::UNTIL_INPUT_CLOSES;

/// The command ends when this is dropped, or when this process is killed: either closes its input.
pub(super) struct Job {
    pub(super) arguments: Vec<String>,
    child: Child,
    begun: Instant,
    lines: Receiver<String>,
    output: String,
}

impl Job {
    pub(super) fn start(arguments: Vec<String>) -> io::Result<Job> {
        let (reader, writer) = io::pipe()?;
        let mut command = Command::new(env::current_exe()?);
        // Ctrl-Z must not stop the debugger, or a browser that it has started.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let child = command
            .args(&arguments)
            .env(UNTIL_INPUT_CLOSES, "1")
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .spawn()?;
        let (sender, lines) = mpsc::channel();
        thread::spawn(move || {
            BufReader::new(reader).lines().map_while(Result::ok).try_for_each(|line| sender.send(line + "\n"))
        });
        Ok(Job {
            output: format!("$ cargo lab {}\n", arguments.join(" ")),
            arguments,
            child,
            begun: Instant::now(),
            lines,
        })
    }

    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Its output so far.
    pub(super) fn text(&mut self) -> String {
        self.output.extend(self.lines.try_iter());
        match self.is_running() {
            true => format!(
                "{}\nRunning for {} s. It continues if you go back, and ends when you quit.",
                self.output,
                self.begun.elapsed().as_secs()
            ),
            false => self.output.clone(),
        }
    }
}
