//! Conflict hints from a compacted log.

use harness::{Script, append, entry_id, rule};
use labraft::Index;

/// The snapshot's last index. It exceeds the length of the remaining log, so a position cannot pass for an index.
const COVERED: Index = 12;

/// A hint that points into the snapshot can make a leader send its own snapshot to replace a single entry. S0's log
/// must end with entry 7 of term 3, and its term must be below 300.
pub(super) fn check_after_compaction(script: &Script) {
    // Term 300 begins at the snapshot's last entry, so no conflicting term reaches further back.
    script.snapshot_at(COVERED);
    script.append_as_leader(1, append(300, 1, entry_id(7, 3), &[3, 3, 3, 3, 300, 300, 300], COVERED));
    script.wait_applied(COVERED);
    script.wait_for_cut(COVERED);
    script.append_as_leader(2, append(400, 2, entry_id(14, 300), &[400, 400], COVERED));
    // The log is too short, conflicts in its last term, or conflicts in the snapshot's term. The indexes descend,
    // because S0 may truncate its log at a mismatch.
    for previous in [17, 16, 14] {
        let reply = script.append_as_leader(1, append(500, 1, entry_id(previous, 500), &[], COVERED));
        let Some(hint) = reply.conflict.filter(|_| !reply.success) else { continue };
        // Stage 2B already charges for a hint that is off by one.
        script.expect(
            rule::HINT_AFTER_COMPACTION,
            format_args!("S0's conflict hint lies between its snapshot and the mismatch at entry {previous}"),
            (COVERED..=previous + 1).contains(&hint.index),
            format_args!(
                "S0 has compacted its log up to entry {COVERED}, but its hint for a mismatch at entry {previous} \
                 has index {}",
                hint.index
            ),
        );
    }
}
