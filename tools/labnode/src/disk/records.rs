//! The layout of the log in a store's database.
//!
//! The database gives each large value dedicated pages, totalling 4 kB times a power of two. If stored individually,
//! a record with a 4 kB value would occupy 8 kB. Records that become durable together are therefore packed into
//! groups, each stored as one value and sized to use its pages efficiently.

use std::ops::Range;

use labrpc::{Bytes, DiskWrite};
use redb::{ReadableTable, Table};

use super::store_error::{StoreError, damaged};

/// The key of the head: the sequence number of the last write (eight bytes, counted from 1), followed by the header.
pub(super) const HEAD: u64 = u64::MAX;

/// A group's key is this constant plus the number of its first record. Earlier releases stored each record
/// individually, keyed by its number. A file can contain both, and key order still matches record order.
const GROUP: u64 = 1 << 63;

/// The size of the smallest page, and the database's overhead for a value that has its own page.
const PAGE_BYTES: usize = 4096;
const PAGE_HEAD_BYTES: usize = 16;

/// The size of a record's length prefix.
const LENGTH_BYTES: usize = 8;

/// The maximum size of a multi-record group. Dropping only some of a group's records rewrites the group.
const GROUP_BYTES_MAX: usize = 256 << 10;

/// The combined effect of several writes on the log.
pub(super) struct LogChange<'a> {
    /// The numbers of the records in the file.
    old: Range<u64>,
    /// The numbers of the records that are kept.
    kept: Range<u64>,
    /// The new records, which follow the kept ones.
    new: Vec<&'a [u8]>,
}

impl<'a> LogChange<'a> {
    pub(super) fn new(old: Range<u64>) -> LogChange<'a> {
        LogChange { kept: old.clone(), old, new: Vec::new() }
    }

    /// Adds a write.
    ///
    /// # Panics
    ///
    /// If the write drops more records than the log contains.
    pub(super) fn add(&mut self, write: &'a DiskWrite) {
        let (kept, new) = ((self.kept.end - self.kept.start) as usize, self.new.len());
        let DiskWrite { drop_front, drop_back, append, .. } = write;
        assert!(drop_front + drop_back <= kept + new, "a write cannot drop more records than there are");
        self.new.truncate(new.saturating_sub(*drop_back));
        self.kept.end -= drop_back.saturating_sub(new) as u64;
        self.new.drain(..drop_front.saturating_sub(kept));
        self.kept.start += *drop_front.min(&kept) as u64;
        self.new.extend(append.iter().map(|record| &**record));
    }

    /// Applies the change. Returns the resulting range of record numbers.
    pub(super) fn make(self, table: &mut Table<'_, u64, &'static [u8]>) -> Result<Range<u64>, StoreError> {
        let LogChange { old, kept, new } = self;
        remove(table, old.start..kept.start)?;
        remove(table, kept.end..old.end)?;
        insert(table, kept.end, &new)?;
        Ok(kept.start..kept.end + new.len() as u64)
    }
}

/// Returns the record with this number.
pub(super) fn find(
    table: &impl ReadableTable<u64, &'static [u8]>,
    number: u64,
) -> Result<Option<Vec<u8>>, StoreError> {
    if let Some(alone) = table.get(number).map_err(damaged)? {
        return Ok(Some(alone.value().to_vec()));
    }
    let Some((first, group)) = group_before(table, number + 1)? else { return Ok(None) };
    Ok(records_in(&group)?.get((number - first) as usize).map(|record| record.to_vec()))
}

/// Reads all records, and returns them with their numbers.
pub(super) fn read_all(
    table: &impl ReadableTable<u64, &'static [u8]>,
) -> Result<(Range<u64>, Vec<Bytes>), StoreError> {
    let (mut numbers, mut all) = (0..0, Vec::new());
    for entry in table.range(..HEAD).map_err(damaged)? {
        let (key, value) = entry.map_err(damaged)?;
        let (key, value) = (key.value(), value.value());
        let (first, records) =
            if key < GROUP { (key, vec![value]) } else { (key - GROUP, records_in(value)?) };
        if all.is_empty() {
            numbers = first..first;
        }
        if first != numbers.end {
            return Err(StoreError::Damaged(format!("its record {} is missing", numbers.end)));
        }
        numbers.end += records.len() as u64;
        all.extend(records.into_iter().map(Bytes::from));
    }
    Ok((numbers, all))
}

fn remove(table: &mut Table<'_, u64, &'static [u8]>, gone: Range<u64>) -> Result<(), StoreError> {
    if gone.is_empty() {
        return Ok(());
    }
    split(table, gone.start)?;
    split(table, gone.end)?;
    for range in [gone.clone(), GROUP + gone.start..GROUP + gone.end] {
        let keys = table.range(range).map_err(damaged)?.map(|entry| Ok(entry.map_err(damaged)?.0.value()));
        for key in keys.collect::<Result<Vec<u64>, StoreError>>()? {
            table.remove(key).map_err(damaged)?;
        }
    }
    Ok(())
}

/// Splits a group if necessary, so that the given record falls on a group boundary.
fn split(table: &mut Table<'_, u64, &'static [u8]>, number: u64) -> Result<(), StoreError> {
    let Some((first, group)) = group_before(table, number)? else { return Ok(()) };
    let records = records_in(&group)?;
    match records.split_at_checked((number - first) as usize) {
        Some((before, after)) if !after.is_empty() => {
            insert(table, first, before)?;
            insert(table, number, after)
        }
        _ => Ok(()),
    }
}

/// Returns the last group that begins before this record, and the number of that group's first record.
fn group_before(
    table: &impl ReadableTable<u64, &'static [u8]>,
    number: u64,
) -> Result<Option<(u64, Vec<u8>)>, StoreError> {
    let last =
        table.range(GROUP..GROUP + number).map_err(damaged)?.next_back().transpose().map_err(damaged)?;
    Ok(last.map(|(key, group)| (key.value() - GROUP, group.value().to_vec())))
}

