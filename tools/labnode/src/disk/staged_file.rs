//! A file whose changes stay in memory until they are applied.
//!
//! The database repairs its file while it opens it, before we know whether the server may start. Staging the repair
//! leaves a refused file exactly as it was found. The changes are later applied in their original order, syncs
//! included, so a power failure has the same effects as without staging.

use std::io::{self, ErrorKind};

use parking_lot::Mutex;
use redb::StorageBackend;

/// A file, and the changes that have not reached it yet.
#[derive(Debug)]
pub(super) struct StagedFile<B> {
    file: B,
    /// `None` once the changes have been applied. Later ones go straight to the file.
    staged: Mutex<Option<Vec<Change>>>,
}

#[derive(Debug)]
enum Change {
    Write(u64, Vec<u8>),
    SetLen(u64),
    Sync,
}

impl<B: StorageBackend> StagedFile<B> {
    pub(super) fn new(file: B) -> StagedFile<B> {
        StagedFile { file, staged: Mutex::new(Some(Vec::new())) }
    }

    /// Applies the staged changes, and stops staging.
    pub(super) fn apply(&self) -> io::Result<()> {
        let mut staged = self.staged.lock();
        staged.iter().flatten().try_for_each(|change| match change {
            Change::Write(offset, data) => self.file.write(*offset, data),
            Change::SetLen(len) => self.file.set_len(*len),
            Change::Sync => self.file.sync_data(),
        })?;
        *staged = None;
        Ok(())
    }

    /// Stages a change. Returns false if staging has ended.
    fn stage(&self, change: impl FnOnce() -> Change) -> bool {
        self.staged.lock().as_mut().map(|staged| staged.push(change())).is_some()
    }
}

/// The length of a file of `len` bytes after these changes.
fn len_after(len: u64, changes: &[Change]) -> u64 {
    changes.iter().fold(len, |len, change| match change {
        Change::Write(offset, data) => len.max(offset + data.len() as u64),
        Change::SetLen(len) => *len,
        Change::Sync => len,
    })
}

impl<B: StorageBackend> StorageBackend for StagedFile<B> {
    fn len(&self) -> io::Result<u64> {
        Ok(len_after(self.file.len()?, self.staged.lock().as_deref().unwrap_or_default()))
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let staged = self.staged.lock();
        let Some(changes) = &*staged else { return self.file.read(offset, out) };
        let (stored, end) = (self.file.len()?, offset.saturating_add(out.len() as u64));
        if end > len_after(stored, changes) {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        // Converts a position in the file to the nearest position in `out`.
        let index = |position: u64| (position.clamp(offset, end) - offset) as usize;
        let (old, new) = out.split_at_mut(index(stored));
        if !old.is_empty() {
            self.file.read(offset, old)?;
        }
        new.fill(0);
        for change in changes {
            match change {
                Change::Write(at, data) => {
                    let overlap = &mut out[index(*at)..index(at + data.len() as u64)];
                    if !overlap.is_empty() {
                        overlap
                            .copy_from_slice(&data[offset.saturating_sub(*at) as usize..][..overlap.len()]);
                    }
                }
                Change::SetLen(len) => out[index(*len)..].fill(0),
                Change::Sync => {}
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        if self.stage(|| Change::SetLen(len)) { Ok(()) } else { self.file.set_len(len) }
    }

    fn sync_data(&self) -> io::Result<()> {
        if self.stage(|| Change::Sync) { Ok(()) } else { self.file.sync_data() }
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        if self.stage(|| Change::Write(offset, data.into())) { Ok(()) } else { self.file.write(offset, data) }
    }

    fn close(&self) -> io::Result<()> {
        self.file.close()
    }
}

#[cfg(test)]
mod tests {
    use redb::backends::InMemoryBackend;

    use super::*;

    fn content(file: &impl StorageBackend, from: u64) -> Vec<u8> {
        let mut content = vec![9; (file.len().expect("it has a length") - from) as usize];
        file.read(from, &mut content).expect("it is that long");
        content
    }

    #[test]
    fn staged_changes_are_visible_but_reach_the_file_only_when_applied() -> io::Result<()> {
        let file = InMemoryBackend::new();
        file.set_len(6)?;
        file.write(0, b"abcdef")?;
        let staged = StagedFile::new(file);
        staged.write(1, b"XYZ")?;
        staged.set_len(3)?;
        staged.set_len(8)?;
        staged.write(6, b"!")?;
        let expected = b"aXY\0\0\0!\0";
        for from in 0..expected.len() {
            assert_eq!(content(&staged, from as u64), expected[from..]);
        }
        assert!(staged.read(8, &mut [0]).is_err());
        assert_eq!(content(&staged.file, 0), b"abcdef");
        staged.apply()?;
        assert_eq!(content(&staged.file, 0), expected);
        Ok(())
    }
}
