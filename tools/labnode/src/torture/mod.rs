//! `cargo lab torture`: injects faults into a cluster under load, and checks the clients' history.
//!
//! `plan.rs` generates the faults, some of them as scripted scenarios (`scenarios.rs`), and `nemesis.rs` injects
//! them. `workload.rs` runs the clients, `history.rs` records their operations, and `verdict.rs` checks the result.
//! `operator_errors.rs` and `large_values.rs` contain more scenarios, and `leader_gap.rs` times the elections.
//! `membership.rs` adds and removes servers.
//!
//! With `--locks`, additional clients compete for the student's lock: `lock_client.rs` is one such client,
//! `lock_workload.rs` pauses them, and `resource.rs` is the protected resource.

mod client;
mod history;
mod large_values;
mod leader_gap;
pub(crate) mod lock_client;
mod lock_workload;
mod membership;
mod nemesis;
mod operator_errors;
mod plan;
mod resource;
mod scenarios;
mod verdict;
mod workload;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use clap::Args;
use clap::builder::PossibleValuesParser;
use laboutput::Folder;
use labrpc::{Purpose, Stream, rng};
use parking_lot::Mutex;

use self::history::History;
use self::lock_workload::LockWorkload;
use self::nemesis::{Exit, Nemesis};
use self::plan::{Part, Plan};
use self::scenarios::{CHANGES, Faults, GROW_AND_REPLACE, Scenario};
use self::verdict::{Findings, UnansweredRead};
use self::workload::{Client, Entry, Workload};
use crate::cluster::{self, Action, Cluster, SERVERS_MAX};
use crate::console::print::put;
use crate::error::{Error, PASSED, UNDECIDED};
use crate::membership::IDS;
use crate::membership::probe;
use crate::os::program::termination_flag;

/// The subfolder for the cluster. The output folder's list identifies that cluster by its name.
const SERVERS: &str = "servers";

/// The number of clients that perform the final reads.
const READERS: usize = 8;

/// By default, a run has one incident and one membership change for this many kills.
const KILLS_PER_INCIDENT: usize = 5;

/// The maximum number of membership changes in a run. Each may use up an ID.
const CHANGES_MAX: usize = 32;

