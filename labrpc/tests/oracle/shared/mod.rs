//! Code that runs on whichever libraries its parent imports.

pub(crate) mod idioms;
#[cfg(target_os = "linux")]
pub(crate) mod pairs;
pub(crate) mod programs;

use std::time::Duration;

use super::{channel, sync, thread, time};

/// A timeout that never expires during a test.
const LONG: Duration = Duration::from_secs(24 * 3600);

fn new_channel<T>(capacity: Option<usize>) -> (channel::Sender<T>, channel::Receiver<T>) {
    capacity.map_or_else(channel::unbounded, channel::bounded)
}
