//! Golden traces of whole runs. A change to any of them means that every seed now produces a different run, which
//! invalidates recorded seeds.

use insta::assert_snapshot;
use labrpc::channel;
use labrpc::sync::{Arc, Mutex};
use labrpc::{Config, Disk, DiskWrite, Recording, Report, Turn, World, rng, thread, unreliable};

use crate::{echo, echo_server, ms, start_echo, start_plain};

fn recorded(seed: u64, test: impl FnOnce(World) + Send + 'static) -> String {
    let config = Config { record: Recording::Trace, ..Config::new(seed) };
    let report: Report<()> = labrpc::run(&config, test);
    let trace = report.trace.expect("it was recorded");
    format!("{trace}hash {:016x}, {} switches", report.trace_hash, report.switches)
}

/// Two threads race for a lock and a channel, and notes in the trace show their order.
fn race(world: World) {
    let node = world.add_node("S0");
    start_plain(&world, node, || {
        let (sender, receiver) = channel::bounded(1);
        let lock = Arc::new(Mutex::new(0));
        for name in ["a", "b"] {
            let (sender, lock) = (sender.clone(), lock.clone());
            thread::spawn(move || {
                for _ in 0..3 {
                    let turn = {
                        let mut turns = lock.lock();
                        *turns += 1;
                        *turns
                    };
                    thread::sleep(rng::duration(ms(1)..ms(3)));
                    sender.send((name, turn)).expect("the receiver is alive");
                }
            });
        }
        thread::spawn(move || receiver.iter().for_each(|(name, turn)| tracing::info!(turn, "{name}")));
    });
    thread::sleep(ms(20));
}

/// A client calls a server over an unreliable network, and the server crashes and restarts.
fn calls_and_a_crash(world: World) {
    let server = echo_server(&world, "S0");
    unreliable().into_iter().for_each(|rule| {
        world.add_rule(rule);
    });
    for n in 0..6 {
        echo(server, n);
    }
    world
        .on(server, ms(1000), move || {
            Disk::simulated(server).write(DiskWrite { header: vec![1], ..DiskWrite::default() }, &"one")
        })
        .expect("the server is up");
    world.crash(server);
    echo(server, 6);
    start_echo(&world, server);
    world.clear_rules();
    world.note("now reliable");
    echo(server, 7);
}

#[test]
fn racing_threads() {
    assert_snapshot!(recorded(1, race));
}

#[test]
fn lost_calls_and_a_crashing_server() {
    assert_snapshot!(recorded(5, calls_and_a_crash));
}

/// `println!` output is also traced, unless the test runner captures it.
#[test]
#[cfg(target_os = "linux")]
fn what_a_thread_prints_is_in_the_trace() {
    use std::io::{Write, stderr, stdout};

    let trace = recorded(1, |world| {
        start_plain(&world, world.add_node("S0"), || {
            writeln!(stdout(), "term {}", 1).expect("it is written");
            thread::sleep(ms(2));
            writeln!(stderr(), "votes {} of {}\nend", 2, 3).expect("it is written");
        });
        thread::sleep(ms(5));
    });
    let printed: Vec<&str> =
        trace.lines().filter_map(|line| line.split_once("prints: ")).map(|(_, text)| text).collect();
    assert_eq!(printed, ["term 1", "votes 2 of 3", "end"], "{trace}");
    assert!(
        trace.lines().filter(|line| line.contains("prints: ")).all(|line| line.contains("S0")),
        "{trace}"
    );
}

#[test]
fn a_run_is_the_same_with_and_without_a_trace_and_differs_by_seed() {
    for test in [race, calls_and_a_crash] {
        let hash = |seed, record| labrpc::run(&Config { record, ..Config::new(seed) }, test).trace_hash;
        let hashes: Vec<u64> = (0..200).map(|seed| hash(seed, Recording::Off)).collect();
        for (seed, expected) in hashes.iter().enumerate() {
            assert_eq!(hash(seed as u64, Recording::Details), *expected, "seed {seed}");
            assert_eq!(hash(seed as u64, Recording::Trace), *expected, "seed {seed}");
        }
        let mut distinct = hashes.clone();
        distinct.sort_unstable();
        distinct.dedup();
        assert_eq!(distinct.len(), hashes.len());
    }
}

#[test]
fn runs_are_the_same_up_to_the_moment_at_which_chance_turns() {
    let at = ms(3);
    let trace = |turn| {
        let config = Config { record: Recording::Trace, turn, ..Config::new(1) };
        labrpc::run(&config, race).trace.expect("it was recorded").to_string()
    };
    let before = |trace: &str| {
        let lines = trace.lines().map(str::to_owned);
        let time = |line: &String| line.split_whitespace().next().and_then(|time| time.parse::<f64>().ok());
        lines.take_while(|line| time(line).expect("a time") < at.as_secs_f64()).collect::<Vec<_>>()
    };
    let usual = trace(None);
    let ways: Vec<String> = (1..4).map(|way| trace(Some(Turn { at, way }))).collect();
    assert!(before(&usual).len() > 2);
    for way in &ways {
        assert_eq!(before(way), before(&usual));
        assert_ne!(*way, usual);
    }
    assert_ne!(ways[0], ways[1]);
    assert_eq!(trace(Some(Turn { at, way: 1 })), ways[0]);
}

#[test]
fn parallel_runs_do_not_affect_each_other() {
    let hash = |seed| labrpc::run(&Config::new(seed), race).trace_hash;
    let alone: Vec<u64> = (0..100).map(hash).collect();
    let threads: Vec<_> = (0..4).map(|_| std::thread::spawn(move || (0..100).map(hash).collect())).collect();
    for thread in threads {
        let beside: Vec<u64> = thread.join().expect("it does not panic");
        assert_eq!(beside, alone);
    }
}
