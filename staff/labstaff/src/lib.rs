//! The instructors' commands of `cargo lab`. They extend the `lab` library with what needs the reference or submissions.
//!
//! `release` writes a student kit, and `class` grades a class. `commands` has the command line. It hands the commands that
//! maintain the kit to `labmaintain`, so that an instructor does not wait for those to compile.

pub mod chapters;
pub mod class;
pub mod commands;
pub mod folder;
mod privacy;
mod release;
pub mod stderr;
mod zip;
