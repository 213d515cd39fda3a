//! What only a simulation can do to a select: crashes, drifting clocks and deadlocks. `../oracle` tests the rest.

use labrpc::channel::{self, Select, select, select_biased};
use labrpc::sync::{Arc, Mutex};
use labrpc::time::{Duration, Instant};
use labrpc::{World, thread};

use crate::{failure, ms, run, start_plain};

/// The crash comes before the sender is chosen, while it computes its message, or after it has sent.
#[test]
fn a_select_completes_one_operation_if_its_sender_crashes() {
    for capacity in [0, 1] {
        for (sender_delay, receiver_delay) in [(0, 10), (10, 0), (0, 30)] {
            for crash_at in [5, 15, 25, 35, 45] {
                for seed in 1..=5 {
                    run(seed, move |world| {
                        let (sender, receiver) = channel::bounded(capacity);
                        let (confirm, confirmed) = channel::unbounded();
                        let node = world.add_node("sender");
                        let theirs = sender.clone();
                        start_plain(&world, node, move || {
                            thread::spawn(move || {
                                thread::sleep(ms(sender_delay));
                                select! { send(theirs, { thread::sleep(ms(10)); 1 }) -> _ => confirm.send(1) }
                            });
                        });
                        let theirs = receiver.clone();
                        let received = thread::spawn(move || {
                            thread::sleep(ms(receiver_delay));
                            select! {
                                recv(theirs) -> message => Some(message.unwrap()),
                                recv(channel::after(ms(100))) -> _ => None,
                            }
                        });
                        thread::sleep(ms(crash_at));
                        world.crash(node);
                        let sent = confirmed.try_recv().ok();
                        assert!(sent.is_some() || (crash_at < 45 && receiver.is_empty()));
                        assert_eq!(received.join().unwrap(), sent);
                        assert_eq!(sender.try_send(2).is_ok(), capacity == 1);
                    });
                }
            }
        }
    }
}

#[test]
fn a_sender_that_crashes_after_it_was_claimed_releases_its_receiver() {
    run(1, |world| {
        let (sender, receiver) = channel::bounded(0);
        let node = world.add_node("sender");
        let theirs = sender.clone();
        start_plain(&world, node, move || {
            _ = thread::spawn(move || select! { send(theirs, 1) -> sent => sent })
        });
        thread::sleep(ms(1));
        world.pause(node);
        let received = thread::spawn(move || receiver.recv());
        thread::sleep(ms(1));
        world.crash(node);
        sender.send(2).unwrap();
        assert_eq!(received.join().unwrap(), Ok(2));
    });
}

#[test]
fn a_crashed_select_receives_nothing() {
    run(1, |world| {
        let (sender, receiver) = channel::bounded(0);
        let node = world.add_node("receiver");
        let theirs = receiver.clone();
        start_plain(&world, node, move || {
            _ = thread::spawn(move || select! { recv(theirs) -> message => message })
        });
        thread::sleep(ms(1));
        world.crash(node);
        assert!(sender.try_send(1).unwrap_err().is_full());
    });
}

#[test]
fn a_waiting_select_accepts_one_of_two_signals() {
    for seed in 1..=50 {
        run(seed, |_| {
            let (first, firsts) = channel::bounded(0);
            let (second, seconds) = channel::bounded(0);
            let spare = firsts.clone();
            let received = thread::spawn(move || {
                select! {
                    recv(seconds) -> message => message,
                    recv(firsts) -> message => message,
                }
            });
            thread::sleep(ms(1));
            assert!(first.try_send(1).is_ok() && second.try_send(2).is_err());
            assert!(spare.try_recv().is_err(), "the message belongs to the thread that was waiting");
            assert_eq!(received.join().unwrap(), Ok(1));
        });
    }
}

