//! A server's persistent state, in a single-file database.
//!
//! Writes are transactional and are durable by the time they return. When a store is opened, the whole file is
//! verified and read into memory, where [`labrpc::Disk`] keeps a copy.

use std::ops::Range;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;

use labrpc::{Bytes, Content, DiskWrite, rng};
use parking_lot::Mutex;
use redb::{
    Database, Durability, ReadTransaction, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition,
    TableError, WriteTransaction,
};

use super::commit_marker::MarkedFile;
use super::progress::{History, Progress};
use super::records::{self, HEAD, LogChange};
use super::staged_file::StagedFile;
use super::store_error::{StoreError, damaged};

/// The records, as laid out by `records.rs`. The [`HEAD`] follows the last record, so that most small writes modify
/// only one page.
const RECORDS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("records");

/// The pieces of blobs, keyed by blob number and piece number. A single large value would occupy twice its size, and
/// could not be written incrementally.
const PIECES: TableDefinition<'_, (u64, u64), &[u8]> = TableDefinition::new("pieces");

/// The current blob's number and piece count.
const CURRENT: TableDefinition<'_, (), (u64, u64)> = TableDefinition::new("current blob");

/// The blob in the single-piece format of earlier releases. It remains current until a newer blob is written.
const OLD_BLOB: TableDefinition<'_, (), &[u8]> = TableDefinition::new("blob");

/// The store's [`History`]: each incarnation's ID and the number of writes before it, in order. Stores of earlier
/// releases have none.
const INCARNATIONS: TableDefinition<'_, u64, (u64, u64)> = TableDefinition::new("incarnations");

/// The size of a piece. Including the database's overhead, it fills a one-megabyte page.
const PIECE_BYTES: usize = (1 << 20) - 512;

/// The number of pieces that [`Store::prepare`] writes per call. Other writes are blocked in the meantime.
const PIECES_AT_ONCE: usize = 4;

/// The cache can be small: the database reads only what it needs for writes, and the rest is already in memory.
const CACHE_BYTES: usize = 16 << 20;

/// A writable store.
pub struct Store<B> {
    database: Database,
    mark: MarkedFile<StagedFile<B>>,
    durability: Durability,
    place: Mutex<Position>,
}

/// A store's current write position.
#[derive(Clone, Default)]
struct Position {
    /// The sequence number of the last write.
    number: u64,
    /// The numbers of the stored records.
    records: Range<u64>,
    /// The blob's number and piece count.
    blob: (u64, u64),
    /// The next blob, and how many of its pieces have been written.
    prepared: Option<(Bytes, u64)>,
    /// Pieces of earlier blobs that are still in the file.
    unused: Vec<(u64, u64)>,
}

impl<B: StorageBackend> Store<B> {
    /// Creates a store in a file that is empty or has never received a write.
    ///
    /// # Errors
    ///
    /// If the file cannot be written, or if it contains data.
    pub fn create(file: B) -> Result<Store<B>, StoreError> {
        let mark = MarkedFile::new(StagedFile::new(file));
        if !mark.is_blank()? {
            return Err(StoreError::Damaged("it already contains data".into()));
        }
        mark.file().apply()?;
        mark.set_len(0)?;
        mark.note(0)?;
        let database = database_in(mark.clone())?;
        let store = Store { database, mark, durability: Durability::Immediate, place: Mutex::default() };
        store.write(&[])?;
        Ok(store)
    }

    /// Opens a store and returns it along with its contents.
    ///
    /// # Errors
    ///
    /// If the file cannot be read or any part of it is corrupt.
    pub fn open(file: B) -> Result<(Store<B>, Content), StoreError> {
        let (store, content) = Store::inspect(file)?;
        store.begin_incarnation()?;
        Ok((store, content))
    }

