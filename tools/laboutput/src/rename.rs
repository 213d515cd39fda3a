//! Renames files and folders. Windows refuses that while a virus scanner has one of them open, as it has just after a write.

use std::path::Path;
use std::time::Duration;
use std::{fs, io, thread};

/// `ERROR_ACCESS_DENIED` and `ERROR_SHARING_VIOLATION`.
const BLOCKED_ON_WINDOWS: [i32; 2] = [5, 32];

const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const NOTE_AFTER: Duration = Duration::from_secs(1);
/// A scan of a whole kit can take many seconds.
const GIVE_UP_AFTER: Duration = Duration::from_secs(30);

/// Like [`fs::rename`], but on Windows it retries while another program blocks the rename.
///
/// # Errors
///
/// As [`fs::rename`].
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    // Windows also denies access if a folder is in the way, and waiting does not change that.
    if !cfg!(windows) || to.is_dir() {
        return fs::rename(from, to);
    }
    let wait = |waited| {
        if waited == NOTE_AFTER {
            eprintln!("note: waiting for a virus scanner or another program to close\n  {}", to.display());
        }
        thread::sleep(RETRY_INTERVAL);
    };
    retry_while_blocked(|| fs::rename(from, to), wait)
}

/// `wait` gets the time that its earlier calls have taken. Windows has no event for the end of a scan.
fn retry_while_blocked(
    mut attempt: impl FnMut() -> io::Result<()>,
    mut wait: impl FnMut(Duration),
) -> io::Result<()> {
    let mut waited = Duration::ZERO;
    loop {
        let result = attempt();
        let code = result.as_ref().err().and_then(io::Error::raw_os_error);
        if waited >= GIVE_UP_AFTER || !code.is_some_and(|code| BLOCKED_ON_WINDOWS.contains(&code)) {
            return result;
        }
        wait(waited);
        waited += RETRY_INTERVAL;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The last error and the number of waits, if the attempts fail with these codes and then succeed.
    fn outcome(codes: impl IntoIterator<Item = i32>) -> (Option<i32>, u32) {
        let mut codes = codes.into_iter();
        let attempt = || codes.next().map_or(Ok(()), |code| Err(io::Error::from_raw_os_error(code)));
        let mut waits = 0;
        let result = retry_while_blocked(attempt, |_| waits += 1);
        (result.err().and_then(|error| error.raw_os_error()), waits)
    }

    #[test]
    fn only_a_blocked_rename_is_retried_and_not_forever() {
        assert_eq!(outcome([]), (None, 0));
        assert_eq!(outcome([5, 32, 5]), (None, 3));
        assert_eq!(outcome([32, 2]), (Some(2), 1));
        assert_eq!(outcome(std::iter::repeat(32)), (Some(32), 600));
    }
}
