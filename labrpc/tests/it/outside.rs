//! Code that runs outside a simulation, or both inside and outside.

use std::collections::BTreeMap;
use std::sync::Arc as StdArc;
use std::time::Duration;

use labrpc::channel::{self, Select};
use labrpc::codec::{encode, encode_shared};
use labrpc::sync::{Arc, Condvar, Mutex, RwLock};
use labrpc::time::Instant;
use labrpc::{
    ClockStop, Config, Content, Disk, DiskWrite, Handlers, Peer, Request, Storage, Transport, rng, thread,
};
use serde::{Deserialize, Serialize};

use crate::{Echo, ms, run};

/// A small multithreaded program. Workers receive words from a channel, count them under a lock, and signal
/// completion to the main thread through a condition variable.
fn word_count() -> (BTreeMap<&'static str, usize>, usize) {
    let (jobs, job) = channel::bounded::<&str>(2);
    let (results, result) = channel::bounded(0);
    let (_stop, stopped) = channel::unbounded::<()>();
    let counts = Arc::new(RwLock::new(BTreeMap::new()));
    let done = Arc::new((Mutex::new(0), Condvar::new()));
    let workers: Vec<_> = (0..3)
        .map(|_| {
            let (job, results, counts, done) = (job.clone(), results.clone(), counts.clone(), done.clone());
            thread::Builder::new()
                .name("worker")
                .spawn(move || {
                    for word in job.iter() {
                        thread::sleep(rng::duration(ms(0)..ms(2)));
                        *counts.write().entry(word).or_insert(0) += 1;
                        results.send(word.len()).expect("the receiver is alive");
                    }
                    *done.0.lock() += 1;
                    done.1.notify_all();
                })
                .expect("a thread can be started")
        })
        .collect();
    drop((job, results));
    thread::spawn(move || {
        let text = "one two three two three three";
        text.split(' ').for_each(|word| jobs.send(word).expect("a worker is alive"));
    });
    let mut letters = 0;
    for _ in 0..6 {
        let mut select = Select::new();
        select.recv(&stopped);
        assert_eq!((select.recv(&result), select.ready()), (1, 1));
        letters += result.recv().expect("a worker has a result");
    }
    let mut finished = done.0.lock();
    done.1.wait_while(&mut finished, |finished| *finished < 3);
    drop(finished);
    workers.into_iter().for_each(|worker| worker.join().expect("a worker does not panic"));
    let counts = counts.read().clone();
    (counts, letters)
}

fn expected() -> (BTreeMap<&'static str, usize>, usize) {
    (BTreeMap::from([("one", 1), ("two", 2), ("three", 3)]), 24)
}

#[test]
fn a_program_runs_on_real_threads() {
    let start = Instant::now();
    assert_eq!(word_count(), expected());
    assert!(start.elapsed() > ms(0));
}

#[test]
fn the_same_program_runs_in_a_simulation() {
    for seed in 0..50 {
        assert_eq!(run(seed, |_| word_count()), expected());
    }
}

#[test]
fn timeouts_work_on_real_threads() {
    let (sender, receiver) = channel::bounded::<u8>(1);
    assert!(receiver.recv_timeout(ms(1)).is_err());
    sender.send(1).expect("there is room");
    assert!(sender.send_timeout(2, ms(1)).is_err() && sender.try_send(2).is_err());
    assert_eq!((sender.len(), receiver.try_recv()), (1, Ok(1)));
    let (lock, condvar) = (Mutex::new(()), Condvar::new());
    assert!(condvar.wait_for(&mut lock.lock(), ms(1)).timed_out());
    assert!(lock.try_lock().is_some());
    assert!(Select::new().try_ready().is_err());
}

/// Forwards requests and replies as bytes, like a real network.
struct Loopback(Handlers);

impl Transport for Loopback {
    fn call(&self, kind: &str, request: &[u8]) -> Option<Vec<u8>> {
        self.0.dispatch(kind, request)
    }
}

#[test]
fn handlers_and_disks_work_outside_a_simulation() {
    let peer = Peer::remote(StdArc::new(Loopback(Handlers::new().with(|Echo(n)| n + 1))));
    assert_eq!(peer.call(&Echo(1)), Some(2));
    let disk = Disk::in_memory();
    disk.write(DiskWrite { header: vec![7], ..DiskWrite::default() }, &());
    assert_eq!(disk.read().header, [7]);
}

#[test]
fn strangers_bytes_get_no_answer() {
    let handlers = Handlers::new().with(|Echo(n)| n + 1).with(|Shout(text)| text.to_uppercase());
    assert_eq!(handlers.dispatch("Echo", &encode(&Echo(1))), Some(encode(&2_u64)));
    assert_eq!(handlers.dispatch("echo", &encode(&Echo(1))), None);
    assert_eq!(handlers.dispatch("Echo", &[1, 1]), None);
    // A string whose declared length exceeds any available memory.
    assert_eq!(handlers.dispatch("Shout", &encode(&(u64::MAX / 2))), None);
}

