//! Keeps students' results from the other users of a machine. On Windows, a folder has the permissions of its parent.

use std::fs;
use std::path::Path;

use lab::Error;

/// Creates a folder that only its owner can open. An existing one is closed too if it is empty and open to everyone;
/// otherwise, it may be shared on purpose.
pub(crate) fn create_folder(folder: &Path) -> Result<(), Error> {
    let is_new = !folder.exists();
    fs::create_dir_all(folder).map_err(|error| Error::file("create", folder, &error))?;
    let is_empty = fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_none());
    if is_new || (is_empty && mode_of(folder) & 0o007 != 0) {
        set_mode(folder, 0o700);
    }
    Ok(())
}

/// Lets only those read a new secret who can also write to its folder.
pub(crate) fn protect_secret(file: &Path) {
    let is_shared = file.parent().is_some_and(|folder| mode_of(folder) & 0o020 != 0);
    set_mode(file, if is_shared { 0o660 } else { 0o600 });
}

#[cfg(unix)]
fn mode_of(path: &Path) -> u32 {
    fs::metadata(path).map_or(0, |metadata| std::os::unix::fs::MetadataExt::mode(&metadata))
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
    fn a_folder_is_private_unless_it_was_shared_on_purpose() {
        let parent = tempfile::tempdir().unwrap();
        for (name, before, after) in
            [("new", None, 0o700), ("open", Some(0o755), 0o700), ("shared", Some(0o770), 0o770)]
        {
            let folder = parent.path().join(name);
            if let Some(mode) = before {
                fs::create_dir(&folder).unwrap();
                set_mode(&folder, mode);
            }
            create_folder(&folder).unwrap();
            let secret = folder.join("secret.txt");
            fs::write(&secret, "").unwrap();
            protect_secret(&secret);
            assert_eq!(
                [mode_of(&folder) & 0o777, mode_of(&secret) & 0o777],
                [after, after & 0o660],
                "{name}"
            );
        }
    }
}
