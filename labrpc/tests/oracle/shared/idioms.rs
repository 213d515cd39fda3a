//! Common ways to use the libraries. The functions are traced, so that the probes inside `select!` are compiled too.

use std::sync::Arc;
use std::time::Duration;

use super::channel::{Receiver, RecvError, Sender, after, bounded, never, select, tick, unbounded};
use super::sync::{Condvar, Mutex, MutexGuard, RwLock};
use super::time::Instant;
use super::{LONG, thread};

const BRIEF: Duration = Duration::from_millis(1);

pub(crate) fn check() {
    an_arm_changes_what_its_channel_was_borrowed_from();
    arms_have_many_forms();
    let (_, disconnected) = unbounded();
    assert_eq!(an_arm_leaves_the_function(&disconnected), Err(RecvError));
    a_busy_channel_starves_no_timer();
    selects_pair_up_exactly_once();
    a_timed_lock_is_acquired_on_release();
}

struct Server {
    out: Sender<u32>,
    timeout: Receiver<Instant>,
    sent: u32,
}

impl Server {
    fn next(&mut self) -> u32 {
        self.sent += 1;
        self.sent
    }
}

#[labrpc::traced]
fn an_arm_changes_what_its_channel_was_borrowed_from() {
    let (out, messages) = bounded(2);
    let mut server = Server { out, timeout: never(), sent: 0 };
    loop {
        select! {
            send(server.out, server.next()) -> _ => {
                if server.sent == 2 {
                    server.timeout = after(BRIEF);
                }
            }
            recv(server.timeout) -> _ => break,
        }
    }
    assert_eq!(server.sent, 2, "a message is evaluated only if it is sent");
    drop(server);
    let mut received = Vec::new();
    for message in messages {
        received.push(message);
    }
    assert_eq!(received, [1, 2]);
}

#[labrpc::traced]
fn arms_have_many_forms() {
    let (sender, receiver) = unbounded::<Box<dyn Fn() -> u32 + Send>>();
    let shared = Arc::new(receiver);
    let absent: Option<&Receiver<()>> = [].first();
    // These are names that the macro uses too.
    let result = 7;
    let operation = 1;
    let select = select! {
        default() => 0,
        recv(absent.unwrap_or(&never())) -> _ => unreachable!(),
        send(&sender, Box::new(move || operation),) -> _ => result,
    };
    let sum = select! {
        recv(after(LONG)) -> _ => { 0 }
        recv(shared) -> message => select! { default(BRIEF) => message.map_or(0, |call| call()) + select }
    };
    assert_eq!(sum, 8);
}

#[labrpc::traced]
fn an_arm_leaves_the_function(receiver: &Receiver<u32>) -> Result<u32, RecvError> {
    loop {
        select! {
            recv(receiver) -> message => return Ok(message? + 1),
            default(LONG) => continue,
        }
    }
}

#[labrpc::traced]
fn a_busy_channel_starves_no_timer() {
    let (_, disconnected) = unbounded::<()>();
    let begun = Instant::now();
    let ticker = tick(BRIEF);
    let mut ticks = vec![ticker.recv()];
    while ticks.len() < 3 {
        select! {
            recv(disconnected) -> _ => {}
            recv(ticker) -> due => ticks.push(due),
        }
    }
    assert!(matches!(ticks[2], Ok(due) if due.duration_since(begun) >= 3 * BRIEF && due <= Instant::now()));
}

/// Each thread offers to send and to receive on the same two rendezvous channels.
#[labrpc::traced]
fn selects_pair_up_exactly_once() {
    let channels = [bounded(0), bounded(0)];
    let player = |me: u32| {
        let [first, second] = channels.clone();
        thread::spawn(move || {
            let play = |round| {
                select! {
                    send(first.0, (me, round)) -> sent => sent.ok().and(Some((me, round))),
                    send(second.0, (me, round)) -> sent => sent.ok().and(Some((me, round))),
                    recv(first.1) -> message => message.ok(),
                    recv(second.1) -> message => message.ok(),
                }
            };
            (0..100).map(play).collect::<Option<Vec<_>>>().expect("no channel is disconnected")
        })
    };
    let [one, other] = [player(0), player(1)].map(|thread| thread.join().expect("it does not panic"));
    assert_eq!(one, other);
}

fn a_timed_lock_is_acquired_on_release() {
    let shared = Arc::new((Mutex::new(0), RwLock::from(0), Condvar::new()));
    let (mutex, rwlock, changed) = &*shared;
    let mut count = mutex.lock();
    let reader = rwlock.read();
    let theirs = shared.clone();
    let other = thread::spawn(move || {
        let (mutex, rwlock, changed) = &*theirs;
        *mutex.try_lock_for(LONG)? += 1;
        changed.notify_one();
        *rwlock.try_write_for(LONG)? += 1;
        *mutex.try_lock_until(Instant::now() + LONG)? += 1;
        Some(())
    });
    assert!(!changed.wait_while_until(&mut count, |count| *count == 0, Instant::now() + LONG).timed_out());
    drop(reader);
    assert!(matches!(MutexGuard::unlocked(&mut count, || other.join()), Ok(Some(()))));
    assert_eq!((*count, *rwlock.read()), (2, 1));
}
