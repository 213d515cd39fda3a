//! Reads and writes tar archives, with optional gzip compression.
//!
//! A small file can unpack to gigabytes, so all compressed input is read through [`read_within`].

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Component, Path};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;

/// The maximum size of an archive in bytes, both packed and unpacked.
pub const SIZE_MAX: u64 = 64 << 20;

/// The first bytes of a gzip file.
pub(crate) const GZIP: [u8; 2] = [0x1f, 0x8b];

/// File contents, keyed by path.
pub type Files = BTreeMap<String, Vec<u8>>;

/// An entry of a tar archive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The path as stored in the archive. It is untrusted and may point anywhere.
    pub path: String,
    /// The file's content, or `None` for links, devices and other special files.
    pub content: Option<Vec<u8>>,
}

/// Packs files, keyed by path, into a tar archive. The output is deterministic.
///
/// # Panics
///
/// If a path escapes the archive.
pub fn tar(files: &Files) -> Vec<u8> {
    tar_with_modes(files, |_| false)
}

/// The mode of a file in an archive.
pub fn mode(is_executable: bool) -> u32 {
    if is_executable { 0o755 } else { 0o644 }
}

/// Like [`tar()`], but some files are executable.
pub fn tar_with_modes(files: &Files, is_executable: impl Fn(&str) -> bool) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_mode(mode(is_executable(path)));
        header.set_size(content.len() as u64);
        archive
            .append_data(&mut header, path, content.as_slice())
            .expect("its path stays inside the archive");
    }
    archive.into_inner().expect("writing to memory cannot fail")
}

/// Reads a tar archive and returns all entries except folders, in order.
///
/// # Errors
///
/// If the archive is damaged.
pub fn untar(archive: &[u8]) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        let kind = entry.header().entry_type();
        // Folders are implied by the file paths.
        if kind.is_dir() || kind.is_pax_global_extensions() {
            continue;
        }
        let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        let mut content = kind.is_file().then(Vec::new);
        if let Some(content) = &mut content {
            entry.read_to_end(content)?;
        }
        entries.push(Entry { path, content });
    }
    Ok(entries)
}

/// Compresses bytes with gzip.
pub fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::default());
    packed.write_all(bytes).and_then(|()| packed.finish()).expect("writing to memory cannot fail")
}

/// Reads `source` to its end, but never more than `limit` bytes, whatever size it declares.
///
/// # Errors
///
/// [`ErrorKind::FileTooLarge`] if there is more, and any error of `source`.
pub fn read_within(source: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        let why = format!("it holds more than the limit of {} MiB", limit >> 20);
        return Err(io::Error::new(ErrorKind::FileTooLarge, why));
    }
    Ok(bytes)
}

/// Reads a file of at most `limit` bytes.
///
/// # Errors
///
/// See [`read_within`].
pub fn read_file(file: &Path, limit: u64) -> io::Result<Vec<u8>> {
    read_within(File::open(file)?, limit)
}

/// Decompresses gzip data to at most `limit` bytes.
///
/// # Errors
///
/// See [`read_within`].
pub(crate) fn gunzip(packed: &[u8], limit: u64) -> io::Result<Vec<u8>> {
    read_within(GzDecoder::new(packed), limit)
}

/// True for a path that stays inside its folder, on every platform.
pub fn stays_inside(path: &str) -> bool {
    let mut parts = Path::new(path).components().peekable();
    parts.peek().is_some()
        && parts.all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
        && !path.contains(['\\', ':', '\0'])
}

/// A test fixture: the start of a gzip file that unpacks to `start` and then this many MiB of spaces.
#[cfg(test)]
pub(crate) fn bomb(start: &str, mebibytes: usize) -> Vec<u8> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    let mut add = |bytes: &[u8]| {
        packed.write_all(bytes).and_then(|()| packed.flush()).unwrap();
        std::mem::take(packed.get_mut())
    };
    let (spaces, header) = (vec![b' '; 1 << 20], add(start.as_bytes()));
    // A flush ends on a byte boundary, and the second block refers only to spaces, so it can be repeated.
    [header, add(&spaces), add(&spaces).repeat(mebibytes - 1)].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_packed_is_found_again() {
        let files = [("a/b.rs", vec![7; 513]), ("c", Vec::new()), ("d", vec![1; 70_000])];
        let files: BTreeMap<String, Vec<u8>> =
            files.into_iter().map(|(path, content)| (path.to_owned(), content)).collect();
        let archive = tar(&files);
        let found = untar(&archive).unwrap();
        let found = found.into_iter().map(|entry| (entry.path, entry.content.unwrap())).collect();
        assert_eq!(files, found);
        assert!(untar(&archive[..700]).is_err());
        let mut damaged = archive;
        damaged[3] ^= 1;
        assert!(untar(&damaged).is_err());
    }

    #[test]
    fn reading_stops_at_the_limit() {
        assert_eq!(read_within(io::repeat(0), 1000).unwrap_err().kind(), ErrorKind::FileTooLarge);
        let packed = gzip(&[7; 1000]);
        assert_eq!(gunzip(&packed, 1000).unwrap(), [7; 1000]);
        assert_eq!(gunzip(&packed, 999).unwrap_err().kind(), ErrorKind::FileTooLarge);
    }

    /// The system's `tar` can read the archive.
    #[cfg(target_os = "linux")]
    #[test]
    fn tar_reads_an_archive() {
        let folder = tempfile::tempdir().unwrap();
        let files = BTreeMap::from([("x/raft.rs".to_owned(), vec![b'x'; 100_000])]);
        std::fs::write(folder.path().join("a.tar.gz"), gzip(&tar(&files))).unwrap();
        let mut tar = std::process::Command::new("tar");
        assert!(tar.current_dir(&folder).args(["-xzf", "a.tar.gz"]).status().unwrap().success());
        assert_eq!(std::fs::read(folder.path().join("x/raft.rs")).unwrap(), files["x/raft.rs"]);
    }
}