#[test]
fn timers_follow_the_clock_of_their_node() {
    for rate in [0.7, 1.0, 1.3] {
        let elapsed = run(1, move |world| {
            let node = world.add_node("node");
            world.set_clock_rate(node, (rate * 1e6) as u64);
            start_plain(&world, node, || {
                let ticker = channel::tick(ms(100));
                ticker.recv().unwrap();
                select! { recv(ticker) -> _ => {} }
                channel::after(ms(100)).recv().unwrap();
                select! { recv(channel::at(Instant::now() + ms(100))) -> _ => {} }
            });
            world.now()
        });
        assert!(elapsed.abs_diff(ms(400).div_f64(rate)) < ms(1), "{rate}: {elapsed:?}");
    }
}

#[test]
fn a_slow_receiver_misses_ticks() {
    let times = run(1, |_| {
        let begun = Instant::now();
        let ticker = channel::tick(ms(100));
        [0, 550, 0].map(|pause| {
            thread::sleep(ms(pause));
            [ticker.recv().unwrap() - begun, begun.elapsed()].map(|time: Duration| time.as_millis())
        })
    });
    assert_eq!(times, [[100, 100], [200, 650], [750, 750]]);
}

/// Runs `work` in a destructor, while its node crashes.
fn during_a_crash(world: &World, work: fn()) {
    struct OnDrop(fn());

    impl Drop for OnDrop {
        fn drop(&mut self) {
            self.0();
        }
    }

    let node = world.add_node("S0");
    start_plain(world, node, move || {
        thread::spawn(move || {
            let _guard = OnDrop(work);
            thread::sleep(ms(1_000));
        });
    });
    thread::sleep(ms(10));
    world.crash(node);
}

#[test]
fn a_select_loop_in_a_destructor_reaches_its_exit_during_a_crash() {
    run(1, |world| {
        during_a_crash(&world, || {
            let (_sender, done) = channel::unbounded::<()>();
            let tick = channel::tick(ms(1));
            loop {
                select_biased! {
                    recv(channel::never::<()>()) -> _ => unreachable!(),
                    recv(tick) -> time => _ = time.unwrap(),
                    recv(done) -> _ => break,
                }
            }
            while select! { recv(done) -> _ => true, default(ms(5)) => false } {}
            while select! { recv(done) -> _ => false, default => true } {}
        });
    });
}

#[test]
fn a_select_loop_without_an_exit_is_reported_during_a_crash() {
    let message = failure(1, |world| {
        during_a_crash(&world, || {
            let tick = channel::tick(ms(1));
            loop {
                select! { recv(tick) -> _ => {} }
            }
        });
    });
    assert!(message.contains("it/select.rs"), "{message}");
}

#[test]
fn a_channel_may_be_behind_any_pointer() {
    run(1, |_| {
        let (sender, receiver) = channel::unbounded();
        let sender = Arc::new(sender);
        let receiver = Arc::new(Mutex::new(Box::new(receiver)));
        select! { send(sender, 7) -> result => result.unwrap() }
        assert_eq!(select! { recv(&receiver.lock()) -> message => message }, Ok(7));
    });
}

#[test]
fn a_waiting_thread_is_reported_at_its_select_or_loop() {
    let line = line!() + 2;
    let message = failure(1, |_| {
        select! {
            recv(channel::never::<()>()) -> _ => {}
        }
    });
    assert!(message.contains(&format!("it/select.rs:{line}:")), "{message}");
    let line = line!() + 1;
    let message = failure(1, |_| for () in channel::never() {});
    assert!(message.contains(&format!("it/select.rs:{line}:")), "{message}");
}

#[test]
fn a_selected_operation_is_completed_on_its_own_channel() {
    for (is_dropped, expected) in [(true, "was dropped"), (false, "not a receive on this channel")] {
        let message = failure(1, move |_| {
            let timer = channel::after(ms(1));
            let mut select = Select::new();
            select.recv(&timer);
            let operation = select.select();
            if !is_dropped {
                _ = operation.recv(&channel::never::<String>());
            }
        });
        assert!(message.contains(expected), "{message}");
    }
}
