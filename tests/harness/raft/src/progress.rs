//! Evidence that Raft makes no progress, for the reports of the labs that run on it.

use harness_core::limits::SILENCE_MAX;

use crate::checks::FutileReplies;
use crate::monitor::Monitor;

/// More round trips than a leader needs to backtrack one entry at a time, in the logs of these tests.
const ROUND_TRIPS_MAX: usize = 200;

impl Monitor {
    /// A sentence on a follower that keeps replying to its leader without storing what it lacks.
    #[doc(hidden)]
    pub fn describe_stuck_follower(&self) -> Option<String> {
        (0..self.nodes().servers).find_map(|server| {
            let FutileReplies { leader, lacked, count, .. } = self.replication(|seen| seen.futile_replies(server))?;
            (count > ROUND_TRIPS_MAX).then(|| {
                format!(
                    "Raft makes no progress: S{server} lacks entry {lacked} of its leader S{leader}, and has stored \
                     nothing new in {count} round trips."
                )
            })
        })
    }

    /// A sentence on a cluster that has been without a leader for long. Only the caller knows whether faults explain that.
    #[doc(hidden)]
    pub fn describe_missing_leader(&self) -> Option<String> {
        let silence = self.context().world().now() - self.elections(|elections| elections.led_at);
        (self.is_readable() && self.nodes().servers > 1 && silence > SILENCE_MAX).then(|| {
            format!(
                "Raft makes no progress: no server has sent a request as leader for {} s.",
                silence.as_secs()
            )
        })
    }
}
