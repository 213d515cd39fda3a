//! A work tree: a copy of the kit on which submissions, bugs and mutants are overlaid.
//!
//! All code from outside the kit is graded this way: the copy is reset to match the kit, the code is overlaid, and
//! the result is built and run like the kit. The kit is read once, and a work tree is sealed before its programs run,
//! so tampering with files is detected and never affects the next run. A file is written only if its content differs,
//! in which case its modification time is set to now. Cargo therefore rebuilds exactly what has changed, regardless
//! of a submitted file's timestamp.

mod read;
mod seed;
mod unit;
mod walk;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use lab::Error;
use lab::kit::Kit;
use lab::terminal::file_lock::wait_for_lock;
use lab::terminal::progress::Progress;
use labgrading::bytes_hash;

pub use self::read::read_kit;
use self::read::read_sources;
use self::seed::copy_with_time;
pub use self::seed::{Builds, seed, seed_all};
pub use self::walk::{below, readable};

/// The differences between a work tree and the kit.
#[derive(Clone, Debug, Default)]
pub struct Overlay {
    /// Files to add or replace, by their path in the kit.
    pub files: Vec<(PathBuf, Vec<u8>)>,
    /// Files and folders to leave out, by their path in the kit.
    pub without: Vec<PathBuf>,
}

impl FromIterator<(PathBuf, String)> for Overlay {
    fn from_iter<T: IntoIterator<Item = (PathBuf, String)>>(files: T) -> Overlay {
        Overlay {
            files: files.into_iter().map(|(path, text)| (path, text.into_bytes())).collect(),
            without: Vec::new(),
        }
    }
}

impl Overlay {
    /// A hash of its paths and contents.
    pub fn hash(&self) -> String {
        let files: Vec<_> = self.files.iter().map(|(path, content)| (path, bytes_hash(content))).collect();
        bytes_hash(format!("{files:?} {:?}", self.without).as_bytes())
    }

    /// True if the overlay removes or replaces `path` or a folder above it.
    pub fn hides(&self, path: &Path) -> bool {
        let mut hidden = self.without.iter().chain(self.files.iter().map(|(path, _)| path));
        hidden.any(|hidden| !hidden.as_os_str().is_empty() && path.starts_with(hidden))
    }
}

/// A copy of the kit.
#[derive(Debug)]
pub struct WorkTree {
    /// The kit's own files, by relative path. They are read once, so that graded code cannot change them.
    original: BTreeMap<PathBuf, Vec<u8>>,
    copy: Kit,
    /// Locks out other processes until this one exits.
    _lock: Option<File>,
}

impl WorkTree {
    /// The work tree of `kit`, without some of its files and folders. Its location is fixed, so that it is built from
    /// scratch only once. Blocks while another process is using it.
    ///
    /// # Errors
    ///
    /// If the kit cannot be read, or if the user interrupts the wait.
    pub fn of(kit: &Kit, without: &[PathBuf]) -> Result<WorkTree, Error> {
        WorkTree::open(kit, &kit.target().join("lab"), Builds::Tests, || read_kit(kit, without))
    }

    /// Like [`WorkTree::of`], for the quiz on a student's own kit. It has only the files that a build may need, and follows
    /// links. It shares files with that kit's build, so it has a folder in which no submission is ever built.
    ///
    /// # Errors
    ///
    /// As for [`WorkTree::of`].
    pub fn of_sources(kit: &Kit) -> Result<WorkTree, Error> {
        WorkTree::open(kit, &kit.target().join("lab").join("quiz"), Builds::OwnScenarios, || {
            read_sources(kit)
        })
    }

    fn open(
        kit: &Kit,
        folder: &Path,
        builds: Builds,
        read: impl FnOnce() -> Result<BTreeMap<PathBuf, Vec<u8>>, Error>,
    ) -> Result<WorkTree, Error> {
        let lock = lock(folder)?;
        let _progress = Progress::new("copying the kit");
        let tree = WorkTree {
            original: read()?,
            copy: Kit::at(folder.join("work"), folder.join("target")),
            _lock: lock,
        };
        tree.seed_from(kit, builds)?;
        Ok(tree)
    }

    /// The root of `kit`'s work tree, which has the code that was last built there.
    pub fn root(kit: &Kit) -> PathBuf {
        kit.target().join("lab").join("work")
    }

    /// Creates another work tree for parallel builds. It shares this tree's lock, and starts as a copy of this tree, so
    /// that the dependencies are not rebuilt.
    pub fn replica(&self, number: usize) -> Result<WorkTree, Error> {
        let folder = self.copy.root().with_file_name(format!("replica-{number}"));
        if !folder.exists() {
            // An interrupted copy must not be mistaken for a complete one.
            let draft = folder.with_extension("partial");
            copy_with_times(self.copy.root(), &draft.join("work"))?;
            copy_with_times(self.copy.target(), &draft.join("target"))?;
            laboutput::rename(&draft, &folder).map_err(|error| Error::file("create", &folder, &error))?;
        }
        let copy = Kit::at(folder.join("work"), folder.join("target"));
        Ok(WorkTree { original: self.original.clone(), copy, _lock: None })
    }

