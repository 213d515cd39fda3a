//! Measures simulation speed for a five-server cluster, in virtual time and in fault storms per CPU second.
//!
//! `cargo bench -p labbench --features solution --bench cluster` measures a release build of the reference; add
//! `--profile dev` for the build that `cargo lab` runs. Rows named `watched` enable all checks, as in a graded test,
//! and rows named `recorded` also record the run. `-- --once ROW` runs one round of one row without timing, for use
//! with an instruction counter. `-- --trace FILE` writes the trace of a busy minute on seven servers, for
//! benchmarking the page that `cargo lab view FILE` renders from it.

use std::time::Duration;

use harness::{Cluster, ClusterBody, Instrumentation, Mix, run_unjudged};
use labbench::cpu_time;

struct Row {
    name: &'static str,
    instrumentation: Instrumentation,
    body: ClusterBody,
}

/// The number of storm seeds per measurement.
const STORM_SEEDS: u64 = 200;

const STORMS: &[Row] = &[
    Row { name: "storm", instrumentation: Instrumentation::None, body: storm },
    Row { name: "storm_watched", instrumentation: Instrumentation::Checks, body: storm },
    Row { name: "storm_recorded", instrumentation: Instrumentation::Recorder, body: storm },
];

const ROWS: &[Row] = &[
    Row { name: "idle", instrumentation: Instrumentation::None, body: idle },
    Row { name: "idle_watched", instrumentation: Instrumentation::Checks, body: idle },
    Row { name: "lossy", instrumentation: Instrumentation::None, body: lossy },
    Row { name: "lossy_watched", instrumentation: Instrumentation::Checks, body: lossy },
];

const ROUNDS: u64 = 9;
const SERVERS: usize = 5;
const SPAN: Duration = Duration::from_secs(2_000);

/// An idle cluster in which the leader only sends heartbeats.
fn idle(cluster: &mut Cluster) {
    cluster.sleep(SPAN);
}

/// An idle cluster on a network that delays messages by up to 26 ms and drops 10% of them in each direction.
fn lossy(cluster: &mut Cluster) {
    cluster.make_unreliable();
    cluster.sleep(SPAN);
}

/// Ten virtual seconds with twelve faults (partitions, message loss, reordering, duplicates, held messages, pauses,
/// slow disks, crashes and restarts). A command is started about every 150 ms, and the services take a snapshot every
/// ten commands. Then the faults stop, and the cluster commits one more command.
fn storm(cluster: &mut Cluster) {
    cluster.snapshot_every(10);
    cluster.storm(Duration::from_secs(10), 12, Mix::Crashes);
    cluster.one(cluster.len());
}

/// A minute of continuous commands, during which the servers exchange 50,000 messages.
fn minute(cluster: &mut Cluster) {
    while cluster.now() < Duration::from_secs(60) {
        cluster.one(1);
        cluster.sleep(Duration::from_millis(4));
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => {
            ROWS.iter().for_each(measure);
            STORMS.iter().for_each(count);
        }
        ["--once", name] => match ROWS.iter().chain(STORMS).find(|row| row.name == name) {
            Some(row) => {
                run_unjudged(SERVERS, 1, row.instrumentation, row.body);
            }
            None => eprintln!("unknown row: {name}"),
        },
        ["--trace", file] => {
            let (length, trace) = run_unjudged(7, 1, Instrumentation::Recorder, minute);
            let length_us = length.as_micros() as u64;
            let run = labtrace::Run { test: "a minute".into(), seed: 1, length_us, ..Default::default() };
            let text = labtrace::TraceFile::new(run, &trace, None).write();
            if let Err(error) = laboutput::write(file.as_ref(), laboutput::Kind::Export, text.as_bytes()) {
                eprintln!("{error}");
                std::process::exit(1);
            }
        }
        _ => eprintln!("usage: cluster [--once ROW | --trace FILE]"),
    }
}

fn measure(row: &Row) {
    let mut speeds: Vec<f64> = (1..=ROUNDS)
        .map(|seed| {
            let before = cpu_time();
            let (passed, _) = run_unjudged(SERVERS, seed, row.instrumentation, row.body);
            passed.as_secs_f64() / (cpu_time() - before).as_secs_f64()
        })
        .collect();
    speeds.sort_by(f64::total_cmp);
    let (median, best) = (speeds[speeds.len() / 2], speeds[speeds.len() - 1]);
    println!("{:<14} {median:>8.0} virtual s per CPU s median {best:>8.0} best", row.name);
}

/// Runs a storm on many seeds.
fn count(row: &Row) {
    let mut speeds: Vec<f64> = (0..ROUNDS)
        .map(|round| {
            let before = cpu_time();
            let seeds = round * STORM_SEEDS + 1..=(round + 1) * STORM_SEEDS;
            seeds.for_each(|seed| {
                run_unjudged(SERVERS, seed, row.instrumentation, row.body);
            });
            STORM_SEEDS as f64 / (cpu_time() - before).as_secs_f64()
        })
        .collect();
    speeds.sort_by(f64::total_cmp);
    let (median, best) = (speeds[speeds.len() / 2], speeds[speeds.len() - 1]);
    println!("{:<14} {median:>8.0} seeds per CPU s median        {best:>8.0} best", row.name);
}
