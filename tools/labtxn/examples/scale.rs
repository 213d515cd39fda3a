//! Measures the checker on a generated history: `cargo run -p labtxn --example scale valid 1000000`.
//!
//! The arguments are a workload (`valid`, `stale` or `torus`) and the number of operations. With a file name as the
//! third argument, it writes the history to that file instead, for `cargo lab check-history`.

#[path = "../tests/it/workloads.rs"]
mod workloads;

use std::error::Error;
use std::fs;
use std::time::Instant;

use laboutput::Kind;
use labtxn::Verdict;

const USAGE: &str = "usage: scale valid|stale|torus OPERATIONS [FILE]";

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [workload, operations, file @ ..] = &arguments[..] else { return Err(USAGE.into()) };
    let transactions = operations.parse::<usize>()?.div_ceil(4).max(1);
    let history = match workload.as_str() {
        "valid" => workloads::valid(transactions),
        "stale" => workloads::stale(transactions),
        "torus" => workloads::torus(transactions),
        _ => return Err(USAGE.into()),
    };
    if let [file] = file {
        return Ok(laboutput::write(file.as_ref(), Kind::Export, workloads::edn(&history).as_bytes())?);
    }
    let (before, start) = (peak_memory(), Instant::now());
    let verdict = match labtxn::check(&history) {
        Verdict::Valid(_) => "valid".to_owned(),
        Verdict::Invalid(witness) => format!("{} with {} edges", witness.anomaly.name(), witness.edges.len()),
        Verdict::Undecided(undecided) => undecided.to_string(),
    };
    println!("{verdict} in {:.2} s", start.elapsed().as_secs_f64());
    if let Some((before, after)) = before.zip(peak_memory()) {
        println!("peak memory: {after} MB, of which the history takes {before} MB");
    }
    Ok(())
}

/// The peak resident memory of this process in megabytes, on Linux.
fn peak_memory() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(line.split_whitespace().next()?.parse::<u64>().ok()? * 1024 / 1_000_000)
}
