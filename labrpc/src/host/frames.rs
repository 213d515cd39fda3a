//! Finds the code under test in a backtrace. Linux only.

use std::backtrace::Backtrace;

use crate::location::tidy;

/// Returns the source lines of the current thread's stack frames, innermost first, excluding frames in labrpc or in a
/// library.
pub(super) fn students_frames() -> Vec<String> {
    const SHOWN: usize = 3;
    let trace = Backtrace::force_capture().to_string();
    let places = trace.lines().filter_map(|line| line.trim().strip_prefix("at "));
    let own = places.map(|place| tidy(place.strip_prefix("./").unwrap_or(place))).filter(|place| {
        // Paths that start with `src/` belong to this crate when it is built from its own directory.
        let others = place.starts_with("/rustc/") || place.contains("/.cargo/registry/");
        place.contains(".rs:") && !others && !place.contains("labrpc/src/") && !place.starts_with("src/")
    });
    let mut frames: Vec<String> = Vec::new();
    for place in own {
        if frames.last() != Some(&place) {
            frames.push(place);
        }
        if frames.len() == SHOWN {
            break;
        }
    }
    frames
}
