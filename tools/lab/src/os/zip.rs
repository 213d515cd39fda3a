//! Extracts one file from a zip archive.
//!
//! The `zip` crate would slow down every student's first build, and only `cargo lab update` needs this. The offsets are
//! those of sections 4.3.7, 4.3.12 and 4.3.16 of PKWARE's APPNOTE.TXT.

use std::io::{self, ErrorKind};

use flate2::Crc;
use flate2::read::DeflateDecoder;

use crate::os::archive::read_within;

/// The signature of the record at the end of an archive.
const END: &[u8] = b"PK\x05\x06";

const STORED: usize = 0;
const DEFLATED: usize = 8;

/// The content of the first file whose path `is_wanted`, if there is one.
///
/// # Errors
///
/// If the archive is damaged or uses an unsupported feature, or if the file is larger than `limit` bytes.
pub(crate) fn extract(
    archive: &[u8],
    is_wanted: impl Fn(&str) -> bool,
    limit: u64,
) -> io::Result<Option<Vec<u8>>> {
    let damaged =
        || io::Error::new(ErrorKind::InvalidData, "it is damaged, or a kind of zip that is not supported");
    let bytes =
        |at: usize, length: usize| archive.get(at..).and_then(|rest| rest.get(..length)).ok_or_else(damaged);
    let number = |at: usize, length: usize| {
        bytes(at, length)
            .map(|bytes| bytes.iter().rfold(0, |sum: usize, byte| (sum << 8) | usize::from(*byte)))
    };
    let end = archive.windows(END.len()).rposition(|window| window == END).ok_or_else(damaged)?;
    let mut entry = number(end + 16, 4)?;
    for _ in 0..number(end + 10, 2)? {
        let name_length = number(entry + 28, 2)?;
        if !is_wanted(&String::from_utf8_lossy(bytes(entry + 46, name_length)?)) {
            entry += 46 + name_length + number(entry + 30, 2)? + number(entry + 32, 2)?;
            continue;
        }
        let header = number(entry + 42, 4)?;
        let start = header + 30 + number(header + 26, 2)? + number(header + 28, 2)?;
        let packed = bytes(start, number(entry + 20, 4)?)?;
        let content = match number(entry + 10, 2)? {
            STORED => read_within(packed, limit)?,
            DEFLATED => read_within(DeflateDecoder::new(packed), limit)?,
            _ => return Err(damaged()),
        };
        let mut checksum = Crc::new();
        checksum.update(&content);
        return if checksum.sum() as usize == number(entry + 16, 4)? {
            Ok(Some(content))
        } else {
            Err(damaged())
        };
    }
    Ok(None)
}
