//! The latency of writes under a stable leader.
//!
//! Gets are excluded, because a service may serve them through a faster path.

use std::collections::BTreeMap;
use std::time::Duration;

use harness_core::limits::{TIMED_WRITES_MIN, WRITE_SPREAD, WRITE_TIME};
use labrpc::NodeId;

/// The writes that began and ended within a fault-free period.
#[derive(Debug, Default)]
pub(super) struct WriteLatency {
    latencies: Vec<Duration>,
    longest: Duration,
    /// When each client's last operation returned.
    returned: BTreeMap<NodeId, Duration>,
}

impl WriteLatency {
    /// Records that a client's operation just returned. Returns the time at which the client's previous operation
    /// completed, or zero if there was none.
    pub(super) fn returned(&mut self, client: NodeId, now: Duration) -> Duration {
        self.returned.insert(client, now).unwrap_or_default()
    }

    /// Adds a write. Returns true if it is the slowest so far.
    pub(super) fn add(&mut self, latency: Duration) -> bool {
        self.latencies.push(latency);
        let is_longest = latency > self.longest;
        self.longest = self.longest.max(latency);
        is_longest
    }

    /// Returns the metrics, provided that the run has enough writes.
    pub(super) fn metrics(&self) -> Vec<(&'static str, f64)> {
        if self.latencies.len() < TIMED_WRITES_MIN {
            return Vec::new();
        }
        let mut sorted = self.latencies.clone();
        sorted.sort_unstable();
        let mean = sorted.iter().sum::<Duration>().as_nanos() as f64 / sorted.len() as f64;
        let quick = sorted[sorted.len() / 4].as_nanos() as f64;
        vec![(WRITE_TIME, mean / 1e9), (WRITE_SPREAD, mean / quick)]
    }
}
