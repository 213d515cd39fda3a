//! The entry point of a test that a student has written.

use crate::{Graded, link};

/// Begins a test of your own, in a file such as `tests/mine.rs`, and returns its [`Graded`].
///
/// The argument is the stage that your code has reached, and selects the checks: with `"2b"`, nothing has to be saved
/// yet. Name a stage of lab 2 to test Raft, and one of lab 3 to test the service.
///
/// ```ignore
/// #[test]
/// fn agrees_without_one_server() {
///     harness::own_test!("2b").with_cluster(3, |cluster| {
///         cluster.disconnect(0);
///         cluster.one(2);
///     });
/// }
/// ```
#[macro_export]
macro_rules! own_test {
    ($stage:expr) => {
        $crate::own_test_in(env!("CARGO_CRATE_NAME"), $stage)
    };
}

/// Implements [`own_test!`] for the test program with this name.
#[doc(hidden)]
#[track_caller]
pub fn own_test_in(program: &str, stage: &str) -> Graded {
    link();
    // The test runner gives each test a thread of the same name.
    let thread = std::thread::current();
    let name = thread.name().expect("`own_test!` is called on the thread of a `#[test]` function");
    Graded::own(&format!("{program}::{name}"), stage)
}
