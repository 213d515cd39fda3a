//! Limits on metrics, such as commit latency, that apply to the median over all seeds.

use std::collections::BTreeMap;

use labgrading::Test;
use labtrace::{Event, EventKind};

use super::run::SeedRun;
use crate::limits::{
    BACKUP_TIME, BACKUP_WITHIN, BURST_TIME, BURST_WITHIN, COMMIT_TIME, COMMIT_WITHIN, FIRST_HEARTBEAT,
    FIRST_HEARTBEAT_SHARE, LEADER_WAIT, LEADER_WITHIN, MOVE_PAUSE, MOVE_PAUSE_MAX, OPERATION_TIME,
    OPERATION_TIME_MAX, READ_CALLS, READ_CALLS_MAX, READ_TIME, READ_WITHIN, TRANSACTION_TIME,
    TRANSACTION_TIME_MAX, WRITE_SPREAD, WRITE_SPREAD_MAX, WRITE_TIME,
};
use crate::rule::{self, Rule};
use crate::violation::Violation;

/// The fewest seeds from which a median is judged. A class has this many hidden seeds by default.
pub(crate) fn sample_min(test: &Test) -> u64 {
    test.seeds.min(10)
}

/// A limit that applies to the median over the seeds, because a single seed could exceed it by chance.
struct MedianLimit {
    measure: &'static str,
    at_most: f64,
    /// The rule that a test owns applies; in any other test, the first one does.
    rules: &'static [Rule],
    expected: &'static str,
    /// The observed behaviour; `{}` is replaced with the median.
    seen: &'static str,
}

const MEDIAN_LIMITS: [MedianLimit; 12] = [
    MedianLimit {
        measure: LEADER_WAIT,
        at_most: LEADER_WITHIN.as_secs_f64(),
        rules: &[rule::LEADER_ELECTED_SOON],
        expected: "a leader within 5 s",
        seen: "half of the runs waited {} s or more for a leader",
    },
    MedianLimit {
        measure: FIRST_HEARTBEAT,
        at_most: FIRST_HEARTBEAT_SHARE,
        rules: &[rule::FIRST_HEARTBEAT_AT_ONCE],
        expected: "a new leader's first AppendEntries well before its second heartbeat is due",
        seen: "a new leader's first heartbeat is late: in half of the runs its first AppendEntries was sent \
               after {} heartbeat intervals or more",
    },
    MedianLimit {
        measure: COMMIT_TIME,
        at_most: COMMIT_WITHIN.as_secs_f64(),
        rules: &[rule::COMMITTED_SOON],
        expected: "a command committed within 25 ms",
        seen: "in half of the runs a command took {} s or more to commit",
    },
    MedianLimit {
        measure: BURST_TIME,
        at_most: BURST_WITHIN.as_secs_f64(),
        rules: &[rule::COMMITTED_SOON],
        expected: "a burst of 150 commands applied within 300 ms",
        seen: "in half of the runs a burst of 150 commands took {} s or more to be applied",
    },
    MedianLimit {
        measure: BACKUP_TIME,
        at_most: BACKUP_WITHIN.as_secs_f64(),
        rules: &[rule::LEADER_BACKS_UP_SOON],
        expected: "a follower with forty conflicting entries catches up within 2.5 s",
        seen: "in half of the runs a follower with forty conflicting entries took {} s or more to catch up",
    },
    MedianLimit {
        measure: OPERATION_TIME,
        at_most: OPERATION_TIME_MAX.as_secs_f64(),
        rules: &[
            rule::OPERATION_RETURNS_SOON,
            rule::FAST_WITH_SNAPSHOTS,
            rule::FAST_WITH_MANY_READERS,
            rule::FAST_DURING_MIGRATION,
        ],
        expected: "at most 33 ms per operation, on average",
        seen: "in half of the runs an operation took {} s or more, on average",
    },
    MedianLimit {
        measure: READ_TIME,
        at_most: READ_WITHIN.as_secs_f64(),
        rules: &[rule::READ_ASKS_AT_ONCE],
        expected: "`read_index` returns within 20 ms on a leader whose followers all respond",
        seen: "in half of the runs `read_index` took {} s or more",
    },
    MedianLimit {
        measure: READ_CALLS,
        at_most: READ_CALLS_MAX,
        rules: &[rule::READS_SHARE_MESSAGES],
        expected: "at most 40 messages for 100 concurrent reads",
        seen: "in half of the runs a leader sent {} messages or more for 100 concurrent reads",
    },
    MedianLimit {
        measure: WRITE_TIME,
        at_most: OPERATION_TIME_MAX.as_secs_f64(),
        rules: &[rule::OPERATION_RETURNS_SOON],
        expected: "at most 33 ms per write without faults, on average",
        seen: "in half of the runs a write took {} s or more on average, even without faults",
    },
    MedianLimit {
        measure: WRITE_SPREAD,
        at_most: WRITE_SPREAD_MAX,
        rules: &[rule::CLIENTS_DELAY_NOBODY],
        expected: "a mean latency of writes that is close to that of the fastest ones",
        seen: "some writes are delayed even without faults.\n\
               In half of the runs the average write took at least {} times as long as the fastest ones.",
    },
    MedianLimit {
        measure: MOVE_PAUSE,
        at_most: MOVE_PAUSE_MAX.as_secs_f64(),
        rules: &[rule::MOVED_SOON],
        expected: "no operation takes more than 450 ms while four shards migrate",
        seen: "in half of the runs a migration blocked a client for {} s or more",
    },
    MedianLimit {
        measure: TRANSACTION_TIME,
        at_most: TRANSACTION_TIME_MAX.as_secs_f64(),
        rules: &[rule::TRANSACTION_RETURNS_SOON],
        expected: "at most 165 ms per transaction on two shards, on average",
        seen: "in half of the runs a transaction took {} s or more on average, without any conflict",
    },
];

