//! Finds the copies of the kit in a submission, and sets the kit's own files aside.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use lab::commands::submit::MANIFEST;
use lab::kit::Kit;
use lab::kit::identity::IDENTITY;
use lab::kit::pristine::{Files, MOVED, ORIGINAL};
use lab::os::archive::untar;
use lab::students::{is_students, is_students_crate, labs};
use labrelease::student_kit::{self, CATALOG, for_students};

use super::files::{KIT_FILE, NOT_GRADED, folders_of, split};
use super::unpack::Contents;

/// Files and folders whose changes are not worth listing.
const UNREMARKABLE: [&str; 6] = ["Cargo.lock", "README.md", "kit-files.txt", "licenses", IDENTITY, MANIFEST];

/// The folders of a submission that have the kit's layout. Each path is empty or ends in a slash.
pub(super) struct KitCopies {
    /// Those in which a student could run cargo.
    pub(super) working: BTreeSet<String>,
    /// Those that `cargo lab submit` has packed.
    pub(crate) submitted: BTreeSet<String>,
}

impl KitCopies {
    /// Finds the copies. Removes the kit's own files from `contents`, or marks them as ignored if they differ.
    pub(super) fn take_from(kit: &Kit, contents: &mut Contents) -> KitCopies {
        let sources: Vec<String> = labs().iter().map(|lab| format!("{}/", lab.source())).collect();
        let root_of = |path: &String| {
            let is_root = |root: &&str| sources.iter().any(|source| path[root.len()..].starts_with(source));
            folders_of(path).find(is_root).map(String::from)
        };
        let roots: BTreeSet<String> = contents.keys().filter_map(root_of).collect();
        let with_any = |files: &[&str]| {
            let has_any =
                |root: &&String| files.iter().any(|file| contents.contains_key(&format!("{root}{file}")));
            roots.iter().filter(has_any).cloned().collect()
        };
        let copies = KitCopies {
            working: with_any(&["Cargo.toml", CATALOG, ORIGINAL]),
            submitted: with_any(&[MANIFEST]),
        };
        set_aside(kit, &roots, contents);
        copies
    }
}

/// A copy is compared with its own pristine files if it has them, because the course may have changed its kit since.
fn set_aside(kit: &Kit, roots: &BTreeSet<String>, contents: &mut Contents) {
    let pristine: BTreeMap<&str, Files> =
        roots.iter().filter_map(|root| Some((root.as_str(), pristine_files(contents, root)?))).collect();
    let current = LazyCell::new(|| student_kit::files(kit.root()).unwrap_or_default());
    contents.retain(|path, _| split(path).1 != ORIGINAL);
    contents.retain(|path, content| {
        let Some(root) = folders_of(path).find(|folder| roots.contains(*folder)) else { return true };
        let path = &path[root.len()..];
        let top = path.split('/').next().unwrap_or(path);
        if UNREMARKABLE.contains(&top) {
            return false;
        }
        let (Ok(bytes), false) = (&*content, is_students(path)) else { return true };
        let released = pristine.get(root).unwrap_or_else(|| &current).get(path);
        // Students may also have cloned the staff's kit, and earlier student kits included the kit's own tests.
        let is_staffs =
            |own: Vec<u8>| is_same(bytes, &own) || for_students(&own).is_ok_and(|own| is_same(bytes, &own));
        if released.is_some_and(|own| is_same(bytes, own))
            || fs::read(kit.root().join(path)).is_ok_and(is_staffs)
        {
            return false;
        }
        // Some of the kit's files are named like a module.
        if !is_students_crate(top) && (MOVED.contains(&top) || kit.root().join(top).is_dir()) {
            *content = Err(KIT_FILE);
        } else if released.is_some() {
            *content = Err(NOT_GRADED);
        }
        true
    });
}

fn pristine_files(contents: &Contents, root: &str) -> Option<Files> {
    let entries = untar(contents.get(&format!("{root}{ORIGINAL}"))?.as_ref().ok()?).ok()?;
    Some(entries.into_iter().filter_map(|entry| Some((entry.path, entry.content?))).collect())
}

/// True if two files differ at most in their line endings.
fn is_same(one: &[u8], other: &[u8]) -> bool {
    let is_kept = |byte: &&u8| **byte != b'\r';
    one == other || one.iter().filter(is_kept).eq(other.iter().filter(is_kept))
}
