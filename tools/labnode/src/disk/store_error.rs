//! A store's errors.

use std::fmt::Display;
use std::io::ErrorKind;

use redb::{DatabaseError, StorageError};

/// The reason that a store cannot be used or written to.
#[derive(Debug)]
pub enum StoreError {
    /// Another process is using the store.
    InUse,
    /// The file system cannot lock the file, so other processes could not be kept out.
    NoLock(std::io::Error),
    /// The store is corrupt. The string describes the damage.
    Damaged(String),
    /// An I/O operation failed.
    Io(std::io::Error),
}

impl StoreError {
    /// Converts a failure to lock the file into a `StoreError`.
    pub(super) fn of_lock(error: DatabaseError) -> StoreError {
        match error {
            DatabaseError::Storage(StorageError::Io(error)) => StoreError::NoLock(error),
            error => damaged(error),
        }
    }
}

/// Distinguishes corruption from I/O errors.
pub(super) fn damaged(error: impl Into<redb::Error>) -> StoreError {
    match error.into() {
        // This is how the database reports a wrong magic number.
        redb::Error::Io(error) if error.kind() == ErrorKind::InvalidData => {
            StoreError::Damaged("its header is invalid".into())
        }
        redb::Error::Io(error) if error.kind() != ErrorKind::UnexpectedEof => StoreError::Io(error),
        redb::Error::DatabaseAlreadyOpen => StoreError::InUse,
        error => StoreError::Damaged(error.to_string()),
    }
}

impl From<std::io::Error> for StoreError {
    fn from(error: std::io::Error) -> StoreError {
        StoreError::Io(error)
    }
}

impl Display for StoreError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            StoreError::InUse => f.write_str("another process is using it"),
            StoreError::NoLock(error) => write!(f, "its file system does not support locks: {error}"),
            StoreError::Damaged(why) => write!(f, "it is damaged: {why}"),
            StoreError::Io(error) => write!(f, "{error}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_system_without_locks_is_not_another_process() {
        // The error from a network file system whose server does not support locks.
        let error = std::io::Error::from_raw_os_error(37);
        let error = StoreError::of_lock(DatabaseError::Storage(StorageError::Io(error)));
        assert!(matches!(error, StoreError::NoLock(_)), "{error}");
        assert!(matches!(StoreError::of_lock(DatabaseError::DatabaseAlreadyOpen), StoreError::InUse));
    }
}
