//! Lab 4's part of the model-based test for services, whose engine is in the lab 3 harness.
//!
//! `contract.rs` and `participant.rs` say which replies are allowed. `workload.rs` acts as the clients, with `controller.rs`
//! and `coordinator.rs`.

mod contract;
mod controller;
mod coordinator;
mod messages;
mod participant;
mod workload;

use shard_types::ShardId;

pub use self::workload::ShardWorkload;

/// The shards that migrate, and their keys.
const MOVING: [ShardId; 2] = [1, 2];
const KEYS: [&str; 5] = ["x1", "y1", "z1", "x2", "y2"];
