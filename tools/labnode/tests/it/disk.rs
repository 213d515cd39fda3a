//! Saved state survives power failures, and file corruption is detected.
//!
//! Killing a process cannot show whether its writes are durable, because the operating system retains unsynced data.
//! These tests therefore run the store on a simulated disk.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use labnode::disk::{IncrementalStore, Store, StoreError};
use labraft::{Command, Entry, EntryId, PersistentState, Persister};
use labrpc::codec::{decode, encode};
use labrpc::{Bytes, Content, Disk, DiskWrite, Purpose, Storage, Stream};
use redb::StorageBackend;

/// The unit that a disk writes atomically.
const SECTOR: u64 = 512;

/// The number of power failures, and of corrupted files, to test.
fn cases() -> u64 {
    crate::short_or_long(50, 500)
}

/// A disk with a cache: a power failure loses some of the unsynced data.
#[derive(Clone, Debug, Default)]
struct CachingDisk(Arc<Mutex<Cache>>);

#[derive(Debug, Default)]
struct Cache {
    /// The content that programs see.
    now: Vec<u8>,
    /// The content at the last sync.
    synced: Vec<u8>,
    /// The changes since then.
    since: Vec<Change>,
    /// The number of operations remaining before the power fails, if a failure is scheduled.
    left: Option<u64>,
}

#[derive(Clone, Debug)]
enum Change {
    Length(usize),
    Write(usize, Vec<u8>),
}

impl CachingDisk {
    fn holding(content: Vec<u8>) -> CachingDisk {
        CachingDisk(Arc::new(Mutex::new(Cache { now: content.clone(), synced: content, ..Cache::default() })))
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.0.lock().expect("no thread panics")
    }

    /// Counts a mutating operation. All such operations fail after the power failure.
    fn step(&self) -> io::Result<MutexGuard<'_, Cache>> {
        let mut cache = self.cache();
        match &mut cache.left {
            Some(0) => return Err(io::Error::other("the power has failed")),
            Some(left) => *left -= 1,
            None => {}
        }
        Ok(cache)
    }

    /// Returns the disk contents after a power failure: all synced data, plus an arbitrary subset of the unsynced
    /// sectors.
    fn after_power_failure(&self, random: &mut Stream) -> Vec<u8> {
        let cache = self.cache();
        let mut content = cache.synced.clone();
        for change in &cache.since {
            match change {
                Change::Length(length) if random.chance(0.5) => content.resize(*length, 0),
                Change::Length(_) => {}
                Change::Write(at, bytes) => {
                    let mut from = 0;
                    while from < bytes.len() {
                        let end = (at + from) as u64 / SECTOR * SECTOR + SECTOR;
                        let to = bytes.len().min(end as usize - at);
                        if random.chance(0.5) {
                            put(&mut content, at + from, &bytes[from..to]);
                        }
                        from = to;
                    }
                }
            }
        }
        content
    }
}

fn put(content: &mut Vec<u8>, at: usize, bytes: &[u8]) {
    let end = at + bytes.len();
    content.resize(content.len().max(end), 0);
    content[at..end].copy_from_slice(bytes);
}

