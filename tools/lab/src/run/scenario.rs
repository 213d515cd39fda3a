//! Runs a scenario in its own `labscenario` process, so that an endless loop or a crash ends only that run.

use std::env::consts::EXE_SUFFIX;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{fs, thread};

use crate::error::Error;
use crate::kit::Kit;
use crate::os::archive::read_within;
use crate::os::nonce;
use crate::terminal::interrupt;

/// The stages that `cargo lab search` covers.
pub(crate) const SEARCH_STAGES: [&str; 4] = ["2a", "2b", "2c", "2d"];

/// The real time limit of a run. The simulator reports an endless loop much sooner.
const TIME_MAX: Duration = Duration::from_secs(60);

/// The maximum size of a run's output, in bytes.
const OUTPUT_MAX: u64 = 128 << 20;

/// How often a run checks for Ctrl-C.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A `labscenario` binary, which contains one implementation of Raft.
#[derive(Debug)]
pub struct Runner {
    pub(crate) program: PathBuf,
    pub(crate) options: String,
}

impl Runner {
    /// The binary at `program`. `options` select its code in replay commands, like [`crate::kit::Code::suffix`].
    pub fn new(program: PathBuf, options: &str) -> Runner {
        Runner { program, options: options.into() }
    }

    /// Copies the binary at `built` to a place where builds of other code do not overwrite it.
    ///
    /// # Errors
    ///
    /// If it cannot be copied.
    pub fn install(kit: &Kit, built: &Path, options: &str) -> Result<Runner, Error> {
        let folder = kit.target().join("lab").join("runners");
        let code = options.replace(|letter: char| !letter.is_alphanumeric(), "-");
        let program = folder.join(format!("labscenario{code}{EXE_SUFFIX}"));
        // Another command may be running the previous copy.
        let draft = folder.join(nonce());
        fs::create_dir_all(&folder)
            .and_then(|()| fs::copy(built, &draft))
            .and_then(|_| fs::rename(&draft, &program))
            .map_err(|error| Error::file("write", &program, &error))?;
        Ok(Runner::new(program, options))
    }

    pub(crate) fn command(&self, subcommand: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.args([subcommand, "--options", &self.options]);
        command
    }

    /// Runs `scenario`, and returns the result as JSON. Reports call the run `name`.
    ///
    /// # Errors
    ///
    /// If the process ends without a result. A malformed scenario or a failed check is a result.
    pub fn run(&self, name: &str, scenario: &str) -> Result<String, Error> {
        let cannot_run = |error| Error::file("run", &self.program, &error);
        let mut command = self.command("run");
        command.arg(format!("--name={name}")).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().map_err(cannot_run)?;
        // The process reads its input first, and stops reading only to reject it.
        let _ = child.stdin.take().expect("its input is piped").write_all(scenario.as_bytes());
        let output = child.stdout.take().expect("its output is piped");
        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || sender.send(read_within(output, OUTPUT_MAX)));

        let start = Instant::now();
        let output = loop {
            match receiver.recv_timeout(POLL_INTERVAL) {
                _ if interrupt::requested() => break Err(Error::Interrupted("interrupted".into())),
                Ok(output) => {
                    break output.map_err(|why| Error::Kit(format!("cannot read the run's result: {why}")));
                }
                Err(RecvTimeoutError::Timeout) if start.elapsed() < TIME_MAX => {}
                Err(_) => {
                    break Err(Error::Kit(format!("the run took over {TIME_MAX:?}; try a shorter duration")));
                }
            }
        };
        if output.is_err() {
            // It may already have exited.
            let _ = child.kill();
        }
        let status = child.wait().map_err(cannot_run)?;
        // Any earlier lines are the output of the student's code.
        match String::from_utf8_lossy(&output?).lines().next_back() {
            Some(line) if line.starts_with("{\"") && line.ends_with('}') => Ok(line.into()),
            _ => Err(Error::Kit(format!("the run ended without a result ({status}); see the terminal"))),
        }
    }
}
