//! The pristine copy of a student kit, in `kit-files.tar`.
//!
//! It is used to restore damaged files, and to distinguish the student's changes from the kit's own files during an
//! update.

use std::fmt::{Display, Write as _};
use std::fs;
use std::io::Read;
use std::path::Path;

use labgrading::kit_files::HINTS_FILE;
pub use labgrading::kit_files::ORIGINAL;
use labgrading::text::decode;
use labgrading::{Hints, bytes_hash, files_under};
use laboutput::{Access, shown};

use crate::error::Error;
pub use crate::kit::backups::Links;
use crate::kit::identity::Identity;
use crate::kit::plan::Plan;
use crate::kit::succession::{CATALOG, objections, removed_tests};
use crate::kit::{Kit, answers, backups, checksums, executables};
pub use crate::os::archive::Files;
use crate::os::archive::{SIZE_MAX, read_file, stays_inside, tar, untar};
use crate::terminal::{self, fitted, put};

/// Where an update puts the new versions of files that the student has edited. Git and the grader ignore this folder.
const NEW_VERSIONS: &str = "target/lab/new";

/// The folders whose files commands need, although not all of them have checksums.
const NEEDED: [&str; 4] = ["experiments/", "handouts/", "labrpc/", "tools/"];

/// The maximum number of items that a message lists.
const LISTED_MAX: usize = 20;

/// Top-level folders of older kits that have since moved to `tools`. An older kit is updated by its own binary, which
/// leaves these folders behind.
pub const MOVED: [&str; 5] = ["lab", "labcheck", "labgrading", "labnode", "labtrace"];

/// Turns `files` into a student kit by adding the checksum file and the pristine copy.
pub fn complete(mut files: Files) -> Files {
    let list = checksums::list_of(&files);
    files.insert(checksums::LIST.into(), list.into_bytes());
    let copy = tar(&files);
    files.insert(ORIGINAL.into(), copy);
    files
}

/// Reads the pristine copy of the kit at `root`.
pub(crate) fn read_copy(root: &Path) -> Result<Vec<u8>, Error> {
    let file = root.join(ORIGINAL);
    if !file.is_file() {
        return Err(no_kit(root));
    }
    read_file(&file, SIZE_MAX).map_err(|error| Error::file("read", &file, &error))
}

/// The error for a folder or an archive without a pristine copy.
pub(crate) fn no_kit(place: &Path) -> Error {
    Error::Usage(format!("{} is not a student kit: it has no {ORIGINAL}", place.display()))
}

/// The files in `copy`, the pristine copy of the kit at `place`.
pub(crate) fn unpacked(copy: &[u8], place: &Path) -> Result<Files, Error> {
    let corrupt = |why: &dyn Display| {
        Error::Kit(format!(
            "{ORIGINAL} in {} is damaged: {why}\n\
             Restore it with `git checkout {ORIGINAL}`, or copy it from the kit as you\nreceived it.",
            place.display()
        ))
    };
    let entries = untar(copy).map_err(|why| corrupt(&why))?;
    if let Some(entry) = entries.iter().find(|entry| !stays_inside(&entry.path)) {
        return Err(corrupt(&format_args!("{} points outside the kit", entry.path)));
    }
    Ok(entries.into_iter().filter_map(|entry| Some((entry.path, entry.content?))).collect())
}

/// The files of the student kit at `root`, as released.
///
/// # Errors
///
/// If it is not a student kit, or if its pristine copy is damaged.
pub fn read(root: &Path) -> Result<Files, Error> {
    unpacked(&read_copy(root)?, root)
}

/// Like [`read`], but includes the changes that the course has recorded with `cargo lab doctor --write-list`.
pub(crate) fn as_listed(kit: &Kit) -> Result<Files, Error> {
    let mut files = read(kit.root())?;
    for (path, hash) in checksums::shipped(kit)?.into_iter().filter(|(path, _)| stays_inside(path)) {
        let content = fs::read(kit.root().join(&path)).ok().filter(|content| bytes_hash(content) == hash);
        files.extend(content.map(|content| (path, content)));
    }
    Ok(files)
}

