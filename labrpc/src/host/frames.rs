//! Finds the code under test in a backtrace.

use std::backtrace::Backtrace;

use crate::location::tidy;

/// Returns the source lines of the current thread's stack frames, innermost first, excluding frames in labrpc or in a
/// library.
pub(crate) fn own_frames() -> Vec<String> {
    own_frames_in(&Backtrace::force_capture().to_string())
}

fn own_frames_in(trace: &str) -> Vec<String> {
    // A frame's location is on the line after its function.
    let frames =
        trace.lines().zip(trace.lines().skip(1)).filter(|(function, _)| !is_allocator_shim(function));
    let places = frames.filter_map(|(_, line)| line.trim().strip_prefix("at "));
    let own = places.map(|place| tidy(place).trim_start_matches("./").to_owned()).filter(|place| {
        // Paths that start with `src/` belong to this crate when it is built from its own directory.
        let others = ["/rustc/", "/rustlib/", "/.cargo/registry/", "labrpc/src/"]
            .iter()
            .any(|path| place.contains(path));
        place.contains(".rs:") && !others && !place.starts_with("src/")
    });
    let mut frames = Vec::from_iter(own);
    frames.dedup();
    frames
}

/// True for the functions that `#[global_allocator]` generates. They have the location of its `static`, in any crate.
fn is_allocator_shim(function: &str) -> bool {
    ["__rust_alloc", "__rust_realloc", "__rust_dealloc"].iter().any(|name| function.contains(name))
}

/// The first few of [`own_frames`], and whether the thread is in a timed wait of std or of another library.
///
/// Such a wait compares its deadline with the virtual clock, which stands still, so it spins instead of sleeping.
pub(super) fn innermost_frames() -> (Vec<String>, bool) {
    const SHOWN: usize = 3;
    let trace = Backtrace::force_capture().to_string();
    (own_frames_in(&trace).into_iter().take(SHOWN).collect(), is_in_timed_wait(&trace))
}

fn is_in_timed_wait(trace: &str) -> bool {
    const WAITS: [&str; 6] =
        ["recv_timeout", "recv_deadline", "wait_timeout", "park_timeout", "wait_until", "sleep_until"];
    let is_library =
        |line: &str| ["/rustc/", "/rustlib/", "/.cargo/registry/"].iter().any(|path| line.contains(path));
    let mut frames = trace.lines().zip(trace.lines().skip(1));
    frames.any(|(function, line)| is_library(line) && WAITS.iter().any(|name| function.contains(name)))
}

#[cfg(test)]
mod tests {
    use super::is_in_timed_wait;

    #[test]
    fn only_a_timed_wait_in_a_library_counts() {
        let frame =
            |function, path| is_in_timed_wait(&format!("  4: {function}\n      at {path}:1:1\n  5: main\n"));
        assert!(frame("recv_timeout<u8>", "/rustc/1/library/std/src/sync/mpsc.rs"));
        assert!(!frame("try_recv<u8>", "/rustc/1/library/std/src/sync/mpsc.rs"));
        assert!(!frame("wait_until_applied", "./labkv/src/server.rs"));
    }
}
