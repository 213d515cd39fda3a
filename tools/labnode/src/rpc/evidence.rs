//! How servers tell each other what they have saved, so that one that has lost state finds out (`disk/witness.rs`).
//!
//! Every request and reply begins with its sender's progress, which the receiver records. On a new connection, each
//! side first tells the other what it has recorded about it. A server that lacks that progress stops, so it never
//! exchanges a request or a reply with a peer that knows better.

use std::io;

use super::Network;
use super::connection::{Connection, GREETING_BYTES_MAX, refused};
use crate::disk::Progress;
use crate::error::stop;

/// The kind of a request that has no purpose but to exchange progress.
pub(crate) const INTRODUCTION: &str = "labnode.Introduction";

impl Network {
    /// Tells `peer` what this server has seen from it.
    pub(super) fn send_evidence(&self, peer: usize, connection: &mut Connection) -> io::Result<()> {
        connection.send(&[&Progress::to_bytes(self.durable.witness().and_then(|witness| witness.seen(peer)))])
    }

    /// Receives what `peer` has seen from this server. Stops the server if it has lost that state, and fails if
    /// the guard does not admit the peer.
    pub(super) fn receive_evidence(
        &self,
        peer: usize,
        connection: &mut Connection,
    ) -> io::Result<Option<Progress>> {
        let (seen, _) = split_progress(&connection.receive(GREETING_BYTES_MAX)?)?;
        // Linux knows the owner of a socket only once its connection is accepted, which that frame has proved.
        if self.guard.is_some_and(|guard| !guard.admits(connection.socket())) {
            return Err(refused(
                "the other end belongs to another user; servers of different users need a secret",
            ));
        }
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
