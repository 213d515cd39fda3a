//! Lets the service take a snapshot only when one is worth its cost.
//!
//! The service is the student's code, and takes a snapshot whenever the log size reaches its threshold. The only way to
//! influence that is through the log size that the disk reports.

use labrpc::Sizes;

/// The size limit that log growth must not push a snapshot past, since a snapshot has to fit in one message.
const SNAPSHOT_BYTES_MAX: usize = 960 << 20;

/// Caps the uncounted log size at this value plus a quarter of the last snapshot's size. The log is held in memory.
const LOG_BYTES_MORE: usize = 4 << 20;

/// The number of records at which a log is considered long.
const RECORDS_MAX: usize = 1 << 15;

/// Returns the log size that the service compares with its snapshot threshold.
///
/// The cost of a snapshot is proportional to the whole state, so with a fixed threshold, the cost per operation grows
/// with the data. The log is therefore reported as empty until it is as large as the last snapshot. That way,
/// snapshots write no more bytes in total than the log does. A large store gets a smaller allowance, to save memory:
/// its snapshots write up to four times as much as its log. Long logs also cost time, because Raft compares the whole
/// log with the saved one, so a log with many entries counts in full.
pub(super) fn log_bytes(sizes: &Sizes) -> usize {
    let Sizes { records, without_blob, blob } = *sizes;
    let is_long = records >= RECORDS_MAX;
    let room = SNAPSHOT_BYTES_MAX.saturating_sub(blob);
    without_blob.saturating_sub(if is_long { 0 } else { room.min(blob).min(blob / 4 + LOG_BYTES_MORE) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_are_made_when_they_are_worth_it() {
        let counted = |records, without_blob, blob| log_bytes(&Sizes { records, without_blob, blob });
        assert_eq!(counted(9, 1000, 0), 1000);
        assert_eq!(counted(9, 1000, 400), 600);
        assert_eq!(
            counted(9, 100 << 20, 100 << 20),
            71 << 20,
            "a log as large as this one takes much memory"
        );
        assert_eq!(counted(9, 1000, 1 << 20), 0);
        assert_eq!(counted(RECORDS_MAX, 1 << 20, 1 << 30), 1 << 20, "comparing a long log costs time");
        let (largest, log) = (SNAPSHOT_BYTES_MAX - 1000, 100_000);
        assert_eq!(counted(9, log, largest), log - 1000, "the next snapshot has to fit into a message");
    }
}
