//! The table of the stages that have scenarios. The parser, the search, the commands and the page all read it.
//!
//! A stage has a feature only if every correct solution of that stage survives it.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;

use self::Feature::{
    ChosenValues, ClientCrashes, ClientPauses, Commands, ControllerCrashes, Gets, LastingCuts, Locking,
    Membership, MessageTriggers, Migrations, ReadIndex, ReadOnlyRequests, Restarts, Snapshots, Swaps,
    Transactions, UniqueValues,
};
use self::System::{Lock, Raft, Service, Sharded};
use crate::lab_of;

/// The nodes of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum System {
    /// Servers that run only Raft.
    Raft,
    /// Servers of the key-value service, and its clients.
    Service,
    /// The same servers, clients that share a lock, and the resource that it protects.
    Lock,
    /// Groups of servers, the configuration store, clients and controllers.
    Sharded,
}

/// An action, a fault or a setting that only some stages have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Feature {
    /// `submit`.
    Commands,
    /// `restart` of a server.
    Restarts,
    /// The setting `snapshots` or `limit`.
    Snapshots,
    /// `finish with cuts`.
    LastingCuts,
    /// `read`.
    ReadIndex,
    /// `add`, `remove`, and the setting `voters`.
    Membership,
    /// `get`.
    Gets,
    /// A get bypasses the log.
    ReadOnlyRequests,
    /// `put`, and `append` with a value.
    ChosenValues,
    /// `append` without a value.
    UniqueValues,
    /// `swap`.
    Swaps,
    /// `acquire`, `release` and `write`.
    Locking,
    /// `change`.
    Migrations,
    /// `transact`.
    Transactions,
    /// `pause` of a client or a controller.
    ClientPauses,
    /// `crash` and `restart` of a client.
    ClientCrashes,
    /// The same of a controller. With migrations, also a second controller, and `recover`.
    ControllerCrashes,
    /// Triggers that wait for a message of a migration or a commit.
    MessageTriggers,
}

/// A row of the table.
#[derive(Debug, PartialEq, Eq)]
pub struct StageRules {
    /// The stage's ID in the catalogue, such as `2f`.
    pub id: &'static str,
    /// Its nodes.
    pub system: System,
    /// Its features, in several lists, so that stages can share one.
    features: &'static [&'static [Feature]],
}

const fn row(id: &'static str, system: System, features: &'static [&'static [Feature]]) -> StageRules {
    StageRules { id, system, features }
}

const SERVICE: &[Feature] = &[Restarts, Gets, ChosenValues];
const SHARDED: &[Feature] = &[Restarts, Gets, UniqueValues, ClientPauses, MessageTriggers];
const TRANSACTIONS: &[Feature] = &[Transactions, ControllerCrashes];

/// The stages that have scenarios.
pub const STAGES: &[StageRules] = &[
    row("2a", Raft, &[]),
    row("2b", Raft, &[&[Commands, LastingCuts]]),
    row("2c", Raft, &[&[Commands, LastingCuts, Restarts]]),
    row("2d", Raft, &[&[Commands, LastingCuts, Restarts, Snapshots]]),
    row("2e", Raft, &[&[Commands, LastingCuts, Restarts, Snapshots, ReadIndex]]),
    // While a change is uncommitted, no single majority is certain to suffice, so cuts cannot last.
    row("2f", Raft, &[&[Commands, Restarts, Snapshots, ReadIndex, Membership]]),
    row("3a", Service, &[SERVICE]),
    row("3b", Service, &[SERVICE, &[Snapshots]]),
    row("3c", Service, &[SERVICE, &[Snapshots, ReadOnlyRequests]]),
    row("3d", Service, &[SERVICE, &[Snapshots, Swaps]]),
    row("3e", Lock, &[&[Restarts, Snapshots, Locking, ClientPauses, ClientCrashes]]),
    row("4b", Sharded, &[SHARDED, &[ChosenValues, Migrations]]),
    row("4c", Sharded, &[SHARDED, &[ChosenValues, Migrations, ControllerCrashes, Snapshots]]),
    // The state of transactions need not migrate or be in snapshots before 4F.
    row("4d", Sharded, &[SHARDED, TRANSACTIONS]),
    row("4e", Sharded, &[SHARDED, TRANSACTIONS, &[ClientCrashes]]),
    row("4f", Sharded, &[SHARDED, TRANSACTIONS, &[ClientCrashes, Migrations, Snapshots]]),
];

impl StageRules {
    /// The stage with this ID, in any letter case.
    pub fn named(id: &str) -> Option<&'static StageRules> {
        STAGES.iter().find(|stage| stage.id.eq_ignore_ascii_case(id))
    }

    /// The IDs of all stages that have scenarios.
    pub fn ids() -> Vec<&'static str> {
        STAGES.iter().map(|stage| stage.id).collect()
    }

    /// The rules of a scenario that names no stage.
    pub fn implied(has_clients: bool) -> &'static StageRules {
        StageRules::named(if has_clients { "3b" } else { "2d" }).expect("the table has the core stages")
    }

    /// Its features.
    pub fn features(&self) -> Vec<Feature> {
        self.features.concat()
    }

    /// True if it has this feature.
    pub fn has(&self, feature: Feature) -> bool {
        self.features.iter().any(|list| list.contains(&feature))
    }

    /// Checks that the stage has all of these features.
    ///
    /// # Errors
    ///
    /// Says that `what` needs another stage: the next one of its lab that has the features, or else the first.
    pub fn require(&self, features: &[Feature], what: &str) -> Result<(), String> {
        let has_all = |stage: &&StageRules| features.iter().all(|&feature| stage.has(feature));
        if has_all(&self) {
            return Ok(());
        }
        let later = STAGES.iter().filter(|stage| stage.id > self.id && lab_of(stage.id) == lab_of(self.id));
        let other = later.chain(STAGES).find(has_all).expect("some stage has these features");
        Err(format!("{what} needs `stage {other}`"))
    }
}

/// Prints its name, such as `2F`.
impl Display for StageRules {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.id.to_uppercase())
    }
}
