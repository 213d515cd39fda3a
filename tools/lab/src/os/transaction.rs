//! Changes several files in a folder: all of them, or none.

use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::error::Error;
use crate::os::nonce;

/// A path, and its new content; `None` removes the file.
pub(crate) type Change<'a> = (&'a str, Option<&'a [u8]>);

/// Applies the changes in order. All content is written to a draft folder first, so only renames touch the files.
///
/// # Errors
///
/// If a file cannot be written or removed. The changes made so far are then rolled back.
pub(crate) fn apply(root: &Path, changes: &[Change<'_>]) -> Result<(), Error> {
    let draft = root.join(format!(".update-{}", nonce()));
    fs::create_dir(&draft).map_err(|error| Error::file("write to", root, &error))?;
    let mut renames = Vec::new();
    let result = attempt(root, &draft, changes, &mut renames);
    for (from, to) in renames.iter().rev().filter(|_| result.is_err()) {
        if let Err(error) = rename(root, to, from) {
            return Err(Error::Kit(format!(
                "cannot undo the change to {}: {error}\nThe replaced files are in {}.",
                from.display(),
                draft.display()
            )));
        }
    }
    // A leftover draft does no harm.
    let _ = fs::remove_dir_all(&draft);
    result.map_err(|error| Error::Kit(format!("{error}\nNothing was changed.")))
}

/// Applies the changes, and records each as a rename that can be reversed.
fn attempt(
    root: &Path,
    draft: &Path,
    changes: &[Change<'_>],
    renames: &mut Vec<(PathBuf, PathBuf)>,
) -> Result<(), Error> {
    let drafted = |path: &str| draft.join("new").join(path);
    for (path, content) in changes.iter().filter_map(|&(path, content)| Some((path, content?))) {
        let file = drafted(path);
        let written = create_parent(&file).and_then(|()| fs::write(&file, content));
        written.map_err(|error| Error::file("write", &root.join(path), &error))?;
    }
    for (path, content) in changes {
        let file = root.join(path);
        let failed = |error| Error::file("replace", &file, &error);
        // A folder in the way is not moved aside, because it would then be deleted.
        if file.is_file() {
            let saved = draft.join("old").join(path);
            match content {
                // The file stays until it is replaced, so it is not missing if the process is killed.
                Some(_) => create_parent(&saved).and_then(|()| fs::copy(&file, &saved)).map(drop),
                None => rename(root, &file, &saved),
            }
            .map_err(failed)?;
            renames.push((file.clone(), saved));
        }
        if content.is_some() {
            rename(root, &drafted(path), &file).map_err(failed)?;
            renames.push((drafted(path), file));
        }
    }
    Ok(())
}

/// Moves a file, creating the folders that it needs and removing those under `root` that it leaves empty.
fn rename(root: &Path, from: &Path, to: &Path) -> io::Result<()> {
    create_parent(to)?;
    laboutput::rename(from, to)?;
    // Removal stops at the first folder that is not empty.
    let _ = from.ancestors().skip(1).take_while(|folder| *folder != root).try_for_each(fs::remove_dir);
    Ok(())
}

fn create_parent(file: &Path) -> io::Result<()> {
    file.parent().map_or(Ok(()), fs::create_dir_all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::disk;

    #[test]
    fn a_failure_rolls_back_the_earlier_changes() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        ["a/gone", "changed", "taken/mine"]
            .iter()
            .for_each(|path| disk::write(&root.join(path), "old").unwrap());
        let new = Some(&b"new"[..]);
        let changes = [("a/gone", None), ("b/added", new), ("changed", new), ("taken", new)];
        let texts = || {
            ["a/gone", "b/added", "changed", "taken/mine"]
                .map(|path| fs::read_to_string(root.join(path)).unwrap_or_default())
        };

        assert!(apply(root, &changes).unwrap_err().to_string().ends_with("Nothing was changed."));
        assert_eq!(texts(), ["old", "", "old", "old"]);
        assert_eq!(fs::read_dir(root).unwrap().count(), 3);

        apply(root, &changes[..3]).unwrap();
        assert_eq!(texts(), ["", "new", "new", "old"]);
        assert_eq!(fs::read_dir(root).unwrap().count(), 3);
    }
}