/// The content of a file as released in this student kit. `None` if the release had no such file, or if this is not a
/// student kit.
pub(crate) fn released(kit: &Kit, path: &str) -> Option<String> {
    let copy = fs::read(kit.root().join(ORIGINAL)).ok()?;
    let mut archive = tar::Archive::new(copy.as_slice());
    let mut entries = archive.entries().ok()?.flatten();
    let mut file = entries.find(|entry| *entry.path_bytes() == *path.as_bytes())?;
    let mut text = String::new();
    file.read_to_string(&mut text).ok()?;
    Some(text)
}

/// The files that do not match their checksums, and any others that are missing although a command needs them.
pub(crate) fn damage(kit: &Kit) -> Result<Vec<checksums::Change>, Error> {
    let mut changes = checksums::changes(kit)?;
    let mut needed = vec![ORIGINAL.to_owned()];
    if kit.root().join(ORIGINAL).is_file() {
        // Students may do without the settings of editors and of GitHub, and without the answers.
        let is_needed = |path: &String| NEEDED.iter().any(|folder| path.starts_with(folder));
        needed.extend(read(kit.root())?.into_keys().filter(is_needed));
    }
    for file in needed {
        if !checksums::is_listed(&file) && !kit.root().join(&file).exists() {
            changes.push(checksums::Change { what: "missing", file });
        }
    }
    if has_damaged_hints(kit) {
        changes.push(checksums::Change { what: "damaged", file: HINTS_FILE.into() });
    }
    Ok(changes)
}

/// True if the hints of a student kit are invalid or cut short. They have no checksum, because anyone may reword them.
pub(super) fn has_damaged_hints(kit: &Kit) -> bool {
    let Ok(bytes) = fs::read(kit.root().join(HINTS_FILE)) else { return false };
    let Some(original) = released(kit, HINTS_FILE) else { return false };
    let Ok(text) = decode(&bytes) else { return true };
    if text == original {
        return false;
    }
    let text = text.replace("\r\n", "\n");
    let is_cut = original.strip_prefix(text.trim_end()).is_some_and(|rest| !rest.trim().is_empty());
    is_cut || Hints::read(&text).is_err()
}

/// Restores the kit's files that have changed or are missing, and keeps a copy of the changed ones. The student's own
/// files are not touched.
pub(crate) fn restore(kit: &Kit) -> Result<(), Error> {
    let original = read(kit.root())?;
    let changes = damage(kit)?;
    let (restored, added): (Vec<&str>, Vec<&str>) =
        changes.iter().map(|change| change.file.as_str()).partition(|path| original.contains_key(*path));
    let writes = Vec::from_iter(restored.iter().map(|path| (*path, Some(original[*path].as_slice()))));
    let edited = Vec::from_iter(restored.iter().copied().filter(|path| kit.root().join(path).is_file()));
    let backup = backups::apply(kit.root(), &writes, &edited, Links::Replace, Access::Default)?;
    executables::apply(kit.root(), &original, &original)?;
    restored.iter().for_each(|path| put(format_args!("restored {path}\n")));
    for path in added {
        put(format_args!("{path} is not part of the kit; delete it if you do not need it\n"));
    }
    put(format_args!("{} files restored\n", restored.len()));
    name_backup(backup.as_deref());
    Ok(())
}

fn name_backup(folder: Option<&Path>) {
    folder.iter().for_each(|folder| put(format_args!("copies of your versions are in {}\n", shown(folder))));
}

/// [`update`], without `force`.
///
/// # Errors
///
/// See `update`.
pub fn replace(kit: &Kit, new: &Files, copy: &[u8]) -> Result<(), Error> {
    update(kit, new, copy, false, Links::Follow)
}