    /// Like [`Store::open`], but leaves the file untouched until [`Store::begin_incarnation`] is called.
    pub(super) fn inspect(file: B) -> Result<(Store<B>, Content), StoreError> {
        let mark = MarkedFile::new(StagedFile::new(file));
        let Some(noted) = mark.last()?.filter(|_| mark.is_empty().is_ok_and(|is_empty| !is_empty)) else {
            return Err(StoreError::Damaged("the start of the file is missing".into()));
        };
        // The database panics on some kinds of corruption, in which case it is discarded.
        let opened = panic::catch_unwind(AssertUnwindSafe(|| open_sound(mark.clone())));
        let (database, place, content) =
            opened.unwrap_or_else(|_| Err(StoreError::Damaged("its header is invalid".into())))?;
        if place.number < noted {
            return Err(StoreError::Damaged(format!("write {noted} had completed but is missing")));
        }
        let store = Store { database, mark, durability: Durability::Immediate, place: Mutex::new(place) };
        Ok((store, content))
    }

    /// Completes any repair of the file, and durably adds an incarnation to the store's history.
    pub(super) fn begin_incarnation(&self) -> Result<(), StoreError> {
        self.mark.file().apply()?;
        let transaction = self.database.begin_write().map_err(damaged)?;
        {
            let mut table = transaction.open_table(INCARNATIONS).map_err(damaged)?;
            let next = table.last().map_err(damaged)?.map_or(0, |(last, _)| last.value() + 1);
            table.insert(next, (rng::next_u64().max(1), self.writes())).map_err(damaged)?;
        }
        transaction.commit().map_err(damaged)
    }

    pub(super) fn history(&self) -> Result<History, StoreError> {
        let table = match self.database.begin_read().map_err(damaged)?.open_table(INCARNATIONS) {
            Err(TableError::TableDoesNotExist(_)) => return Ok(History::default()),
            table => table.map_err(damaged)?,
        };
        let starts = table.iter().map_err(damaged)?.map(|entry| {
            let (incarnation, writes) = entry.map_err(damaged)?.1.value();
            Ok(Progress { incarnation, writes })
        });
        starts.collect::<Result<_, _>>().map(History)
    }

    /// The number of writes since the store was created.
    pub(super) fn writes(&self) -> u64 {
        self.place.lock().number
    }

    /// Makes writes return before they are durable. A test uses this to show that the durability tests can fail.
    pub fn without_syncing(self) -> Store<B> {
        Store { durability: Durability::None, ..self }
    }

    /// Executes writes in order, and returns once they are durable. They are atomic: a crash preserves all or none of
    /// them.
    ///
    /// # Errors
    ///
    /// If the disk fails or is full. The store keeps its previous content, and accepts no more writes.
    ///
    /// # Panics
    ///
    /// If a write drops more records than the store contains.
    pub fn write(&self, writes: &[DiskWrite]) -> Result<(), StoreError> {
        let mut place = self.place.lock();
        let mut next = place.clone();
        let mut transaction = self.database.begin_write().map_err(damaged)?;
        transaction.set_durability(self.durability).map_err(damaged)?;
        {
            let mut records = transaction.open_table(RECORDS).map_err(damaged)?;
            let mut change = LogChange::new(next.records);
            writes.iter().for_each(|write| change.add(write));
            next.records = change.make(&mut records)?;
            next.number += writes.len() as u64;
            let header = writes.last().map_or(&[][..], |write| &write.header);
            let head = [&next.number.to_le_bytes(), header].concat();
            records.insert(HEAD, &*head).map_err(damaged)?;
        }
        if let Some(blob) = writes.iter().rev().find_map(|write| write.blob.as_ref()) {
            replace_blob(&transaction, &mut next, blob)?;
        }
        transaction.commit().map_err(damaged)?;
        self.mark.note(next.number)?;
        *place = next;
        Ok(())
    }

