//! Graded tests: the entry point for `cargo test` and for `cargo lab`.
//!
//! Under `cargo test` a test runs a few seeds and fails like any Rust test. Under `cargo lab` it reads an
//! order from standard input before any student code runs, and answers with records on standard output.

use std::io::{self, Write};
use std::panic;

use labgrading::{Catalog, Order, Outcome, Record, SeedRange, Test, format_record};
use labrpc::{Fatal, on_fatal};
use labtrace::TraceFile;
use parking_lot::Mutex;

use crate::grader::{Grader, Judged, Traces, keep_option};
use crate::kit_faults;
use crate::play::{ClusterBody, Play, ScriptBody};
use crate::report::{RunDetails, report};
use crate::run::{RunOf, SeedRun, Servers, finding_of, recorded_so_far, run_seed};

/// Set by `cargo lab` for the processes it starts.
const ORDER_ON_STDIN: &str = "LAB_ORDER_ON_STDIN";

/// The seeds that plain `cargo test` runs.
const DEFAULT_SEEDS: SeedRange = SeedRange { first: 1, last: 3 };

/// Appended to replay commands outside of `cargo lab`.
const SUFFIX: &str = suffix();

const fn suffix() -> &'static str {
    // release: omit begin
    if cfg!(feature = "solution") {
        return " --solution";
    }
    if cfg!(all(feature = "reference-raft", feature = "reference-kv")) {
        return " --kv reference";
    }
    if cfg!(feature = "reference-raft") {
        return " --raft reference";
    }
    // release: omit end
    ""
}

/// A graded test that is about to run. The test's function gives it servers and a body.
#[derive(Debug)]
pub struct Graded {
    test: Test,
    /// The hashes of the students' files that it judges, as they were when this program was built.
    source: String,
}

impl Graded {
    /// The test that the build script found in the catalogue, as [`Test::to_line`] tells it. Every test runs in a process
    /// of its own, which need not read the whole catalogue.
    /// That would take five milliseconds, as long as twenty seeds of a checkpoint.
    ///
    /// # Panics
    ///
    /// If the line is anything else.
    pub fn new(line: &str) -> Graded {
        Graded { test: Test::from_line(line), source: labraft::SOURCE_HASH.into() }
    }

    /// Names the hashes of the crates that the test judges, the lowest first: without this, that of Raft.
    pub fn built_from(self, hashes: &[&str]) -> Graded {
        Graded { source: hashes.join("-"), ..self }
    }

    /// Runs the test on a cluster of `servers` servers, a new one for each seed.
    ///
    /// # Panics
    ///
    /// If the test fails.
    pub fn with_cluster(self, servers: usize, body: ClusterBody) {
        self.run(Servers::Always(servers), Play::Cluster(body));
    }

    /// Runs the test on clusters of `least` to 7 servers: each seed decides how many.
    ///
    /// # Panics
    ///
    /// If the test fails.
    pub fn with_any_cluster(self, least: usize, body: ClusterBody) {
        self.run(Servers::BySeed(least), Play::Cluster(body));
    }

    /// Runs the test on one real server among `servers - 1` scripted peers.
    ///
    /// # Panics
    ///
    /// If the test fails.
    pub fn with_script(self, servers: usize, body: ScriptBody) {
        self.run(Servers::Always(servers), Play::Script(body));
    }

    /// Runs the test on a service of `servers` servers, which make a snapshot when their logs reach `limit`
    /// bytes.
    ///
    /// # Panics
    ///
    /// If the test fails.
    #[cfg(feature = "kv")]
    pub fn with_service(self, servers: usize, limit: Option<usize>, body: crate::play::KvBody) {
        self.run(Servers::Always(servers), Play::Service { body, limit });
    }

    /// Runs the test on services of 2 to 7 servers: each seed decides how many. They make a snapshot when their
    /// logs reach `limit` bytes.
    ///
    /// # Panics
    ///
    /// If the test fails.
    #[cfg(feature = "kv")]
    pub fn with_any_service(self, limit: Option<usize>, body: crate::play::KvBody) {
        self.run(Servers::BySeed(2), Play::Service { body, limit });
    }