#[derive(Debug, Serialize, Deserialize)]
struct Shout(String);

impl Request for Shout {
    type Reply = String;
    const KIND: &'static str = "Shout";
}

/// A storage backend that records its writes.
struct Notes(channel::Sender<DiskWrite>);

impl Storage for Notes {
    fn write(&self, write: &DiskWrite) {
        self.0.send(write.clone()).expect("the test listens");
    }
}

#[test]
fn a_real_disk_writes_first_and_answers_from_memory() {
    let (notes, noted) = channel::unbounded();
    let old = Content {
        header: vec![1],
        records: [vec![2; 3].into(), vec![4].into()].into(),
        ..Content::default()
    };
    let disk = Disk::real(old, Notes(notes));
    assert_eq!(disk.bytes_without_blob(), 5);
    let write = DiskWrite { header: vec![7], drop_front: 1, blob: Some([8].into()), ..DiskWrite::default() };
    disk.write(write.clone(), &());
    assert_eq!(noted.try_recv(), Ok(write));
    assert_eq!(disk.read(), Content { header: vec![7], records: [vec![4].into()].into(), blob: [8].into() });
}

/// A storage backend whose reader keeps the records.
struct WithoutCopy;

impl Storage for WithoutCopy {
    fn write(&self, _: &DiskWrite) {}

    fn keeps_records(&self) -> bool {
        false
    }
}

#[test]
fn a_real_disk_that_hands_its_records_over_still_knows_their_sizes() {
    let records =
        |lengths: &[usize]| lengths.iter().map(|&length| vec![7; length].into()).collect::<Vec<_>>();
    let old = Content { header: vec![1], records: records(&[10, 200, 3000]).into(), blob: [8].into() };
    let disk = Disk::real(old.clone(), WithoutCopy);
    assert_eq!(disk.read(), old);
    let append = records(&[40_000, 4]);
    disk.write(DiskWrite { header: vec![2; 2], drop_front: 1, drop_back: 1, append, blob: None }, &());
    assert_eq!(disk.read(), Content { header: vec![2; 2], records: [].into(), blob: [8].into() });
    assert_eq!(disk.sizes(), labrpc::Sizes { records: 3, without_blob: 40_206, blob: 1 });
}

#[test]
fn a_shared_encoding_has_the_same_bytes() {
    for length in [0, 1, 127, 128, 70_000] {
        let value = (length, "x".repeat(length));
        assert_eq!(*encode_shared(&value), *encode(&value));
    }
}

#[test]
fn no_timeout_passes_while_the_clock_stands_still() {
    let still = ClockStop::after(Duration::ZERO);
    let begun = Instant::now();
    let limit = Duration::from_millis(1);
    let (_open, nothing) = channel::unbounded::<()>();
    let waiting =
        [thread::spawn(move || thread::sleep(limit)), thread::spawn(move || _ = nothing.recv_timeout(limit))];
    let (mutex, condvar) = (Mutex::new(()), Condvar::new());
    // Longer than every timeout above, on the operating system's clock.
    let end = std::time::Instant::now() + 50 * limit;
    while std::time::Instant::now() < end {
        assert!(!condvar.wait_for(&mut mutex.lock(), limit).timed_out());
    }
    assert_eq!(Instant::now(), begun);
    assert!(waiting.iter().all(|thread| !thread.is_finished()));
    drop(still);
    waiting.into_iter().for_each(|thread| thread.join().expect("its time passes"));
    assert!(Instant::now() >= begun + limit);
    assert!(condvar.wait_while_for(&mut mutex.lock(), |()| true, limit).timed_out());
}

#[test]
fn one_mutex_works_inside_and_outside_simulations() {
    static TOTAL: Mutex<u64> = Mutex::new(0);
    for seed in 0..10 {
        run(seed, |_| {
            let threads: Vec<_> = (0..3).map(|_| thread::spawn(|| *TOTAL.lock() += 1)).collect();
            threads.into_iter().for_each(|thread| thread.join().expect("it ends"));
        });
    }
    assert_eq!(*TOTAL.lock(), 30);
}

#[test]
fn a_simulation_inside_a_simulation_is_refused() {
    let outcome = labrpc::run(&Config::new(1), |_| labrpc::run(&Config::new(2), |_| ()).trace_hash).outcome;
    let text = outcome.expect_err("it is refused").to_string();
    assert!(text.contains("a simulation cannot be started inside a simulation"), "{text}");
}
