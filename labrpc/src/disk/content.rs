//! Disk contents, and the writes that change them.

use std::collections::VecDeque;

use crate::message::Bytes;

/// The contents of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    /// A small piece of data that every write replaces.
    pub header: Vec<u8>,
    /// The records, oldest first.
    pub records: VecDeque<Bytes>,
    /// A large piece of data that is rarely replaced.
    pub blob: Bytes,
}

/// One atomic write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskWrite {
    /// The new header.
    pub header: Vec<u8>,
    /// Number of records to drop, starting from the oldest.
    pub drop_front: usize,
    /// Number of records to drop, starting from the newest.
    pub drop_back: usize,
    /// Records to append after the retained ones.
    pub append: Vec<Bytes>,
    /// The new blob; `None` keeps the old one.
    pub blob: Option<Bytes>,
}

/// Size statistics for a disk's contents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sizes {
    /// The number of records.
    pub records: usize,
    /// The combined size of the header and the records, in bytes.
    pub without_blob: usize,
    /// The size of the blob, in bytes.
    pub blob: usize,
}

/// The contents of a disk, with the total record size cached because it is needed often and slow to compute.
#[derive(Debug, Default)]
pub(crate) struct Stored {
    pub(crate) content: Content,
    record_bytes: usize,
}

impl Stored {
    pub(crate) fn new(content: Content) -> Stored {
        let record_bytes = size_of_all(&content.records);
        Stored { content, record_bytes }
    }

    pub(crate) fn sizes(&self) -> Sizes {
        let Content { header, records, blob } = &self.content;
        let without_blob = header.len() + self.record_bytes;
        Sizes { records: records.len(), without_blob, blob: blob.len() }
    }

    /// Applies a write and returns the number of old records retained.
    pub(crate) fn apply(&mut self, write: DiskWrite) -> usize {
        let Content { header, records, blob } = &mut self.content;
        let kept = write.kept_of(records.len());
        if kept < records.len() {
            self.record_bytes -= records.drain(..write.drop_front).map(|record| record.len()).sum::<usize>();
            self.record_bytes -= records.drain(kept..).map(|record| record.len()).sum::<usize>();
        }
        self.record_bytes += size_of_all(&write.append);
        records.extend(write.append);
        *header = write.header;
        if let Some(new) = write.blob {
            *blob = new;
        }
        kept
    }
}

fn size_of_all<'a>(records: impl IntoIterator<Item = &'a Bytes>) -> usize {
    records.into_iter().map(|record| record.len()).sum()
}

impl DiskWrite {
    /// Returns how many of a disk's `records` this write retains.
    pub(crate) fn kept_of(&self, records: usize) -> usize {
        let kept = records.checked_sub(self.drop_front + self.drop_back);
        kept.expect("a write cannot drop more records than there are")
    }

    pub(crate) fn size(&self) -> usize {
        self.header.len() + size_of_all(&self.append) + self.blob.as_ref().map_or(0, |blob| blob.len())
    }
}
