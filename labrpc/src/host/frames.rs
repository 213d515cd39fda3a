//! Finds the code under test in a backtrace.

use std::backtrace::Backtrace;

use crate::location::tidy;

/// Parts of the paths of std and of other libraries. Only rustup's builds map std's sources to `/rustc/`; those of Homebrew
/// and of Linux distributions keep the folder in which they were built.
const LIBRARY_FOLDERS: [&str; 10] = [
    "/rustc/",
    "/rustlib/",
    "/library/alloc/src/",
    "/library/backtrace/src/",
    "/library/core/src/",
    "/library/panic_unwind/src/",
    "/library/std/src/",
    "/library/test/src/",
    // It implements std's `HashMap`.
    "/hashbrown-",
    "/registry/src/",
];

/// Returns the source lines of the current thread's stack frames, innermost first, excluding frames in labrpc or in a
/// library.
pub(crate) fn own_frames() -> Vec<String> {
    own_frames_in(&Backtrace::force_capture().to_string())
}

fn own_frames_in(trace: &str) -> Vec<String> {
    let mut places = Vec::new();
    for (function, place) in frames(trace) {
        // Paths that start with `src/` belong to this crate when it is built from its own directory.
        let is_labrpc = place.contains("labrpc/src/") || place.starts_with("src/");
        if place.contains(".rs:") && !is_labrpc && !is_in_library(&place) && !is_allocator_shim(function) {
            places.push(place);
        }
    }
    places.dedup();
    places
}

/// The function and the location of each frame that has one.
fn frames(trace: &str) -> impl Iterator<Item = (&str, String)> {
    // A frame's location is on the line after its function.
    trace.lines().zip(trace.lines().skip(1)).filter_map(|(function, line)| {
        let place = tidy(line.trim().strip_prefix("at ")?);
        Some((function, place.trim_start_matches("./").to_owned()))
    })
}

fn is_in_library(place: &str) -> bool {
    let path = format!("/{place}");
    LIBRARY_FOLDERS.iter().any(|folder| path.contains(folder))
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
    frames(trace).any(|(function, place)| {
        let own_name = without_generics(function);
        is_in_library(&place) && WAITS.iter().any(|name| own_name.contains(name))
    })
}

/// A library's function names the caller's closures among its generic arguments.
fn without_generics(function: &str) -> String {
    let mut name = String::new();
    let mut depth = 0_usize;
    for letter in function.replace("->", "").chars() {
        match letter {
            '<' => depth += 1,
            '>' => depth = depth.saturating_sub(1),
            _ if depth == 0 => name.push(letter),
            _ => {}
        }
    }
    name
}

#[cfg(test)]
mod tests {
    use super::{is_in_timed_wait, own_frames_in};

    #[test]
    fn std_is_recognized_with_any_installer() {
        let libraries = [
            "/rustc/59807616/library/std/src/thread/mod.rs",
            "/rust/deps/hashbrown-0.16.1/src/raw/mod.rs",
            "/private/tmp/rust-20260122-8000-abc/rustc-1.94.0-src/library/alloc/src/vec/mod.rs",
            "/private/tmp/rust-20260122-8000-abc/rustc-1.94.0-src/library/std/src/../../backtrace/src/lib.rs",
            "/usr/src/rustc-1.89.0/library/core/src/ops/function.rs",
            "library/std/src/sync/mpsc.rs",
            r"/rustc/59807616\library\std\src\sync\mpsc.rs",
            r"D:\cargo\registry\src\index-1\parking_lot-0.12.5\src\condvar.rs",
        ];
        for library in libraries {
            let trace = format!(
                "  1: wait_timeout\n      at {library}:1:1\n  2: ticker\n      at /library/labs/labraft/src/raft.rs:7:9\n"
            );
            assert_eq!(own_frames_in(&trace), ["/library/labs/labraft/src/raft.rs:7:9"], "{library}");
            assert!(is_in_timed_wait(&trace), "{library}");
        }
    }

    #[test]
    fn only_a_timed_wait_in_a_library_counts() {
        let frame =
            |function, path| is_in_timed_wait(&format!("  4: {function}\n      at {path}:1:1\n  5: main\n"));
        assert!(frame("recv_timeout<u8>", "/rustc/1/library/std/src/sync/mpsc.rs"));
        assert!(!frame("try_recv<u8>", "/rustc/1/library/std/src/sync/mpsc.rs"));
        assert!(!frame("wait_until_applied", "./labkv/src/server.rs"));
        let library = "/rustc/1/library/core/src/slice/iter.rs";
        assert!(!frame("any<u8, fn() -> u8, labkv::wait_until_applied::{closure_env#0}>", library));
        assert!(!frame("<Iter<u8> as Iterator>::any::<labkv::wait_until_applied::{closure#0}>", library));
        assert!(frame("<std::sync::Condvar>::wait_timeout::<u8>", library));
    }
}
