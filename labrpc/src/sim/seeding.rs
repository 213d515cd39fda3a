//! The self-test that decides whether simulations seed std's hash maps and control its clocks.
//!
//! That depends on which system functions std calls. On macOS and Windows, those have changed between Rust releases.

use std::hash::BuildHasher;
use std::sync::LazyLock;
use std::time::{Duration, Instant, SystemTime};

use super::run::run_on_new_thread;
use crate::config::Config;
use crate::host;
use crate::limits::Limits;

/// Setting this environment variable to 0 leaves std alone on macOS and Windows.
const VARIABLE: &str = "LAB_SEED_STD";

/// Returns true if, in a simulation, the seed determines the order of std's hash maps, and std's clocks are virtual.
/// This always holds on Linux.
pub fn is_std_seeded() -> bool {
    static IS_SEEDED: LazyLock<bool> = LazyLock::new(|| {
        if cfg!(target_os = "linux") {
            return true;
        }
        if std::env::var_os(VARIABLE).is_some_and(|value| value == "0") {
            return false;
        }
        host::intercept_std(true);
        let works = passes_self_test();
        host::intercept_std(works);
        works
    });
    *IS_SEEDED
}

#[expect(clippy::disallowed_types, reason = "it tests those keys, in a simulation of its own")]
fn passes_self_test() -> bool {
    const PAUSE: Duration = Duration::from_secs(20);
    let probe = |_| {
        let (instant, date) = (Instant::now(), SystemTime::now());
        crate::thread::sleep(PAUSE);
        let elapsed = [instant.elapsed(), date.elapsed().unwrap_or_default()];
        let is_virtual = elapsed.iter().all(|time| time.abs_diff(PAUSE) < Duration::from_millis(1));
        is_virtual.then(|| std::hash::RandomState::new().hash_one(0))
    };
    let hash = |seed| run_on_new_thread(&Config::new(seed), Limits::NONE, Box::new(probe)).0.outcome.ok()?;
    matches!([1, 1, 2].map(hash), [Some(first), Some(again), Some(other)] if first == again && first != other)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_self_test_agrees_with_the_platform() {
        assert_eq!(super::is_std_seeded(), super::passes_self_test());
    }
}
