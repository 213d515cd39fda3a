//! `cargo lab collect`: combines the results of all shards, and corrects their points.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use lab::Error;
use lab::kit::Kit;
use labgrading::{Catalog, Policy};
use laboutput::quoted;

use crate::class::decisions::adjustments::Adjustments;
use crate::class::decisions::late_days::LateDays;
use crate::class::decisions::policy_note;
use crate::class::decisions::setting::Setting;
use crate::class::decisions::settlements::{SettleArgument, refusal};
use crate::class::decisions::weights::{WeightArgument, describe_effect, original_points};
use crate::class::overview::Book;
use crate::class::results_folder::lock::Lock;
use crate::class::results_folder::plan::Plan;
use crate::class::results_folder::{
    changes, conflicts, decisions_file, ownership, results, shard_tables, summary_file,
};
use crate::class::scores::report::Report;
use crate::class::scores::scoring::{Scoring, grade_all};
use crate::class::verdicts::unscored::{Earns, Unscored};
use crate::privacy;
use crate::stderr::{folded, near, say, shortened};

/// The text of `cargo lab collect --help`.
pub(crate) const HELP: &str = "\
Correct the grades of a class, or combine its shards.

`cargo lab grade DIR --shard 3/16 --out OUT` grades the third of sixteen shards. Once all shards are done, this command \
writes grades.json into OUT and prints the table, just as a single run would. If results are missing, it lists them \
with their shards, and writes nothing. A result for other files, options or kits than those of the latest run counts as \
missing. Rerun those shards: submissions that already have results are skipped.

Four options change points without regrading, in this order: --settle, --weight, --metadata and --adjustments. No verdict \
changes. Each is stored in class-decisions.json, with the policy, and no shard replaces it. For example, this gives \
everyone the points of a faulty test:
  cargo lab collect OUT --weight 2b::backup=full

For a sweep (`cargo lab sweep`), it prints the seeds that failed.

If each machine has its own OUT, give all of them the same --secret, and copy the files into one folder first. It \
warns if the submissions ran on different hidden seeds.

Exit codes: 0 complete; 1 some seeds of a sweep failed; 2 usage error; 3 results are missing, or the kit itself failed.";

#[derive(Args, Debug)]
pub(crate) struct CollectArguments {
    /// The folder with the results.
    #[arg(value_name = "OUT")]
    pub(crate) out: PathBuf,
    /// The table of late days and attempts, as for `cargo lab grade`. It replaces any table that the shards used.
    #[arg(long, value_name = "FILE")]
    metadata: Option<PathBuf>,
    /// Change the points of a test: 0 waives it, `full` gives everyone its points, and `default` undoes the change.
    /// Repeat it for more tests.
    #[arg(long = "weight", value_name = "ID=POINTS")]
    weights: Vec<WeightArgument>,
    /// Decide what a student's tests without a verdict earn: `zero`, `full`, or `excluded` from the maximum. It holds for
    /// the files that were graded, and `default` undoes it. Repeat it for more students.
    #[arg(long = "settle", value_name = "NAME=CHOICE")]
    settlements: Vec<SettleArgument>,
    /// A CSV file with the columns name, adjustment (whole points, such as 3 or -2) and reason. Students see their
    /// reasons. Repeat it for more tables. Together they replace the stored one, so a file with only the titles removes all
    /// adjustments.
    #[arg(long, value_name = "FILE")]
    adjustments: Vec<PathBuf>,
    /// Adopt the catalogue's policy. Otherwise, an assignment keeps the one that it was first graded with. A new `credit`
    /// needs a regrade.
    #[arg(long)]
    update_policy: bool,
    /// Print one JSON object, the content of grades.json, instead of the table.
    #[arg(long)]
    json: bool,
}

impl CollectArguments {
    /// What the options decide, apart from settlements.
    fn settings(&self) -> Vec<Setting> {
        let mut settings: Vec<Setting> =
            self.weights.iter().map(|weight| Setting::Weight(weight.test.clone())).collect();
        for (is_given, setting) in [
            (self.update_policy, Setting::Policy),
            (self.metadata.is_some(), Setting::LateDays),
            (!self.adjustments.is_empty(), Setting::Adjustments),
        ] {
            if is_given {
                settings.push(setting);
            }
        }
        settings
    }
}

