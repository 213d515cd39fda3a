//! Shard migrations in a run with several groups.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::event::micros;

/// The first observation of a migration step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardEvent {
    /// Virtual time.
    pub at: Duration,
    /// The shard.
    pub shard: usize,
    /// The migration's configuration number.
    pub number: u64,
    /// The group's letter.
    pub group: char,
    /// The migration step.
    pub change: ShardChange,
}

/// A change to a shard's state in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShardChange {
    /// A new configuration assigned the shard to this group.
    Assigned,
    /// The group applied or acknowledged Freeze.
    Frozen,
    /// The group applied or acknowledged Install.
    Installed,
    /// The group applied or acknowledged Delete.
    Deleted,
}

/// A controller's call of `change` or `finish`. Times are in virtual microseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ControllerCall {
    pub(crate) node: usize,
    pub(crate) text: String,
    pub(crate) called_us: u64,
    pub(crate) returned_us: Option<u64>,
}

/// A period during which a group owns a shard. Times are in virtual microseconds, or `None` for a step that was not
/// observed.
///
/// A migration ends one period and begins the next, so the two overlap from Install to Delete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardOwnership {
    /// The shard.
    pub shard: usize,
    /// The group's letter.
    pub group: char,
    /// The number of the configuration that assigns the shard to the group.
    pub(crate) number: u64,
    /// When that configuration was appended to the configuration log.
    pub(crate) assigned_us: u64,
    /// When the group first applied or acknowledged Install.
    pub installed_us: Option<u64>,
    /// The same for Freeze.
    pub frozen_us: Option<u64>,
    /// The same for Delete.
    pub deleted_us: Option<u64>,
}

impl ShardOwnership {
    /// The ownership periods derived from these events, in order of assignment.
    pub(crate) fn all(events: &[ShardEvent]) -> Vec<ShardOwnership> {
        let mut stays: Vec<ShardOwnership> = Vec::new();
        for &ShardEvent { at, shard, number, group, change } in events {
            let mut here = stays.iter_mut().filter(|stay| (stay.shard, stay.group) == (shard, group));
            // Freeze and Delete carry the number of the configuration that reassigns the shard.
            let step = match change {
                ShardChange::Assigned => {
                    stays.push(ShardOwnership {
                        shard,
                        group,
                        number,
                        assigned_us: micros(at),
                        ..ShardOwnership::default()
                    });
                    continue;
                }
                ShardChange::Installed => {
                    here.rfind(|stay| stay.number == number).map(|stay| &mut stay.installed_us)
                }
                ShardChange::Frozen => {
                    here.rfind(|stay| stay.number < number).map(|stay| &mut stay.frozen_us)
                }
                ShardChange::Deleted => {
                    here.rfind(|stay| stay.number < number).map(|stay| &mut stay.deleted_us)
                }
            };
            if let Some(step) = step {
                step.get_or_insert(micros(at));
            }
        }
        stays
    }

    /// The last step observed by time `at`.
    pub(crate) fn step_at(&self, at: Duration) -> Option<ShardChange> {
        let steps = [
            (Some(self.assigned_us), ShardChange::Assigned),
            (self.installed_us, ShardChange::Installed),
            (self.frozen_us, ShardChange::Frozen),
            (self.deleted_us, ShardChange::Deleted),
        ];
        steps.into_iter().rfind(|(seen, _)| seen.is_some_and(|seen| seen <= micros(at))).map(|(_, step)| step)
    }
}
