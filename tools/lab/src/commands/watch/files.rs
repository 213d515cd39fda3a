//! Detects saves by polling the labs' files. Their content decides, but is read only if `stamps.rs` sees a reason.
//!
//! With so few files, polling is cheap, works on every platform and file system, and avoids the dependencies of a file
//! watcher.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use labgrading::file_hash;

use super::stamps::{Stamps, manifests};
use crate::kit::inputs::Inputs;
use crate::kit::{Code, Kit};
use crate::students;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The time until the poll that confirms a change.
const SETTLE_TIME: Duration = Duration::from_millis(50);

/// The time between two readings of the kit's other files. They are many, and rarely change.
const KIT_INTERVAL: Duration = Duration::from_secs(4);

/// The content of the kit's files at one time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Snapshot {
    /// The hashes of the labs' source folders and manifests. A change to a manifest can end a compile error, or cause one.
    source: Option<String>,
    /// The hash of all else that decides a grade.
    pub(super) tests: String,
    /// The hash of each graded file, by path. A hash is `None` if the files cannot be read.
    graded: BTreeMap<String, Option<String>>,
}

impl Snapshot {
    fn take(kit: &Kit) -> Snapshot {
        Snapshot { source: source(kit), tests: Inputs::read(kit).tests_hash(), graded: graded(kit) }
    }

    /// True if the kit still has exactly these files.
    pub(super) fn is_current(&self, kit: &Kit) -> bool {
        *self == Snapshot::take(kit)
    }

    /// True if the graded files are the same in both snapshots.
    pub(super) fn has_same_code(&self, other: &Snapshot) -> bool {
        self.graded == other.graded
    }

    /// True if the kit still has these graded files.
    pub(super) fn has_current_code(&self, kit: &Kit) -> bool {
        self.graded == graded(kit)
    }
}

fn graded(kit: &Kit) -> BTreeMap<String, Option<String>> {
    let paths = students::modules().flat_map(|module| kit.paths_of(&[module].into()).unwrap_or_default());
    paths.map(|path| (path.clone(), file_hash(&kit.root().join(path)).ok())).collect()
}

fn source(kit: &Kit) -> Option<String> {
    let mut hashes = kit.source_of(Code::STUDENT, students::labs()).ok()?;
    for manifest in manifests(kit) {
        hashes += &file_hash(&manifest).unwrap_or_default();
    }
    Some(hashes)
}

/// Reports each change once two polls in a row have seen the same content. Editors truncate or rename a file while they
/// save it, and that must not count as a change.
pub(super) struct Poller<'a> {
    kit: &'a Kit,
    stamps: Stamps<'a>,
    current: Snapshot,
    /// A change that only the last poll has seen.
    unconfirmed: Option<Snapshot>,
    /// True if the files changed while the caller was reading them.
    is_torn: bool,
    next_poll: Instant,
    next_reading_of_kit: Instant,
}

impl<'a> Poller<'a> {
    pub(super) fn new(kit: &'a Kit) -> Poller<'a> {
        Poller {
            kit,
            stamps: Stamps::new(kit, Instant::now()),
            current: Snapshot::take(kit),
            unconfirmed: None,
            is_torn: false,
            next_poll: Instant::now() + POLL_INTERVAL,
            next_reading_of_kit: Instant::now() + KIT_INTERVAL,
        }
    }

    /// The content as of the last change.
    pub(super) fn current(&self) -> &Snapshot {
        &self.current
    }

    /// Call this after reading the files. If a save has interfered, the next polls report a change, even if that save
    /// restores the same content.
    pub(super) fn recheck(&mut self) {
        self.is_torn = source(self.kit) != self.current.source;
    }

    pub(super) fn time_to_next_poll(&self) -> Duration {
        self.next_poll.saturating_duration_since(Instant::now())
    }

    /// Returns true if the files have changed.
    pub(super) fn poll(&mut self) -> bool {
        let needs_reading = self.stamps.may_have_changed(Instant::now());
        let earlier = self.unconfirmed.take();
        let mut has_changed = false;
        let is_due = earlier.is_some() || Instant::now() >= self.next_reading_of_kit;
        if self.is_torn || is_due || (needs_reading && source(self.kit) != self.current.source) {
            let latest = Snapshot::take(self.kit);
            self.next_reading_of_kit = Instant::now() + KIT_INTERVAL;
            has_changed = earlier.as_ref() == Some(&latest);
            if has_changed {
                self.current = latest;
            } else if self.is_torn || latest != self.current {
                self.unconfirmed = Some(latest);
            }
        }
        self.next_poll =
            Instant::now() + if self.unconfirmed.is_some() { SETTLE_TIME } else { POLL_INTERVAL };
        has_changed
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::os::disk;

    const RAFT: &str = "labraft/src/raft.rs";

    fn write(kit: &Kit, path: &str, text: &str) {
        disk::write(&kit.root().join(path), text).unwrap();
    }

    fn small_kit() -> (tempfile::TempDir, Kit) {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        students::modules().for_each(|module| write(&kit, &format!("{module}.rs"), "old"));
        (folder, kit)
    }

    #[test]
    fn a_change_is_reported_once_and_a_save_of_the_same_bytes_never() {
        let (_folder, kit) = small_kit();
        let mut poller = Poller::new(&kit);
        let mut poll_after = |text| {
            write(&kit, RAFT, text);
            poller.poll()
        };
        assert_eq!(["old", "old", "", "old", "", "old"].map(&mut poll_after), [false; 6]);
        assert_eq!(["", "new", "new", "new", "new"].map(&mut poll_after), [false, false, true, false, false]);
        fs::remove_dir_all(kit.root().join("labraft")).unwrap();
        assert_eq!([(); 4].map(|()| poller.poll()), [false, true, false, false]);
    }

    #[test]
    fn an_edit_to_a_manifest_is_a_change() {
        let (_folder, kit) = small_kit();
        let mut poller = Poller::new(&kit);
        write(&kit, "labraft/Cargo.toml", "log");
        assert_eq!([(); 3].map(|()| poller.poll()), [false, true, false]);
    }

    #[test]
    fn an_edit_to_a_test_is_a_change_once_the_kit_is_read() {
        let (_folder, kit) = small_kit();
        let mut poller = Poller::new(&kit);
        write(&kit, "tests/raft_2a/rules.rs", "edited");
        poller.next_reading_of_kit = Instant::now();
        assert_eq!([(); 3].map(|()| poller.poll()), [false, true, false]);
    }

    #[test]
    fn only_graded_files_count_as_code() {
        let (_folder, kit) = small_kit();
        let changes_code = |path: &str| {
            let before = Snapshot::take(&kit);
            write(&kit, path, "new");
            !before.has_same_code(&Snapshot::take(&kit))
        };
        for path in ["raft/notes.txt", "raft/.old/log.rs", "raft_old.rs", "#raft.rs#"] {
            assert!(!changes_code(&format!("labraft/src/{path}")), "{path}");
        }
        assert!(changes_code(RAFT));
        assert!(changes_code("labraft/src/raft/log.rs"));
    }
}
