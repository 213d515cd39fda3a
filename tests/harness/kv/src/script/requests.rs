//! The requests of scripted clients, whose sequence numbers begin where those of the student's client do.
//!
//! A test counts a client's operations from 1. If the student's client begins with 0, `put_of(0xc1, 1, "k", "a")` has the
//! sequence number 0. A server may rely on how its own client counts.

use std::sync::atomic::{AtomicU64, Ordering};

use harness_core::limits::ANSWER_WITHIN;
use harness_core::{Context, Observers};
use kv_types::{ClientId, GetArgs, PutAppendArgs, SwapArgs, Write};
use labrpc::sync::Arc;
use labrpc::{Handlers, Peer};

use crate::handles::make_client;

/// A process has only one student's client, and that client always begins in the same way on one seed.
static FIRST_NUMBER: AtomicU64 = AtomicU64::new(1);

/// Lets the student's client write to a stub server, and notes its first sequence number. This takes a run of its own,
/// so that a client which is unfinished or faulty fails no test of the server. The number then remains 1.
pub fn learn_first_number(context: &Context) {
    context.observe(std::rc::Rc::new(Observers::default()));
    let world = context.world();
    let stub = world.add_node("stub");
    let client = world.add_node("client");
    let numbers = Arc::new(parking_lot::Mutex::new(Vec::new()));
    let seen = numbers.clone();
    let started = world.start(stub, ANSWER_WITHIN, move || {
        Handlers::new().with(|_: GetArgs| Ok(String::new())).with(move |args: PutAppendArgs| {
            seen.lock().push(args.number);
            Ok(())
        })
    });
    assert_eq!(started.and(world.start(client, ANSWER_WITHIN, Handlers::new)), Ok(()), "they run no code");
    let servers = (0..3).map(|_| Peer::simulated(stub)).collect();
    _ = world.on_named(client, "client", ANSWER_WITHIN, || make_client(servers).append("k", "a"));
    // A higher number would leave no room to count.
    let first = numbers.lock().first().copied().filter(|&first| first < u64::MAX / 2);
    FIRST_NUMBER.store(first.unwrap_or(1), Ordering::Relaxed);
}

/// The sequence number of a client's `nth` operation, counting from 1.
pub(super) fn number_of(nth: u64) -> u64 {
    FIRST_NUMBER.load(Ordering::Relaxed) + nth - 1
}

/// A get, as the client's `nth` operation.
pub fn get_of(client: u64, nth: u64, key: &str) -> GetArgs {
    GetArgs { key: key.into(), client: ClientId(client), number: number_of(nth) }
}

/// A put, as the client's `nth` operation.
pub fn put_of(client: u64, nth: u64, key: &str, value: &str) -> PutAppendArgs {
    write_of(client, nth, key, Write::Put(value.into()))
}

/// An append, as the client's `nth` operation.
pub fn append_of(client: u64, nth: u64, key: &str, value: &str) -> PutAppendArgs {
    write_of(client, nth, key, Write::Append(value.into()))
}

pub(super) fn write_of(client: u64, nth: u64, key: &str, write: Write) -> PutAppendArgs {
    PutAppendArgs { key: key.into(), write, client: ClientId(client), number: number_of(nth) }
}

/// A swap, as the client's `nth` operation.
pub fn swap_of(client: u64, nth: u64, key: &str, expected: &str, new: &str) -> SwapArgs {
    SwapArgs {
        key: key.into(),
        expected: expected.into(),
        new: new.into(),
        client: ClientId(client),
        number: number_of(nth),
    }
}
