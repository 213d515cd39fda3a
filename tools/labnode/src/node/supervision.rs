//! The protocol between a cluster's supervisor and a server.
//!
//! The server's standard input is a socket. The supervisor sends requests over it, and the server answers each with its
//! status. Standard output is left to the student's code.

use std::collections::BTreeSet;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::process;

use serde::{Deserialize, Serialize};

use super::Node;
use crate::error::{Error, PASSED};
use crate::membership::StepRequest;
use crate::os::json_lines::{receive, send};
use crate::runtime::Addresses;

/// A server's desired state.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Request {
    /// The servers of the cluster.
    pub(crate) peers: Addresses,
    /// Those with which it must exchange no messages.
    pub(crate) cut: BTreeSet<usize>,
    /// For a leader, the step of a membership change to carry out.
    pub(crate) step: Option<StepRequest>,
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

/// Answers requests until the supervisor exits, for whatever reason, and then exits as well.
pub(crate) fn serve_supervisor(node: &Node, mut peers: Addresses) {
    let socket = UnixStream::from(std::io::stdin().as_fd().try_clone_to_owned().expect("a file is free"));
    let mut requested = None;
    for request in receive::<Request>(&socket) {
        *node.network.cut.lock() = request.cut;
        if request.peers != peers {
            peers = request.peers;
            node.set_peers(&peers);
        }
        if let Some(step) = request.step.filter(|&step| requested != Some(step)) {
            requested = Some(step);
            node.reconfigurer.iter().for_each(|reconfigurer| reconfigurer.request(step));
        }
        let status = node.status();
        // Even the supervisor must not see state that a crash could undo.
        node.network.durable.wait();
        if send(&socket, &status).is_err() {
            break;
        }
    }
    process::exit(PASSED.into())
}
