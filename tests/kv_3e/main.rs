//! Stage 3E: a distributed lock on top of the service.
//!
//! Clients on different machines share the student's lock, which protects a counter on a separate node (the
//! resource): see `Programs`. In every run, the harness verifies the fencing tokens, every result of `is_held`, and
//! the fencing check, so a test only has to set up the contention. The seed chooses the lease and the lock's name.

#![cfg(all(feature = "kv", in_catalog = "kv_3e"))]

mod rules;

use std::time::Duration;

use harness::{Graded, Interruption, LEASE, Programs};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links};

// The `#[test]` functions, one for each of this stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/kv_3e.rs"));

/// Five clients take turns without faults, while a sixth uses another lock. The resource has no fencing check, so the
/// lock alone must prevent lost updates.
fn takes_turns(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::drawn_without_guard(kv, 5, 1);
        let workload = programs.work_for(5 * programs.lease());
        programs.finish_work(&workload);
        programs.acquire(0);
        programs.check_stored(0);
        programs.release(0);
        // Tokens reach three digits, and no longer fit in a byte.
        if programs.kv.servers.world().seed().is_multiple_of(10) {
            let turns = programs.begin_turns(0, 260, Duration::from_millis(1));
            programs.wait(&turns);
        }
    });
}

/// A client crashes while holding the lock or just before acquiring it. A waiting client acquires the lock within two
/// lease periods, although a fourth client holds another lock throughout. Then a client crashes in the middle of a
/// store operation and restarts immediately.
fn crashed_holder(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::drawn(kv, 3, 1);
        programs.acquire(3);
        programs.take_turn(2);
        for round in 0..3 {
            let (first, next) = (round, (round + 1) % 3);
            if round % 2 == 0 {
                programs.begin_turn(first);
                programs.crash(first);
            } else {
                programs.crash_after_sending(first, "Swap");
            }
            programs.take_turn(next);
            programs.restart(first);
        }
        programs.interrupt(Interruption::Restart);
    });
}

/// A holder reads the counter and is then paused for two lease periods, while another client writes. The stale holder
/// then resumes and tries to write. Later pauses begin in the middle of a store operation.
fn paused_writer(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::drawn(kv, 3, 0);
        let turn = programs.begin_turn(0);
        programs.pause(0);
        programs.take_turn(1);
        programs.sleep(programs.lease());
        programs.resume(0);
        programs.end_turn(turn);
        programs.interrupt(Interruption::Pause);
    });
}

/// A holder is disconnected from the store but can still reach the resource. Another client acquires the lock and
/// writes. Later disconnections begin in the middle of a store operation, or before the handle is created.
fn cut_off_holder(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::drawn(kv, 3, 0);
        let turn = programs.begin_turn(0);
        programs.cut_off(0);
        programs.take_turn(1);
        let late = programs.begin_end_turn(turn);
        programs.sleep(programs.lease());
        programs.reconnect(0);
        programs.wait(&late);
        programs.interrupt(Interruption::Disconnection);

        programs.cut_off(2);
        programs.is_held(2);
        programs.reconnect(2);

        // This time, the waiter's handle is much older than the holder's.
        programs.acquire(2);
        programs.cut_off(2);
        programs.take_turn(0);
        programs.reconnect(2);
        programs.release(2);
    });
}

/// Replies arrive late or not at all: to the swap that acquires the lock, to a waiter's get, to a renewal, and to a
/// release.
fn slow_answer(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::drawn(kv, 2, 0);
        if delay_acquisitions(&mut programs).is_some() {
            programs.reacquire_during_renewal();
            programs.interrupt(Interruption::SlowReply);
        }
    });
}

/// The reply confirming an acquisition is lost. The next such reply is delayed by over a lease period, while another
/// client takes over the lock. The last is delayed by part of a lease period, and then the holder is disconnected.
/// Returns `None`, with the lock held, if `acquire` does not wait for that reply.
fn delay_acquisitions(programs: &mut Programs<'_>) -> Option<()> {
    let lease = programs.lease();
    let unanswered = programs.begin_acquire_unanswered(0)?;
    programs.lose_held_answers();
    programs.wait(&unanswered);
    programs.release(0);

    let late = programs.begin_acquire_unanswered(0)?;
    let next = programs.begin_acquire(1);
    if programs.wait_for_first([&late, &next]) == 0 {
        return None;
    }
    programs.kv.servers.release(|_| true);
    programs.check_waits(&late, lease / 2);
    programs.release(1);
    programs.wait(&late);
    programs.release(0);

    let late = programs.begin_acquire_unanswered(0)?;
    programs.sleep_part_of_lease("an acquisition");
    programs.kv.servers.release(|_| true);
    programs.sleep(lease / 20);
    programs.cut_off(0);
    programs.acquire(1);
    programs.sleep(lease);
    programs.reconnect(0);
    programs.release(1);
    programs.wait(&late);
    programs.release(0);
    Some(())
}

/// Single requests are delayed, most by over a lease period. Then all swap requests are delayed and reordered, so a
/// renewal may be in flight when its holder releases the lock. Finally, all requests are duplicated; each duplicate
/// arrives up to two lease periods later, when the lock is free.
fn late_request(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::drawn(kv, 4, 0);
        let lease = programs.lease();
        programs.interrupt(Interruption::SlowRequest);

        let rule = |kind, effect| LinkRule {
            links: Links::All,
            kinds: Kinds::Only(kind),
            leg: Some(Leg::Request),
            effect,
        };
        let late = programs.kv.servers.add_rule(rule("Swap", Effect::Delay(Duration::ZERO..lease / 5)));
        let workload = programs.work_for(6 * lease);
        programs.kv.servers.remove_rule(late);
        programs.finish_work(&workload);

        let again = Effect::Duplicate { chance: 1.0, delay: lease / 20..2 * lease };
        for kind in ["Swap", "PutAppend"] {
            programs.kv.servers.add_rule(rule(kind, again.clone()));
        }
        for _ in 0..2 {
            (0..3).for_each(|program| _ = programs.take_turn(program));
            programs.sleep(2 * lease);
            programs.take_turn(3);
        }
    });
}

/// Some clients' clocks run 20% fast and others 20% slow. Each holder is disconnected from the store after a while.
fn drifting_clocks(test: Graded) {
    test.with_service(3, None, |kv| {
        let mut programs = Programs::drawn(kv, 4, 0);
        let lease = programs.lease();
        (0..4).for_each(|program| programs.drift(program, if program % 2 == 0 { -20 } else { 20 }));
        for round in 0..4 {
            let (first, next) = (round % 4, (round + 1) % 4);
            programs.acquire(first);
            let span = programs.kv.servers.faults().duration(&(Duration::ZERO..2 * lease));
            programs.sleep(span);
            programs.cut_off(first);
            programs.acquire(next);
            programs.sleep(lease / 2);
            programs.reconnect(first);
            programs.sleep(lease / 2);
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
        programs.ask_all_the_time();
        programs.take_turns(1, LEASE / 8);
        programs.check_swaps();
    });
}

/// Twenty seconds of random client, server and network faults. Five or more clients are divided between two locks.
fn fault_storm(test: Graded) {
    test.with_any_service(None, |kv| {
        let count = kv.servers.faults().range(2..7) as usize;
        let others = if count >= 5 { 2 } else { 0 };
        Programs::drawn(kv, count - others, others).storm(Duration::from_secs(20), 20);
    });
}
