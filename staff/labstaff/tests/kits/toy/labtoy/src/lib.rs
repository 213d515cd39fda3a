//! A toy lab for the test that adds a new lab. Each server keeps a durable high-water mark.

// release: omit begin
#[cfg(not(feature = "solution"))]
// release: omit end
mod toy;
// release: omit begin
#[cfg(feature = "solution")]
#[path = "../../staff/solutions/toy/mod.rs"]
mod toy;
// release: omit end

pub use self::toy::serve;

/// Raises the mark to at least this value. The reply is the mark.
#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Raise(pub u64);

impl labrpc::Request for Raise {
    type Reply = u64;
    const KIND: &'static str = "Raise";
}

pub const SOURCE_HASH: &str = env!("LABTOY_SOURCE");