    /// If nothing has been built in this tree yet, copies the libraries that `kit` has built, which saves minutes.
    fn seed_from(&self, kit: &Kit, builds: Builds) -> Result<(), Error> {
        if !self.copy.target().exists() {
            self.lay_over(&Overlay::default())?;
            seed(kit, &self.copy, builds, |path| {
                fs::read(kit.root().join(path)).ok().as_ref() == self.original.get(path)
            });
        }
        Ok(())
    }

    /// Replaces the build folder of a tree from [`WorkTree::of_sources`] with links to the libraries that `kit` has now.
    ///
    /// # Errors
    ///
    /// If the tree cannot be written.
    pub fn link_libraries_again(&self, kit: &Kit) -> Result<(), Error> {
        self.discard_what_was_built()?;
        self.seed_from(kit, Builds::OwnScenarios)
    }

    /// The kit's own files, keyed by relative path.
    pub fn files(&self) -> &BTreeMap<PathBuf, Vec<u8>> {
        &self.original
    }

    /// The copy, ready to be built.
    pub fn kit(&self) -> &Kit {
        &self.copy
    }

    /// Makes the copy equal to the kit except for `overlay`.
    pub fn lay_over(&self, overlay: &Overlay) -> Result<(), Error> {
        let is_kept = |path: &Path| !overlay.hides(path);
        let own = self.original.iter().filter(|(path, _)| is_kept(path));
        let mut wanted: BTreeMap<&Path, &[u8]> =
            own.map(|(path, content)| (path.as_path(), content.as_slice())).collect();
        wanted.extend(overlay.files.iter().map(|(path, content)| (path.as_path(), content.as_slice())));
        let root = self.copy.root();
        fs::create_dir_all(root).map_err(|error| Error::file("create", root, &error))?;
        // An earlier overlay may have left a folder where a file must go now.
        remove_unwanted(root, &wanted)?;
        wanted.iter().try_for_each(|(path, content)| write_if_different(&root.join(path), content))
    }

    /// Records the state of all files in the copy, including those that were built.
    pub fn seal(&self) -> Result<Seal, Error> {
        let mut seal = Seal::default();
        for entry in [self.copy.root(), self.copy.target()].into_iter().flat_map(below) {
            let entry = readable(entry)?;
            if entry.file_type().is_dir() {
                continue;
            }
            let path = entry.into_path();
            let metadata = path.symlink_metadata().map_err(|error| Error::file("inspect", &path, &error))?;
            let (length, modified) = (metadata.len(), metadata.modified().ok());
            seal.0.insert(path, Stamp { length, modified, changed: changed(&metadata) });
        }
        Ok(seal)
    }

    /// Removes everything that was built, so that the next build starts from scratch.
    pub fn discard_what_was_built(&self) -> Result<(), Error> {
        let target = self.copy.target();
        match fs::remove_dir_all(target) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(Error::file("remove", target, &error)),
            _ => Ok(()),
        }
    }
}

/// Copies a folder. Skips rustc's incremental caches, which are large and valid only at their original path.
fn copy_with_times(from: &Path, to: &Path) -> Result<(), Error> {
    for entry in below(from).into_iter().filter_entry(|entry| entry.file_name() != "incremental") {
        let entry = readable(entry)?;
        if entry.file_type().is_file() {
            let copy = to.join(entry.path().strip_prefix(from).expect("it is in the folder"));
            copy_with_time(entry.path(), &copy).map_err(|error| Error::file("copy", entry.path(), &error))?;
        }
    }
    Ok(())
}

/// The state of all files at one moment.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Seal(BTreeMap<PathBuf, Stamp>);

impl Seal {
    /// The first file that has changed since `earlier` was recorded.
    pub fn first_change_since<'a>(&'a self, earlier: &'a Seal) -> Option<&'a Path> {
        let is_other = |file: &&PathBuf| self.0.get(*file) != earlier.0.get(*file);
        earlier.0.keys().chain(self.0.keys()).find(is_other).map(PathBuf::as_path)
    }
}

/// Attributes that change whenever a file does. The system itself maintains the status change time (ctime).
/// Unlike the modification time, no program can reset it.
#[derive(Debug, PartialEq, Eq)]
struct Stamp {
    length: u64,
    modified: Option<SystemTime>,
    changed: Option<(i64, i64)>,
}

#[cfg(unix)]
fn changed(metadata: &fs::Metadata) -> Option<(i64, i64)> {
    use std::os::unix::fs::MetadataExt;

    Some((metadata.ctime(), metadata.ctime_nsec()))
}

#[cfg(not(unix))]
fn changed(_metadata: &fs::Metadata) -> Option<(i64, i64)> {
    None
}

/// Acquires an exclusive lock on the work tree in `folder`, waiting if necessary. The system releases the lock when
/// this process exits, for whatever reason. Returns `None` on a file system without locks.
fn lock(folder: &Path) -> Result<Option<File>, Error> {
    fs::create_dir_all(folder).map_err(|error| Error::file("create", folder, &error))?;
    let path = folder.join("lock");
    let file = File::create(&path).map_err(|error| Error::file("create", &path, &error))?;
    let is_locked = wait_for_lock(|| file.try_lock(), "waiting for another `cargo lab` command")?;
    Ok(is_locked.then_some(file))
}

