//! Serializes values to bytes and back.
//!
//! The format is bincode, via serde. No other file depends on the format.

use std::fmt::{self, Display};
use std::iter;

use bincode::config::Config;
use bincode::enc::write::{SizeWriter, Writer};
use bincode::error::EncodeError;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::message::Bytes;

/// The error returned when bytes do not encode a value of the expected type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Malformed(String);

impl Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "malformed bytes: {}", self.0)
    }
}

impl std::error::Error for Malformed {}

/// Most messages are smaller than this, so they can be encoded on the stack.
const MESSAGE_BYTES: usize = 256;

/// Encodes a value.
///
/// # Panics
///
/// If the value's `Serialize` fails, as it does for a map of unknown length.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    encode_as(value)
}

/// Like [`encode`], but returns shareable bytes. Unlike `encode(value).into()`, this never holds two copies of a large
/// encoding, such as a snapshot.
///
/// # Panics
///
/// See [`encode`].
pub fn encode_shared<T: Serialize + ?Sized>(value: &T) -> Bytes {
    let mut bytes: Bytes = iter::repeat_n(0, encoded_size(value)).collect();
    let buffer = Bytes::get_mut(&mut bytes).expect("the bytes are not shared yet");
    match encode_into(value, buffer) {
        Ok(used) if used == bytes.len() => bytes,
        // The value cannot be encoded, or another thread has changed it since it was measured.
        _ => encode_as(value),
    }
}

/// Encodes a value into a `B` with no excess capacity.
pub(crate) fn encode_as<T: Serialize + ?Sized, B: for<'a> From<&'a [u8]> + From<Vec<u8>>>(value: &T) -> B {
    let mut buffer = [0; MESSAGE_BYTES];
    let encoded = match encode_into(value, &mut buffer) {
        Ok(used) => return B::from(&buffer[..used]),
        Err(EncodeError::UnexpectedEnd) => bincode::serde::encode_to_vec(value, bincode::config::standard()),
        Err(error) => Err(error),
    };
    match encoded {
        Ok(mut bytes) => {
            bytes.shrink_to_fit();
            B::from(bytes)
        }
        Err(error) => panic!("a value of type {} cannot be encoded: {error}", std::any::type_name::<T>()),
    }
}

/// Encodes a value at the start of `buffer`, and returns its size.
#[inline]
fn encode_into<T: Serialize + ?Sized>(value: &T, buffer: &mut [u8]) -> Result<usize, EncodeError> {
    let mut cursor = Cursor { buffer, used: 0 };
    bincode::serde::encode_into_writer(value, &mut cursor, bincode::config::standard())?;
    Ok(cursor.used)
}

/// Fills a slice. Most writes are a single byte, for which bincode's own writer calls `memcpy` in grading builds.
struct Cursor<'a> {
    buffer: &'a mut [u8],
    used: usize,
}

impl Writer for Cursor<'_> {
    #[inline(always)]
    fn write(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        let end = self.used + bytes.len();
        match (self.buffer.get_mut(self.used..end), bytes) {
            (None, _) => return Err(EncodeError::UnexpectedEnd),
            (Some([place]), [byte]) => *place = *byte,
            (Some(places), _) => places.copy_from_slice(bytes),
        }
        self.used = end;
        Ok(())
    }
}

/// Returns the encoded size of a value without copying any bytes.
pub(crate) fn encoded_size<T: Serialize + ?Sized>(value: &T) -> usize {
    let mut size = SizeWriter::default();
    let counted = bincode::serde::encode_into_writer(value, &mut size, bincode::config::standard());
    // Any error will surface later, when the value is encoded.
    counted.map_or(0, |()| size.bytes_written)
}

/// Decodes a value produced by [`encode`].
///
/// # Errors
///
/// If `bytes` is not exactly one encoded `T`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Malformed> {
    decode_with(bytes, bincode::config::standard())
}

/// Decodes a value from untrusted bytes.
///
/// Malformed input can declare a string of any length. [`decode`] would allocate that much memory up front, which can
/// abort the process.
///
/// # Errors
///
/// In the same cases as [`decode`], or if the value would need more than a gigabyte.
pub fn decode_foreign<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Malformed> {
    decode_with(bytes, bincode::config::standard().with_limit::<{ 1 << 30 }>())
}

fn decode_with<T: DeserializeOwned>(bytes: &[u8], config: impl Config) -> Result<T, Malformed> {
    match bincode::serde::decode_from_slice(bytes, config) {
        Ok((value, used)) if used == bytes.len() => Ok(value),
        Ok((_, used)) => Err(Malformed(format!("{} bytes left over", bytes.len() - used))),
        Err(error) => Err(Malformed(error.to_string())),
    }
}
