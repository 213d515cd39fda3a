//! The real operating system underneath a simulation.
//!
//! `interpose.rs` hides it from simulated code. The other files use it to detect and locate stuck threads.

#[cfg(target_os = "linux")]
mod frames;
#[cfg(target_os = "linux")]
mod interpose;
#[cfg(target_os = "linux")]
mod os_thread;
#[cfg(target_os = "linux")]
mod signals;
mod watchdog;

#[cfg(target_os = "linux")]
pub(crate) use self::signals::HandlerStack;
pub(crate) use self::watchdog::Watched;
pub use self::watchdog::{Fatal, on_fatal};