    /// Writes part of a blob in advance, so that the write that installs it is fast. Returns true once the whole blob
    /// is written. The blob does not become current until that write.
    ///
    /// # Errors
    ///
    /// Same as [`Store::write`].
    pub(crate) fn prepare(&self, blob: &Bytes) -> Result<bool, StoreError> {
        let mut place = self.place.lock();
        let (mut next, written) = (place.clone(), place.written_of(blob));
        let mut transaction = self.database.begin_write().map_err(damaged)?;
        transaction.set_durability(self.durability).map_err(damaged)?;
        let now = write_pieces(&transaction, next.blob.0 + 1, blob, written, PIECES_AT_ONCE)?;
        remove_unused(&transaction, &mut next, now)?;
        transaction.commit().map_err(damaged)?;
        next.prepared = Some((blob.clone(), written + now));
        *place = next;
        Ok(now < PIECES_AT_ONCE as u64)
    }

    /// Removes some pieces of earlier blobs. Returns true if more remain.
    ///
    /// # Errors
    ///
    /// Same as [`Store::write`].
    pub(crate) fn clean_up(&self) -> Result<bool, StoreError> {
        let mut place = self.place.lock();
        if place.unused.is_empty() {
            return Ok(false);
        }
        let mut next = place.clone();
        let mut transaction = self.database.begin_write().map_err(damaged)?;
        transaction.set_durability(self.durability).map_err(damaged)?;
        remove_unused(&transaction, &mut next, 0)?;
        transaction.commit().map_err(damaged)?;
        *place = next;
        Ok(!place.unused.is_empty())
    }

    /// Returns the record at `position`, counted from the oldest; `None` if it is out of range.
    ///
    /// # Errors
    ///
    /// If the disk fails.
    pub(crate) fn record(&self, position: usize) -> Result<Option<Vec<u8>>, StoreError> {
        let number = self.place.lock().records.start + position as u64;
        let transaction = self.database.begin_read().map_err(damaged)?;
        let table = transaction.open_table(RECORDS).map_err(damaged)?;
        records::find(&table, number)
    }
}

impl Position {
    /// The number of pieces of `blob` that have been written in advance.
    fn written_of(&self, blob: &Bytes) -> u64 {
        self.prepared.as_ref().filter(|(next, _)| Arc::ptr_eq(next, blob)).map_or(0, |(_, written)| *written)
    }
}

/// Replaces the blob. Writes only the pieces that have not been prepared.
fn replace_blob(
    transaction: &WriteTransaction,
    place: &mut Position,
    blob: &Bytes,
) -> Result<(), StoreError> {
    let (old, next) = (place.blob, place.blob.0 + 1);
    let written = place.written_of(blob);
    let now = write_pieces(transaction, next, blob, written, usize::MAX)?;
    let count = written + now;
    // The pieces of the old blob, and leftovers from a blob that was never finished.
    let left = pieces_in(&transaction.open_table(PIECES).map_err(damaged)?, (next, count)..(next + 1, 0))?;
    place.unused.extend((0..old.1).map(|piece| (old.0, piece)).chain(left));
    (place.blob, place.prepared) = ((next, count), None);
    transaction.open_table(CURRENT).map_err(damaged)?.insert((), place.blob).map_err(damaged)?;
    transaction.delete_table(OLD_BLOB).map_err(damaged)?;
    remove_unused(transaction, place, now)
}

/// Removes at least as many unused pieces as were `written`; otherwise, blobs written in quick succession would fill
/// the disk. A small blob is removed completely.
fn remove_unused(
    transaction: &WriteTransaction,
    place: &mut Position,
    written: u64,
) -> Result<(), StoreError> {
    let mut pieces = transaction.open_table(PIECES).map_err(damaged)?;
    let kept = place.unused.len().saturating_sub(PIECES_AT_ONCE.max(written as usize));
    for piece in place.unused.drain(kept..) {
        pieces.remove(piece).map_err(damaged)?;
    }
    Ok(())
}

/// Returns the keys of the pieces in a range.
fn pieces_in(
    pieces: &impl ReadableTable<(u64, u64), &'static [u8]>,
    range: Range<(u64, u64)>,
) -> Result<Vec<(u64, u64)>, StoreError> {
    let entries = pieces.range(range).map_err(damaged)?;
    entries.map(|entry| entry.map(|(place, _)| place.value()).map_err(damaged)).collect()
}