/// Writes a summary of a results folder, provided it is complete.
pub(crate) fn run(catalog: &Catalog, arguments: &CollectArguments) -> Result<(), Error> {
    let (plan, reports) = combine(catalog, arguments)?;
    results::print(catalog, &arguments.out, &reports, &plan, arguments.json)
}

pub(crate) fn no_results(arguments: &CollectArguments) -> Error {
    let out = arguments.out.display();
    Error::Usage(format!("there are no results of `cargo lab grade` or `cargo lab sweep` in '{out}'"))
}

/// Records the new decisions, and writes the summary. Nothing is written unless every grade can be computed.
pub(crate) fn combine(catalog: &Catalog, arguments: &CollectArguments) -> Result<(Plan, Vec<Report>), Error> {
    let CollectArguments { out, metadata, weights, adjustments, .. } = arguments;
    // The rights of any other folder must stay as they are.
    if Plan::read(out)?.is_some() {
        privacy::open_folder(out)?;
    }
    let _lock = Lock::for_writing(out)?;
    let mut stored = Plan::read(out)?.ok_or_else(|| no_results(arguments))?;
    if let Some(note) = decisions_file::apply(out, &mut stored)?
        && metadata.is_none()
    {
        say(&note);
    }
    decisions_file::convert_released(out, &mut stored);
    if metadata.is_none() {
        shard_tables::check(out, &stored)?;
    }
    let read = results::read_all(out, &stored, |_, file| (file.unscored(), file.shown.deduction.policy))?;
    let (unscored, policies): (Vec<Unscored>, Vec<_>) = read.into_iter().unzip();
    ownership::check_inputs(out, &stored, metadata.iter().chain(adjustments).map(PathBuf::as_path))?;
    let mut plan = decide(catalog, &stored, arguments, &unscored)?;
    conflicts::check_not_overtaken(out, &plan)?;
    let mut decided = arguments.settings();
    decided.extend(settle(catalog, &mut plan, &arguments.settlements, &unscored)?);
    let superseded = conflicts::check(out, &plan, &decided)?;
    plan.copies.extend(superseded);
    let reports = grade_all(&plan, &unscored)?;
    let authors = plan.authors();
    let summarized = summary_file::read_if_any(out)?.unwrap_or_default();
    let mut notes = plan.decisions.late.removed_from(&stored.decisions.late, &authors);
    notes.extend(changes::lost_corrections(&summarized, &stored));
    if !arguments.update_policy {
        notes.extend(other_policies(&plan, &policies));
    }
    if !adjustments.is_empty() {
        let old = &stored.decisions;
        // A waiver in the same command may pay an appeal twice too. If the stored decisions give no grades, this
        // command repairs them.
        let mut before = grade_all(&stored, &unscored).unwrap_or_else(|_| reports.clone());
        // An adjustment may also make up for a penalty that this command adds.
        for (old, new) in before.iter_mut().zip(&reports) {
            // This command may have given the submission its first score.
            if !old.has_score() {
                old.clone_from(new);
            }
            old.deduction.percent_off = old.deduction.percent_off.max(new.deduction.percent_off);
        }
        let new = &mut plan.decisions;
        new.adjusted_work =
            old.adjusted_work.for_table(&old.adjustments, &new.adjustments, &authors, &before);
        notes.extend(new.adjustments.changes(&old.adjustments, &authors).iter().map(|line| folded(line)));
    }
    notes.extend(policy_note(plan.decisions.policy, catalog.policy, &quoted(near(out))));
    for line in notes {
        say(&line);
    }
    let kit = Kit::find().ok();
    let book = Book::open(catalog, kit.as_ref().map(Kit::root));
    results::conclude(&ownership::open(out)?, &mut plan, &summarized, &book, &reports)?;
    if !weights.is_empty() {
        // The new tables apply to both sides of the comparison, so that it shows only the effect of the weights.
        let mut unweighted = plan.clone();
        unweighted.decisions.weights = stored.decisions.weights;
        if let Ok(before) = grade_all(&unweighted, &unscored) {
            say(&describe_effect(&before, &reports));
        }
    }
    Ok((plan, reports))
}

