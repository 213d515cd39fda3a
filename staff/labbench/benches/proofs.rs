//! Measures proofs: their size, how many identify a specific anomaly, and how long they take to find.
//!
//! `cargo bench -p labbench --bench proofs` checks 1,000 illegal histories of each kind, with 50 to 500 operations.
//! *Deciding* is the CPU time for the same runs without the fault, and *refuting* the time for the illegal ones,
//! including their proofs. With `-- 10`, it prints the first 10 reports of each kind instead.

#[path = "../../../tools/labcheck/tests/it/common/mod.rs"]
mod common;

use std::fmt::Write as _;
use std::time::Duration;

use common::register::{self, RegisterPlan};
use common::store::{Fault, Plan, Values};
use common::{RegisterOperation, Rng, store};
use labbench::cpu_time;
use labcheck::{
    KvHistory, Limits, RegisterInput, RegisterModel, Verdict, check_file_text, check_kv, check_model,
    report_kv,
};

const HISTORIES: usize = 1_000;

/// The measurements for one kind of history.
#[derive(Default)]
struct Measured {
    /// The number of operations in each proof.
    sizes: Vec<usize>,
    named: usize,
    undecided: usize,
    deciding: Duration,
    refuting: Vec<Duration>,
}

fn main() {
    let reports = std::env::args().filter_map(|word| word.parse().ok()).next().unwrap_or(0);
    if reports == 0 {
        println!(
            "{:<34} {:>6} {:>7} {:>5} {:>7} {:>10} {:>9} {:>9} {:>9}",
            "", "median", "up to 4", "most", "named", "undecided", "deciding", "refuting", "slowest"
        );
    }
    measure("registers", reports, register_pair, |history, report| check_register(history, report));
    for (name, values, fault) in [
        ("values repeat, stale reads", Values::Restarting(20), Fault::StaleRead),
        ("values repeat, duplicate appends", Values::Restarting(20), Fault::DuplicateAppend),
        ("puts of 4 values, stale reads", Values::Few, Fault::StaleRead),
    ] {
        measure(name, reports, |seed| store_pair(seed, values, fault), check_store);
    }
}

/// Checks histories until enough of them are illegal. `pair` generates a correct history and a faulty one. `check`
/// returns the verdict, with the proof's size, and a string: the report if requested, otherwise the anomaly's name,
/// if known.
fn measure<T>(
    name: &str,
    reports: usize,
    pair: impl Fn(u64) -> (T, T),
    check: impl Fn(&T, bool) -> (Verdict<usize>, String),
) {
    let mut measured = Measured::default();
    let wanted = if reports > 0 { reports } else { HISTORIES };
    for seed in 0.. {
        if measured.sizes.len() == wanted {
            break;
        }
        let (correct, faulty) = pair(seed);
        let before = cpu_time();
        let (verdict, anomaly) = check(&faulty, false);
        let time = cpu_time() - before;
        let size = match verdict {
            Verdict::Linearizable => continue,
            Verdict::Illegal(size) => *size,
            Verdict::Undecided(_) => {
                measured.undecided += 1;
                continue;
            }
        };
        let before = cpu_time();
        assert!(!check(&correct, false).0.is_illegal());
        measured.deciding += cpu_time() - before;
        measured.refuting.push(time);
        measured.sizes.push(size);
        let report = if reports > 0 || anomaly.is_empty() { check(&faulty, true).1 } else { anomaly };
        measured.named += usize::from(!report.contains("NO VALID ORDER"));
        if reports > 0 {
            println!("--- {name}, seed {seed}\n{report}");
        }
    }
    if reports == 0 {
        measured.print(name);
    }
}