    /// Runs the test on one real server of the service, above a Raft with `servers - 1` scripted peers. It
    /// makes a snapshot when its log reaches `limit` bytes.
    ///
    /// # Panics
    ///
    /// If the test fails.
    #[cfg(feature = "kv")]
    pub fn with_service_script(
        self,
        servers: usize,
        limit: Option<usize>,
        body: crate::play::ServiceScriptBody,
    ) {
        self.run(Servers::Always(servers), Play::ServiceScript { make: crate::kv::KV_SERVER, body, limit });
    }

    /// Runs the test on real clients among `servers` scripted servers of the service.
    ///
    /// # Panics
    ///
    /// If the test fails.
    #[cfg(feature = "kv")]
    pub fn with_client_script(self, servers: usize, body: crate::play::ClientScriptBody) {
        self.run(Servers::Always(servers), Play::ClientScript(body));
    }

    /// Runs the test on a store of several groups.
    ///
    /// # Panics
    ///
    /// If the test fails.
    #[cfg(feature = "shard")]
    pub fn with_groups(self, setup: crate::shard::Setup, body: fn(&mut crate::shard::ShardCluster)) {
        self.run(Servers::Always(setup.servers()), Play::Shards(setup, body));
    }

    /// Runs the test on one real server of a group, as [`Graded::with_service_script`] does.
    ///
    /// # Panics
    ///
    /// If the test fails.
    #[cfg(feature = "shard")]
    pub fn with_group_script(self, limit: Option<usize>, body: crate::play::ServiceScriptBody) {
        self.run(Servers::Always(3), Play::ServiceScript { make: crate::shard::SHARD_SERVER, body, limit });
    }

    fn run(self, servers: Servers, play: Play) {
        let run = RunOf { test: &self.test, servers, play, keep: None };
        on_fatal(end_with_report);
        kit_faults::watch();
        if std::env::var_os(ORDER_ON_STDIN).is_some() {
            answer(run, read_order(), &self.source);
            return;
        }
        let seeds = seeds_from_environment().unwrap_or_else(|message| fail_quietly(&message));
        let grader = Grader { run, replay_suffix: SUFFIX, traces: Traces::None };
        if let Outcome::Failed(failure) = grader.grade(seeds, &mut |_, _| {}).outcome {
            fail_quietly(&failure.report);
        }
    }
}

/// The kit's catalogue.
fn catalog() -> Catalog {
    Catalog::load().expect("the build script has read it")
}

/// Runs a script twice on seed 1, as [`Graded::with_script`] does with the first seed that passes. Returns
/// the report if the two runs differ. For tests of the harness.
///
/// # Panics
///
/// If `id` is not in the catalogue, or the script fails.
pub fn repeat_report(id: &str, servers: usize, body: ScriptBody) -> Option<String> {
    let catalog = catalog();
    let test = catalog.test(id).expect("the catalogue lists it");
    let run = RunOf { test, servers: Servers::Always(servers), play: Play::Script(body), keep: None };
    let first = run_seed(run, 1);
    assert!(first.outcome.is_ok(), "the script fails: {:?}", first.outcome);
    let grader = Grader { run, replay_suffix: "", traces: Traces::None };
    match grader.check_repeatable(&first).outcome {
        Outcome::Passed => None,
        Outcome::Failed(failure) => Some(failure.report),
    }
}

fn read_order() -> Order {
    let mut line = String::new();
    io::stdin().read_line(&mut line).expect("cargo lab sends an order");
    serde_json::from_str(&line).expect("cargo lab and the tests agree on what an order is")
}

/// What `cargo lab` has ordered, for the report of a failure that ends the process.
#[derive(Clone)]
struct Ordered {
    order: Order,
    /// The hash of the source.
    source: String,
    servers: Servers,
    play: Play,
}

static ORDERED: Mutex<Option<Ordered>> = Mutex::new(None);

