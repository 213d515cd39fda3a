//! The real operating system underneath a simulation.
//!
//! `interpose.rs` (Linux), `macos.rs`, `posix.rs` (both) and `windows.rs` hide its randomness, clocks and threads from
//! simulated code, and `forbidden.rs` fails a run that starts a real thread or waits in real time. `allocator.rs` saves
//! most calls to its allocator, and `meter.rs` counts the others. `parent.rs` ends an orphaned process. The other files
//! detect and locate stuck threads.

mod allocator;
#[cfg(any(target_os = "linux", target_os = "macos", windows))]
mod forbidden;
mod frames;
#[cfg(target_os = "linux")]
mod interpose;
mod loops;
#[cfg(target_os = "macos")]
mod macos;
mod meter;
#[cfg(target_os = "linux")]
mod os_thread;
#[cfg(unix)]
mod output;
mod parent;
#[cfg(any(target_os = "linux", target_os = "macos"))]
mod posix;
#[cfg(target_os = "linux")]
mod signals;
mod virtual_os;
mod watchdog;
#[cfg(windows)]
mod windows;
#[cfg(windows)]
mod windows_process;

pub(crate) use self::allocator::CacheLoan;
pub use self::allocator::CachingAllocator;
pub(crate) use self::frames::own_frames;
pub(crate) use self::loops::note_probe;
pub(crate) use self::meter::Meter;
pub use self::meter::unmetered;
pub use self::parent::{PARENT_VARIABLE, exit_with_parent};
#[cfg(target_os = "linux")]
pub(crate) use self::signals::HandlerStack;
pub(crate) use self::virtual_os::intercept_std;
pub(crate) use self::watchdog::Watched;
pub use self::watchdog::{Fatal, on_fatal};