impl StorageBackend for CachingDisk {
    fn len(&self) -> io::Result<u64> {
        Ok(self.cache().now.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let (cache, at) = (self.cache(), offset as usize);
        out.copy_from_slice(cache.now.get(at..at + out.len()).ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let mut cache = self.step()?;
        cache.now.resize(length as usize, 0);
        cache.since.push(Change::Length(length as usize));
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut cache = self.step()?;
        for change in std::mem::take(&mut cache.since) {
            match change {
                Change::Length(length) => cache.synced.resize(length, 0),
                Change::Write(at, bytes) => put(&mut cache.synced, at, &bytes),
            }
        }
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut cache = self.step()?;
        put(&mut cache.now, offset as usize, data);
        cache.since.push(Change::Write(offset as usize, data.to_vec()));
        Ok(())
    }
}

/// Generates a typical server write: usually a few new records, occasionally a snapshot that replaces old ones.
fn draw_write(random: &mut Stream, records: usize) -> DiskWrite {
    let mut bytes = |most| -> Bytes { (0..random.below(most)).map(|_| random.next_u64() as u8).collect() };
    let (header, append) = (bytes(20).to_vec(), vec![bytes(300), bytes(300)]);
    let blob = bytes(20_000);
    let (drop_front, drop_back) = match random.below(10) {
        0 => (random.below(records as u64 + 1) as usize, 0),
        1 => (0, random.below(records.min(4) as u64 + 1) as usize),
        _ => (0, 0),
    };
    let blob = (drop_front > 0).then_some(blob);
    DiskWrite { header, drop_front, drop_back, append, blob }
}

/// Writes to a store until the power fails or `most` writes are done. Returns its expected content after the last
/// completed write, and after the write that was in progress.
fn write_on(store: &Store<CachingDisk>, model: &Disk, random: &mut Stream, most: usize) -> [Content; 2] {
    for _ in 0..most {
        let before = model.read();
        let write = draw_write(random, before.records.len());
        let result = store.write(std::slice::from_ref(&write));
        model.write(write, &());
        if result.is_err() {
            return [before, model.read()];
        }
    }
    [model.read(), model.read()]
}

/// An in-memory disk with this content.
fn model_of(Content { header, records, blob }: Content) -> Disk {
    let model = Disk::in_memory();
    model.write(DiskWrite { header, append: records.into(), blob: Some(blob), ..DiskWrite::default() }, &());
    model
}

/// Simulates a power failure at a random point. Returns whether all completed writes survived intact.
fn survives(seed: u64, is_synced: bool) -> bool {
    let random = &mut Stream::new(seed, Purpose::Disk, 0);
    let disk = CachingDisk::default();
    let store = Store::create(disk.clone()).expect("an empty disk takes a store");
    let store = if is_synced { store } else { store.without_syncing() };
    disk.cache().left = Some(random.below(400));
    let model = Disk::in_memory();
    let expected = write_on(&store, &model, random, 1000);
    let left = CachingDisk::holding(disk.after_power_failure(random));
    match Store::open(left.clone()) {
        Ok((store, found)) if expected.contains(&found) => {
            // The store must accept further writes after recovery.
            let [last, _] = write_on(&store, &model_of(found), random, 5);
            drop(store);
            Store::open(left).is_ok_and(|(_, found)| found == last)
        }
        _ => false,
    }
}

#[test]
fn every_write_that_has_returned_survives_a_power_failure() {
    let lost: Vec<u64> = (0..cases()).filter(|&seed| !survives(seed, true)).collect();
    assert!(lost.is_empty(), "writes are lost or torn on the seeds {lost:?}");
}

#[test]
fn without_syncing_the_same_test_fails() {
    let lost = (0..cases()).filter(|&seed| !survives(seed, false)).count();
    assert!(lost > cases() as usize / 2, "only {lost} of {} power failures are noticed", cases());
}

#[test]
fn power_failures_during_recovery_lose_nothing() {
    let mut interrupted = 0;
    for seed in 0..cases() / 2 {
        let random = &mut Stream::new(seed, Purpose::Disk, 0);
        let mut disk = CachingDisk::default();
        let mut store = Store::create(disk.clone()).expect("an empty disk takes a store");
        let mut model = Disk::in_memory();
        for round in 0..4 {
            disk.cache().left = Some(random.below(60));
            let expected = write_on(&store, &model, random, 1000);
            disk = CachingDisk::holding(disk.after_power_failure(random));
            for _ in 0..random.below(3) {
                disk.cache().left = Some(random.below(24));
                let opened = Store::open(disk.clone());
                interrupted += u64::from(opened.is_err());
                disk = CachingDisk::holding(disk.after_power_failure(random));
            }
            let opened = Store::open(disk.clone());
            let (recovered, found) =
                opened.unwrap_or_else(|error| panic!("seed {seed}, round {round}: {error}"));
            assert!(expected.contains(&found), "seed {seed}, round {round}: writes are lost or torn");
            (store, model) = (recovered, model_of(found));
        }
    }
    assert!(interrupted > cases() / 2, "only {interrupted} recoveries were interrupted");
}

#[test]
fn a_wrong_magic_number_is_damage() {
    let disk = CachingDisk::default();
    drop(Store::create(disk.clone()).expect("an empty disk takes a store"));
    // The database begins after the commit marker's page.
    for bytes in (4096..4105).map(|at| at..at + 1).chain(std::iter::once(4096..8192)) {
        let mut content = disk.cache().now.clone();
        content[bytes.clone()].fill(0);
        let error = Store::open(CachingDisk::holding(content)).err();
        assert!(matches!(error, Some(StoreError::Damaged(_))), "{bytes:?}: {error:?}");
    }
}

#[test]
fn a_damaged_file_is_refused_or_sound() {
    let random = &mut Stream::new(1, Purpose::Disk, 0);
    let disk = CachingDisk::default();
    let store = Store::create(disk.clone()).expect("an empty disk takes a store");
    let [expected, _] = write_on(&store, &Disk::in_memory(), random, 100);
    // The file after a kill, and after a clean shutdown.
    let killed = disk.cache().now.clone();
    drop(store);
    let ended = disk.cache().now.clone();
    let mut refused = 0;
    for case in 0..cases() {
        let mut content = if case % 2 == 0 { killed.clone() } else { ended.clone() };
        let used = content.iter().rposition(|&byte| byte != 0).expect("it holds data");
        let at = random.below(used as u64) as usize;
        match case % 10 {
            0 | 1 => content.truncate(at),
            _ => content[at] ^= 1 << random.below(8),
        }
        let disk = CachingDisk::holding(content.clone());
        match Store::open(disk.clone()) {
            Ok((_, found)) => assert!(found == expected, "case {case}: damage at {at} was not noticed"),
            Err(StoreError::Damaged(_)) => {
                assert!(disk.cache().now == content, "case {case}: a refused file was changed");
                refused += 1;
            }
            Err(error) => panic!("case {case}: {error}"),
        }
    }
    assert!(refused > cases() / 10, "only {refused} were refused: is the damage where the data is?");
}

/// A store driven the same way as in a real server. Writes stop after a power failure.
#[derive(Clone)]
struct Saving(Arc<Mutex<SavingTo>>);

/// The store, and the result of the last write.
type SavingTo = (IncrementalStore<CachingDisk>, Result<(), StoreError>);

impl Saving {
    /// Continues writing a snapshot, as the server does between writes. Returns true if work remains.
    fn go_on(&self) -> bool {
        let (store, result) = &mut *self.0.lock().expect("no thread panics");
        store.go_on().unwrap_or_else(|error| {
            *result = Err(error);
            false
        })
    }

    fn has_failed(&self) -> bool {
        self.0.lock().expect("no thread panics").1.is_err()
    }
}

impl Storage for Saving {
    fn write(&self, write: &DiskWrite) {
        let (store, result) = &mut *self.0.lock().expect("no thread panics");
        if result.is_ok() {
            *result = store.write(std::slice::from_ref(write));
        }
    }
}

/// A server's saved state: the number of commands in its snapshot, all of its commands, and its term.
type Saved = (usize, Vec<u64>, u64);

/// A snapshot of commands, with `bytes` bytes of padding.
fn snapshot_of(commands: &[u64], bytes: usize) -> Bytes {
    encode(&(commands, vec![7_u8; bytes])).into()
}

fn saved_in(persister: &Persister) -> Saved {
    let (PersistentState { log, last_included, current_term, .. }, snapshot) =
        (persister.load(), persister.snapshot());
    let (mut commands, _): (Vec<u64>, Vec<u8>) =
        if snapshot.is_empty() { Default::default() } else { decode(&snapshot).expect("it is a snapshot") };
    assert_eq!(commands.len(), last_included.index, "a snapshot and its place belong together");
    commands.extend(log.iter().map(|entry| decode::<u64>(&entry.command.0).expect("it is a number")));
    (last_included.index, commands, current_term)
}

/// Saves commands and snapshots until the power fails. Returns the saved state before and after the last change, and
/// how often work remained after two steps.
fn serve_on(saving: &Saving, random: &mut Stream, bytes: usize) -> ([Saved; 2], usize) {
    let persister = Persister::new(Disk::real(Content::default(), saving.clone()));
    let (mut state, mut commands, mut overlaps) = (PersistentState::default(), Vec::new(), 0);
    let mut before = saved_in(&persister);
    for number in 0.. {
        let last = state.last_included.index;
        match random.below(12) {
            // The service takes a snapshot.
            0 if !state.log.is_empty() => {
                let covered = 1 + random.below(state.log.len() as u64) as usize;
                let term = state.log[covered - 1].term;
                state.log.drain(..covered);
                state.last_included = EntryId { index: last + covered, term };
                persister.save_with_snapshot(&state, snapshot_of(&commands[..last + covered], bytes));
            }
            // A leader sends a snapshot whose commands differ from those in the log.
            1 => {
                commands.truncate(last);
                commands
                    .extend(state.log.iter().map(|_| number).chain([number]).skip(random.below(2) as usize));
                state.current_term += 1;
                state.last_included = EntryId { index: commands.len(), term: state.current_term };
                state.log.clear();
                persister.save_with_snapshot(&state, snapshot_of(&commands, bytes));
            }
            2 => {
                state.log.pop().and_then(|_| commands.pop());
                state.current_term += 1;
                persister.save(&state);
            }
            _ => {
                commands.push(number);
                let command = Command(encode(&number).into());
                state.log.push(Entry { term: state.current_term, command });
                persister.save(&state);
            }
        }
        let after = (state.last_included.index, commands.clone(), state.current_term);
        overlaps += usize::from(random.chance(0.4) && saving.go_on() && saving.go_on());
        if saving.has_failed() {
            return ([before, after], overlaps);
        }
        before = after;
    }
    unreachable!("the power fails")
}

#[test]
fn a_power_failure_during_a_large_snapshot_costs_nothing() {
    let mut overlaps = 0;
    for seed in 0..cases() {
        // Only a few snapshots are large enough to take several steps.
        let bytes = if seed % 100 == 0 { 9 << 20 } else { 1000 };
        let random = &mut Stream::new(seed, Purpose::Disk, 0);
        let disk = CachingDisk::default();
        let store = Store::create(disk.clone()).expect("an empty disk takes a store");
        let saving = Saving(Arc::new(Mutex::new((IncrementalStore::new(store, Vec::new(), 1000), Ok(())))));
        disk.cache().left = Some(random.below(300));
        let ([before, after], more) = serve_on(&saving, random, bytes);
        overlaps += more;
        let left = CachingDisk::holding(disk.after_power_failure(random));
        let (_, content) = Store::open(left).expect("it is sound");
        let (_, commands, term) = saved_in(&Persister::new(Disk::real(content, saving)));
        let is_there = |saved: &Saved| (&saved.1, saved.2) == (&commands, term);
        assert!(is_there(&before) || is_there(&after), "seed {seed}: {commands:?} of {before:?}");
    }
    assert!(overlaps > 0, "no snapshot takes several steps");
}

#[test]
fn snapshots_that_follow_each_other_closely_do_not_fill_the_disk() {
    const BYTES: usize = 8 << 20;
    let disk = CachingDisk::default();
    let store = Store::create(disk.clone()).expect("an empty disk takes a store");
    let saving = Saving(Arc::new(Mutex::new((IncrementalStore::new(store, Vec::new(), 1000), Ok(())))));
    let persister = Persister::new(Disk::real(Content::default(), saving.clone()));
    let mut state = PersistentState::default();
    for index in 1..=20 {
        state.log.push(Entry { term: 1, command: Command(encode(&index).into()) });
        persister.save(&state);
        state.log.clear();
        state.last_included = EntryId { index, term: 1 };
        persister.save_with_snapshot(&state, vec![7; BYTES].into());
        // The next snapshot arrives either before or after this one is fully written.
        (0..index % 4).for_each(|_| _ = saving.go_on());
    }
    let used = disk.len().expect("it has a length") as usize;
    assert!(used < 6 * BYTES, "{used} bytes for a snapshot of {BYTES}");
}
