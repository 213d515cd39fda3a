//! Stalls: threads that are temporarily suspended at an arbitrary point.

use std::cell::Cell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::{
    Config, Disk, DiskWrite, Event, Handlers, NoResult, NodeId, Observer, Recording, Request, Stalls, What,
    World, channel, thread,
};

use crate::{Echo, echo, ms, run, start_plain};

fn often(span: Range<Duration>) -> Option<Stalls> {
    Some(Stalls { one_in: 4, span })
}

/// Starts a node whose thread copies one counter to another, each under its own lock: it reads, unlocks,
/// locks and writes. A thread outside the node increments the first counter every millisecond.
fn look_unlock_act(world: &World) -> (NodeId, Arc<Mutex<u64>>, Arc<Mutex<u64>>) {
    let node = world.add_node("S0");
    let (source, copy) = (Arc::new(Mutex::new(0)), Arc::new(Mutex::new(0)));
    let (counted, read, written) = (source.clone(), source.clone(), copy.clone());
    start_plain(world, node, move || {
        thread::spawn(move || {
            loop {
                let seen = *read.lock();
                *written.lock() = seen;
                thread::sleep(ms(1));
            }
        });
    });
    thread::spawn(move || {
        loop {
            thread::sleep(ms(1));
            *counted.lock() += 1;
        }
    });
    (node, source, copy)
}

/// Returns the copy's maximum lag behind the original, sampled every half millisecond.
fn greatest_lag(world: &World, stalls: Option<Stalls>) -> u64 {
    let (node, source, copy) = look_unlock_act(world);
    world.stall(node, stalls);
    let lag = |_| {
        thread::sleep(Duration::from_micros(500));
        let copied = *copy.lock();
        *source.lock() - copied
    };
    (0..1_000).map(lag).max().unwrap_or(0)
}

#[test]
fn threads_stall_between_an_unlock_and_the_next_lock() {
    run(1, |world| assert!(greatest_lag(&world, None) <= 2));
    run(1, |world| {
        let lag = greatest_lag(&world, often(ms(20)..ms(40)));
        assert!(lag >= 19, "{lag}");
    });
}

#[test]
fn stalls_end_when_they_are_turned_off() {
    run(3, |world| {
        let (node, source, copy) = look_unlock_act(&world);
        world.stall(node, often(ms(20)..ms(40)));
        thread::sleep(ms(500));
        world.stall(node, None);
        thread::sleep(ms(50));
        assert_eq!(world.stalled_threads(node), 0);
        let copied = *copy.lock();
        assert!(*source.lock() - copied <= 2);
    });
}

#[test]
fn a_stalled_thread_can_crash_and_does_nothing_afterwards() {
    for seed in 0..300 {
        run(seed, |world| {
            let (node, _, copy) = look_unlock_act(&world);
            world.stall(node, often(ms(5)..ms(50)));
            while world.stalled_threads(node) == 0 {
                thread::sleep(ms(1));
            }
            world.crash(node);
            let last = *copy.lock();
            thread::sleep(ms(200));
            assert_eq!(*copy.lock(), last);
            assert_eq!(world.stalled_threads(node), 0);
        });
    }
}

#[test]
fn a_thread_whose_stall_ends_in_a_pause_continues_after_the_pause() {
    run(1, |world| {
        let (node, _, copy) = look_unlock_act(&world);
        world.stall(node, often(ms(5)..ms(6)));
        while world.stalled_threads(node) == 0 {
            thread::sleep(ms(1));
        }
        world.stall(node, None);
        world.pause(node);
        let before = *copy.lock();
        thread::sleep(ms(100));
        assert_eq!(*copy.lock(), before);
        world.resume(node);
        thread::sleep(ms(10));
        assert!(*copy.lock() > before + 90);
    });
}

