//! A cluster's configuration, and how it is stored in the log and in snapshots (2F).
//!
//! Read it alongside section 6 of the Raft paper, and chapter 4 of Ongaro's thesis.

use crate::{Bytes, Command, ServerId};

/// Precedes an encoded configuration. It is not valid UTF-8, so no key or value of a client can contain it.
const MARK: [u8; 16] = *b"\xff\xc0raft.voters\x00\xc1\xfe";

/// The size of an encoded configuration: the mark, and one bit for each server.
const ENCODED_BYTES: usize = MARK.len() + size_of::<u128>();

/// The set of voters: the servers that count towards a majority.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Configuration(u128);

impl Configuration {
    /// Every voter's ID is less than this.
    pub const ID_LIMIT: ServerId = u128::BITS as ServerId;

    /// Creates a configuration with these voters.
    ///
    /// # Panics
    ///
    /// If an ID is not less than [`Configuration::ID_LIMIT`].
    pub fn new(voters: impl IntoIterator<Item = ServerId>) -> Configuration {
        voters.into_iter().fold(Configuration(0), Configuration::with)
    }

    /// Returns the voters in ascending order.
    pub fn voters(self) -> impl Iterator<Item = ServerId> {
        let end = Configuration::ID_LIMIT - self.0.leading_zeros() as ServerId;
        (0..end).filter(move |&server| self.contains(server))
    }

    /// Returns the number of voters.
    pub fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    /// True if there are no voters.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// True if `server` is a voter.
    pub fn contains(self, server: ServerId) -> bool {
        server < Configuration::ID_LIMIT && self.0 >> server & 1 == 1
    }

    /// Returns this configuration with `server` added.
    ///
    /// # Panics
    ///
    /// If `server` is not less than [`Configuration::ID_LIMIT`].
    pub fn with(self, server: ServerId) -> Configuration {
        assert!(
            server < Configuration::ID_LIMIT,
            "S{server} is beyond the IDs that a configuration can hold"
        );
        Configuration(self.0 | 1 << server)
    }

    /// Returns this configuration with `server` removed.
    pub fn without(self, server: ServerId) -> Configuration {
        if self.contains(server) { Configuration(self.0 & !(1 << server)) } else { self }
    }

    /// Returns the servers that are voters in exactly one of the two configurations.
    pub fn differences(self, other: Configuration) -> Vec<ServerId> {
        Configuration(self.0 ^ other.0).voters().collect()
    }

    /// Returns the command of the log entry that holds this configuration.
    pub fn to_command(self) -> Command {
        Command(self.attach(&[]))
    }

    /// Returns a copy of a service's snapshot that also holds this configuration.
    pub fn attach(self, snapshot: &[u8]) -> Bytes {
        snapshot.iter().copied().chain(MARK).chain(self.0.to_le_bytes()).collect()
    }

    /// Returns the configuration that is attached to `snapshot`, if any.
    pub fn attached_to(snapshot: &[u8]) -> Option<Configuration> {
        let (rest, voters) = snapshot.split_last_chunk()?;
        rest.ends_with(&MARK).then(|| Configuration(u128::from_le_bytes(*voters)))
    }

    /// Returns the service's own snapshot, without the attached configuration, if any.
    pub fn detach(snapshot: &Bytes) -> Bytes {
        match Configuration::attached_to(snapshot) {
            Some(_) => snapshot[..snapshot.len() - ENCODED_BYTES].into(),
            None => snapshot.clone(),
        }
    }
}

/// The error of `RaftServer::change_configuration`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeError {
    /// This server is not the leader.
    NotLeader,
    /// The new configuration does not add or remove exactly one of the `peers`.
    Invalid,
    /// The change would remove this leader, so the caller must ask another one. A design in which a leader can remove
    /// itself returns this only if no voter would remain.
    RemovesLeader,
    /// The caller should try again soon. The previous change is not committed, this leader has not committed an entry
    /// in its term, or the new server has not caught up. It has caught up once it has acknowledged this leader's log,
    /// except for a few entries (tests allow 1,000).
    NotReady,
}

impl Command {
    /// Returns the configuration that this command holds; `None` for a command of the service (2F).
    #[inline]
    pub fn configuration(&self) -> Option<Configuration> {
        if self.0.len() == ENCODED_BYTES { Configuration::attached_to(&self.0) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configuration_is_a_set_of_ids_up_to_the_limit() {
        let last = Configuration::ID_LIMIT - 1;
        let configuration = Configuration::new([last, 2, 0, 2]);
        assert_eq!(Vec::from_iter(configuration.voters()), [0, 2, last]);
        assert!(!configuration.contains(1) && !configuration.contains(last + 1));
        assert_eq!(configuration.differences(configuration.with(1).without(last)), [1, last]);
        assert_eq!(Configuration::new([]).voters().count(), 0);
    }

    #[test]
    fn only_an_encoded_configuration_is_taken_for_one() {
        let configuration = Configuration::new([0, 3]);
        assert_eq!(configuration.to_command().configuration(), Some(configuration));
        for state in [Bytes::default(), b"state".as_slice().into(), [0xff; ENCODED_BYTES].into()] {
            let attached = configuration.attach(&state);
            assert_eq!(Configuration::attached_to(&attached), Some(configuration));
            assert_eq!(Configuration::attached_to(&state), None);
            assert_eq!([&attached, &state].map(Configuration::detach), [state.clone(), state.clone()]);
            assert_eq!(Command(attached).configuration().is_some(), state.is_empty());
            assert_eq!(Command(state).configuration(), None);
        }
        assert!(MARK.utf8_chunks().any(|chunk| !chunk.invalid().is_empty()));
    }

    /// Logs and snapshots on real clusters' disks contain these bytes.
    #[test]
    fn the_encoding_is_fixed() {
        let expected = [b"\xff\xc0raft.voters\x00\xc1\xfe\x09\x01".as_slice(), &[0; 14]].concat();
        assert_eq!(*Configuration::new([0, 3, 8]).to_command().0, *expected);
    }
}