impl Measured {
    fn print(mut self, name: &str) {
        self.sizes.sort_unstable();
        self.refuting.sort_unstable();
        let count = self.sizes.len();
        let percent = |part: usize| format!("{:.1} %", part as f64 * 100.0 / count as f64);
        let mean = |time: Duration| time.as_secs_f64() * 1e3 / count as f64;
        println!(
            "{name:<34} {:>6} {:>7} {:>5} {:>7} {:>10} {:>6.3} ms {:>6.3} ms {:>6.2} ms",
            self.sizes[count / 2],
            percent(self.sizes.iter().filter(|size| **size <= 4).count()),
            self.sizes[count - 1],
            percent(self.named),
            self.undecided,
            mean(self.deciding),
            mean(self.refuting.iter().sum()),
            self.refuting[count - 1].as_secs_f64() * 1e3,
        );
    }
}

fn register_pair(seed: u64) -> (Vec<RegisterOperation>, Vec<RegisterOperation>) {
    let mut rng = Rng::new(seed);
    let plan = RegisterPlan {
        clients: 3 + rng.below(8),
        operations: 50 + rng.below(450),
        rests: 1 + rng.below(6),
        unknown: *rng.pick(&[0, 20, 50]),
        wrong_reads: 0,
    };
    let run = |wrong_reads| register::run(&mut Rng::new(seed), RegisterPlan { wrong_reads, ..plan });
    (run(0), run(8))
}

fn check_register(history: &[RegisterOperation], with_report: bool) -> (Verdict<usize>, String) {
    if with_report {
        let report = check_file_text(&text_of(history), Limits::default()).expect("the file is well-formed");
        return (Verdict::Linearizable, report.text);
    }
    let verdict = match check_model(history, &RegisterModel, Limits::default()) {
        Verdict::Linearizable => Verdict::Linearizable,
        Verdict::Illegal(witness) => Verdict::Illegal(Box::new(witness.operations.len())),
        Verdict::Undecided(reason) => Verdict::Undecided(reason),
    };
    (verdict, String::new())
}

/// Formats the history as a file, with one process per operation.
fn text_of(history: &[RegisterOperation]) -> String {
    let mut events = Vec::new();
    for (process, operation) in history.iter().enumerate() {
        let (function, value) = match operation.input {
            RegisterInput::Read => ("read", "nil".to_owned()),
            RegisterInput::Write(new) => ("write", new.to_string()),
            RegisterInput::Cas(old, new) => ("cas", format!("[{old} {new}]")),
        };
        events.push((operation.invocation, process, "invoke", function, value.clone()));
        if let Some((time, output)) = operation.response {
            let value = match operation.input {
                RegisterInput::Read => output.map_or("nil".to_owned(), |output| output.to_string()),
                _ => value,
            };
            events.push((time, process, "ok", function, value));
        }
    }
    events.sort();
    let mut text = String::new();
    for (_, process, kind, function, value) in events {
        writeln!(text, "{{:process {process}, :type :{kind}, :f :{function}, :value {value}}}")
            .expect("writing to a String cannot fail");
    }
    text
}

fn store_pair(seed: u64, values: Values, fault: Fault) -> (KvHistory, KvHistory) {
    let mut rng = Rng::new(seed);
    let plan = Plan {
        clients: 3 + rng.below(8),
        operations: 50 + rng.below(450),
        rests: 1 + rng.below(6),
        unknown: *rng.pick(&[0, 20, 50]),
        puts: if values == Values::Few { 10 } else { 2 },
        values,
        late_fault: true,
        ..Plan::CORRECT
    };
    let run = |fault| store::run(&mut Rng::new(seed), Plan { fault, ..plan });
    (run(None), run(Some(fault)))
}

fn check_store(history: &KvHistory, with_report: bool) -> (Verdict<usize>, String) {
    let verdict = check_kv(history);
    let name = verdict.witness().map(|witness| witness.anomaly.to_string()).unwrap_or_default();
    let report = if with_report { report_kv(history, &verdict) } else { name };
    let verdict = match verdict {
        Verdict::Linearizable => Verdict::Linearizable,
        Verdict::Illegal(witness) => Verdict::Illegal(Box::new(witness.operations.len())),
        Verdict::Undecided(reason) => Verdict::Undecided(reason),
    };
    (verdict, report)
}
