//! Writes replies in either version of the Redis protocol.

use std::io::{self, Write};

use super::request::VALUE_BYTES_MAX;

/// The protocol version that a client speaks: RESP2 initially, RESP3 on request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Version {
    Two,
    Three,
}

/// A reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reply {
    /// A simple string, such as `OK`.
    Word(&'static str),
    /// An error code and message.
    Error(&'static str, String),
    Number(i64),
    Text(String),
    /// A bulk string that need not be UTF-8.
    Bytes(Vec<u8>),
    /// No value.
    Nothing,
    List(Vec<Reply>),
    /// Key-value pairs. RESP2 sends them as a flat list.
    Map(Vec<(&'static str, Reply)>),
}

impl Reply {
    pub(super) const OK: Reply = Reply::Word("OK");

    pub(super) fn error(why: impl Into<String>) -> Reply {
        Reply::Error("ERR", why.into())
    }

    pub(super) fn text(text: impl Into<String>) -> Reply {
        Reply::Text(text.into())
    }

    pub(super) fn write(&self, to: &mut impl Write, version: Version) -> io::Result<()> {
        match self {
            Reply::Word(word) => write!(to, "+{word}\r\n"),
            // An error must fit on one line.
            Reply::Error(code, why) => write!(to, "-{code} {}\r\n", why.replace(['\r', '\n'], " ")),
            Reply::Number(number) => write!(to, ":{number}\r\n"),
            Reply::Text(text) => write_bulk(to, text.as_bytes()),
            Reply::Bytes(bytes) => write_bulk(to, bytes),
            Reply::Nothing => to.write_all(if version == Version::Three { b"_\r\n" } else { b"$-1\r\n" }),
            Reply::List(items) => {
                write!(to, "*{}\r\n", items.len())?;
                items.iter().try_for_each(|item| item.write(to, version))
            }
            Reply::Map(pairs) => {
                match version {
                    Version::Two => write!(to, "*{}\r\n", 2 * pairs.len())?,
                    Version::Three => write!(to, "%{}\r\n", pairs.len())?,
                }
                pairs.iter().try_for_each(|(name, value)| {
                    Reply::text(*name).write(to, version)?;
                    value.write(to, version)
                })
            }
        }
    }
}

fn write_bulk(to: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    write!(to, "${}\r\n", bytes.len())?;
    to.write_all(bytes)?;
    to.write_all(b"\r\n")
}

/// The reply for a value: nil if it is empty.
pub(super) fn text_or_nothing(value: String) -> Reply {
    if value.is_empty() { Reply::Nothing } else { Reply::Text(value) }
}

/// Returns a value for one of Redis's own commands to store. An empty one is refused: Redis would keep the key, but here
/// it would be missing, so that a second `SETNX` could win too.
pub(super) fn storable(value: &str) -> Result<String, Reply> {
    if value.is_empty() {
        return Err(Reply::error(
            "an empty value cannot be stored, because this store treats it as a missing key; to delete the key, use DEL or \
             LAB.DEL",
        ));
    }
    limited("value", value, VALUE_BYTES_MAX)
}

/// Returns `text`, or an error reply if it has more than `most` bytes.
pub(super) fn limited(what: &str, text: &str, most: usize) -> Result<String, Reply> {
    match text.len() {
        length if length > most => {
            Err(Reply::error(format!("a {what} can have at most {most} bytes, not {length}")))
        }
        _ => Ok(text.into()),
    }
}
