//! Decides from cargo's messages whether a save in `watch` may cancel a build.
//!
//! A cancelled compiler loses its work. If that included the kit's own crates, an editor that saves every few seconds
//! would keep a first build from ever finishing. So a build can be cancelled only while it has compiled nothing but the
//! student's libraries, which the save has made obsolete anyway.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use crate::students::is_students_crate;
use crate::terminal::interrupt::CancellationGuard;

/// What a running build compiles. Defers cancellation until cargo's messages show that it is harmless.
pub(super) struct Activity(Mutex<(Packages, Option<CancellationGuard>)>);

impl Activity {
    pub(super) fn new() -> Activity {
        Activity(Mutex::new((Packages::default(), Some(CancellationGuard::new()))))
    }

    /// Records that cargo has started to compile a package.
    pub(super) fn note_started(&self, package: &str) {
        self.update(|packages| packages.started.insert(package.into()));
    }

    /// Records that a package's library has been compiled, or was up to date.
    pub(super) fn note_library(&self, package: &str) {
        self.update(|packages| packages.with_library.insert(package.into()));
    }

    fn update(&self, change: impl FnOnce(&mut Packages) -> bool) {
        let (packages, guard) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        change(packages);
        *guard = (!packages.are_only_students_libraries()).then(CancellationGuard::new);
    }
}

/// The two sets come from different pipes, so their updates can arrive in any order.
#[derive(Default)]
struct Packages {
    started: BTreeSet<String>,
    with_library: BTreeSet<String>,
}

impl Packages {
    /// After its library, a student's package may go on to compile tests, which are the kit's.
    fn are_only_students_libraries(&self) -> bool {
        self.started.iter().all(|package| is_students_crate(package))
            && !self.started.is_subset(&self.with_library)
    }
}

#[cfg(test)]
mod tests {
    use super::Packages;

    #[test]
    fn a_build_can_be_cancelled_only_while_it_compiles_the_students_libraries() {
        let can_cancel = |started: &str, with_library: &str| {
            let set = |names: &str| names.split_whitespace().map(String::from).collect();
            Packages { started: set(started), with_library: set(with_library) }.are_only_students_libraries()
        };
        assert!(can_cancel("labraft", "labrpc serde"));
        assert!(can_cancel("labraft labkv", "labraft"));
        assert!(!can_cancel("", ""), "cargo may be downloading crates, or be set to be quiet");
        assert!(!can_cancel("labraft harness-core", ""));
        assert!(!can_cancel("harness-core labraft", "harness-core"), "a first build");
        assert!(!can_cancel("labkv", "labkv"), "only the package's tests are left");
    }
}
