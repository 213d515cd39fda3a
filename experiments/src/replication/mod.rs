//! Replication without consensus: split brain, and what reads from replicas, failover and a second region cost.

mod failover;
mod replica_reads;
mod scenario;
mod server;
mod split_brain;
#[cfg(test)]
mod tests;
mod two_regions;

use crate::experiment::Experiment;

pub(crate) const EXPERIMENTS: [Experiment; 4] =
    [split_brain::EXPERIMENT, replica_reads::EXPERIMENT, failover::EXPERIMENT, two_regions::EXPERIMENT];
