//! Another `cargo lab` command, which runs in the background while the screen shows its output.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::Instant;
use std::{env, thread};

use crate::terminal::interrupt::UNTIL_INPUT_CLOSES;
use crate::terminal::progress::JOB_PROGRESS;

/// The command ends when this is dropped, or when this process is killed: either closes its input.
pub(super) struct Job {
    pub(super) arguments: Vec<String>,
    child: Child,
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
            BufReader::new(reader).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Job {
            output: Output { text: format!("$ cargo lab {}\n", arguments.join(" ")), ..Output::default() },
            arguments,
            child,
            begun: Instant::now(),
            lines,
        })
    }

    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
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
