//! Notices when Raft makes no progress, so that a report does not blame the service on top of it.

use std::cell::Cell;
use std::rc::{Rc, Weak};
use std::time::Duration;

use harness_core::limits::{LEADER_AT_LAST, POLL_INTERVAL};
use labrpc::{Event, Observer};
use raft_types::Index;

use crate::checks::FutileReplies;
use crate::monitor::Monitor;

/// More round trips than a leader needs to backtrack one entry at a time, in the logs of these tests.
const ROUND_TRIPS_MAX: usize = 200;

/// Follows a cluster throughout a run, because an exhausted budget can end that at any moment.
pub struct RaftProgress {
    monitor: Weak<Monitor>,
    next_poll: Cell<Duration>,
    /// The last committed index, and since when it has been that.
    committed: Cell<(Index, Duration)>,
}

impl RaftProgress {
    /// Starts to follow the monitor's servers.
    pub fn follow(monitor: &Rc<Monitor>) -> Rc<RaftProgress> {
        let (next_poll, committed) = Default::default();
        let progress = Rc::new(RaftProgress { monitor: Rc::downgrade(monitor), next_poll, committed });
        monitor.observe_after(progress.clone());
        progress
    }

    /// Also looks for the symptoms that a fault would explain. Call it once an operation has timed out without faults.
    pub fn note_timeout(&self) {
        let Some(monitor) = self.monitor.upgrade().filter(|monitor| monitor.is_readable()) else { return };
        let clause = missing_leader(&monitor).or_else(|| stuck_follower(&monitor));
        note(&monitor, clause.or_else(|| self.missing_commits(&monitor)));
    }

    fn missing_commits(&self, monitor: &Monitor) -> Option<String> {
        let (index, since) = self.committed.get();
        let (span, appended) =
            (monitor.context().world().now() - since, monitor.replication(|seen| seen.highest()));
        // An entry of an earlier term rightly waits for a new command.
        let is_current = appended.term == monitor.elections(|elections| elections.last_led);
        let has_tried = monitor.last_committed().is_some() && appended.index > index && is_current;
        (has_tried && span > LEADER_AT_LAST).then(|| {
            format!(
                "a leader has appended entry {appended}, but nothing has been committed for {} s",
                span.as_secs()
            )
        })
    }
}

fn note(monitor: &Monitor, clause: Option<String>) {
    monitor.context().note_obstacle(clause.map(|clause| format!("Raft makes no progress: {clause}.")));
}

/// A follower that keeps replying to its leader without storing what it lacks.
fn stuck_follower(monitor: &Monitor) -> Option<String> {
    (0..monitor.nodes().servers).find_map(|server| {
        let FutileReplies { leader, lacked, count, .. } = monitor.replication(|seen| seen.futile_replies(server))?;
        (count > ROUND_TRIPS_MAX).then(|| {
            format!("S{server} lacks entry {lacked} of its leader S{leader}, and has stored nothing new in {count} round trips")
        })
    })
}

fn missing_leader(monitor: &Monitor) -> Option<String> {
    let silence = monitor.context().world().now() - monitor.elections(|elections| elections.led_at);
    (monitor.nodes().servers > 1 && silence > LEADER_AT_LAST)
        .then(|| format!("no server has sent a request as leader for {} s", silence.as_secs()))
}

impl Observer for RaftProgress {
    fn observe(&self, event: &Event<'_>) {
        if event.at >= self.next_poll.get()
            && let Some(monitor) = self.monitor.upgrade()
        {
            self.next_poll.set(event.at + POLL_INTERVAL);
            if let Some(index) = monitor.last_committed().filter(|&index| index > self.committed.get().0) {
                self.committed.set((index, event.at));
            }
            note(&monitor, stuck_follower(&monitor));
        }
    }
}
