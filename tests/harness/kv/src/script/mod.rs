//! Runs a single server or client of the service against scripted peers, for checkpoints.
//!
//! `server.rs` runs a real server on a Raft instance with scripted peers, and `client.rs` runs real clients against
//! scripted servers. Both check only messages: a server's replies and a client's requests.

mod aging;
mod client;
mod client_races;
mod compaction;
mod displacement;
mod entries;
mod failover;
mod failures;
mod gate;
mod late_replies;
mod leaders;
pub mod model;
mod races;
mod requests;
mod samples;
mod server;
mod timeouts;

pub use self::client::{Answer, ClientScript, Tried};
pub use self::failover::RequestCase;
pub use self::races::Register;
pub use self::requests::{append_of, get_of, learn_first_number, put_of, swap_of};
pub use self::server::{Sent, ServiceScript};