/// Replaces the kit's files with those of a newer kit, whose pristine copy is `copy`. Keeps the student's work, as
/// well as any other modified file that does not affect grading. Keeps a copy of the other modified files.
///
/// # Errors
///
/// If this is not a student kit, or if a file cannot be written or removed. Unless `force` is set, also if the new kit
/// is older, belongs to another course, or lacks tests or provided code. After an error, the kit is unchanged.
pub fn update(kit: &Kit, new: &Files, copy: &[u8], force: bool, links: Links) -> Result<(), Error> {
    let old = read(kit.root())?;
    let mut plan = Plan::new(kit.root(), &old, new);
    // `new` may contain its own copy, which is written separately.
    [&mut plan.written, &mut plan.kept].into_iter().for_each(|paths| paths.retain(|path| *path != ORIGINAL));
    if !force {
        check(&old, new, &plan)?;
    }
    let removals = plan.removed.iter().map(|path| (*path, None));
    let writes = plan.written.iter().map(|path| (*path, Some(new[*path].as_slice())));
    let has_new_version = |path: &str| new.get(path).is_some_and(|content| old.get(path) != Some(content));
    let saved = plan.kept.iter().filter(|path| has_new_version(path));
    let saved = Vec::from_iter(saved.map(|path| (format!("{NEW_VERSIONS}/{path}"), new[*path].as_slice())));
    let writes = writes.chain(saved.iter().map(|(path, content)| (path.as_str(), Some(*content))));
    // The copy is replaced last, so that an update that was killed can simply be repeated.
    let changes: Vec<_> = removals.chain(writes).chain([(ORIGINAL, Some(copy))]).collect();
    // Without a checksum file in it, the archive may be someone's own.
    plan.discarded.extend((!old.contains_key(checksums::LIST)).then_some(ORIGINAL));
    let backup = backups::apply(kit.root(), &changes, &plan.discarded, links, Access::Default)?;
    executables::apply(kit.root(), &old, new)?;
    match plan.written.len() + plan.removed.len() {
        0 if !saved.is_empty() => {}
        0 => put("the kit is up to date\n"),
        1 => put("1 file of the kit was updated\n"),
        changed => put(format_args!("{changed} files of the kit were updated\n")),
    }
    if plan.written.contains(&CATALOG) {
        put(format_args!("the tests or their points may have changed: see {CATALOG}\n"));
    }
    // This list is never shortened, because an instructor must see everything that an update publishes.
    for path in plan.written.iter().filter(|path| !old.contains_key(**path)) {
        put(format_args!("added {path}\n"));
    }
    put(list("removed tests:", &removed_tests(&old, new)));
    put(list("removed files:", &plan.removed));
    plan.discarded.retain(|path| *path != answers::ARCHIVE);
    put(list("discarded your changes to these files, which affect grading:", &plan.discarded));
    name_backup(backup.as_deref());
    for path in plan.kept {
        put(format_args!("kept your version: {path}\n"));
        if has_new_version(path) {
            put(format_args!(
                "  The update changes this file too. Copy what is new from\n  {NEW_VERSIONS}/{path}\n"
            ));
        }
    }
    // They would keep running the old code. On Windows, they would also keep Cargo from building the new.
    if plan.written.len() + plan.removed.len() > 0 && kit.target().exists() {
        put("Quit `cargo lab watch` and `cargo lab play` if they are running.\n");
    }
    remove_old_folders(kit)
}

/// Checks that `new` may replace `old`. The error gives the reasons, and lists what the update would remove.
fn check(old: &Files, new: &Files, plan: &Plan<'_>) -> Result<(), Error> {
    let objections = objections(old, new);
    if objections.is_empty() {
        return Ok(());
    }
    let name =
        |kit: &Files| Identity::of(kit).map_or_else(|| "no course or version".into(), |own| own.to_string());
    let mut text = format!("the kit was not updated\n  this kit: {}\n  new kit:  {}\n", name(old), name(new));
    for (sentence, lost) in objections {
        text += &if lost.is_empty() { format!("{sentence}\n") } else { list(sentence, &lost) };
    }
    if plan.written.contains(&CATALOG) {
        text += &list("The update would replace the tests and points in:", &[CATALOG]);
    }
    text += &list("The update would remove:", &plan.removed);
    Err(Error::Usage(text + "Use your course's latest kit, or add --force to accept this one anyway."))
}

/// A title with one item per line below it; nothing if there are no items.
fn list(title: &str, items: &[impl Display]) -> String {
    let mut text = if items.is_empty() { String::new() } else { format!("{title}\n") };
    for item in items.iter().take(LISTED_MAX) {
        writeln!(text, "  {item}").expect("writing to a String cannot fail");
    }
    if items.len() > LISTED_MAX {
        writeln!(text, "  and {} more", items.len() - LISTED_MAX).expect("writing to a String cannot fail");
    }
    text
}

