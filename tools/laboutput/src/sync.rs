//! Syncs files and folders to the disk. Some drives, such as network shares, cannot do that, or only in part.

use std::fs::File;
use std::io;
use std::path::Path;

#[cfg(unix)]
use rustix::io::Errno;

/// The errors of a drive that lacks a kind of sync. Their `ErrorKind`s differ between versions of Rust.
#[cfg(unix)]
const UNSUPPORTED: [i32; 5] = [
    Errno::INVAL.raw_os_error(),
    Errno::NOSYS.raw_os_error(),
    Errno::NOTSUP.raw_os_error(),
    Errno::NOTTY.raw_os_error(),
    Errno::OPNOTSUPP.raw_os_error(),
];

/// `ERROR_INVALID_FUNCTION` and `ERROR_NOT_SUPPORTED`.
#[cfg(not(unix))]
const UNSUPPORTED: [i32; 2] = [1, 50];

/// Syncs `file` with `call`, which is [`File::sync_all`] or [`File::sync_data`]. On macOS, both mean `F_FULLFSYNC`,
/// and a drive that lacks it gets a plain `fsync`.
///
/// # Errors
///
/// If the file has not been synced. [`cannot_sync`] tells whether the drive is unable to.
pub fn sync(file: &File, call: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    match call(file) {
        // Linux reports a lost write only once, so a second call there could succeed without having saved anything.
        #[cfg(unix)]
        Err(error) if cfg!(target_vendor = "apple") && cannot_sync(&error) => {
            Ok(rustix::io::retry_on_intr(|| rustix::fs::fsync(file))?)
        }
        synced => synced,
    }
}

/// True if this error of [`sync`] means that the drive has no way to sync, and not that a write has failed.
pub fn cannot_sync(error: &io::Error) -> bool {
    error.raw_os_error().is_some_and(|code| UNSUPPORTED.contains(&code))
}

/// Returns once `file` is on the disk, or at once if its drive cannot sync.
pub(crate) fn sync_if_possible(file: &File) -> io::Result<()> {
    match sync(file, File::sync_all) {
        Err(error) if cannot_sync(&error) => Ok(()),
        synced => synced,
    }
}

/// Like [`sync_if_possible`], for the names in `folder`.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    // Windows has no such call, and NTFS journals renames in order.
    if cfg!(windows) {
        return Ok(());
    }
    // A drop box can be written, but not opened.
    File::open(folder).map_or(Ok(()), |folder| sync_if_possible(&folder))
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_kind_of_sync_is_excused_and_only_macos_has_a_second_kind() {
        let file = tempfile::tempfile().unwrap();
        for errno in [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::INVAL, Errno::NOTTY, Errno::NOSYS] {
            assert!(cannot_sync(&errno.into()), "{errno}");
            assert_eq!(sync(&file, |_| Err(errno.into())).is_ok(), cfg!(target_vendor = "apple"), "{errno}");
        }
        for errno in [Errno::IO, Errno::NOSPC, Errno::DQUOT, Errno::ROFS, Errno::STALE, Errno::ACCESS] {
            let error = sync(&file, |_| Err(errno.into())).unwrap_err();
            assert_eq!(Errno::from_io_error(&error), Some(errno));
            assert!(!cannot_sync(&error), "{errno}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_file_system_that_cannot_sync_and_a_folder_that_cannot_be_opened_are_no_errors() {
        let file = File::open("/proc/version").unwrap();
        assert!(cannot_sync(&sync(&file, File::sync_all).unwrap_err()));
        sync_if_possible(&file).unwrap();
        sync_folder(Path::new("/proc")).unwrap();
        // Unlike a mode, this also stops root.
        sync_folder(Path::new("/proc/missing")).unwrap();
    }
}
