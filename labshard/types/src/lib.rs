//! The data of lab 4's contract. Use it through `labshard`. `raft-types` explains why this is a crate.

#![forbid(unsafe_code)]

pub mod config;
pub mod messages;
pub mod transactions;

pub use kv_types::{ClientId, Write, WrongLeader};
pub use labrpc::Peer;
pub use raft_types::{ApplyMsg, Bytes, Command, EntryId, Index};

pub use self::config::*;
pub use self::messages::*;
