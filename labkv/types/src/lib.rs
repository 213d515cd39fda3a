//! The data of lab 3's contract. Use it through `labkv`. `raft-types` explains why this is a crate.

#![forbid(unsafe_code)]

pub mod messages;

pub use labrpc::Peer;
pub use raft_types::{ApplyMsg, Bytes, Command, EntryId, Index, Term};

pub use self::messages::*;