/// The options of `cargo lab torture`.
#[derive(Args, Debug)]
pub(crate) struct TortureArguments {
    /// How many times to kill a server.
    #[arg(long, value_name = "N", default_value_t = 20)]
    kills: usize,
    /// How many times to pause a server.
    #[arg(long, value_name = "N", default_value_t = 5)]
    pauses: usize,
    /// How many times to partition the network.
    #[arg(long, value_name = "N", default_value_t = 5)]
    cuts: usize,
    /// How many scenarios with operator errors or large values to add; by default, one for every five kills, and at
    /// most one for every pause.
    #[arg(long, value_name = "N")]
    incidents: Option<usize>,
    /// How many scenarios with a membership change to add, if your code supports them; the default is that of
    /// --incidents.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(..=CHANGES_MAX as i64))]
    changes: Option<u8>,
    /// Fail if a healthy majority has no leader for longer than this.
    #[arg(long, value_name = "SECONDS")]
    max_gap: Option<u64>,
    /// The number of clients; by default, it is derived from the seed.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=500))]
    clients: Option<u64>,
    /// The number of servers.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=SERVERS_MAX as i64))]
    nodes: u8,
    /// The first client port; the others follow it. By default, the first free ports are used.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1024..65000))]
    port: Option<u16>,
    /// Run only this scenario, as often as the fault counts allow.
    #[arg(long, visible_alias = "scene", value_name = "NAME", value_parser = PossibleValuesParser::new(Scenario::all().map(|scenario| scenario.name)))]
    scenario: Option<String>,
    /// Add clients that compete for your lock (3E), and pause some of them while they hold it.
    #[arg(long)]
    locks: bool,
    /// Sync each write individually.
    #[arg(long)]
    no_batch: bool,
    /// Sync writes in batches (group commit). This is the default.
    #[arg(long, hide = true, overrides_with = "no_batch")]
    batch: bool,
    /// The seed for the fault plan; random by default.
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// The folder for the plan, the history and the verdict.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// Runs a torture test. Returns the exit code for the verdict.
pub(crate) fn run(arguments: &TortureArguments) -> Result<u8, Error> {
    let TortureArguments { kills, pauses, cuts, nodes, .. } = *arguments;
    let seed = arguments.seed.unwrap_or_else(|| rng::range(0..1_000_000));
    let out =
        arguments.out.clone().unwrap_or_else(|| crate::os::files::folder("torture").join(seed.to_string()));
    let mut plan = draw_plan(arguments, seed)?;
    let lack = leave_out_unsupported(&mut plan, arguments)?;
    put(format_args!(
        "seed {seed}: {kills} kills, {pauses} pauses and {cuts} partitions in about {} s, {} clients\n",
        plan.length().as_secs(),
        plan.clients
    ));
    if let Some(lack) = lack {
        put(format_args!("This run makes no membership changes, because\n{lack}\n"));
    }

    let (folder, data) = (Folder::new(&out), out.join(SERVERS));
    folder.write("plan.txt", plan.to_string())?;
    cluster::vacate(&data, |name| folder.has_written(SERVERS, name.as_bytes()))?;
    let mut cluster = Cluster::open(&data, Some(nodes.into()), arguments.port)?;
    folder.record(SERVERS, cluster.name().as_bytes())?;
    // With such a low threshold, a snapshot is always in progress.
    cluster.options.push("--snapshot-at=10000");
    cluster.options.extend(arguments.no_batch.then_some("--no-batch"));
    for start in cluster.members().into_iter().map(|server| Action::Start { server }) {
        cluster.act(&start).map_err(|error| cluster.explain(&start, error))?;
    }
    let addresses = (0..IDS).map(|server| cluster.address(server)).collect();
    let load = Workload::new(addresses, cluster.members(), History::new(&folder)?, plan.rest);
    let locks = arguments.locks.then(|| LockWorkload::start(&cluster)).transpose()?;
    let cluster = Mutex::new(cluster);
    let (findings, gap) = thread::scope(|scope| {
        let (keep_running, running) = mpsc::channel();
        let watching = scope.spawn(|| leader_gap::watch(&cluster, &load.record, running));
        let findings = inject_faults(&cluster, &plan, &load, locks, seed);
        drop(keep_running);
        (findings, watching.join().expect("polling does not panic"))
    });
    drop(cluster);

    let history = load.record.finish(&folder)?;
    let Some(findings) = findings? else {
        put("interrupted, so there is no verdict\n");
        return Ok(UNDECIDED);
    };
    let findings = Findings { gap, max_gap: arguments.max_gap.map(Duration::from_secs), ..findings };
    let (code, verdict) = verdict::judge(&history, &findings);
    let text = format!("{}\n{verdict}", verdict::work_done(&history));
    folder.write("verdict.txt", &text)?;
    if code == PASSED {
        cluster::remove(&data)?;
    }
    put(format_args!("{text}\nThe plan, the history and this verdict are in {}.\n", out.display()));
    Ok(code)
}

/// Generates the plan that the options ask for.
fn draw_plan(arguments: &TortureArguments, seed: u64) -> Result<Plan, Error> {
    let TortureArguments { kills, pauses, cuts, nodes, .. } = *arguments;
    let mut plan =
        Plan::draw(seed, nodes.into(), Faults { kills, pauses, cuts }, arguments.scenario.as_deref());
    let (usual, only) = (pauses.min(kills / KILLS_PER_INCIDENT), arguments.scenario.as_deref());
    plan.add_incidents(seed, nodes.into(), arguments.incidents.unwrap_or(usual), only);
    let is_named = CHANGES.iter().chain([&GROW_AND_REPLACE]).any(|scenario| Some(scenario.name) == only);
    let changes = arguments.changes.map_or(usual.clamp(is_named.into(), CHANGES_MAX), usize::from);
    plan.add_changes(seed, nodes.into(), changes, only);
    plan.clients = arguments.clients.unwrap_or(plan.clients);
    if let Some(scenario) = &arguments.scenario
        && !plan.parts.iter().chain(&plan.changes).any(|part| matches!(part, Part::Scenario(_)))
    {
        return Err(Error::usage(format!(
            "there are too few servers or faults for the scenario {scenario}; try\n  \
             --nodes 3 --kills 20 --pauses 5 --cuts 5 --incidents 4"
        )));
    }
    Ok(plan)
}

/// Drops the plan's membership changes if the code cannot handle them, and returns what it lacks.
///
/// # Errors
///
/// If the options ask for such changes.
fn leave_out_unsupported(plan: &mut Plan, arguments: &TortureArguments) -> Result<Option<String>, Error> {
    let lack = if plan.changes.is_empty() { None } else { probe::check().err() };
    let Some(lack) = lack else { return Ok(None) };
    if arguments.changes.is_some() || arguments.scenario.is_some() {
        return Err(Error::usage(lack));
    }
    plan.changes.clear();
    Ok(Some(lack))
}

/// Executes the plan under load, then reads all keys. Returns `None` if it was interrupted.
fn inject_faults(
    cluster: &Mutex<Cluster>,
    plan: &Plan,
    load: &Workload,
    locks: Option<LockWorkload>,
    seed: u64,
) -> Result<Option<Findings>, Error> {
    let is_interrupted = termination_flag()?;
    let random = Stream::new(seed, Purpose::Faults, 1);
    let mut nemesis = Nemesis::new(cluster, load, &is_interrupted, random);
    let (done, append_log, found) = thread::scope(|scope| {
        let work = |number| scope.spawn(move || Client::new(load, seed, number).work());
        let working: Vec<_> = (0..plan.clients).map(work).collect();
        let done = execute(&plan.parts, &mut nemesis);
        load.stop.store(done.is_err() || plan.changes.is_empty(), Ordering::Relaxed);
        // The lock's clients know only the original servers.
        let found = locks.map(|locks| locks.finish(done.is_ok()));
        let done = done.and_then(|()| execute(&plan.changes, &mut nemesis));
        load.stop.store(true, Ordering::Relaxed);
        let append_logs: Result<Vec<_>, _> = working.into_iter().map(|client| client.join()).collect();
        (
            done,
            append_logs.map(|append_logs| append_logs.into_iter().flatten().collect::<Vec<Entry>>()),
            found,
        )
    });
    let mut findings = Findings {
        append_log: append_log.map_err(|_| Error::failed("a client panicked"))?,
        ..Findings::default()
    };
    findings.append_log.extend(nemesis.append_log());
    findings.locks = found;
    let done = done.and_then(|()| read_everything(&mut nemesis, load, &mut findings));
    findings.changes = nemesis.changes.clone();
    findings.incomplete = nemesis.incomplete;
    findings.ended = nemesis.ended();
    match done {
        Ok(()) | Err(Exit::Unmet(_) | Exit::Broken) => Ok(Some(findings)),
        Err(Exit::Unanswered(read)) => Ok(Some(Findings { silence: Some(read), ..findings })),
        Err(Exit::Stuck(change)) => {
            findings.changes.stuck = Some(change);
            Ok(Some(findings))
        }
        // The lock's clients may have seen the effects of the kit's fault.
        Err(Exit::Kit(fault)) => Ok(Some(Findings { kit_fault: Some(fault), locks: None, ..findings })),
        Err(Exit::Interrupted) => Ok(None),
        Err(Exit::Error(error)) => Err(error),
    }
}

/// Executes parts of the plan. All faults are healed when it returns.
fn execute(parts: &[Part], nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    for part in parts {
        let done = match part {
            Part::Faults(steps) => nemesis.execute(steps),
            Part::Scenario(scenario) => {
                nemesis.note(&scenario.to_string());
                put(format_args!("{:>4} s  {scenario}\n", nemesis.elapsed().as_secs()));
                (scenario.play)(nemesis)
            }
        };
        if let Err(Exit::Unmet(why)) = &done {
            nemesis.note(&format!("the scenario ended early: {why}"));
            put(format_args!("        ended early: {why}\n"));
            nemesis.incomplete += 1;
        }
        done.or_else(Exit::or_go_on)?;
        nemesis.restore()?;
    }
    Ok(())
}

/// Reads all keys with each server as leader in turn, because a leader replies from its own state. Then kills one
/// server and checks that the others stay available.
fn read_everything(nemesis: &mut Nemesis<'_>, load: &Workload, findings: &mut Findings) -> Result<(), Exit> {
    let append_logs = findings.append_log.iter().map(|entry| entry.key.clone());
    let keys: BTreeSet<String> = append_logs.chain(Workload::shared_keys()).collect();
    let keys: Vec<String> = keys.into_iter().collect();
    for server in nemesis.others(&[]) {
        nemesis.note(&format!("making server {server} leader and reading all keys"));
        membership::lead(nemesis, server).or_else(Exit::or_go_on)?;
        for (key, value) in read(load, &keys) {
            match value {
                Some(value) => _ = findings.found.entry(key).or_default().insert(value),
                None => {
                    findings.silence = Some(UnansweredRead { key, down: None });
                    return Ok(());
                }
            }
        }
    }
    let members = nemesis.cluster().members();
    if members.len() > 2 {
        let server = nemesis
            .leader()
            .map(|leader| leader.server)
            .or_else(|exit| exit.or_go_on().map(|()| members[0]))?;
        nemesis.kill(server)?;
        let read = read(load, &keys[..1]);
        findings.silence = read.into_iter().find_map(|(key, value)| match value {
            Some(_) => None,
            None => Some(UnansweredRead { key, down: Some(server) }),
        });
        nemesis.restore()?;
    }
    Ok(())
}

/// Reads keys. The value is `None` if the read timed out.
fn read(load: &Workload, keys: &[String]) -> Vec<(String, Option<String>)> {
    let is_silent = AtomicBool::new(false);
    let read = |keys: &[String]| -> Vec<(String, Option<String>)> {
        let mut client = Client::new(load, rng::next_u64(), 0);
        // If the cluster is unresponsive, trying the remaining keys would only waste time.
        let keys = keys.iter().take_while(|_| !is_silent.load(Ordering::Relaxed));
        let read = |key: &String| {
            let value = client.read(key);
            is_silent.fetch_or(value.is_none(), Ordering::Relaxed);
            (key.clone(), value)
        };
        keys.map(read).collect()
    };
    thread::scope(|scope| {
        let parts = keys.chunks(keys.len().div_ceil(READERS));
        let readers: Vec<_> = parts.map(|part| scope.spawn(|| read(part))).collect();
        readers.into_iter().flat_map(|reader| reader.join().expect("a reader does not panic")).collect()
    })
}