/// Removes the empty folders of an older kit, and reports what has moved. Any files left in them belong to the
/// student.
pub(crate) fn remove_old_folders(kit: &Kit) -> Result<(), Error> {
    let left = || MOVED.into_iter().filter(|old| kit.root().join(old).is_dir());
    if left().next().is_none() || !kit.root().join(ORIGINAL).is_file() {
        return Ok(());
    }
    let own = read(kit.root())?;
    let is_own = |folder: &str| own.keys().any(|path| Path::new(path).starts_with(folder));
    let (mut cleared, mut theirs) = (Vec::new(), Vec::new());
    for place in left().filter(|old| !is_own(old)).map(|old| kit.root().join(old)) {
        if remove_empty(&place) {
            cleared.push(place.file_name().unwrap_or_default().to_string_lossy().into_owned());
        }
        let files = if place.is_dir() { files_under(&place) } else { Ok(Vec::new()) };
        theirs.extend(files.map_err(|error| Error::file("read", &place, &error))?);
    }
    if !cleared.is_empty() {
        let text =
            format!("The source of `cargo lab` has moved to tools/. Cleaned up: {}.\n", cleared.join(", "));
        put(fitted(&text, terminal::width()));
        for file in theirs {
            let file = file.strip_prefix(kit.root()).unwrap_or(&file);
            put(format_args!("kept your version: {}\n", file.display()));
        }
        put("\n");
    }
    Ok(())
}

