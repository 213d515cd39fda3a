//! Tests of the real cluster. They are one program, so that the many tests that mostly wait can overlap.
#![cfg(unix)]

mod clients;
mod cluster;
mod common;
mod connections;
mod disk;
mod folders;
mod lost_state;
mod membership;
mod outputs;
mod size_limit;
mod strangers;
mod supervisor;
mod torture;

/// Chooses the size of a test. CI also runs the long versions, by setting `LAB_LONG_TESTS`.
fn short_or_long<T>(short: T, long: T) -> T {
    if std::env::var_os("LAB_LONG_TESTS").is_some() { long } else { short }
}
