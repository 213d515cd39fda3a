//! `cargo lab collect`: combines the results of all shards.

use std::path::PathBuf;

use clap::Args;
use lab::Error;
use labgrading::Catalog;

use super::sweep;
use crate::stderr::shortened;
use crate::submissions::plan::Plan;
use crate::submissions::results;

/// The text of `cargo lab collect --help`.
pub(crate) const HELP: &str = "\
Combine the results of a class that was graded in shards.

`cargo lab grade DIR --shard 3/16 --out OUT` grades the third of sixteen shards. Once all shards are done, this command \
writes grades.json into OUT and prints the table, just as a single run would. If results are missing, it lists them \
with their shards, and writes nothing. Rerun those shards: submissions that already have results are skipped.

For a sweep (`cargo lab sweep`), it prints the seeds that failed.

If each machine has its own OUT, give all of them the same --secret, and copy the files into one folder first.

Exit codes: 0 complete; 1 some seeds of a sweep failed; 2 usage error; 3 results are missing, or the kit itself failed.";

#[derive(Args, Debug)]
pub(crate) struct CollectArguments {
    /// The folder with the results.
    #[arg(value_name = "OUT")]
    out: PathBuf,
    /// Print one JSON object, the content of grades.json, instead of the table.
    #[arg(long)]
    json: bool,
}

/// Writes a summary of a results folder, provided it is complete. Returns false for a sweep with failing seeds.
pub(crate) fn run(catalog: &Catalog, arguments: &CollectArguments) -> Result<bool, Error> {
    let out = &arguments.out;
    let Some(plan) = Plan::read(out)? else {
        if let Some(has_passed) = sweep::collect(out)? {
            return Ok(has_passed);
        }
        return Err(Error::Usage(format!(
            "there are no results of `cargo lab grade` or `cargo lab sweep` in '{}'",
            out.display()
        )));
    };
    let mut reports = Vec::new();
    let mut missing = Vec::new();
    for (place, name) in plan.submissions.iter().enumerate() {
        match results::read(out, name) {
            Some(report) => reports.push(report),
            None => missing.push((plan.shard_of(place).number, name)),
        }
    }
    if missing.is_empty() {
        return results::finish(catalog, out, &reports, &plan, arguments.json).map(|()| true);
    }
    let names: Vec<&String> = missing.iter().map(|(_, name)| *name).collect();
    let mut shards: Vec<usize> = missing.iter().map(|(shard, _)| *shard).collect();
    shards.sort_unstable();
    shards.dedup();
    let shards: Vec<String> = shards.iter().map(usize::to_string).collect();
    Err(Error::Kit(format!(
        "{} of {} submissions have no result yet: {}.\nIncomplete shards (of {}): {}. Grade them with \
         `cargo lab grade DIR --out OUT --shard {}/{}` and so on.",
        missing.len(),
        plan.submissions.len(),
        shortened(&names),
        plan.shards,
        shards.join(","),
        shards[0],
        plan.shards
    )))
}
