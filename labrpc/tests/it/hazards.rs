//! Failures that terminate the process: infinite loops, real locks and stack overflows. Each of these hazards
//! runs in a child process, and the snapshots show what a student sees.
//!
//! labrpc can determine a thread's location only on Linux. On other platforms, these programs hang or crash
//! without a report.

#![cfg(target_os = "linux")]

use std::hint::black_box;
use std::io::Read;
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::Duration;

use insta::assert_snapshot;
use labrpc::{Config, thread};

use crate::{ms, start_plain};

/// The environment variable that names the hazard for a child process.
const HAZARD: &str = "LABRPC_HAZARD";

/// Runs `hazard` in a child process and returns its error output.
fn last_words(hazard: &str) -> String {
    let program = std::env::current_exe().expect("this program has a path");
    let output = Command::new(program)
        .args(["--exact", "hazards::child"])
        .env(HAZARD, hazard)
        .output()
        .expect("this program can be run");
    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(101), "{text}");
    text
}

/// Runs the hazard named in the environment, if there is one.
#[test]
fn child() {
    let Ok(hazard) = std::env::var(HAZARD) else { return };
    let body: fn() = match hazard.as_str() {
        "loop" => endless_loop,
        "traced_loop" => traced_loop,
        "std_lock" => std_lock,
        "parking_lot_lock" => parking_lot_lock,
        "socket" => silent_socket,
        "std_timeout" => std_timeout,
        "overflow" => || assert_ne!(depth(black_box(0)), 1),
        other => panic!("there is no hazard called {other}"),
    };
    let config = Config { stuck_after: Duration::from_millis(500), label: "hazard".into(), ..Config::new(1) };
    let report = labrpc::run(&config, move |world| {
        let node = world.add_node("S2");
        start_plain(&world, node, move || {
            thread::Builder::new().name("ticker").spawn(body).expect("a thread can be started");
        });
        thread::sleep(ms(1_000_000));
    });
    panic!("the run ended: {:?}", report.outcome);
}

/// The loop is a single instruction, so the thread is always interrupted at its start. That is the hardest case: the
/// byte before it is not part of the loop.
#[expect(clippy::empty_loop)]
fn endless_loop() {
    thread::sleep(ms(5));
    loop {}
}

fn std_lock() {
    let lock = std::sync::Arc::new(std::sync::Mutex::new(0));
    let same = lock.clone();
    let _held = lock.lock();
    thread::spawn(move || *same.lock().expect("not poisoned") += 1);
    thread::sleep(ms(5));
}

fn parking_lot_lock() {
    let lock = std::sync::Arc::new(parking_lot::Mutex::new(0));
    let same = lock.clone();
    let _held = lock.lock();
    thread::spawn(move || *same.lock() += 1);
    thread::sleep(ms(5));
}

/// A loop that calls into labrpc, but waits in real time.
fn silent_socket() {
    let lock = labrpc::sync::Mutex::new(0);
    let (mut end, _other) = UnixStream::pair().expect("the operating system has sockets");
    end.set_read_timeout(Some(Duration::from_millis(150))).expect("it can have a timeout");
    loop {
        *lock.lock() += 1;
        let _ = end.read(&mut [0]);
    }
}

/// A wait that ends often enough for the thread to use CPU time.
fn std_timeout() {
    thread::sleep(ms(5));
    let (_sender, receiver) = std::sync::mpsc::channel::<u8>();
    while receiver.recv_timeout(Duration::from_millis(100)).is_err() {}
}

fn depth(n: u64) -> u64 {
    let frame = black_box([n; 32]);
    if n == u64::MAX { frame[0] } else { depth(n + 1) + black_box(frame)[31] }
}

#[test]
fn an_endless_loop_is_reported() {
    assert_snapshot!(last_words("loop"));
}

#[test]
fn a_std_lock_held_across_a_sleep_is_reported() {
    assert_snapshot!(last_words("std_lock"));
}

#[test]
fn a_parking_lot_lock_held_across_a_sleep_is_reported() {
    assert_snapshot!(last_words("parking_lot_lock"));
}

#[test]
fn a_loop_that_waits_in_real_time_is_reported() {
    // The virtual time depends on how many iterations the loop has run.
    let text = last_words("socket");
    let words = "thread 'ticker' is blocked by something outside the simulation, at it/hazards.rs:";
    assert!(text.contains(words), "{text}");
}

#[test]
fn a_std_channel_with_a_timeout_is_no_endless_loop() {
    let text = last_words("std_timeout");
    assert!(
        text.contains("is blocked by something outside the simulation") && !text.contains("endless"),
        "{text}"
    );
}

#[test]
fn a_stack_overflow_is_reported() {
    assert_snapshot!(last_words("overflow"));
}

/// Most of this loop's instructions are in its callee, or in probes.
#[labrpc::traced]
fn traced_loop() {
    let mut index = 5;
    while is_below(index, 100) {
        index = index.saturating_sub(1);
    }
}

#[labrpc::traced]
fn is_below(index: u32, limit: u32) -> bool {
    let index = black_box(index);
    index < limit
}

#[test]
fn an_endless_loop_in_traced_code_is_placed_at_its_first_line() {
    let source = include_str!("hazards.rs");
    let line = 1 + source.lines().position(|line| line.trim().starts_with("while is_below")).unwrap();
    for _ in 0..3 {
        let text = last_words("traced_loop");
        assert!(
            text.contains(&format!("is in an endless loop, at labrpc/tests/it/hazards.rs:{line}\n")),
            "{text}"
        );
    }
}
