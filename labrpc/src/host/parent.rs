//! Ends a worker process once the command that started it has ended, even if that was killed.

use std::{env, process, thread};

use crate::shortage::expect_thread;

/// The environment variable in which a command passes its process ID to a direct child.
pub const PARENT_VARIABLE: &str = "LAB_PARENT";

/// Starts a thread that ends this process when its parent ends.
///
/// Without [`PARENT_VARIABLE`], this misses a parent that has already ended, and does nothing on Windows.
pub fn exit_with_parent() {
    let parent = env::var(PARENT_VARIABLE).ok().and_then(|id| id.parse().ok());
    expect_thread(thread::Builder::new().spawn(move || {
        if wait_for_exit(parent) {
            process::exit(1);
        }
    }));
}

/// Unix has no portable notification, but it gives an orphan another parent.
#[cfg(unix)]
fn wait_for_exit(parent: Option<u32>) -> bool {
    use std::os::unix::process::parent_id;

    let parent = parent.unwrap_or_else(parent_id);
    while parent_id() == parent {
        thread::sleep(std::time::Duration::from_millis(200));
    }
    true
}

#[cfg(windows)]
fn wait_for_exit(parent: Option<u32>) -> bool {
    parent.is_some_and(super::windows_process::wait_for_exit)
}
