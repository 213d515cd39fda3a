//! A sandbox for untrusted code, enforced by the Linux kernel.
//!
//! A thread confines itself. The restrictions apply to it and to everything that it starts afterwards, and cannot
//! be lifted. Landlock limits access to files, and seccomp filters system calls. Both work without privileges, even
//! in a container.
//!
//! [`student_code`] is what makes a verdict trustworthy. The records of a test process carry a nonce that only the
//! grader and the harness know. The harness keeps it in memory, which safe Rust cannot read, and the sandbox denies
//! access to `/proc/self/mem`.

use std::path::PathBuf;

#[cfg(target_os = "linux")]
mod linux;

// Former names.
#[doc(hidden)]
pub use self::{Permissions as Openings, confine as put_up};

/// What confined code may still do.
#[derive(Clone, Debug, Default)]
pub struct Permissions {
    /// Readable files and folders.
    pub read: Vec<PathBuf>,
    /// Writable files and folders.
    pub write: Vec<PathBuf>,
    /// True if it can start the programs that it can read. They inherit the restrictions.
    pub programs: bool,
}

/// Confines the current thread before it runs a student's code.
///
/// The code can then read only the program itself and the system's libraries, which a panic's backtrace needs. It can start
/// threads but no processes, has no network, and cannot send signals to other processes.
///
/// # Errors
///
/// If this system does not support confinement. The message gives the reason.
pub fn student_code() -> Result<(), String> {
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    let libraries = ["/usr/lib", "/usr/lib64", "/lib", "/lib64"].map(PathBuf::from);
    let read = libraries.into_iter().chain([program]).collect();
    confine(&Permissions { read, ..Permissions::default() })
}

/// Confines the current thread, except for `permissions`.
///
/// # Errors
///
/// If this system does not support confinement. The message gives the reason.
#[cfg(target_os = "linux")]
pub fn confine(permissions: &Permissions) -> Result<(), String> {
    linux::restrict_files(permissions)?;
    linux::restrict_calls(permissions)
}

/// Confines the current thread, except for `permissions`.
///
/// # Errors
///
/// Always: confinement requires Linux.
#[cfg(not(target_os = "linux"))]
pub fn confine(_permissions: &Permissions) -> Result<(), String> {
    Err("this requires Linux".into())
}