/// Inserts records, numbered from `number`.
fn insert(
    table: &mut Table<'_, u64, &'static [u8]>,
    mut number: u64,
    mut records: &[&[u8]],
) -> Result<(), StoreError> {
    while !records.is_empty() {
        let (group, rest) = records.split_at(next_group(records));
        let mut bytes = Vec::with_capacity(group.iter().map(|record| LENGTH_BYTES + record.len()).sum());
        for record in group {
            bytes.extend_from_slice(&(record.len() as u64).to_le_bytes());
            bytes.extend_from_slice(record);
        }
        table.insert(GROUP + number, &*bytes).map_err(damaged)?;
        number += group.len() as u64;
        records = rest;
    }
    Ok(())
}

/// Returns how many records to put in the next group, aiming to waste at most a quarter of its space.
fn next_group(records: &[&[u8]]) -> usize {
    let ends = records.iter().scan(PAGE_HEAD_BYTES, |end, record| {
        *end += LENGTH_BYTES + record.len();
        Some(*end)
    });
    let most = ends.clone().take_while(|end| *end <= GROUP_BYTES_MAX).last().unwrap_or(0);
    let pages = most.next_power_of_two().max(PAGE_BYTES);
    let room = if pages > PAGE_BYTES && most < pages / 4 * 3 { pages / 2 } else { pages };
    ends.take_while(|end| *end <= room).count().max(1)
}

/// Returns the records of a group.
fn records_in(mut group: &[u8]) -> Result<Vec<&[u8]>, StoreError> {
    let mut records = Vec::new();
    while !group.is_empty() {
        let parts = group.split_first_chunk();
        let parts =
            parts.and_then(|(length, rest)| rest.split_at_checked(u64::from_le_bytes(*length) as usize));
        let (record, rest) = parts.ok_or_else(|| StoreError::Damaged("a record is incomplete".into()))?;
        records.push(record);
        group = rest;
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use labrpc::{Purpose, Stream};
    use redb::backends::InMemoryBackend;
    use redb::{Database, ReadableTableMetadata, TableDefinition};

    use super::*;

    const TABLE: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("records");

    /// Calls `f` with an empty table.
    fn with_table(f: impl FnOnce(&mut Table<'_, u64, &'static [u8]>)) {
        let database =
            Database::builder().create_with_backend(InMemoryBackend::new()).expect("there is memory");
        let transaction = database.begin_write().expect("it is the only one");
        f(&mut transaction.open_table(TABLE).expect("it is the only user"));
    }

    fn draw_records(random: &mut Stream, count: u64) -> Vec<Bytes> {
        let most = [300, 9000, 100_000][random.below(3) as usize];
        (0..count).map(|_| vec![random.below(256) as u8; random.below(most) as usize].into()).collect()
    }

    /// Generates a random write, and applies it to `expected`.
    fn draw_write(random: &mut Stream, expected: &mut Vec<Bytes>) -> DiskWrite {
        let held = expected.len() as u64 + 1;
        let (drop_front, drop_back) = match random.below(4) {
            0 => (random.below(held) as usize, 0),
            1 => (0, random.below(held.min(9)) as usize),
            _ => (0, 0),
        };
        let count = random.below(20);
        let append = draw_records(random, count);
        expected.drain(..drop_front);
        expected.truncate(expected.len() - drop_back);
        expected.extend(append.iter().cloned());
        DiskWrite { drop_front, drop_back, append, ..DiskWrite::default() }
    }

    #[test]
    fn a_log_holds_what_was_written_and_what_an_earlier_release_has_left() {
        for seed in 0..50 {
            let random = &mut Stream::new(seed, Purpose::Disk, 0);
            let mut expected = draw_records(random, seed);
            with_table(|table| {
                let mut numbers = 7..7 + seed;
                // Earlier releases stored each record individually.
                for (number, record) in numbers.clone().zip(&expected) {
                    table.insert(number, &**record).expect("there is memory");
                }
                for _ in 0..40 {
                    let count = random.below(4);
                    let writes: Vec<_> = (0..count).map(|_| draw_write(random, &mut expected)).collect();
                    let mut change = LogChange::new(numbers);
                    writes.iter().for_each(|write| change.add(write));
                    numbers = change.make(table).expect("nothing is damaged");
                    let (found, all) = read_all(table).expect("nothing is damaged");
                    assert!(all == expected, "seed {seed}: {} records of {}", all.len(), expected.len());
                    assert!(all.is_empty() || found == numbers, "seed {seed}: {found:?} for {numbers:?}");
                    if let Some(last) = expected.last() {
                        let found = find(table, numbers.end - 1).expect("nothing is damaged");
                        assert!(found.as_deref() == Some(last), "seed {seed}: the last record");
                    }
                    assert_eq!(find(table, numbers.end).expect("nothing is damaged"), None);
                }
            });
        }
    }

    #[test]
    fn records_fill_their_pages() {
        for size in [30, 130, 1100, 2100, 4130, 5000, 9000, 65_600] {
            let append = vec![Bytes::from(vec![7; size]); 200];
            let write = DiskWrite { append, ..DiskWrite::default() };
            with_table(|table| {
                let mut change = LogChange::new(0..0);
                change.add(&write);
                change.make(table).expect("there is memory");
                let stats = table.stats().expect("nothing is damaged");
                let used = stats.stored_bytes() + stats.metadata_bytes() + stats.fragmented_bytes();
                let ratio = used as f64 / (200 * size) as f64;
                assert!(ratio < 1.4, "{used} bytes for 200 records of {size}");
            });
        }
    }
}
