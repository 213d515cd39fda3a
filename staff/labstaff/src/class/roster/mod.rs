//! Works out who made each submission, and which row of a table is theirs.
//!
//! `systems/` parses each course system's file names into the types of `identity.rs`, and `authors.rs` collects them for
//! a class. `matcher.rs` finds their rows in a gradebook or a table of late days, which `csv.rs` reads and writes.

pub(crate) mod authors;
pub(crate) mod csv;
pub(crate) mod identity;
pub(crate) mod matcher;
pub(crate) mod names;
pub(crate) mod rows;
pub(crate) mod systems;
