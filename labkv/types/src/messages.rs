//! The messages between the clients and the servers of the service.
//!
//! A client may have to send a request several times, to several servers. The client ID and the sequence number
//! together identify the operation.

use std::fmt::{self, Debug, Formatter};

use labrpc::Request;
use serde::{Deserialize, Serialize};

/// A client ID: any number that is unique to the client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
pub struct ClientId(pub u64);

/// A client reads the value of a key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GetArgs {
    /// The key.
    pub key: String,
    /// The ID of the sending client.
    pub client: ClientId,
    /// The client's sequence number. It increases with each operation, and stays the same on a retry.
    pub number: u64,
}

/// The reply to [`GetArgs`]: the value, or an empty string if the key does not exist.
pub type GetReply = Result<String, WrongLeader>;

/// A client changes the value of a key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutAppendArgs {
    /// The key.
    pub key: String,
    /// The change to make.
    pub write: Write,
    /// The ID of the sending client.
    pub client: ClientId,
    /// The sequence number; see [`GetArgs::number`].
    pub number: u64,
}

/// An update to one value.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Write {
    /// Replaces the value.
    Put(String),
    /// Appends to the value.
    Append(String),
}

/// The reply to [`PutAppendArgs`].
pub type PutAppendReply = Result<(), WrongLeader>;

/// A compare-and-swap request (3D).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SwapArgs {
    /// The key.
    pub key: String,
    /// The expected value; an empty string also matches a missing key.
    pub expected: String,
    /// The new value.
    pub new: String,
    /// The ID of the sending client.
    pub client: ClientId,
    /// The sequence number; see [`GetArgs::number`].
    pub number: u64,
}

/// The reply to [`SwapArgs`]: the previous value. The swap succeeded if this is the expected value.
pub type SwapReply = Result<String, WrongLeader>;

/// The server is not the leader, or the outcome is unknown: the operation may still take effect. The client retries
/// at another server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrongLeader;

/// A fencing token: a number that increases with each new holder of a lock (3E).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub u64);

impl Request for GetArgs {
    type Reply = GetReply;
    const KIND: &'static str = "Get";
    labrpc::compile_codec_here!();
}

impl Request for PutAppendArgs {
    type Reply = PutAppendReply;
    const KIND: &'static str = "PutAppend";
    labrpc::compile_codec_here!();
}

impl Request for SwapArgs {
    type Reply = SwapReply;
    const KIND: &'static str = "Swap";
    labrpc::compile_codec_here!();
}

// The formats below appear in traces and reports.

impl Serialize for ClientId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Among watched variables, an ID looks as it does in messages.
        if serializer.is_human_readable() && labrpc::watching::is_formatting() {
            return serializer.collect_str(&format_args!("{self:?}"));
        }
        serializer.serialize_newtype_struct("ClientId", &self.0)
    }
}

impl Debug for ClientId {
    /// Prints the ID in hexadecimal, shortening a long one to four digits.
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let digits = format!("{:x}", self.0);
        match digits.get(..4) {
            Some(first) if digits.len() > 6 => write!(f, "{first}.."),
            _ => f.write_str(&digits),
        }
    }
}

impl Debug for GetArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Get({:?}), seq {} of client {:?}", self.key, self.number, self.client)
    }
}

impl Debug for PutAppendArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (name, value) = match &self.write {
            Write::Put(value) => ("Put", value),
            Write::Append(value) => ("Append", value),
        };
        write!(f, "{name}({:?}, {value:?}), seq {} of client {:?}", self.key, self.number, self.client)
    }
}

impl Debug for SwapArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let SwapArgs { key, expected, new, client, number } = self;
        write!(f, "Swap({key:?}, {expected:?}, {new:?}), seq {number} of client {client:?}")
    }
}

impl Debug for Write {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Write::Put(value) => write!(f, "put {value:?}"),
            Write::Append(value) => write!(f, "append {value:?}"),
        }
    }
}
