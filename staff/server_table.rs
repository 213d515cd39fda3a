//! Compares the server table of reports with the servers' memory, at many moments of random fault storms.
//!
//! `staff/ci/server-table` makes a server log its state whenever it releases its lock, before and after the save.

use std::collections::BTreeMap;
use std::time::Duration;

use harness_core::nemesis::{Mix, Storm};
use harness_core::runner::run_benchmark;
use harness_raft::{Cluster, DECODER, Monitor};
use labrpc::Recording;
use labtrace::{EventKind, Trace};

/// The number of moments at which each run is compared.
const MOMENTS: usize = 60;

/// A row of the table, by column. The columns of the log are named after their indexes.
type Row = BTreeMap<String, String>;

fn storm(seed: u64) -> Trace {
    harness::link();
    let servers = [3, 5, 1, 3, 4][seed as usize % 5];
    let run = run_benchmark(servers, seed, Recording::Details, &DECODER, |context| {
        let monitor = Monitor::install(context);
        // The table must also be right after a violation.
        monitor.turn_off();
        let mut cluster = Cluster::new(monitor, None, None);
        cluster.snapshot_every(8);
        cluster.run_nemesis(Storm::new(Duration::from_secs(4), 10, Mix::Crashes));
    });
    run.1
}

/// Parses a logged state: term, role, vote, commit index, compacted entries, whether there is a snapshot, and log.
fn true_row(state: &str) -> Row {
    let words: Vec<&str> = state.split([' ', ',', '[', ']']).filter(|word| !word.is_empty()).collect();
    let vote = words[2].replace("None", "-").replace("Some(", "S").replace(')', "");
    let named =
        [("term", words[0]), ("role", &words[1].to_lowercase()), ("vote", &vote), ("commit", words[3])];
    let compacted =
        vec![if words[5] == "true" { "s" } else { "lost" }; words[4].parse().expect("it is an index")];
    let log = (1..)
        .zip(compacted.iter().chain(&words[6..]))
        .map(|(index, term)| (format!("{index}"), (*term).into()));
    named.iter().map(|&(name, value)| (name.into(), value.into())).chain(log).collect()
}

/// Parses a row of a table, except for `applied`, which the harness observes directly.
fn shown_row(header: &str, row: &str) -> Row {
    let columns = header.split_whitespace().filter(|word| !["log", "on", "disk"].contains(word));
    let cells = columns.zip(row.split_whitespace().skip(1).chain(std::iter::repeat("")));
    cells
        .filter(|(column, _)| *column != "applied")
        .map(|(column, cell)| (column.into(), cell.into()))
        .collect()
}

/// True if a cell, such as `5`, `5+` or `?`, is right about the true value.
fn allows(cell: &str, value: &str) -> bool {
    let number = |text: &str| text.parse::<usize>().expect("it is an index");
    match cell.strip_suffix('+') {
        Some(least) => number(value) >= number(least),
        None => cell == "?" || cell == value,
    }
}

/// The last two states that the current incarnation on `node` has logged. They differ only during a save.
fn true_rows(trace: &Trace, node: usize, at: Duration) -> Vec<Row> {
    let past = &trace.events[..trace.events.partition_point(|event| event.at <= at)];
    let own = past.iter().rev().filter(|event| event.node == node);
    let alive = own.take_while(|event| !matches!(event.deed, EventKind::Crashed));
    alive.filter_map(|event| event.text.strip_prefix("INFO: state ")).take(2).map(true_row).collect()
}

/// Moments spread over a run, half of them right after a server has changed its term, role or vote.
fn moments(trace: &Trace) -> Vec<Duration> {
    let mut last = BTreeMap::new();
    let (changes, others): (Vec<_>, Vec<_>) = trace.events.iter().partition(|event| {
        let state =
            event.text.strip_prefix("INFO: state ").map(|state| Vec::from_iter(state.split(' ').take(3)));
        state.is_some_and(|state| last.insert(event.node, state.clone()) != Some(state))
    });
    let sample = [&changes, &others].map(|events| events.iter().step_by(2 * events.len() / MOMENTS + 1));
    sample.into_iter().flatten().map(|event| event.at).collect()
}

#[test]
#[ignore = "needs the instrumented servers of staff/ci/server-table"]
fn every_cell_is_right_or_unknown() {
    let (mut known, mut all) = (0, 0);
    for seed in 1..=10 {
        let trace = storm(seed);
        for at in moments(&trace) {
            let table = trace.state_table(at, trace.servers);
            for (node, row) in table.iter().enumerate().skip(1) {
                let truth = true_rows(&trace, node, at);
                if truth.len() < 2 {
                    continue;
                }
                for (column, cell) in shown_row(&table[0], row) {
                    assert!(
                        truth.iter().any(|row| allows(&cell, row.get(&column).map_or("", String::as_str))),
                        "seed {seed}, at {at:?}: column {column} should be {:?}:\n{}\n{row}",
                        truth[0].get(&column),
                        table[0],
                    );
                    if ["term", "role", "vote"].contains(&column.as_str()) {
                        (known, all) = (known + usize::from(cell != "?"), all + 1);
                    }
                }
            }
        }
    }
    println!("{known} of {all} terms, roles and votes are known");
    assert!(all > 1_000 && known > all / 2, "a table of question marks is right, but useless");
}
