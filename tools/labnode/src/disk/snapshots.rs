//! Snapshots on request, which override `snapshot_policy.rs`.

use std::sync::Arc;
use std::time::Duration;

use labrpc::{Disk, Sizes};

use super::group_commit::Batch;

/// How long a service may take to save a requested snapshot.
const SNAPSHOT_TIME: Duration = Duration::from_secs(10);

/// A handle for requesting snapshots. In its methods, `threshold` is the log size at which the service takes one.
#[derive(Clone)]
pub(crate) struct Snapshots {
    pub(super) disk: Disk,
    pub(super) batch: Arc<Batch>,
}

impl Snapshots {
    /// Returns the actual sizes of the last snapshot and the log.
    pub(crate) fn sizes(&self) -> Sizes {
        self.disk.sizes()
    }

    /// Requests a snapshot, which the service takes after one of its next commands.
    pub(crate) fn request(&self, threshold: usize) {
        self.batch.request_snapshot(threshold);
    }

    /// Makes the service take a snapshot now, and returns its size. `command` must make the service apply a
    /// command; if it returns `None`, so does this.
    pub(crate) fn force(&self, threshold: usize, command: impl FnOnce() -> Option<()>) -> Option<usize> {
        self.batch.wait_until_settled();
        self.request(threshold);
        command()?;
        Some(self.batch.wait_for_snapshot(SNAPSHOT_TIME).unwrap_or_else(|| {
            // A service that takes no snapshots keeps its whole log.
            let Sizes { without_blob, blob, .. } = self.sizes();
            blob + without_blob
        }))
    }
}
