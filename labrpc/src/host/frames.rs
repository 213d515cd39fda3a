//! Finds the code under test in a backtrace.

use std::backtrace::Backtrace;

use crate::location::tidy;

/// Returns the source lines of the current thread's stack frames, innermost first, excluding frames in labrpc or in a
/// library.
pub(crate) fn own_frames() -> Vec<String> {
    let trace = Backtrace::force_capture().to_string();
    let places = trace.lines().filter_map(|line| line.trim().strip_prefix("at "));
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

/// The first few of [`own_frames`].
pub(super) fn students_frames() -> Vec<String> {
    const SHOWN: usize = 3;
    own_frames().into_iter().take(SHOWN).collect()
}