fn write_if_different(path: &Path, content: &[u8]) -> Result<(), Error> {
    if fs::read(path).is_ok_and(|present| present == content) {
        return Ok(());
    }
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder).map_err(|error| Error::file("create", folder, &error))?;
    }
    // An earlier release may have left a read-only copy.
    let _ = fs::remove_file(path);
    fs::write(path, content).map_err(|error| Error::file("write", path, &error))
}

/// Removes all unwanted files from a folder, and any subfolders that become empty.
fn remove_unwanted(root: &Path, wanted: &BTreeMap<&Path, &[u8]>) -> Result<(), Error> {
    for entry in below(root).contents_first(true) {
        let entry = readable(entry)?;
        let path = entry.path();
        let removed = if entry.file_type().is_dir() {
            fs::remove_dir(path)
        } else if !wanted.contains_key(path.strip_prefix(root).expect("it is in the folder")) {
            fs::remove_file(path)
        } else {
            continue;
        };
        match removed {
            Err(error) if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::DirectoryNotEmpty) => {
                return Err(Error::file("remove", path, &error));
            }
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_overlay_finds_the_kit_as_if_there_had_been_no_other() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("kit");
        fs::create_dir_all(root.join("src")).unwrap();
        fs::write(root.join("src/own.rs"), "the kit's").unwrap();
        fs::create_dir_all(root.join(".raftlab/cluster")).unwrap();
        fs::write(root.join(".raftlab/cluster/cluster.json"), "never copied").unwrap();
        let tree = WorkTree::of(&Kit::at(root.clone(), root.join("target")), &[]).unwrap();
        let lay_over = |path: &str, without: &str, expected: &[&str]| {
            let overlay =
                Overlay { files: vec![(path.into(), b"laid".to_vec())], without: vec![without.into()] };
            tree.lay_over(&overlay).unwrap();
            let mut files = labgrading::files_under(tree.kit().root()).unwrap();
            files.sort();
            assert_eq!(files, expected.iter().map(|file| tree.kit().root().join(file)).collect::<Vec<_>>());
        };
        lay_over("src/a.rs/b.rs", "src/own.rs", &["src/a.rs/b.rs"]);
        lay_over("src/a.rs", "", &["src/a.rs", "src/own.rs"]);
        lay_over("src/own.rs", "", &["src/own.rs"]);
        assert_eq!(fs::read(tree.kit().root().join("src/own.rs")).unwrap(), b"laid");
        lay_over("src/a.rs/b.rs", "", &["src/a.rs/b.rs", "src/own.rs"]);
        assert_eq!(fs::read(tree.kit().root().join("src/own.rs")).unwrap(), b"the kit's");
    }

    #[test]
    fn only_one_process_at_a_time_uses_a_work_tree() {
        let folder = tempfile::tempdir().unwrap();
        let held = lock(folder.path()).unwrap().expect("this file system has locks");
        let path = folder.path().to_owned();
        let waiting = std::thread::spawn(move || lock(&path).is_ok());
        assert!(File::create(folder.path().join("lock")).unwrap().try_lock().is_err());
        drop(held);
        assert!(waiting.join().unwrap());
    }

    #[test]
    fn whatever_a_run_does_to_the_files_is_seen_and_the_next_one_finds_them_whole() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("kit");
        fs::create_dir_all(root.join("src")).unwrap();
        fs::write(root.join("src/own.rs"), "the kit's").unwrap();
        fs::write(root.join("secret.rs"), "not for the copy").unwrap();
        let kit = Kit::at(root.clone(), root.join("target"));
        let tree = WorkTree::of(&kit, &["secret.rs".into()]).unwrap();
        tree.lay_over(&Overlay::default()).unwrap();
        let built = tree.kit().target().join("debug/built");
        fs::create_dir_all(built.parent().unwrap()).unwrap();
        fs::write(&built, "built").unwrap();
        let seal = tree.seal().unwrap();
        assert_eq!(tree.seal().unwrap().first_change_since(&seal), None);

        // Tamper with a file, and restore its modification time.
        let modified = built.metadata().unwrap().modified().unwrap();
        fs::write(&built, "BUILT").unwrap();
        fs::File::options().append(true).open(&built).unwrap().set_modified(modified).unwrap();
        #[cfg(unix)]
        assert_eq!(tree.seal().unwrap().first_change_since(&seal), Some(built.as_path()));

        fs::remove_dir_all(tree.kit().root()).unwrap();
        fs::create_dir(tree.kit().root()).unwrap();
        fs::remove_dir_all(root.join("src")).unwrap();
        assert!(tree.seal().unwrap().first_change_since(&seal).is_some());
        tree.discard_what_was_built().unwrap();
        tree.lay_over(&Overlay::default()).unwrap();
        assert_eq!(
            labgrading::files_under(tree.kit().root()).unwrap(),
            [tree.kit().root().join("src/own.rs")]
        );
        assert!(!built.exists());
    }
}
