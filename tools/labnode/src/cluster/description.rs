//! The format of `cluster.json`.
//!
//! A cluster keeps version 1, which has no version field, until its first membership change. Earlier releases can
//! therefore run every cluster that they understand, and refuse the others.

use std::collections::BTreeSet;

use labraft::Configuration;
use serde::{Deserialize, Serialize};

use crate::membership::{IDS, Step};

/// The version of a cluster whose membership has changed.
const VERSION: u32 = 2;

/// Version 2 has this in place of the number of servers. Releases that know only version 1 ignore unknown fields, but
/// reject this one, and quote it in their error.
const NOTICE: &str = "the membership has changed: keep this file, and update the kit";

/// Describes the cluster stored in a folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Description {
    /// The cluster name, which servers use to recognize their peers.
    pub(super) name: String,
    /// The number of servers that the cluster began with.
    pub(super) servers: usize,
    /// The servers that have run before and may have voted. Earlier releases did not record this.
    #[serde(default)]
    pub(super) started: Option<BTreeSet<usize>>,
    /// `None` until the first membership change.
    #[serde(skip)]
    pub(super) membership: Option<Membership>,
}

/// The servers of a cluster. Which of them vote is decided by Raft's log alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Membership {
    /// The servers to run, including any that is being added or removed.
    pub(super) members: BTreeSet<usize>,
    /// No ID from this one on has ever been used.
    pub(super) next: usize,
    /// The change in progress. It is recorded before it begins, so that it can be resumed.
    pub(super) change: Option<Change>,
}

/// A membership change. One that both adds and removes a server is a replacement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Change {
    pub(super) add: Option<usize>,
    pub(super) remove: Option<usize>,
    pub(super) cancelled: bool,
}

#[derive(Serialize, Deserialize)]
struct Version2 {
    version: u32,
    name: String,
    servers: String,
    initial: usize,
    started: Option<BTreeSet<usize>>,
    #[serde(flatten)]
    membership: Membership,
}

/// Why a description cannot be read.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    Damaged(String),
    /// A later release wrote it.
    Version(u32),
}

impl Description {
    /// Returns the membership, whether or not it has ever changed.
    pub(super) fn current(&self) -> Membership {
        let initial =
            || Membership { members: (0..self.servers).collect(), next: self.servers, change: None };
        self.membership.clone().unwrap_or_else(initial)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let Description { name, servers: initial, started, membership } = self.clone();
        let text = match membership {
            None => serde_json::to_vec(self),
            Some(membership) => {
                let servers = NOTICE.into();
                serde_json::to_vec(&Version2 {
                    version: VERSION,
                    name,
                    servers,
                    initial,
                    started,
                    membership,
                })
            }
        };
        text.expect("a description can be written")
    }

    pub(super) fn decode(text: &[u8]) -> Result<Description, Unreadable> {
        #[derive(Deserialize)]
        struct Versioned {
            version: Option<u32>,
        }
        let damaged = |error: serde_json::Error| Unreadable::Damaged(error.to_string());
        let found: Description = match serde_json::from_slice::<Versioned>(text).map_err(damaged)?.version {
            None => serde_json::from_slice(text).map_err(damaged)?,
            Some(VERSION) => {
                let Version2 { name, initial, started, membership, .. } =
                    serde_json::from_slice(text).map_err(damaged)?;
                Description { name, servers: initial, started, membership: Some(membership) }
            }
            Some(later) => return Err(Unreadable::Version(later)),
        };
        match (1..=IDS).contains(&found.servers) && found.current().is_valid() {
            true => Ok(found),
            false => Err(Unreadable::Damaged("its server IDs are invalid".into())),
        }
    }
}

impl Membership {
    /// Begins a change.
    pub(super) fn begin(mut self, add: Option<usize>, remove: Option<usize>) -> Membership {
        self.members.extend(add);
        let next = add.map_or(self.next, |server| server + 1);
        Membership { next, change: Some(Change { add, remove, cancelled: false }), ..self }
    }

    /// Cancels the change. A step that has already reached the log may still take effect.
    pub(super) fn cancel(self) -> Membership {
        Membership { change: self.change.map(|change| Change { cancelled: true, ..change }), ..self }
    }

    /// Ends the change with the configuration that is committed.
    pub(super) fn finish(self, voters: Configuration) -> Membership {
        let next = voters.voters().map(|server| server + 1).fold(self.next, usize::max);
        Membership { members: voters.voters().collect(), next, change: None }
    }

    fn is_valid(&self) -> bool {
        let mut changing = self.change.iter().flat_map(|change| [change.add, change.remove]).flatten();
        self.members.last().is_some_and(|&last| last < self.next && self.next <= IDS)
            && self.change.is_none_or(|change| !change.steps().is_empty())
            && changing.all(|server| self.members.contains(&server))
    }
}

impl Change {
    /// Returns the steps in order. A replacement adds first, so that it never relies on fewer servers than before.
    /// Repeating a step that has taken effect changes nothing.
    pub(super) fn steps(self) -> Vec<Step> {
        match self.cancelled {
            true => vec![Step::Settle],
            false => self.add.map(Step::Add).into_iter().chain(self.remove.map(Step::Remove)).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VERSION_1: &str = r#"{"name":"a","servers":3,"started":[0,2]}"#;

    fn changed() -> Description {
        let change = Some(Change { add: Some(4), remove: Some(0), cancelled: false });
        let membership = Some(Membership { members: [0, 2, 4].into(), next: 5, change });
        Description { membership, ..Description::decode(VERSION_1.as_bytes()).expect("it is valid") }
    }

    #[test]
    fn only_a_changed_cluster_gets_the_version_that_earlier_releases_refuse() {
        let unchanged = Description::decode(VERSION_1.as_bytes()).expect("it is valid");
        assert_eq!(unchanged.encode(), VERSION_1.as_bytes());
        assert_eq!(Description::decode(&changed().encode()), Ok(changed()));
        // This is how those releases read the file.
        let error = serde_json::from_slice::<Description>(&changed().encode()).expect_err("it is refused");
        assert!(error.to_string().contains(NOTICE), "{error}");
    }

    #[test]
    fn a_later_version_and_invalid_ids_are_refused() {
        assert_eq!(Description::decode(br#"{"version":3}"#), Err(Unreadable::Version(3)));
        let text = String::from_utf8(changed().encode()).expect("it is text");
        for (old, new) in
            [("[0,2,4]", "[]"), ("[0,2,4]", "[0,2]"), (":5", ":4"), (":5", ":500"), (":3", ":0")]
        {
            let found = Description::decode(text.replace(old, new).as_bytes());
            assert!(matches!(found, Err(Unreadable::Damaged(_))), "{new}: {found:?}");
        }
    }
}