/// Recursively removes empty folders, including `folder` itself. Returns true if any were removed.
fn remove_empty(folder: &Path) -> bool {
    let inside = fs::read_dir(folder).into_iter().flatten().flatten();
    let folders = inside.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let removed = folders.filter(|entry| remove_empty(&entry.path())).count();
    fs::remove_dir(folder).is_ok() || removed > 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::disk;

    /// A kit with these files, whose pristine copy contains `original`.
    fn kit(files: &[(&str, &str)], original: &[(&str, &str)]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        let original = original.iter().map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_owned()));
        files.iter().for_each(|(path, text)| disk::write(&folder.path().join(path), text).unwrap());
        fs::write(folder.path().join(ORIGINAL), tar(&original.collect())).unwrap();
        folder
    }

    fn update(here: &Path, newer: &Path) {
        let kit = Kit::at(here.into(), here.join("target"));
        replace(&kit, &read(newer).unwrap(), &read_copy(newer).unwrap()).unwrap();
    }

    #[test]
    fn hints_are_damaged_if_they_are_invalid_or_cut_short_but_not_if_reworded() {
        let original = "[2a]\none = ['a']\ntwo = ['b']\n";
        for (text, is_damaged) in [
            (original, false),
            (original.trim_end(), false),
            ("\u{feff}[2a]\r\none = ['a']\r\ntwo = ['b']\r\n", false),
            ("[2a]\none = ['my words']\n", false),
            ("", true),
            ("[2a]\none = ['a']\n", true),
            ("[2a]\none = ['", true),
            ("<<<<<<< HEAD\n", true),
        ] {
            let here = kit(&[(HINTS_FILE, text)], &[(HINTS_FILE, original)]);
            let kit = Kit::at(here.path().into(), here.path().join("target"));
            assert_eq!(has_damaged_hints(&kit), is_damaged, "{text:?}");
        }
    }

    /// The CI step `windows-journey` runs this on a disk that ignores case.
    #[test]
    fn a_file_whose_name_changes_only_in_case_is_renamed_unless_it_is_edited() {
        for (mine, new) in [("old", "old"), ("old", "new"), ("edited", "new")] {
            let here = kit(&[("Notes.md", mine)], &[("Notes.md", "old")]);
            update(here.path(), kit(&[], &[("notes.md", new)]).path());
            let (name, text) = if mine == "old" { ("notes.md", new) } else { ("Notes.md", mine) };
            assert!(files_under(here.path()).unwrap().contains(&here.path().join(name)), "{mine} {new}");
            assert_eq!(fs::read_to_string(here.path().join(name)).unwrap(), text);
        }
    }

    /// Cargo rejects a package that has both `tests/x.rs` and `tests/x/main.rs`, so even an edited file must be
    /// removed.
    #[test]
    fn files_that_have_moved_are_removed_from_their_old_place() {
        let old = ["tests/raft_2a.rs", "tests/raft_2b.rs", "tests/raft_2c.rs", "tests/src/checks/mod.rs"];
        let new = ["tests/raft_2a/main.rs", "tests/raft_2b/main.rs", "tests/harness/raft/src/checks/mod.rs"];
        let mine = [(old[0], "old"), (old[1], "edited"), (old[3], "old"), ("tests/mine.rs", "my own")];
        let here = kit(&mine, &old.map(|path| (path, "old")));
        update(here.path(), kit(&[], &new.map(|path| (path, "new"))).path());
        let exists = |path: &str| here.path().join(path).exists();
        assert_eq!(old.map(exists), [false; 4]);
        assert_eq!(new.map(exists), [true; 3]);
        assert!(exists("tests/mine.rs") && !exists("tests/src"));
    }

    #[test]
    fn a_newer_kit_replaces_its_own_files_and_leaves_the_students() {
        let old = [
            ("labraft/src/raft.rs", "todo!()"),
            ("labkv/src/server.rs", "todo!()"),
            ("tests/src/run.rs", "old"),
            ("tests/src/gone.rs", "old"),
            ("README.md", "old"),
            (".gitignore", "old"),
        ];
        let mine = [
            ("labraft/src/raft.rs", "my work"),
            ("labkv/src/server.rs", "todo!()"),
            ("tests/src/run.rs", "changed by accident"),
            ("tests/src/gone.rs", "old"),
            ("README.md", "old"),
            (".gitignore", "my own"),
            ("notes.md", "my notes"),
        ];
        let new = old.map(|(path, _)| (path, "new")).into_iter().filter(|(path, _)| !path.contains("gone"));
        let (here, newer) = (kit(&mine, &old), kit(&[], &new.collect::<Vec<_>>()));
        update(here.path(), newer.path());
        let text = |path: &str| fs::read_to_string(here.path().join(path)).ok();
        let texts = mine.map(|(path, _)| text(path));
        let expected =
            [Some("my work"), Some("new"), Some("new"), None, Some("new"), Some("my own"), Some("my notes")];
        assert_eq!(texts.each_ref().map(Option::as_deref), expected);
        assert_eq!(read(here.path()).unwrap(), read(newer.path()).unwrap());
    }

    #[test]
    fn an_update_and_a_restore_keep_a_copy_of_each_edited_file() {
        let (edited, moved, added) = ("tests/raft_2a/main.rs", "tests/raft_2b.rs", "tests/raft_2e.rs");
        let release =
            |paths: [&str; 2], text: &str| complete(paths.map(|path| (path.into(), text.into())).into());
        let (old, new) = (release([edited, moved], "old"), release([edited, added], "new"));
        let folder = tempfile::tempdir().unwrap();
        let (root, kit) = (folder.path(), Kit::at(folder.path().into(), folder.path().join("target")));
        old.iter().for_each(|(path, content)| disk::write(&root.join(path), content).unwrap());
        let mine = [edited, moved, added];
        mine.iter().for_each(|path| disk::write(&root.join(path), path).unwrap());
        let text = |path: &str| fs::read_to_string(root.join(path)).unwrap();

        replace(&kit, &new, &new[ORIGINAL]).unwrap();
        assert_eq!(mine.map(|path| text(&format!(".raftlab/backups/1/{path}"))), mine);
        assert_eq!([edited, added].map(text), ["new"; 2]);
        replace(&kit, &new, &new[ORIGINAL]).unwrap();
        assert!(checksums::changes(&kit).unwrap().is_empty());

        disk::write(&root.join(edited), "edited again").unwrap();
        restore(&kit).unwrap();
        assert_eq!([edited, &format!(".raftlab/backups/2/{edited}")].map(text), ["new", "edited again"]);
    }

    #[cfg(unix)]
    #[test]
    fn only_a_students_update_writes_through_a_link() {
        let raft = "labraft/src/raft.rs";
        for (links, expected) in [(Links::Follow, "new"), (Links::Replace, "old")] {
            let here = kit(&[("synced.rs", "old"), ("labraft/src/lib.rs", "")], &[(raft, "old")]);
            let root = here.path();
            std::os::unix::fs::symlink(root.join("synced.rs"), root.join(raft)).unwrap();
            let new = Files::from([(raft.into(), b"new".to_vec())]);
            super::update(&Kit::at(root.into(), root.join("target")), &new, &tar(&new), true, links).unwrap();
            assert_eq!(
                [raft, "synced.rs"].map(|path| fs::read_to_string(root.join(path)).unwrap()),
                ["new", expected]
            );
            assert_eq!(root.join(raft).is_symlink(), links == Links::Follow);
        }
    }

    /// Rust rejects a module that has both `raft.rs` and `raft/mod.rs`.
    #[test]
    fn provided_code_replaces_a_skeleton_but_is_not_mixed_with_the_students_work() {
        let (own, provided) = ("labraft/src/raft.rs", "labraft/src/raft/mod.rs");
        for (text, expected) in [("todo!()", [false, true]), ("my work", [true, false])] {
            let here = kit(&[(own, text)], &[(own, "todo!()")]);
            update(here.path(), kit(&[], &[(provided, "finished")]).path());
            assert_eq!([own, provided].map(|path| here.path().join(path).exists()), expected);
        }
    }

    #[test]
    fn a_refused_update_lists_what_it_would_remove_and_changes_nothing() {
        let old = [("README.md", "old"), ("labraft/src/raft/mod.rs", "finished")];
        let (here, newer) =
            (kit(&old, &old), kit(&[], &[("README.md", "new"), ("labraft/src/raft.rs", "todo!()")]));
        let (kit, new) =
            (Kit::at(here.path().into(), here.path().join("target")), read(newer.path()).unwrap());
        let texts = || old.map(|(path, _)| fs::read_to_string(here.path().join(path)).unwrap_or_default());
        let refusal = replace(&kit, &new, &tar(&new)).unwrap_err().to_string();
        assert!(refusal.contains("would remove:\n  labraft/src/raft/mod.rs\n"), "{refusal}");
        assert_eq!(texts(), ["old", "finished"]);
        super::update(&kit, &new, &tar(&new), true, Links::Follow).unwrap();
        assert_eq!(texts(), ["new", ""]);
    }

    #[test]
    fn a_path_outside_the_kit_is_refused() {
        // On Windows, `tar` refuses to set this path.
        let path = br"c:\file";
        let mut header = tar::Header::new_old();
        header.as_old_mut().name[..path.len()].copy_from_slice(path);
        header.set_size(0);
        header.set_cksum();
        let mut archive = tar::Builder::new(Vec::new());
        archive.append(&header, std::io::empty()).unwrap();
        let copy = archive.into_inner().unwrap();
        assert!(
            unpacked(&copy, Path::new("new")).unwrap_err().to_string().contains("points outside the kit\n")
        );
    }

    /// An older kit's binary replaces and removes only individual files.
    #[test]
    fn folders_of_an_older_kit_are_cleared_up_without_the_students_files() {
        let here = kit(&[("labnode/src/mine.rs", "my own"), ("labs/notes.md", "")], &[("tools/lab/a", "")]);
        let folders = ["lab/src/build", "lab/tests", "labgrading/src", "labnode/src/disk", "labs/empty"];
        folders.iter().for_each(|folder| fs::create_dir_all(here.path().join(folder)).unwrap());
        let kit = Kit::at(here.path().into(), here.path().join("target"));
        remove_old_folders(&kit).unwrap();
        let is_there = |path: &str| here.path().join(path).exists();
        assert_eq!(["lab", "labgrading", "labnode/src/disk"].map(is_there), [false; 3]);
        assert_eq!(["labnode/src/mine.rs", "labs/notes.md", "labs/empty"].map(is_there), [true; 3]);
        // A folder that belongs to this kit is kept.
        fs::create_dir_all(here.path().join("lab/empty")).unwrap();
        fs::write(here.path().join(ORIGINAL), tar(&Files::from([("lab/b".into(), Vec::new())]))).unwrap();
        remove_old_folders(&kit).unwrap();
        assert!(is_there("lab/empty"));
    }
}
