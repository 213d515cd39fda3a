//! Stage 3E: a distributed lock on top of the service.
//!
//! Clients on different machines share the student's lock, which protects a counter on a separate node (the
//! resource): see `Programs`. In every run, the harness verifies the fencing tokens, every result of `is_held`, and
//! the fencing check, so a test only has to set up the contention.

#![cfg(all(feature = "kv", in_catalog = "kv_3e"))]

mod rules;

use std::time::Duration;

use harness::{Graded, KvCluster, LEASE, Programs};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links};

// The `#[test]` functions, one for each of this stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/kv_3e.rs"));

/// Five clients take twenty turns each, without faults. The resource has no fencing check, so the lock alone must
/// prevent lost updates.
fn takes_turns(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::without_guard(kv, 5);
        programs.ask_all_the_time();
        programs.take_turns(20, LEASE / 20);
    });
}

/// A client crashes while holding the lock or just before acquiring it. A waiting client acquires the lock within two
/// lease periods.
fn crashed_holder(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut has_lock = false;
        in_turns(kv, 6, |programs, first, next| {
            has_lock = !has_lock;
            if has_lock {
                programs.begin_turn(first);
                programs.crash(first);
            } else {
                programs.crash_after_sending(first, "Swap");
            }
            programs.take_turn(next);
            programs.restart(first);
        });
    });
}

/// A holder reads the counter and is then paused for three lease periods, while another client writes. The stale
/// holder then resumes and tries to write.
fn paused_writer(test: Graded) {
    test.with_service(3, None, |kv| {
        in_turns(kv, 3, |programs, first, next| {
            let turn = programs.begin_turn(first);
            programs.pause(first);
            programs.take_turn(next);
            programs.sleep(LEASE);
            programs.resume(first);
            programs.end_turn(turn);
        });
    });
}

/// A holder is disconnected from the store but can still reach the resource. Another client acquires the lock and
/// writes.
fn cut_off_holder(test: Graded) {
    test.with_service(3, None, |kv| {
        in_turns(kv, 3, |programs, first, next| {
            let turn = programs.begin_turn(first);
            programs.cut_off(first);
            programs.take_turn(next);
            let late = programs.begin_end_turn(turn);
            programs.sleep(LEASE);
            programs.reconnect(first);
            programs.wait(&late);
        });
    });
}

/// Starts three clients and runs `round` repeatedly, rotating which client holds the lock first and which is next.
fn in_turns(kv: &mut KvCluster, rounds: usize, mut round: impl FnMut(&mut Programs<'_>, usize, usize)) {
    let mut programs = Programs::new(kv, 3);
    programs.ask_all_the_time();
    (0..rounds).for_each(|number| round(&mut programs, number % 3, (number + 1) % 3));
}

/// The reply confirming an acquisition is lost. The next such reply is delayed by over a lease period, while another
/// client takes over the lock. The last is delayed by half a lease period, and then the holder is disconnected.
fn slow_answer(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::new(kv, 2);
        programs.ask_all_the_time();
        for _ in 0..2 {
            let Some(unanswered) = programs.begin_acquire_unanswered(0) else { return };
            programs.lose_held_answers();
            programs.wait(&unanswered);
            programs.release(0);

            let Some(late) = programs.begin_acquire_unanswered(0) else { return };
            let next = programs.begin_acquire(1);
            if programs.wait_for_first([&late, &next]) == 0 {
                return;
            }
            programs.kv.servers.release(|_| true);
            programs.check_waits(&late, LEASE / 2);
            programs.release(1);
            programs.wait(&late);
            programs.release(0);

            let Some(late) = programs.begin_acquire_unanswered(0) else { return };
            programs.sleep(LEASE * 2 / 5);
            programs.kv.servers.release(|_| true);
            programs.sleep(LEASE / 20);
            programs.cut_off(0);
            programs.acquire(1);
            programs.sleep(LEASE);
            programs.reconnect(0);
            programs.release(1);
            programs.wait(&late);
            programs.release(0);
        }
    });
}

/// Swap requests are delayed and reordered, so a renewal may be in flight when its holder releases the lock. Then all
/// requests are duplicated; each duplicate arrives up to two lease periods later, when the lock is free.
fn late_request(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::new(kv, 4);
        programs.ask_all_the_time();
        let rule = |kind, effect| LinkRule {
            links: Links::All,
            kinds: Kinds::Only(kind),
            leg: Some(Leg::Request),
            effect,
        };
        let late = programs.kv.servers.add_rule(rule("Swap", Effect::Delay(Duration::ZERO..LEASE / 5)));
        let working: Vec<_> = (0..4).map(|program| programs.begin_turns(program, 6, LEASE)).collect();
        programs.sleep(20 * LEASE);
        programs.kv.servers.remove_rule(late);
        working.iter().for_each(|working| _ = programs.wait(working));

        let again = Effect::Duplicate { chance: 1.0, delay: LEASE / 20..2 * LEASE };
        for kind in ["Swap", "PutAppend"] {
            programs.kv.servers.add_rule(rule(kind, again.clone()));
        }
        for _ in 0..3 {
            (0..3).for_each(|program| _ = programs.take_turn(program));
            programs.sleep(2 * LEASE);
            programs.take_turn(3);
        }
    });
}

/// Some clients' clocks run 20% fast and others 20% slow. Each holder is disconnected from the store after a while.
fn drifting_clocks(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::new(kv, 4);
        programs.ask_all_the_time();
        (0..4).for_each(|program| programs.drift(program, if program % 2 == 0 { -20 } else { 20 }));
        for round in 0..8 {
            let (first, next) = (round % 4, (round + 1) % 4);
            programs.acquire(first);
            let span = programs.kv.servers.faults().duration(&(Duration::ZERO..2 * LEASE));
            programs.sleep(span);
            programs.cut_off(first);
            programs.acquire(next);
            programs.sleep(LEASE / 2);
            programs.reconnect(first);
            programs.sleep(LEASE / 2);
            programs.release(first);
            programs.release(next);
        }
    });
}

/// Thirty clients contend for the lock. A release must not cause a thundering herd: only a few clients try to swap,
/// and the rest see that the lock is taken again.
fn herd(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::without_guard(kv, 30);
        programs.take_turns(1, LEASE / 8);
        programs.check_swaps();
    });
}

/// Twenty seconds of random client, server and network faults.
fn fault_storm(test: Graded) {
    test.with_any_service(None, |kv| {
        let count = kv.servers.faults().range(2..7) as usize;
        Programs::new(kv, count).storm(Duration::from_secs(20), 20);
    });
}
