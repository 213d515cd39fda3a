//! Suspensions: suspend one message or thread, complete a change, and resume.
//!
//! The suspended work then acts on a state that has gone. The usual checks judge safety and progress.
//!
//! `cases.rs` lists the cases, and `rotation.rs` selects a seed's. `round.rs` runs one, with its two halves in
//! `suspend.rs` and `change.rs`. `unlocks.rs` suspends threads, and `calls.rs` implements `clients.rs` for lab 2.

mod calls;
mod cases;
mod change;
mod clients;
mod rotation;
mod round;
mod suspend;
mod unlocks;

pub use self::clients::{Access, Clients};
pub use self::rotation::{re_elections, suspend_across_changes};
