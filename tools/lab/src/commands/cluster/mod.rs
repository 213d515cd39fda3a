//! `cargo lab cluster`: runs the student's code as a real cluster.
//!
//! The `labnode` binary does the work. It depends on a database and other crates that no test needs, so it is built
//! on first use.

mod ports;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::Args;

use self::ports::ReservedPorts;
use crate::build::{node, on_demand};
use crate::error::Error;
use crate::kit::{Code, Kit, busy, todos};
use crate::os;

/// The lab whose service the cluster runs.
const LAB: &str = "3";

/// The text of `cargo lab cluster --help`.
pub(crate) const HELP: &str = "\
Run your Raft and your service as a real cluster: several processes that
communicate over TCP, persist to disk, and serve redis-cli or any other Redis
client. Requires Unix, and labs 2 and 3 must be complete.

The cluster runs until you press Ctrl-C. Its data is kept, and the next run
resumes from it.";

/// The part of the command line that `labnode` parses, for both `-h` and `--help`.
pub(crate) const OPTIONS: &str = "\
Cluster options:
  --nodes N    number of servers in a new cluster (default: 3)
  --port PORT  client port of the first server; the others use the next ports
  --fresh      permanently delete the cluster's data and start a new cluster
  --no-batch   persist each write separately and block until it is durable;
               much slower, with the same guarantees
  --data DIR   folder for the servers' data (default: .raftlab/cluster)

Commands for a running cluster (use a second terminal and the same --data):
  status       show the state of each server, and which servers vote
  kill N       kill server N, like `kill -9`
  start N      restart a server that is down
  pause N      suspend a server; to the others it is simply unresponsive
  resume N     resume a paused server
  cut N M      cut the link between two servers
  heal         restore all links
  stop         shut down the cluster

Membership changes (they need stage 2F, and resume if they are interrupted):
  add          add a new server, which votes once it has caught up
  remove N     remove server N for good
  replace N    add a new server, then remove server N, whose disk may be lost
  cancel       cancel the change in progress";

/// The arguments of a `labnode` command, which `labnode` parses itself.
#[derive(Args, Debug)]
pub struct ClusterArguments {
    /// Options, or a command for the running cluster.
    #[arg(value_name = "OPTION or COMMAND", trailing_var_arg = true, allow_hyphen_values = true)]
    pub words: Vec<OsString>,
}

impl ClusterArguments {
    /// True if the arguments are a command for a running cluster. Options may precede the command.
    fn is_control_command(&self) -> bool {
        let mut words = self.words.iter();
        while let Some(word) = words.next() {
            if !word.as_encoded_bytes().starts_with(b"-") {
                return true;
            }
            if ["--data", "--nodes", "--port"].iter().any(|option| word == option) {
                // The next argument is this option's value.
                words.next();
            }
        }
        false
    }

    /// True if the arguments request help.
    fn asks_for_help(&self) -> bool {
        self.words.iter().any(|word| word == "-h" || word == "--help")
    }
}

/// Builds `code` as a real cluster, and returns the path of the binary.
///
/// # Errors
///
/// If the student has not finished both labs, if the code does not compile, or if the platform is not Unix.
pub fn build(kit: &Kit, code: Code) -> Result<PathBuf, Error> {
    require_unix()?;
    if let Some(todo) = todos::first_todo(kit, code, LAB)? {
        return Err(Error::Usage(format!(
            "a real cluster needs labs 2 and 3 to be complete, but this is not implemented yet:\n  {todo}\n\
             run `cargo lab` to see the next step"
        )));
    }
    node::build(kit, code)
}

fn require_unix() -> Result<(), Error> {
    if !cfg!(unix) {
        return Err(Error::Usage(
            "a real cluster needs Unix: Linux, macOS, or the Windows Subsystem for Linux".into(),
        ));
    }
    Ok(())
}

/// Replaces this process with `program`, so that signals reach it directly. Returns only on failure.
pub fn become_program(kit: &Kit, program: &Path, command: &str, arguments: &ClusterArguments) -> Error {
    let mut words = Command::new(program);
    words.arg(command).args(&arguments.words);
    words.env("LAB_ROOT", kit.root()).env("LAB_FOLDER", kit.target().join("lab"));
    let _busy = busy::announce(kit);
    #[cfg(unix)]
    if let Some(lock) = &_busy {
        // The cluster inherits the lock. If not, it only shares a core with `watch`.
        let _ = rustix::io::fcntl_setfd(lock, rustix::io::FdFlags::empty());
    }
    match os::exec(&mut words) {
        // `build` requires Unix, where `exec` returns only on failure.
        Ok(code) => std::process::exit(code.into()),
        Err(error) => error,
    }
}

/// Runs `code` as a real cluster, or sends a command to a running one. Returns only on failure.
///
/// # Errors
///
/// Same as [`build`].
pub fn run(kit: &Kit, code: Code, command: &str, arguments: &ClusterArguments) -> Result<u8, Error> {
    let is_control_command = command == "cluster" && arguments.is_control_command();
    // A control command goes to the running servers, so the current state of the student's files is irrelevant.
    if is_control_command {
        require_unix()?;
        let program = match on_demand::last_build(kit, node::PROGRAM) {
            Some(program) => program,
            None => node::build(kit, code)?,
        };
        return Err(become_program(kit, &program, command, arguments));
    }
    let starts = command == "cluster" && !arguments.asks_for_help();
    let ports = if starts { Some(ReservedPorts::take(&arguments.words)?) } else { None };
    let program = build(kit, code)?;
    let port = ports.and_then(ReservedPorts::release).into_iter().flatten();
    let arguments = ClusterArguments { words: arguments.words.iter().cloned().chain(port).collect() };
    Err(become_program(kit, &program, command, &arguments))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_may_follow_its_options() {
        for (words, is_control_command) in [
            ("status", true),
            ("--data D status", true),
            ("--data=D kill 0", true),
            ("status --data D", true),
            ("", false),
            ("--data status", false),
            ("--nodes 5 --port 7100 --fresh --data D", false),
        ] {
            let words = words.split_whitespace().map(Into::into).collect();
            assert_eq!(ClusterArguments { words }.is_control_command(), is_control_command);
        }
    }

    #[cfg(unix)]
    #[test]
    fn only_starting_a_cluster_needs_finished_labs() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        for module in crate::students::modules() {
            os::disk::write(&kit.root().join(format!("{module}.rs")), "todo!(\"2A: vote\")").unwrap();
        }
        assert!(build(&kit, Code::STUDENT).unwrap_err().to_string().contains("to be complete"));
        // This kit has no manifest, so the command gets as far as cargo.
        let status = run(&kit, Code::STUDENT, "cluster", &ClusterArguments { words: vec!["status".into()] });
        assert!(status.unwrap_err().to_string().contains("cargo could not build"));
    }
}
