//! The protocol between a cluster's supervisor and a server: commands and replies, as lines of JSON.

use std::collections::BTreeSet;
use std::io::BufRead;
use std::process;

use serde::{Deserialize, Serialize};

use super::{Addresses, Node};
use crate::console::print::put;
use crate::error::{Error, PASSED};
use crate::membership::StepRequest;

/// A command to a server.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum SupervisorCommand {
    /// Report your status. The reply is one line.
    Report,
    /// From now on, exchange no messages with these servers. The reply repeats the command.
    Cut(BTreeSet<usize>),
    /// From now on, the cluster consists of these servers.
    Peers(Addresses),
    /// Carry out this step of a membership change. Your reports show how far you have got.
    Step(StepRequest),
}

/// Asks the operating system to kill this process when its parent thread exits. A paused process cannot detect on its
/// own that its supervisor is gone.
#[cfg(target_os = "linux")]
pub(crate) fn end_with_supervisor() -> Result<(), Error> {
    let asked = rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL));
    asked.map_err(Error::cannot("set the parent-death signal"))
}

/// On other systems, a paused server detects its supervisor's exit only once it is resumed.
#[cfg(not(target_os = "linux"))]
pub(crate) fn end_with_supervisor() -> Result<(), Error> {
    Ok(())
}

/// Executes commands until the supervisor exits, for whatever reason, and then exits as well.
pub(crate) fn serve_supervisor(node: &Node) {
    for line in std::io::stdin().lock().lines().map_while(Result::ok) {
        match serde_json::from_str(&line) {
            Ok(SupervisorCommand::Report) => {
                let status = serde_json::to_string(&node.status()).expect("numbers can be written");
                // Even the supervisor must not see state that a crash could undo.
                node.network.durable.wait();
                put(format_args!("{status}\n"));
            }
            Ok(SupervisorCommand::Cut(servers)) => {
                *node.network.cut.lock() = servers;
                put(format_args!("{line}\n"));
            }
            Ok(SupervisorCommand::Peers(peers)) => node.set_peers(&peers),
            Ok(SupervisorCommand::Step(request)) => {
                node.reconfigurer.iter().for_each(|reconfigurer| reconfigurer.request(request));
            }
            Err(error) => tracing::warn!(line, %error, "invalid command from the supervisor"),
        }
    }
    process::exit(PASSED.into())
}
