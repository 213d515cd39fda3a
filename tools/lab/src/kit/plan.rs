//! Plans an update: which of a kit's files are written, removed or kept.

use std::fs;
use std::path::Path;

use labgrading::is_of_module;

use crate::kit::{answers, checksums};
use crate::os::archive::Files;
use crate::students::{is_students, modules};

/// The effect of an update on the files in a kit's folder.
#[derive(Default)]
pub(crate) struct Plan<'a> {
    pub(crate) removed: Vec<&'a str>,
    pub(crate) written: Vec<&'a str>,
    /// The modified files that stay as they are.
    pub(crate) kept: Vec<&'a str>,
    /// The modified files among those that are written or removed.
    pub(crate) discarded: Vec<&'a str>,
}

impl<'a> Plan<'a> {
    /// Plans the update of the kit at `root`, which was released as `old`, to `new`. It keeps the student's work, as well
    /// as any other modified file that does not affect grading.
    pub(crate) fn new(root: &Path, old: &'a Files, new: &'a Files) -> Plan<'a> {
        let present = |path: &str| fs::read(root.join(path)).ok();
        let is_modified = |path: &str| ![old.get(path), new.get(path)].contains(&present(path).as_ref());
        // The student's files do not compile next to those of another layout, such as `raft.rs` next to `raft/mod.rs`.
        let is_frozen = |module: &&str| {
            let paths = |kit: &'a Files| Vec::from_iter(kit.keys().filter(|path| is_of_module(path, module)));
            paths(old) != paths(new) && paths(old).iter().any(|path| is_modified(path))
        };
        let frozen: Vec<&str> = modules().filter(is_frozen).collect();
        let mut plan = Plan::default();
        // On macOS and Windows, `notes.md` opens the file that the old kit called `Notes.md`.
        let added = new.keys().filter(|path| !old.contains_key(*path));
        for path in old.keys().chain(added).map(String::as_str) {
            let is_renamed = plan.removed.iter().any(|removed| is_same_file(root, removed, path));
            let content = if is_renamed { None } else { present(path) };
            if content.as_ref() == new.get(path) {
                continue;
            }
            let is_changed = content.as_ref() != old.get(path);
            // Nobody edits the answers, but a learner may have copied them in, or deleted them.
            let is_editable = is_students(path) || !(checksums::is_listed(path) || path == answers::ARCHIVE);
            if is_changed && is_editable {
                plan.kept.push(path);
            } else if !frozen.iter().any(|module| is_of_module(path, module)) {
                let list = if new.contains_key(path) { &mut plan.written } else { &mut plan.removed };
                list.push(path);
                plan.discarded.extend((is_changed && content.is_some()).then_some(path));
            }
        }
        plan.written.sort_unstable();
        plan
    }
}

/// True if `new` differs from `old` only in case, and the disk ignores that.
fn is_same_file(root: &Path, old: &str, new: &str) -> bool {
    let real = |path: &str| root.join(path).canonicalize().ok();
    old.to_lowercase() == new.to_lowercase() && real(old) == real(new)
}