#[test]
fn a_notification_neither_ends_a_stall_nor_gets_lost_in_one() {
    for seed in 0..100 {
        run(seed, |world| {
            let node = world.add_node("S0");
            let shared = Arc::new((Mutex::new(0), Condvar::new()));
            let (waiter, done) = (shared.clone(), Arc::new(Mutex::new(false)));
            let finished = done.clone();
            start_plain(&world, node, move || {
                thread::spawn(move || {
                    let mut count = waiter.0.lock();
                    while *count < 50 {
                        waiter.1.wait(&mut count);
                    }
                    drop(count);
                    *finished.lock() = true;
                });
            });
            world.stall(node, often(ms(1)..ms(30)));
            for _ in 0..50 {
                *shared.0.lock() += 1;
                shared.1.notify_all();
                thread::sleep(ms(1));
            }
            world.stall(node, None);
            thread::sleep(ms(60));
            assert!(*done.lock());
        });
    }
}

#[test]
fn a_disk_can_change_while_its_reader_stalls() {
    run(1, |world| {
        let node = world.add_node("S0");
        let found = Arc::new(Mutex::new(None));
        let seen = found.clone();
        start_plain(&world, node, || ());
        world.stall(node, Some(Stalls { one_in: 1, span: ms(20)..ms(21) }));
        world.spawn_on(node, "reader", move || *seen.lock() = Some(Disk::simulated(node).read().header));
        thread::sleep(ms(1));
        world.stall(node, None);
        world
            .on(node, ms(10), move || {
                Disk::simulated(node).write(DiskWrite { header: vec![7], ..DiskWrite::default() }, &())
            })
            .expect("the node is up");
        thread::sleep(ms(100));
        assert_eq!(*found.lock(), Some(vec![7]));
    });
}

#[test]
fn a_trace_shows_where_threads_stalled_and_what_they_did_next() {
    let hash = |record| {
        let config = Config { record, ..Config::new(5) };
        labrpc::run(&config, |world| greatest_lag(&world, often(ms(20)..ms(40))))
    };
    let (plain, recorded) = (hash(Recording::Off), hash(Recording::Trace));
    assert_eq!(plain.trace_hash, recorded.trace_hash);
    let trace = recorded.trace.expect("it was recorded");
    let stall =
        trace.stalls().iter().find(|stall| stall.after.starts_with("after it released")).expect("some");
    assert!(stall.thread.starts_with("spawned at labrpc/tests/it/stalls.rs:"), "{}", stall.thread);
    assert!(stall.until - stall.from >= ms(20));
    assert!(stall.then.as_ref().expect("it went on").starts_with("labrpc/tests/it/stalls.rs:"));
    assert!(trace.to_string().contains(" stalls for "));
}

/// Reads a disk after each save and records the longest read time.
struct Reader {
    world: World,
    longest: Rc<Cell<Duration>>,
}

impl Observer for Reader {
    fn observe(&self, event: &Event<'_>) {
        if let What::Saved { node, .. } = event.what {
            Disk::simulated(*node).read();
            self.longest.set(self.longest.get().max(self.world.now() - event.at));
        }
    }
}

#[test]
fn an_observer_that_reads_a_disk_does_not_stall() {
    run(1, |world| {
        let node = world.add_node("S0");
        start_plain(&world, node, || ());
        let longest = Rc::new(Cell::new(Duration::ZERO));
        world.observe(Rc::new(Reader { world: world.clone(), longest: longest.clone() }));
        world.stall(node, Some(Stalls { one_in: 1, span: ms(1)..ms(2) }));
        let begun = world.now();
        world
            .on(node, ms(1_000), move || {
                let disk = Disk::simulated(node);
                (0..20).for_each(|_| disk.write(DiskWrite { header: vec![1], ..DiskWrite::default() }, &()));
            })
            .expect("the node is up");
        assert!(world.now() - begun >= ms(20));
        assert_eq!(longest.get(), Duration::ZERO);
    });
}

#[test]
fn stall_handlers_stalls_only_running_handlers() {
    run(1, |world| {
        let node = world.add_node("S0");
        let handlers = || {
            Handlers::new().with(|Echo(n)| {
                thread::sleep(ms(n));
                thread::sleep(ms(1));
                n
            })
        };
        assert_eq!(world.start(node, Duration::from_secs(1), handlers), Ok(()));
        let (tell, told) = channel::unbounded();
        thread::spawn(move || tell.send(echo(node, 30)));
        thread::sleep(ms(10));
        world.stall_handlers(node, "Another", ms(1_000));
        world.stall_handlers(node, Echo::KIND, ms(200));
        // A later request is handled while the first handler stalls.
        let begun = world.now();
        assert_eq!(echo(node, 50), Some(50));
        assert!(world.now() - begun < ms(100));
        assert!(told.is_empty() && world.stalled_threads(node) == 1);
        assert_eq!(told.recv(), Ok(Some(30)));
        assert!(world.now() - begun > ms(200));
        assert_eq!(world.stalled_threads(node), 0);
    });
}

