//! `cargo lab collect`: combines the results of all shards, and corrects their points.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use lab::Error;
use lab::kit::Kit;
use labgrading::Catalog;

use super::sweep;
use crate::stderr::{folded, say};
use crate::submissions::corrections::adjustments::Adjustments;
use crate::submissions::corrections::weights::{WeightArgument, describe_effect};
use crate::submissions::overview::Book;
use crate::submissions::plan::Plan;
use crate::submissions::report::Report;
use crate::submissions::scoring::Scoring;
use crate::submissions::{late_days, ownership, results};

/// The text of `cargo lab collect --help`.
pub(crate) const HELP: &str = "\
Combine the results of a class that was graded in shards, or correct its points.

`cargo lab grade DIR --shard 3/16 --out OUT` grades the third of sixteen shards. Once all shards are done, this command \
writes grades.json into OUT and prints the table, just as a single run would. If results are missing, it lists them \
with their shards, and writes nothing. A result for other files, options or kits than those of the latest run counts as \
missing. Rerun those shards: submissions that already have results are skipped.

Three options change points without regrading, in this order: --weight, --metadata and --adjustments. No verdict \
changes. Each is stored with the results, and later runs of `collect` and `grade` keep it. For example, this waives a \
test, which lowers everyone's maximum, and so can lower the grade of those who passed it:
  cargo lab collect OUT --weight 2b::backup=0

For a sweep (`cargo lab sweep`), it prints the seeds that failed.

If each machine has its own OUT, give all of them the same --secret, and copy the files into one folder first. It \
warns if the submissions ran on different hidden seeds.

Exit codes: 0 complete; 1 some seeds of a sweep failed; 2 usage error; 3 results are missing, or the kit itself failed.";

#[derive(Args, Debug)]
pub(crate) struct CollectArguments {
    /// The folder with the results.
    #[arg(value_name = "OUT")]
    out: PathBuf,
    /// The table of late days and attempts, as for `cargo lab grade`. It replaces any table that the shards used.
    #[arg(long, value_name = "FILE")]
    metadata: Option<PathBuf>,
    /// Change the points of a test: 0 waives it, `full` gives everyone its points, and `default` undoes the change.
    /// Repeat it for more tests.
    #[arg(long = "weight", value_name = "ID=POINTS")]
    weights: Vec<WeightArgument>,
    /// A CSV file with the columns name, adjustment (whole points, such as 3 or -2) and reason. Students see their
    /// reasons. It replaces the stored table, so a file with only the titles removes all adjustments.
    #[arg(long, value_name = "FILE")]
    adjustments: Option<PathBuf>,
    /// Print one JSON object, the content of grades.json, instead of the table.
    #[arg(long)]
    json: bool,
}

/// Writes a summary of a results folder, provided it is complete. Returns false for a sweep with failing seeds.
pub(crate) fn run(catalog: &Catalog, arguments: &CollectArguments) -> Result<bool, Error> {
    let out = &arguments.out;
    lab::os::output::check_folder(out)?;
    let Some(mut plan) = Plan::read(out)? else {
        if let Some(has_passed) = sweep::collect(out)? {
            return Ok(has_passed);
        }
        return Err(Error::Usage(format!(
            "there are no results of `cargo lab grade` or `cargo lab sweep` in '{}'",
            out.display()
        )));
    };
    let reports = combine(catalog, &mut plan, arguments)?;
    warn_of_different_seeds(out, &plan);
    results::print(catalog, out, &reports, &plan, arguments.json).map(|()| true)
}

/// Recomputes all grades, and writes the summary. New tables and weights are checked first, and stored for later runs.
pub(super) fn combine(
    catalog: &Catalog,
    plan: &mut Plan,
    arguments: &CollectArguments,
) -> Result<Vec<Report>, Error> {
    let CollectArguments { out, metadata, weights, adjustments, .. } = arguments;
    let (mut reports, stored) = (results::read_all(out, plan)?, plan.clone());
    ownership::check_inputs(out, plan, metadata.iter().chain(adjustments).map(PathBuf::as_path))?;
    plan.weights.set(weights, catalog, &reports)?;
    if let Some(table) = metadata {
        plan.late = late_days::late_days(Some(table), Some(&plan.late), &plan.authors())?;
    }
    if let Some(table) = adjustments {
        plan.adjustments = Adjustments::read(table, &plan.authors(), &reports)?;
        let authors = plan.authors();
        plan.adjusted_work.update(&stored.adjustments, &plan.adjustments, &authors, &reports);
        for line in plan.adjustments.changes(&stored.adjustments, &authors) {
            say(&folded(&line));
        }
    }
    // A shard may have run with an earlier table of late days. An older folder may have penalties, but no table.
    let policy = (metadata.is_some() || plan.assignment.is_some()).then_some(catalog.policy);
    let scoring = Scoring::of(plan, policy)?;
    let mut before = Vec::new();
    if !weights.is_empty() {
        // The new tables apply to both sides of the comparison, so that it shows only the effect of the weights.
        let old_weights = Scoring::of(&Plan { weights: stored.weights.clone(), ..plan.clone() }, policy)?;
        before.clone_from(&reports);
        for (name, report) in plan.submissions.iter().zip(&mut before) {
            old_weights.apply(name, report)?;
        }
    }
    let out = &ownership::open(out)?;
    if *plan != stored {
        results::prepare(out, false)?;
        plan.write(out)?;
    }
    let kit = Kit::find().ok();
    results::conclude(out, plan, &scoring, &Book::open(catalog, kit.as_ref().map(Kit::root)), &mut reports)?;
    if !weights.is_empty() {
        say(&describe_effect(&before, &reports));
    }
    Ok(reports)
}

/// Warns if the shards used different secrets or derivations.
fn warn_of_different_seeds(out: &Path, plan: &Plan) {
    let mut seen = BTreeMap::new();
    for name in &plan.submissions {
        for (test, seed) in results::first_hidden_seeds(out, name) {
            let (other, other_seed) = *seen.entry(test).or_insert((name, seed));
            // A test whose process died may not list all of its seeds.
            if seed.abs_diff(other_seed) >= plan.hidden_seeds.max(1) {
                return say(&format!(
                    "warning: {other} and {name} ran on different hidden seeds.\n\
                     For equal seeds, rerun all shards in this folder, with one --secret."
                ));
            }
        }
    }
}
