//! Unpacks the archives and the Base64 data in a student kit, so that the checks see all that students could read.

use std::cell::LazyCell;

use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use labrelease::Files;
use labrelease::student_kit::checksum;

use crate::class::intake::unpack;

/// The length of a line of Base64 is at least this, except for the last.
const BASE64_LINE_MIN: usize = 60;

const BASE64: GeneralPurpose =
    GeneralPurpose::new(&base64::alphabet::STANDARD, NO_PAD.with_decode_allow_trailing_bits(true));

/// The files of a kit, with each archive treated as a folder.
#[derive(Default)]
pub(super) struct Contents {
    pub(super) files: Files,
    pub(super) unreadable: Vec<Unreadable>,
}

/// A file whose content cannot be checked.
pub(super) struct Unreadable {
    pub(super) path: String,
    pub(super) reason: &'static str,
    /// The checksum of the outermost archive.
    pub(super) checksum: u64,
}

impl Contents {
    pub(super) fn of(kit: &Files) -> Contents {
        let mut contents = Contents::default();
        for (path, content) in kit {
            contents.add(path, content);
            for (number, data) in (1..).zip(base64_data(content)) {
                contents.add(&format!("{path}/Base64 data {number}"), &data);
            }
        }
        contents
    }

    fn add(&mut self, path: &str, content: &[u8]) {
        let sum = LazyCell::new(|| checksum(content));
        let unreadable = |path, reason| Unreadable { path, reason, checksum: *sum };
        for (path, content) in unpack::everything(path, content) {
            match content {
                Ok(content) if is_git_data(&path, &content) => {
                    self.unreadable.push(unreadable(path, "Git history"))
                }
                Ok(content) => drop(self.files.insert(path, content)),
                Err(why) => self.unreadable.push(unreadable(path, why)),
            }
        }
    }
}

/// True for a bundle, a packfile or a loose object, which begins with zlib's header.
fn is_git_data(path: &str, content: &[u8]) -> bool {
    [&b"# v2 git bundle\n"[..], b"# v3 git bundle\n", b"PACK\0"]
        .iter()
        .any(|magic| content.starts_with(magic))
        || (path.contains("/objects/") && content.starts_with(b"\x78\x01"))
}

/// Decodes each long stretch of Base64, which may be wrapped.
fn base64_data(content: &[u8]) -> Vec<Vec<u8>> {
    let (mut decoded, mut encoded, mut start) = (Vec::new(), Vec::new(), 0);
    while start < content.len() {
        let mut end = start;
        while end < content.len()
            && matches!(content[end], b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'+' | b'/')
        {
            end += 1;
        }
        let is_long = end - start >= BASE64_LINE_MIN;
        if is_long || !encoded.is_empty() {
            encoded.extend(&content[start..end]);
            end += usize::from(content[end..].starts_with(b"\r\n"));
            if !is_long || content.get(end) != Some(&b'\n') || end + 1 == content.len() {
                // A single character is less than a byte.
                encoded.truncate(encoded.len() - usize::from(encoded.len() % 4 == 1));
                decoded.extend(BASE64.decode(std::mem::take(&mut encoded)));
            }
        }
        start = end + 1;
    }
    decoded
}
