//! A sandbox for untrusted code, enforced by the Linux kernel.
//!
//! A thread confines itself. The restrictions apply to that thread and everything it subsequently spawns, and cannot
//! be lifted. Landlock limits file access, and seccomp filters system calls. Both work without privileges, even
//! in a container.
//!
//! [`student_code`] is what makes a verdict trustworthy. The records of a test process carry a nonce that only the
//! grader and the harness know. The harness keeps it in memory, which safe Rust cannot read, and the sandbox denies
//! access to `/proc/self/mem`.

use std::path::PathBuf;

#[cfg(target_os = "linux")]
mod linux;

/// The permissions that confined code retains.
#[derive(Clone, Debug, Default)]
pub struct Permissions {
    /// Readable files and folders.
    pub read: Vec<PathBuf>,
    /// Writable files and folders.
    pub write: Vec<PathBuf>,
    /// Whether confined code may execute readable programs, which inherit the restrictions.
    pub programs: bool,
}

/// Confines the current thread before it runs a student's code.
///
/// The code can then read only its own executable and the system libraries, which panic backtraces need. It can
/// spawn threads but not processes, has no network access, and cannot signal other processes.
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

/// Confines the current thread, granting it only `permissions`.
///
/// # Errors
///
/// If this system does not support confinement. The message gives the reason.
#[cfg(target_os = "linux")]
pub fn confine(permissions: &Permissions) -> Result<(), String> {
    linux::restrict_files(permissions)?;
    linux::restrict_calls(permissions)
}

/// Confines the current thread, granting it only `permissions`.
///
/// # Errors
///
/// Always: confinement requires Linux.
#[cfg(not(target_os = "linux"))]
pub fn confine(_permissions: &Permissions) -> Result<(), String> {
    Err("this requires Linux".into())
}
