//! `cargo run --example stories -- NAME [FILE]`, which prints the events of one design of the lock and transaction
//! experiments, or writes its trace to a file. It is kept for the books of earlier releases.

use std::ffi::OsString;
use std::path::Path;

use lab::Error;
use lab::os::output::Output;
use lab::terminal::put;
use labtrace::{Kind, seconds};

use crate::locks::{self, zookeeper};
use crate::record::record;
use crate::transactions;

/// The first argument that the example passes to this program.
pub(super) const OPTION: &str = "--story";

/// Every run uses the same seed, so that the output matches the book.
const SEED: u64 = 1;

/// The name of the story that prints a table from many runs instead of a single trace.
const MESSAGES: &str = "lock-messages";

pub(super) fn run(words: &[OsString]) -> Result<(), Error> {
    let name = words.first().map(|name| name.to_string_lossy()).unwrap_or_default();
    if name == MESSAGES {
        put("  waiting clients   all watch the holder    each watches its predecessor\n");
        for waiters in [2, 10, 30] {
            let [all, one] = messages(waiters);
            put(format_args!("{waiters:>17}   {all:>20}   {one:>29}\n"));
        }
        return Ok(());
    }
    let experiments = locks::EXPERIMENTS.iter().chain(&transactions::EXPERIMENTS);
    let stories = experiments.flat_map(|one| one.designs.iter().map(move |design| (one, design)));
    let Some((experiment, (_, program))) = stories.clone().find(|(_, (known, _))| *known == name) else {
        let names = Vec::from_iter(stories.map(|(_, (name, _))| *name)).join("\n  ");
        return Err(Error::Usage(format!("specify one of these after `--`:\n  {MESSAGES}\n  {names}")));
    };
    let trace = record(&name, *program, &experiment.defaults(), SEED);
    if let Some(file) = words.get(1) {
        return Output::Recording
            .write(Path::new(file), trace.write())
            .map_err(|error| Error::Usage(error.to_string()));
    }
    let names = &trace.names;
    for row in trace.rows() {
        put(format_args!("{:>9}  {}  {}\n", seconds(row.at), names[row.node], row.in_words(names)));
    }
    if let Some(verdict) = &trace.verdict {
        put(format_args!("\n{}\n", verdict.summary));
    }
    Ok(())
}

/// The number of messages that follow the release of ZooKeeper's lock, in each design.
fn messages(waiters: u64) -> [usize; 2] {
    let settings = zookeeper::EXPERIMENT.defaults().with("waiters", waiters);
    [0, 1].map(|design| {
        let trace = record(MESSAGES, zookeeper::EXPERIMENT.designs[design].1, &settings, SEED);
        let rows = trace.rows();
        let after = rows.iter().skip_while(|row| row.text != zookeeper::RELEASES);
        after.filter(|row| matches!(row.kind, Kind::Request | Kind::Reply)).count()
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_release_wakes_all_who_watch_the_holder_but_only_one_neighbour() {
        // Each remaining waiter costs four messages: a notification, a list request, its reply, and a new watch.
        for waiters in [2, 10, 30] {
            assert_eq!(super::messages(waiters), [4 * waiters as usize + 1, 5]);
        }
    }
}
