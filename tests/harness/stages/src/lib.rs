//! The tests of the kit's stages as one library, which is compiled once. `cargo lab` runs them through the program
//! `graded`.
//!
//! Here `labraft` is `raft-types`, and likewise for the other labs. So a course's test that names the student's `Raft`
//! does not compile in this library, and `cargo lab` then builds each stage as a program of its own.

#[cfg(in_catalog = "kv_3a")]
#[path = "../../../kv_3a/main.rs"]
mod kv_3a;
#[cfg(in_catalog = "kv_3b")]
#[path = "../../../kv_3b/main.rs"]
mod kv_3b;
#[cfg(in_catalog = "kv_3c")]
#[path = "../../../kv_3c/main.rs"]
mod kv_3c;
#[cfg(in_catalog = "kv_3d")]
#[path = "../../../kv_3d/main.rs"]
mod kv_3d;
#[cfg(in_catalog = "kv_3e")]
#[path = "../../../kv_3e/main.rs"]
mod kv_3e;
#[cfg(in_catalog = "raft_2a")]
#[path = "../../../raft_2a/main.rs"]
mod raft_2a;
#[cfg(in_catalog = "raft_2b")]
#[path = "../../../raft_2b/main.rs"]
mod raft_2b;
#[cfg(in_catalog = "raft_2c")]
#[path = "../../../raft_2c/main.rs"]
mod raft_2c;
#[cfg(in_catalog = "raft_2d")]
#[path = "../../../raft_2d/main.rs"]
mod raft_2d;
#[cfg(in_catalog = "raft_2e")]
#[path = "../../../raft_2e/main.rs"]
mod raft_2e;
#[cfg(in_catalog = "raft_2f")]
#[path = "../../../raft_2f/main.rs"]
mod raft_2f;
#[cfg(in_catalog = "shard_4a")]
#[path = "../../../shard_4a/main.rs"]
mod shard_4a;
#[cfg(in_catalog = "shard_4b")]
#[path = "../../../shard_4b/main.rs"]
mod shard_4b;
#[cfg(in_catalog = "shard_4c")]
#[path = "../../../shard_4c/main.rs"]
mod shard_4c;
#[cfg(in_catalog = "shard_4d")]
#[path = "../../../shard_4d/main.rs"]
mod shard_4d;
#[cfg(in_catalog = "shard_4e")]
#[path = "../../../shard_4e/main.rs"]
mod shard_4e;
#[cfg(in_catalog = "shard_4f")]
#[path = "../../../shard_4f/main.rs"]
mod shard_4f;

/// Each test, with its path, such as `stage_2a::vote_table`.
pub static TESTS: &[(&str, fn())] = include!(concat!(env!("OUT_DIR"), "/table.rs"));
