//! Finds the code under test in a backtrace.

use std::backtrace::Backtrace;

use crate::location::tidy;

/// Returns the source lines of the current thread's stack frames, innermost first, excluding frames in labrpc or in a
/// library.
pub(crate) fn own_frames() -> Vec<String> {
    let trace = Backtrace::force_capture().to_string();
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

/// The first few of [`own_frames`].
pub(super) fn students_frames() -> Vec<String> {
    const SHOWN: usize = 3;
    own_frames().into_iter().take(SHOWN).collect()
}
