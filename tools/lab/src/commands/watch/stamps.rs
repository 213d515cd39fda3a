//! Tells from the sizes and times of the labs' files whether they may have changed, so that an idle `watch` reads none.

use std::fs::{self, Metadata};
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use labgrading::sources_under;

use crate::kit::Kit;
use crate::os::disk::TIME_RESOLUTION;
use crate::students;

/// The metadata that a save changes.
#[derive(Debug, PartialEq, Eq)]
struct Stamp {
    size: u64,
    modified: Option<SystemTime>,
    /// Unlike the modification time, no program can restore this one.
    #[cfg(unix)]
    status_changed: (i64, i64),
}

impl Stamp {
    fn of(file: &Metadata) -> Stamp {
        #[cfg(unix)]
        use std::os::unix::fs::MetadataExt;

        Stamp {
            size: file.len(),
            modified: file.modified().ok(),
            #[cfg(unix)]
            status_changed: (file.ctime(), file.ctime_nsec()),
        }
    }
}

pub(super) struct Stamps<'a> {
    kit: &'a Kit,
    /// `None` if a file or a folder could not be examined.
    files: Option<Vec<(PathBuf, Stamp)>>,
    /// When a poll first saw these stamps. The files' own times may come from another machine's clock.
    first_seen: Instant,
    /// How old they were at the last poll.
    age: Duration,
}

impl<'a> Stamps<'a> {
    pub(super) fn new(kit: &'a Kit, now: Instant) -> Stamps<'a> {
        Stamps { kit, files: None, first_seen: now, age: Duration::ZERO }
    }

    /// True if the caller must read the files to know whether they have changed since it last did.
    ///
    /// Two saves in quick succession can leave the same stamp. So this stays true until the files have been read once
    /// after the file system's clock has moved on.
    pub(super) fn may_have_changed(&mut self, now: Instant) -> bool {
        let files = read(self.kit);
        if files.is_none() || files != self.files {
            *self = Stamps { files, ..Stamps::new(self.kit, now) };
        }
        let is_settled = self.age > TIME_RESOLUTION;
        self.age = now - self.first_seen;
        !is_settled
    }
}

fn read(kit: &Kit) -> Option<Vec<(PathBuf, Stamp)>> {
    let mut stamps = Vec::new();
    for lab in students::labs() {
        for file in sources_under(&kit.root().join(lab.source())).ok()? {
            let stamp = Stamp::of(&fs::metadata(&file).ok()?);
            stamps.push((file, stamp));
        }
    }
    for manifest in manifests(kit) {
        if let Ok(file) = fs::metadata(&manifest) {
            stamps.push((manifest, Stamp::of(&file)));
        }
    }
    Some(stamps)
}

/// The `Cargo.toml` of each lab.
pub(super) fn manifests(kit: &Kit) -> impl Iterator<Item = PathBuf> {
    students::labs().iter().map(|lab| kit.root().join(&lab.package).join("Cargo.toml"))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::os::disk;

    const RAFT: &str = "labraft/src/raft.rs";

    /// After `change` has altered a kit that was idle, whether each of five polls must read it. They are 1.5 s apart.
    fn reads_after(change: impl Fn(&Path)) -> [bool; 5] {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        for module in students::modules() {
            disk::write(&kit.root().join(format!("{module}.rs")), "old").unwrap();
        }
        let mut now = Instant::now();
        let mut stamps = Stamps::new(&kit, now);
        let mut poll = |()| {
            now += Duration::from_millis(1500);
            stamps.may_have_changed(now)
        };
        assert_eq!([(); 4].map(&mut poll), [true, true, true, false]);
        change(kit.root());
        [(); 5].map(poll)
    }

    #[test]
    fn files_are_read_only_until_a_change_has_settled() {
        let settling = [true, true, true, false, false];
        assert_eq!(reads_after(|_| {}), [false; 5]);
        assert_eq!(reads_after(|root| fs::write(root.join(RAFT), "longer").unwrap()), settling);
        assert_eq!(reads_after(|root| fs::remove_file(root.join(RAFT)).unwrap()), settling);
        assert_eq!(
            reads_after(|root| disk::write(&root.join("labraft/src/raft/log.rs"), "").unwrap()),
            settling
        );
        let restore_old_copy = |root: &Path| {
            let file = fs::File::options().append(true).open(root.join(RAFT)).unwrap();
            file.set_modified(SystemTime::now() - Duration::from_secs(3600)).unwrap();
        };
        assert_eq!(reads_after(restore_old_copy), settling);
    }

    #[test]
    fn a_folder_that_cannot_be_listed_may_always_have_changed() {
        assert_eq!(reads_after(|root| fs::remove_dir_all(root.join("labraft")).unwrap()), [true; 5]);
    }
}