/// A note if some results were graded under another policy than the plan's, as by a shard with another catalogue.
fn other_policies(plan: &Plan, policies: &[Option<Policy>]) -> Option<String> {
    let policy = plan.decisions.policy?;
    let mut names = Vec::new();
    for (name, own) in plan.submissions.iter().zip(policies) {
        if own.is_some_and(|own| {
            Policy { credit: policy.credit, own_messages: policy.own_messages, ..own } != policy
        }) {
            names.push(name);
        }
    }
    names.first()?;
    Some(folded(&format!(
        "note: the results of {} had another late policy. All now get the one in class-decisions.json, with {} % for a late \
         day. To replace it, edit the catalogue, and pass --update-policy.",
        shortened(&names),
        policy.percent_per_late_day
    )))
}

/// The `stored` plan, with the decisions that the options make.
fn decide(
    catalog: &Catalog,
    stored: &Plan,
    arguments: &CollectArguments,
    unscored: &[Unscored],
) -> Result<Plan, Error> {
    let authors = stored.authors();
    let mut decisions = stored.decisions.clone();
    decisions.weights.set(&arguments.weights, catalog, unscored)?;
    if let Some(table) = &arguments.metadata {
        decisions.late = LateDays::given(table, &authors)?;
    }
    if !arguments.adjustments.is_empty() {
        decisions.adjustments = Adjustments::read_all(&arguments.adjustments, &authors, unscored)?;
    }
    // The oldest folders may have penalties, but no table from which to compute them.
    let knows_late_days = arguments.metadata.is_some() || stored.assignment.is_some();
    if arguments.update_policy {
        if !knows_late_days
            && decisions.late.is_empty()
            && decisions.released_penalties.values().any(|deduction| deduction.percent_off > 0)
        {
            return Err(Error::Usage(folded(
                "an older release did not record this folder's late days, so --update-policy needs --metadata too; \
                 nothing was changed",
            )));
        }
        decisions.policy = Some(catalog.policy);
    } else if knows_late_days {
        decisions.policy.get_or_insert(catalog.policy);
    }
    Ok(Plan { decisions, ..stored.clone() })
}

/// Makes the settlements in `arguments`, and returns what they decide. `class` is in the order of the plan.
fn settle(
    catalog: &Catalog,
    plan: &mut Plan,
    arguments: &[SettleArgument],
    class: &[Unscored],
) -> Result<Vec<Setting>, Error> {
    let mut names: Vec<String> = Vec::new();
    for argument in arguments {
        let name = plan.find_submission(&argument.name)?;
        if names.contains(&name) {
            return Err(refusal(&argument.name, "this submission is named twice"));
        }
        plan.decisions.settlements.withdraw(&name);
        names.push(name);
    }
    let scoring = Scoring::of(plan)?;
    let results: BTreeMap<&String, &Unscored> = plan.submissions.iter().zip(class).collect();
    for (name, argument) in names.iter().zip(arguments) {
        let Some(earns) = argument.earns else { continue };
        let unscored = results[name];
        let report = scoring.grade(name, unscored)?;
        let mut open = report.undecided();
        // One student may be an exception to a policy that welcomes their own messages.
        if open.is_empty() {
            open = unscored.without_verdict();
            open.retain(|test| !report.corrections.is_waived(&test.id));
        }
        if open.is_empty() {
            return Err(refusal(&argument.name, "no test of this submission lacks a verdict"));
        }
        if earns == Earns::Excluded && open.len() == report.tests.len() {
            return Err(refusal(&argument.name, "no test has a verdict, so there is no score to scale"));
        }
        let mut tests = BTreeMap::new();
        for test in open {
            let points = match plan.assignment.as_ref().and_then(|all| all.points.get(&test.id)) {
                Some(&points) => points,
                None => original_points(&test.id, catalog, class).map_err(|why| refusal(&test.id, &why))?,
            };
            tests.insert(test.id.clone(), points);
        }
        plan.decisions.settlements.add(name, &unscored.facts, tests, earns);
    }
    Ok(names.into_iter().map(Setting::Settlement).collect())
}