/// Reports a failure after which the process cannot continue.
fn end_with_report(fatal: &Fatal) {
    let finding = finding_of(&fatal.failure);
    let seed = fatal.seed;
    let catalog = catalog();
    let ordered = ORDERED.lock().clone();
    let Some((Ordered { order, source, servers, play }, test)) = ordered.zip(catalog.test(&fatal.label))
    else {
        match catalog.test(&fatal.label) {
            Some(test) => eprint!("{}", report(test, seed, &finding, RunDetails::default(), SUFFIX)),
            None => eprint!("{}", finding.seen),
        }
        return;
    };
    let run = RunOf { test, servers, play, keep: None };
    let grader = Grader { run, replay_suffix: &order.replay_suffix, traces: Traces::Failures };
    let ended = SeedRun {
        seed,
        outcome: Err(finding.clone()),
        trace_hash: 0,
        virtual_time: finding.at,
        steps: 0,
        trace: recorded_so_far(),
        faults: Vec::new(),
    };
    let Judged { outcome, trace } = grader.last_words(&ended, &finding);
    send_trace(&order, trace);
    send(&order, &seed_record(&ended, outcome.clone()));
    send(&order, &Record::Finished { outcome, source });
}

fn send_trace(order: &Order, trace: Option<TraceFile>) {
    trace.into_iter().for_each(|trace| send(order, &Record::Trace { file: trace.write() }));
}

fn seed_record(seed_run: &SeedRun, outcome: Outcome) -> Record {
    Record::Seed {
        seed: seed_run.seed,
        outcome,
        trace_hash: format!("{:016x}", seed_run.trace_hash),
        virtual_ms: seed_run.virtual_time.as_millis() as u64,
        measures: seed_run.outcome.clone().unwrap_or_default(),
    }
}

fn send(order: &Order, record: &Record) {
    let mut out = io::stdout().lock();
    // An error means that nobody reads the records any more.
    let _ = out.write_all(format_record(&order.nonce, record).as_bytes()).and_then(|()| out.flush());
}

fn answer(run: RunOf<'_>, order: Order, source: &str) {
    let RunOf { servers, play, .. } = run;
    *ORDERED.lock() = Some(Ordered { order: order.clone(), source: source.into(), servers, play });
    let order = &order;
    let run = RunOf { keep: order.keep.as_deref(), ..run };
    // release: omit begin
    #[cfg(feature = "confined")]
    labconfine::student_code().expect("the grader has tried this");
    // release: omit end
    send(order, &Record::Started);
    let traces = if order.trace { Traces::All } else { Traces::Failures };
    let replay_suffix = format!("{}{}", keep_option(order.keep.as_deref()), order.replay_suffix);
    let grader = Grader { run, replay_suffix: &replay_suffix, traces };
    let graded = kit_faults::caught(|| {
        grader.grade(order.seeds, &mut |seed_run, judged| {
            send_trace(order, judged.trace);
            send(order, &seed_record(seed_run, judged.outcome));
        })
    });
    let outcome = match graded {
        Ok(Judged { outcome, trace }) => {
            send_trace(order, trace);
            outcome
        }
        Err(fault) => kit_faults::outcome(run.test, &fault),
    };
    send(order, &Record::Finished { outcome, source: source.into() });
}

/// The seeds that `LAB_SEED` or `LAB_SEEDS` ask for.
fn seeds_from_environment() -> Result<SeedRange, String> {
    let number = |name: &str| match std::env::var(name) {
        Err(_) => Ok(None),
        Ok(text) => match text.parse::<u64>() {
            Ok(number) => Ok(Some(number)),
            Err(_) => Err(format!("{name} must be a whole number, not '{text}'\n")),
        },
    };
    match (number("LAB_SEED")?, number("LAB_SEEDS")?) {
        (Some(_), Some(_)) => {
            Err("set LAB_SEED for one seed or LAB_SEEDS for seeds 1 to N, not both\n".into())
        }
        (Some(seed), None) => Ok(SeedRange { first: seed, last: seed }),
        (None, Some(0)) => Err("LAB_SEEDS must be at least 1\n".into()),
        (None, Some(count)) => Ok(SeedRange { first: 1, last: count }),
        (None, None) => Ok(DEFAULT_SEEDS),
    }
}

/// Fails the running test with this text alone, without the word "panicked" and a backtrace.
fn fail_quietly(text: &str) -> ! {
    eprint!("{text}");
    panic::resume_unwind(Box::new("the test failed"));
}
