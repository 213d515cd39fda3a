//! Reads one zip, tar or gzip archive within size limits.
//!
//! Archives are streamed, because a packed working folder may hold gigabytes of build output. Such entries are skipped,
//! and do not count towards the limits on what is kept in memory.

use std::cell::Cell;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;

use flate2::read::GzDecoder;
use lab::os::archive::{Entry, SIZE_MAX, read_within};
use zip::ZipArchive;

use super::files::is_skipped;
use crate::folder::name_of;

/// The maximum number of entries in an archive.
pub(super) const ENTRIES_MAX: usize = 50_000;

/// The maximum depth of archives. Together, a submission's archives may hold this many times the limits of one.
pub(super) const ARCHIVES_MAX: usize = 4;

/// The maximum size of the skipped entries in a submission's tar archives. Unlike a zip's, they must be decompressed.
const SKIPPED_MAX: u64 = 4 << 30;

pub(crate) const ZIP: &[u8] = b"PK\x03\x04";
pub(super) const GZIP: &[u8] = b"\x1f\x8b";

/// What a submission's archives may still unpack to.
pub(super) struct Budget {
    pub(crate) bytes: u64,
    pub(crate) entries: usize,
    pub(super) skipped_bytes: u64,
    /// Selects the entries to skip.
    pub(crate) is_skipped: fn(&str) -> bool,
}

impl Budget {
    pub(super) const FULL: Budget = Budget {
        bytes: SIZE_MAX * ARCHIVES_MAX as u64,
        entries: ENTRIES_MAX * ARCHIVES_MAX,
        skipped_bytes: SKIPPED_MAX,
        is_skipped,
    };

    /// The entries of an archive whose first bytes are `start`. A gzipped file that is not a tar archive is one entry.
    pub(crate) fn open(
        &mut self,
        path: &str,
        start: &[u8],
        mut packed: impl Read + Seek,
    ) -> io::Result<Vec<Entry>> {
        let room = &Cell::new(self.bytes.min(SIZE_MAX));
        // Unused room is refunded only on success, because a failure may come after as much work.
        self.bytes -= room.get();
        packed.rewind()?;
        let entries = if start.starts_with(ZIP) {
            unzip(packed, room, self.is_skipped)?
        } else if start.starts_with(GZIP) {
            match self.untar(GzDecoder::new(&mut packed), room) {
                Err(error) if error.kind() != ErrorKind::FileTooLarge => {
                    packed.rewind()?;
                    let content = read_within(Limited { source: GzDecoder::new(packed), room }, SIZE_MAX)?;
                    vec![Entry { path: name_of(Path::new(path)), content: Some(content) }]
                }
                entries => entries?,
            }
        } else {
            self.untar(packed, room)?
        };
        if entries.len() > self.entries.min(ENTRIES_MAX) {
            return Err(ErrorKind::QuotaExceeded.into());
        }
        self.bytes += room.get();
        self.entries -= entries.len();
        Ok(entries)
    }

    /// The entries of a tar archive. Their sizes, with headers, are subtracted from `room`.
    fn untar(&mut self, source: impl Read, room: &Cell<u64>) -> io::Result<Vec<Entry>> {
        let mut archive = tar::Archive::new(Limited { source, room });
        let (mut entries, mut is_empty, mut before) = (Vec::new(), true, room.get());
        for entry in archive.entries()? {
            let mut entry = entry?;
            let (kind, path) =
                (entry.header().entry_type(), String::from_utf8_lossy(&entry.path_bytes()).into_owned());
            if (self.is_skipped)(&path) {
                let size = entry.size().saturating_add(before - room.get());
                self.skipped_bytes = self.skipped_bytes.checked_sub(size).ok_or(ErrorKind::FileTooLarge)?;
                room.set(size);
                let skipped = io::copy(&mut entry, &mut io::sink());
                room.set(before);
                skipped?;
            } else if !kind.is_dir() && !kind.is_pax_global_extensions() {
                let content = kind.is_file().then(|| read_within(entry, SIZE_MAX)).transpose()?;
                entries.push(Entry { path, content });
            }
            (is_empty, before) = (false, room.get());
        }
        // Gzip's checksum is at the very end.
        io::copy(&mut archive.into_inner(), &mut io::sink())?;
        if is_empty { Err(ErrorKind::InvalidData.into()) } else { Ok(entries) }
    }
}

/// The entries of a zip archive. Their sizes are subtracted from `room`.
fn unzip(packed: impl Read + Seek, room: &Cell<u64>, is_skipped: fn(&str) -> bool) -> io::Result<Vec<Entry>> {
    // This also limits the archive's directory, which is read into memory.
    let packed_room = Cell::new(SIZE_MAX);
    let mut archive = ZipArchive::new(Limited { source: packed, room: &packed_room })?;
    let mut entries = Vec::new();
    for place in 0..archive.len() {
        // Some Windows programs use backslashes as path separators.
        if archive.name_for_index(place).is_some_and(|name| is_skipped(&name.replace('\\', "/"))) {
            continue;
        } else if entries.len() > ENTRIES_MAX {
            return Err(ErrorKind::QuotaExceeded.into());
        }
        let entry = archive.by_index(place)?;
        if !entry.is_dir() {
            let path = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
            let is_link = entry.is_symlink();
            let content = read_within(Limited { source: entry, room }, SIZE_MAX)?;
            entries.push(Entry { path, content: (!is_link).then_some(content) });
        }
    }
    Ok(entries)
}

/// A reader that subtracts what it reads from `room`, and fails once that is exceeded.
struct Limited<'a, R> {
    source: R,
    room: &'a Cell<u64>,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        self.room.set(self.room.get().checked_sub(count as u64).ok_or(ErrorKind::FileTooLarge)?);
        Ok(count)
    }
}

impl<R: Seek> Seek for Limited<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.source.seek(position)
    }
}
