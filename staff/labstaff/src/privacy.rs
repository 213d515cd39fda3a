//! Keeps students' results from the other users of a machine, except for a group that shares the folder.
//!
//! On Windows, a folder has the permissions of its parent.

use std::fs;
use std::path::Path;
use std::process::Command;

use lab::Error;
use lab::os::disk;

use crate::folder::entries;
use crate::stderr::{folded, near, say};

const OTHERS: u32 = 0o007;
const GROUP: u32 = 0o070;
const GROUP_WRITES: u32 = 0o020;
const STICKY: u32 = 0o1000;
const SETGID: u32 = 0o2000;

/// Prepares a folder for a command that writes results into it: creates it if necessary, and closes it to others.
///
/// # Errors
///
/// If this user cannot write all of it, or if it belongs to everyone. Nothing has been changed then.
pub(crate) fn open_folder(folder: &Path) -> Result<(), Error> {
    if !folder.exists() {
        fs::create_dir_all(folder).map_err(|error| Error::file("create", folder, &error))?;
        protect_new(folder, 0o700);
        return Ok(());
    }
    if mode_of(folder) & (STICKY | OTHERS) == STICKY | OTHERS {
        let text = format!(
            "all users share {}, so results cannot be private there. Name a folder in it.",
            folder.display()
        );
        return Err(Error::Usage(folded(&text)));
    }
    check_writable(folder)?;
    close(folder);
    Ok(())
}

/// Gives a new file or folder the `private` mode. Its group gets the same rights, if that shares its setgid parent.
pub(crate) fn protect_new(path: &Path, private: u32) {
    let parent = std::path::absolute(path).map_or(0, |path| mode_of(path.parent().unwrap_or(&path)));
    let is_shared = parent & (SETGID | GROUP_WRITES) == SETGID | GROUP_WRITES;
    let of_group = if is_shared { private >> 3 } else { 0 };
    set_mode(path, private | of_group | (mode_of(path) & SETGID));
    // This warns if the drive has ignored the mode.
    close(path);
}

/// Takes away the rights of others, and those of a group that cannot write `path`.
pub(crate) fn close(path: &Path) {
    let old = mode_of(path);
    let new = old & !OTHERS & if old & GROUP_WRITES == 0 { !GROUP } else { u32::MAX };
    if new != old {
        set_mode(path, new);
        let name = near(path).display();
        say(&folded(&match mode_of(path) {
            now if now == old => {
                format!("warning: {name} has mode {old:o}, which you cannot change. Other users may read it.")
            }
            now => format!(
                "note: {name} holds students' results, so its mode was changed from {old:o} to {now:o}"
            ),
        }));
    }
    name_group(path);
}

/// Lets only those read a new secret who can also write to its folder.
pub(crate) fn protect_secret(file: &Path) {
    let is_shared = file.parent().is_some_and(|folder| mode_of(folder) & GROUP_WRITES != 0);
    set_mode(file, if is_shared { 0o660 } else { 0o600 });
}

/// Files are replaced by renaming, so only the folders must be writable, and the list that is appended to.
fn check_writable(folder: &Path) -> Result<(), Error> {
    let mut parts = entries(folder)?;
    parts.retain(|part| part.is_dir() && !part.is_symlink() || part.ends_with(laboutput::LIST));
    parts.insert(0, folder.to_owned());
    match parts.iter().find(|part| !disk::is_writable(part)) {
        None => Ok(()),
        Some(part) => Err(Error::Usage(folded(&format!(
            "you cannot write {}, so nothing was changed.\nAsk its owner to run this command, or to let the group write \
             with `chmod -R g+w` and `umask 002`.",
            near(part).display()
        )))),
    }
}

fn name_group(path: &Path) {
    if mode_of(path) & (GROUP | OTHERS) == 0 || mode_of(path) & OTHERS != 0 {
        return;
    }
    // `stat` also knows the groups of a directory service.
    let format = if cfg!(target_os = "linux") { ["-Lc", "%G"] } else { ["-Lf", "%Sg"] };
    let output = Command::new("stat").args(format).arg("--").arg(path).output();
    let group = String::from_utf8_lossy(&output.map(|output| output.stdout).unwrap_or_default()).into_owned();
    say(&folded(&format!("note: {} is shared with the group {}", near(path).display(), group.trim())));
}

#[cfg(unix)]
fn mode_of(path: &Path) -> u32 {
    fs::metadata(path).map_or(0, |metadata| std::os::unix::fs::MetadataExt::mode(&metadata) & 0o7777)
}

#[cfg(unix)]
fn set_mode(path: &Path, mode: u32) {
    // Some file systems, such as exFAT, have no permissions.
    _ = fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode));
}

#[cfg(not(unix))]
fn mode_of(_path: &Path) -> u32 {
    0
}

#[cfg(not(unix))]
fn set_mode(_path: &Path, _mode: u32) {}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_private_unless_its_group_can_write_it_or_its_setgid_parent() {
        for (of_parent, before, after) in [
            (0o755, None, 0o700),
            (0o775, None, 0o700),
            (0o2755, None, 0o700),
            (0o2775, None, 0o770),
            (0o755, Some(0o755), 0o700),
            (0o755, Some(0o750), 0o700),
            (0o755, Some(0o2775), 0o770),
            (0o2770, Some(0o700), 0o700),
        ] {
            let parent = tempfile::tempdir().unwrap();
            set_mode(parent.path(), of_parent);
            let folder = parent.path().join("results");
            let secret = folder.join("secret.txt");
            if let Some(mode) = before {
                disk::write(&folder.join("ann.json"), "").unwrap();
                set_mode(&folder, mode);
            }
            // A second command must not take back what the first has granted.
            open_folder(&folder).unwrap();
            open_folder(&folder).unwrap();
            fs::write(&secret, "").unwrap();
            protect_secret(&secret);
            let modes = [mode_of(&folder) & 0o777, mode_of(&secret)];
            assert_eq!(modes, [after, after & 0o660], "{of_parent:o} {before:?}");
        }
    }

    #[test]
    fn a_folder_of_all_users_is_refused_and_left_open() {
        let folder = tempfile::tempdir().unwrap();
        set_mode(folder.path(), 0o1777);
        assert!(open_folder(folder.path()).unwrap_err().to_string().contains("all users share"));
        assert_eq!(mode_of(folder.path()), 0o1777);
    }
}
