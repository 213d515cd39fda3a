//! How servers tell each other what they have saved, so that one that has lost state finds out (`disk/witness.rs`).
//!
//! Every request and reply begins with its sender's progress, which the receiver records. On a new connection, each
//! side first tells the other what it has recorded about it. A server that lacks that progress stops, so it never
//! exchanges a request or a reply with a peer that knows better.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::thread;

use super::connection::{Connection, GREETING_BYTES_MAX, refused};
use super::{Network, Remote};
use crate::disk::Progress;
use crate::error::stop;

/// The kind of a request that has no purpose but to exchange progress.
pub(super) const INTRODUCTION: &str = "labnode.Introduction";

/// Asks the peers that are up what they have seen from this server.
pub(crate) fn ask_peers(
    network: &Arc<Network>,
    peers: &BTreeMap<usize, SocketAddr>,
) -> Vec<(usize, Progress)> {
    with_each_peer(network, peers, |remote| remote.has_seen().ok().flatten())
}

/// Exchanges progress with the peers that are up. Two followers might otherwise never hear from each other.
pub(crate) fn introduce(network: &Arc<Network>, peers: &BTreeMap<usize, SocketAddr>) {
    with_each_peer(network, peers, |remote| remote.introduce().ok());
}

/// Runs `ask` for all peers in parallel, and returns their answers.
fn with_each_peer<T: Send>(
    network: &Arc<Network>,
    peers: &BTreeMap<usize, SocketAddr>,
    ask: fn(Remote) -> Option<T>,
) -> Vec<(usize, T)> {
    let reachable = peers.keys().copied().filter(|&peer| peer != network.me && !network.is_cut(peer));
    thread::scope(|scope| {
        let start =
            |peer| scope.spawn(move || Some((peer, ask(Remote::new(network.clone(), peer, peers[&peer]))?)));
        let asking: Vec<_> = reachable.map(start).collect();
        asking.into_iter().filter_map(|thread| thread.join().ok().flatten()).collect()
    })
}

impl Network {
    /// Tells `peer` what this server has seen from it.
    pub(super) fn send_evidence(&self, peer: usize, connection: &mut Connection) -> io::Result<()> {
        connection.send(&[&Progress::to_bytes(self.durable.witness().and_then(|witness| witness.seen(peer)))])
    }

    /// Receives what `peer` has seen from this server. Stops the server if it has lost that state.
    pub(super) fn receive_evidence(
        &self,
        peer: usize,
        connection: &mut Connection,
    ) -> io::Result<Option<Progress>> {
        let (seen, _) = split_progress(&connection.receive(GREETING_BYTES_MAX)?)?;
        if let Some((witness, seen)) = self.durable.witness().zip(seen) {
            witness.check(peer, seen).unwrap_or_else(|error| stop(&error));
        }
        Ok(seen)
    }

    /// The bytes that a request or a reply from this server begins with.
    pub(super) fn progress(&self) -> [u8; Progress::BYTES] {
        Progress::to_bytes(self.durable.witness().map(|witness| witness.own()))
    }

    /// Records the progress that `peer` has reported.
    pub(super) fn record(&self, peer: usize, progress: Option<Progress>) {
        if let Some((witness, progress)) = self.durable.witness().zip(progress) {
            witness.record(peer, progress);
        }
    }
}

/// Splits a frame into its sender's progress and the rest. Clients have no progress.
pub(super) fn split_progress(frame: &[u8]) -> io::Result<(Option<Progress>, &[u8])> {
    let (progress, rest) = frame.split_first_chunk().ok_or_else(|| refused("a frame that is too short"))?;
    Ok((Progress::from_bytes(*progress), rest))
}
