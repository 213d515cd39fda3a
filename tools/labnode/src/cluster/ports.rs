//! The local ports of a cluster: a range of 100, with two ports for each server ID and one for the supervisor.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::thread;
use std::time::{Duration, Instant};

use crate::error::Error;
use crate::membership::IDS;

/// The first base port to try, and the increment between attempts.
const FIRST_PORT: u16 = 7100;
const PORT_STEP: u16 = 100;

/// The offsets from the first client port to the first peer port and to the supervisor's port.
const PEERS_ABOVE: u16 = 50;
const SUPERVISOR_ABOVE: u16 = 99;

/// How long the servers of a killed supervisor may take to release their ports, and how often to check.
const RELEASE_TIME: Duration = Duration::from_secs(1);
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

const _: () = assert!(PEERS_ABOVE + IDS as u16 <= SUPERVISOR_ABOVE);

/// The local ports used by a cluster's servers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ports(u16);

impl Ports {
    /// Finds ports for a cluster: the range that starts at `port` if given, or else the first free range. The range
    /// stays reserved while the supervisor's port is in use.
    pub(super) fn find(port: Option<u16>, servers: &BTreeSet<usize>) -> Result<(Ports, TcpListener), Error> {
        let claim = |ports: Ports| {
            let claim =
                TcpListener::bind((Ipv4Addr::LOCALHOST, ports.0.checked_add(SUPERVISOR_ABOVE)?)).ok()?;
            servers.iter().all(|&server| ports.are_free(server)).then_some((ports, claim))
        };
        if let Some(port) = port {
            let end = Instant::now() + RELEASE_TIME;
            while claim(Ports(port)).is_none() && Instant::now() < end {
                thread::sleep(LOOK_INTERVAL);
            }
            return claim(Ports(port)).ok_or_else(|| {
                let last = u32::from(port) + u32::from(SUPERVISOR_ABOVE);
                Error::failed(format!("ports {port} to {last} are not all free; choose another --port"))
            });
        }
        // The OS assigns ephemeral ports from 32768 upwards, and could reuse a server's port while it is down.
        let mut all = (FIRST_PORT..32_000).step_by(PORT_STEP.into()).map(Ports);
        all.find_map(claim).ok_or_else(|| Error::failed("there are no free ports"))
    }

    /// True if no process listens on a server's ports. They are released immediately.
    pub(super) fn are_free(self, server: usize) -> bool {
        [self.for_clients(server), self.for_peers(server)]
            .iter()
            .all(|address| TcpListener::bind(address).is_ok())
    }

    pub(super) fn for_clients(self, server: usize) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.0 + server as u16).into()
    }

    pub(super) fn for_peers(self, server: usize) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.0 + PEERS_ABOVE + server as u16).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_that_was_asked_for_is_refused_only_after_a_wait() {
        let servers = BTreeSet::from([0]);
        let (Ports(port), _claim) = Ports::find(None, &servers).expect("there are free ports");
        let begun = Instant::now();
        Ports::find(Some(port), &servers).expect_err("it is taken");
        assert!(begun.elapsed() >= RELEASE_TIME);
    }
}
