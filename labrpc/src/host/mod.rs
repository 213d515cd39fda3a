//! The real operating system underneath a simulation.
//!
//! `interpose.rs` hides it from simulated code. `allocator.rs` saves most calls to its allocator. The other files use
//! it to detect and locate stuck threads.

mod allocator;
#[cfg(target_os = "linux")]
mod frames;
#[cfg(target_os = "linux")]
mod interpose;
#[cfg(target_os = "linux")]
mod os_thread;
#[cfg(target_os = "linux")]
mod signals;
mod watchdog;

pub(crate) use self::allocator::CacheLoan;
pub use self::allocator::CachingAllocator;
#[cfg(target_os = "linux")]
pub(crate) use self::signals::HandlerStack;
pub(crate) use self::watchdog::Watched;
pub use self::watchdog::{Fatal, on_fatal};