/// Writes at most `most` pieces of a blob, starting at piece `from`. Returns the number written.
fn write_pieces(
    transaction: &WriteTransaction,
    number: u64,
    blob: &[u8],
    from: u64,
    most: usize,
) -> Result<u64, StoreError> {
    let mut pieces = transaction.open_table(PIECES).map_err(damaged)?;
    let mut next = from;
    for piece in blob.chunks(PIECE_BYTES).skip(from as usize).take(most) {
        pieces.insert((number, next), piece).map_err(damaged)?;
        next += 1;
    }
    Ok(next - from)
}

/// Opens a database, verifies it completely, and reads it.
fn open_sound<B: StorageBackend>(file: MarkedFile<B>) -> Result<(Database, Position, Content), StoreError> {
    let mut database = database_in(file)?;
    // On a checksum mismatch, this rolls back to the previous transaction; the last write's sequence number reveals
    // the rollback. It also repairs the free page list, which may be stale after a power failure.
    database.check_integrity().map_err(damaged)?;
    let (place, content) = read(&database)?;
    Ok((database, place, content))
}

fn database_in<B: StorageBackend>(file: MarkedFile<B>) -> Result<Database, StoreError> {
    Database::builder().set_cache_size(CACHE_BYTES).create_with_backend(file).map_err(damaged)
}

/// A blob's number and piece count, its content, and the unused pieces of earlier blobs.
type Found = ((u64, u64), Bytes, Vec<(u64, u64)>);

fn read_blob(transaction: &ReadTransaction) -> Result<Found, StoreError> {
    let missing = || StoreError::Damaged("its blob is missing".into());
    let is_there = |table: &TableError| !matches!(table, TableError::TableDoesNotExist(_));
    match transaction.open_table(CURRENT) {
        Err(error) if !is_there(&error) => {}
        current => {
            let current = current.map_err(damaged)?.get(()).map_err(damaged)?;
            let (number, count) = current.ok_or_else(missing)?.value();
            let pieces = transaction.open_table(PIECES).map_err(damaged)?;
            let mut blob = Vec::new();
            for piece in 0..count {
                let piece = pieces.get((number, piece)).map_err(damaged)?.ok_or_else(missing)?;
                blob.extend_from_slice(piece.value());
            }
            // Pieces with higher numbers belong to the next blob, which will replace them.
            let mut unused = pieces_in(&pieces, (0, 0)..(number, 0))?;
            unused.extend(pieces_in(&pieces, (number, count)..(number + 1, 0))?);
            return Ok(((number, count), blob.into(), unused));
        }
    }
    match transaction.open_table(OLD_BLOB) {
        // No blob was ever written.
        Err(error) if !is_there(&error) => Ok(((0, 0), Bytes::default(), Vec::new())),
        table => {
            let blob = table.map_err(damaged)?.get(()).map_err(damaged)?;
            Ok(((0, 0), blob.ok_or_else(missing)?.value().into(), Vec::new()))
        }
    }
}

/// Reads the entire database and checks that it is consistent.
fn read(database: &Database) -> Result<(Position, Content), StoreError> {
    let missing = || StoreError::Damaged("its header is missing".into());
    let transaction = database.begin_read().map_err(damaged)?;
    let (blob, bytes, unused) = read_blob(&transaction)?;
    let mut content = Content { blob: bytes, ..Content::default() };
    let table = transaction.open_table(RECORDS).map_err(damaged)?;
    let head = table.get(HEAD).map_err(damaged)?.ok_or_else(missing)?;
    let (number, header) = head.value().split_first_chunk().ok_or_else(missing)?;
    content.header = header.to_vec();
    let (records, all) = records::read_all(&table)?;
    content.records = all.into();
    let number = u64::from_le_bytes(*number);
    Ok((Position { number, records, blob, prepared: None, unused }, content))
}