/// A metric whose median exceeds its limit.
pub(crate) struct Exceeded {
    measure: &'static str,
    /// The seed that produced the median.
    pub(crate) seed: u64,
    pub(crate) violation: Violation,
    value: f64,
    at_most: f64,
}

impl Exceeded {
    /// What a run of too few seeds shows.
    pub(crate) fn without_verdict(&self) -> Violation {
        let Exceeded { measure, seed, violation, value, at_most } = self;
        let seen = format!(
            "seed {seed} is slow: its {measure} is {}, and the limit is {at_most}.\nExpected: {}.\n\
             The limit applies to the median over the test's seeds, so this is no verdict.",
            rounded(*value),
            violation.expected,
        );
        Violation { seen, ..violation.clone() }
    }

    /// The violation, dated to the metric's last measurement in a recorded run of the seed.
    pub(crate) fn located_in(self, recorded: &SeedRun) -> Violation {
        let is_meant =
            |event: &&Event| matches!(&event.deed, EventKind::Measured(name) if name == self.measure);
        let last = recorded.trace.as_ref().and_then(|trace| trace.events.iter().rfind(is_meant));
        Violation { at: last.map_or(recorded.virtual_time, |event| event.at), ..self.violation }
    }
}

/// The metrics whose median over the seeds exceeds its limit. `metrics` contains the value for each seed.
pub(crate) fn exceeded(test: &Test, metrics: &mut BTreeMap<String, Vec<(f64, u64)>>) -> Vec<Exceeded> {
    let check = |limit: &MedianLimit| {
        let values = metrics.get_mut(limit.measure)?;
        values.sort_by(|(a, _), (b, _)| a.total_cmp(b));
        let (median, seed) = values[values.len() / 2];
        let rule = limit.rules.iter().find(|rule| rule.is_owned_by(test)).unwrap_or(&limit.rules[0]);
        (median > limit.at_most).then(|| {
            let violation = Violation::new(*rule, limit.expected, limit.seen.replace("{}", &rounded(median)));
            Exceeded { measure: limit.measure, seed, violation, value: median, at_most: limit.at_most }
        })
    };
    MEDIAN_LIMITS.iter().filter_map(check).collect()
}

/// Formats a median for a report; counts have no decimals.
fn rounded(median: f64) -> String {
    if median.fract() == 0.0 { format!("{median}") } else { format!("{median:.2}") }
}

#[cfg(test)]
mod tests {
    use super::rounded;

    #[test]
    fn counts_are_whole_numbers() {
        assert_eq!((rounded(200.0), rounded(0.0613)), ("200".into(), "0.06".into()));
    }
}