/// Otherwise, each run would leak its stacks until the process ran out of memory.
#[test]
fn a_stalled_thread_that_is_left_behind_keeps_nothing_of_its_run() {
    struct Witness {
        _alive: std::sync::Arc<()>,
    }
    impl Observer for Witness {
        fn observe(&self, _: &Event<'_>) {}
    }

    let alive = std::sync::Arc::new(());
    let witness = alive.clone();
    let report = labrpc::run(&Config { leaves_threads: true, ..Config::new(1) }, move |world| {
        world.observe(Rc::new(Witness { _alive: witness }));
        let (node, ..) = look_unlock_act(&world);
        world.stall(node, often(ms(100_000)..ms(100_001)));
        thread::sleep(ms(50));
        world.stalled_threads(node)
    });
    assert_eq!(report.outcome.expect("it ends"), 1);
    assert_eq!(std::sync::Arc::strong_count(&alive), 1, "the run is still in memory");
}

#[test]
fn a_limit_in_running_time_excludes_stalls_and_slow_saves() {
    run(1, |world| {
        let node = world.add_node("S0");
        start_plain(&world, node, || ());
        world.set_disk_delay(node, ms(500)..ms(501));
        let work = |span| {
            let world = world.clone();
            move || {
                world.stall_here(1, ms(2_000));
                Disk::simulated(node).write(DiskWrite::default(), &());
                thread::sleep(span);
            }
        };
        assert_eq!(world.on_timing(node, "work", ms(100), node, work(ms(90))), Ok(()));
        assert_eq!(world.on_timing(node, "work", ms(100), node, work(ms(110))), Err(NoResult::TimedOut));
        assert_eq!(world.on(node, ms(100), work(ms(0))), Err(NoResult::TimedOut));
    });
}

#[test]
fn only_a_thread_that_runs_at_once_gets_the_stall_for_the_next_one() {
    for (pause, stalled) in [(0, 1), (5, 0)] {
        run(1, move |world| {
            let node = world.add_node("S0");
            world.start(node, ms(1_000), Handlers::new).unwrap();
            let (sender, receiver) = channel::unbounded();
            world.spawn_on(node, "receiver", move || {
                receiver.recv().unwrap();
                drop(Mutex::new(()).lock());
            });
            thread::sleep(ms(10));
            let inside = world.clone();
            world.spawn_on(node, "sender", move || {
                inside.stall_next_thread(1, ms(2_000));
                thread::sleep(ms(pause));
                sender.send(()).unwrap();
            });
            thread::sleep(ms(100));
            assert_eq!(world.stalled_threads(node), stalled);
        });
    }
}

#[test]
fn stalls_at_timeouts_hit_only_waits_that_expire() {
    run(1, |world| {
        let node = world.add_node("S0");
        let (sender, receiver) = channel::unbounded();
        let delays = Arc::new(Mutex::new(Vec::new()));
        let (noted, clock) = (delays.clone(), world.clone());
        world.start(node, ms(1_000), Handlers::new).unwrap();
        world.stall_at_timeouts(node, Stalls { one_in: 10, span: ms(30)..ms(31) });
        world.spawn_on(node, "waiter", move || {
            for _ in 0..2 {
                let is_received = receiver.recv_timeout(ms(100)).is_ok();
                let woken = clock.now();
                let mut noted = noted.lock();
                noted.push((is_received, (clock.now() - woken).as_millis()));
            }
        });
        thread::sleep(ms(50));
        sender.send(()).unwrap();
        thread::sleep(ms(500));
        assert_eq!(*delays.lock(), [(true, 0), (false, 30)]);
    });
}
