//! `cargo lab bugs`: grades bugs, variants, steps and mutants, and maintains their patches.

use std::num::NonZero;
use std::path::PathBuf;

use clap::{ArgGroup, Args};
use lab::Error;
use lab::commands::parse_count;
use lab::kit::Kit;
use lab::os::output::check_folder;
use labgrading::Catalog;
use labstaff::class::Shard;

use crate::bugs::{self, Habit, Options, Selection, mutants};

/// The text of `cargo lab bugs --help`.
pub(crate) const HELP: &str = "\
Check that the tests catch every bug in the collection, and pass every correct variant.

A bug (staff/bugs/raft/E01-vote-twice.patch) is applied to the reference. The tests of its stage must catch it \
within the number of seeds in its header, with the failure class that the header names. A variant (staff/variants), \
the reference and the model solution must pass the stages that use its files. A step (staff/steps) is \
the reference reduced to what a student has written so far: it must pass the checkpoints up to its task, \
and no others.

Each bug is run against the test that staff/bugs/TABLE.md records for it, and against its whole stage only if that test misses \
it. The command then checks the reports for flaws, compares the golden ones with the .report files \
beside their patches, and measures their length and cost. --table also updates that table, and writes \
example reports to target/lab/REPORTS.md.
  cargo lab bugs bugs steps
  cargo lab bugs bugs --table --resume
  cargo lab bugs variants --seeds 1000 --shard 3/12 --resume

If you name a bug, the command runs the whole stage, shows and checks the report, and updates the \
table. If a test failed after fewer seeds with a different failure class, that report comes first, because a \
student would see it first. The replay command in a report names the bug:
  cargo lab replay 2a::vote_table --seed 1 --bug E01

--stage shows which other stages or tests catch a bug, and runs only those tests on variants. A bug may be caught on \
seed 1 by luck: with --ranges, it counts as caught only if most seed ranges catch it.
  cargo lab bugs E01 --stage 2b,2c --seeds 100
  cargo lab bugs variants --stage 2a::re_election --seeds 1000
  cargo lab bugs bugs --ranges 5

To write or change a patch, give it a header, export it, edit the files, and import them:
  cargo lab bugs E99 --export target/edit
  cargo lab bugs E99 --import target/edit

`cargo lab bugs mutants` generates small changes to the reference instead: a deleted statement, a negated \
condition, a briefly released lock. It lists the mutants that survive the tests, unless \
staff/bugs/mutants.toml gives a reason. A full run takes over half an hour and writes target/lab/MUTANTS.md.

Name variants after `mutants`, one for each lab, to change their code instead. About 40 mutants then run the required \
stages in order, and the command prints the first test that catches each. --sample chooses 40 others.
  cargo lab bugs mutants model_raft model_kv --sample 1

A patch that is malformed, does not apply, or does not compile is reported, and the others are still graded.

Exit codes: 0 all bugs caught and all variants passed; 1 a bug was missed or a variant failed; 2 usage error; \
3 something could not be graded, or the kit itself failed; 4 interrupted.";

/// The name that selects the mutants.
const MUTANTS: &str = "mutants";

/// The name that selects all stages.
const ALL_STAGES: &str = "all";

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("grading").multiple(true))]
#[command(group = ArgGroup::new("editing").conflicts_with("grading"))]
pub(crate) struct BugsArguments {
    /// Bugs (E01), variants (event_loop, reference, model_raft) or steps (2a-1-voter), or the groups `bugs`,
    /// `variants` or `steps`; all three by default. Or `mutants`, and any variants to mutate.
    #[arg(value_name = "ID")]
    names: Vec<String>,
    /// Run seeds 1 to N instead of the default: a bug's own limit, 20 for variants, 3 for steps.
    #[arg(long, group = "grading", value_name = "N", allow_negative_numbers = true, value_parser = parse_count)]
    seeds: Option<u64>,
    /// Run variants on the Nth range of --seeds seeds, counting from 0. Tests that enumerate cases also run seeds 1 to 20.
    /// With `mutants`, take the Nth sample of a variant's mutants.
    #[arg(long, group = "grading", value_name = "N")]
    sample: Option<u64>,
    /// Grade bugs with these stages or tests (2b,2c, all, or single tests) instead of their own stage, and limit
    /// variants to them.
    #[arg(long, group = "grading", value_name = "STAGE,...", value_delimiter = ',', num_args = 1)]
    stage: Option<Vec<String>>,
    /// Run bugs on N seed ranges (1 to 20, 21 to 40, ...), and show the median number of seeds needed to catch them.
    #[arg(long, group = "grading", value_name = "N", value_parser = parse_count, conflicts_with = "traces")]
    ranges: Option<u64>,
    /// Write the traces of the runs that caught bugs into this folder, for testing diagrams.
    #[arg(long, group = "grading", value_name = "FOLDER")]
    traces: Option<PathBuf>,
    /// Also update staff/bugs/TABLE.md, and write target/lab/REPORTS.md.
    #[arg(long, group = "grading", conflicts_with_all = ["seeds", "stage", "ranges"])]
    table: bool,
    /// Run the recorded test first, even for bugs that you name, and check only the pinned reports.
    #[arg(long, group = "grading", conflicts_with_all = ["table", "stage", "ranges", "traces"])]
    quick: bool,
    /// Only write target/lab/REPORTS.md, from the test in each bug's `report` header. With `mutants`, measure the
    /// reports of a variant's mutants.
    #[arg(long, group = "grading", conflicts_with_all = ["seeds", "table", "quick", "stage", "ranges", "traces"])]
    reports: bool,
    /// Rewrite the golden reports. A bug that you name gets one, if it has a `report` header.
    #[arg(long, group = "grading", conflicts_with_all = ["seeds", "table", "reports", "stage", "ranges", "traces", "resume"])]
    rewrite: bool,
    /// Skip what has already passed with the same code and options.
    #[arg(long, group = "grading", conflicts_with = "traces")]
    resume: bool,
    /// Grade every Nth selected item, starting with the Kth.
    #[arg(long, value_name = "K/N")]
    shard: Option<Shard>,
    /// The same as --shard 1/N.
    #[arg(long, value_name = "N", conflicts_with = "shard")]
    every: Option<NonZero<usize>>,
    /// Grade only the bugs or the `mutants` of these labs.
    #[arg(long, value_name = "LAB,...", value_delimiter = ',', num_args = 1)]
    lab: Vec<String>,
    /// Only check that the patches apply. Nothing is compiled.
    #[arg(long, group = "editing")]
    check: bool,
    /// Write the patched reference into FOLDER/ID.
    #[arg(long, group = "editing", value_name = "FOLDER")]
    export: Option<PathBuf>,
    /// Rewrite the patches from the files in FOLDER/ID.
    #[arg(long, group = "editing", value_name = "FOLDER")]
    import: Option<PathBuf>,
}

/// Returns true if all bugs and mutants were caught and everything else passed.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, arguments: &BugsArguments) -> Result<bool, Error> {
    let BugsArguments {
        names,
        seeds,
        sample,
        stage,
        ranges,
        traces,
        table,
        quick,
        reports,
        rewrite,
        resume,
        check,
        export,
        import,
        ..
    } = arguments;
    traces.iter().chain(export).try_for_each(|folder| check_folder(folder))?;
    let every = arguments.every.map(|of| Shard { number: 1, of: of.get() });
    let shard = arguments.shard.or(every).unwrap_or(Shard::WHOLE);
    if names.iter().any(|name| name.eq_ignore_ascii_case(MUTANTS)) {
        let mut variants: Vec<&str> = names.iter().map(String::as_str).collect();
        variants.retain(|name| !name.eq_ignore_ascii_case(MUTANTS));
        let has_value =
            seeds.or(*ranges).is_some() || stage.is_some() || [traces, export, import] != [&None; 3];
        let is_mixed = match variants.is_empty() {
            true => sample.is_some() || *reports,
            false => shard.of > 1 || !arguments.lab.is_empty(),
        };
        if is_mixed || has_value || *table || *quick || *rewrite || *resume || *check {
            return Err(Error::Usage(
                "`mutants` accepts only --shard, --every and --lab,\nor else variants, --sample and --reports".into(),
            ));
        }
        if variants.is_empty() {
            return mutants::run(catalog, kit, &arguments.lab, shard);
        }
        return mutants::designs::run(catalog, kit, &variants, sample.unwrap_or(0), *reports);
    }
    if sample.is_some() && seeds.is_none() {
        return Err(Error::Usage("--sample counts ranges of --seeds seeds; add --seeds N".into()));
    }
    let mut selection = Selection::new(catalog, kit, names, shard)?;
    selection.keep_bugs_of(catalog, &arguments.lab)?;
    match (export, import) {
        (Some(folder), _) => bugs::export(kit, &selection, folder).map(|()| true),
        (_, Some(folder)) => bugs::import(kit, &selection, folder).map(|()| true),
        _ if *check => bugs::check(catalog, kit, &selection).map(|()| true),
        _ => {
            let stages = stage.as_ref().map(|names| stage_ids(catalog, names)).transpose()?;
            let options = Options {
                seeds: *seeds,
                sample: *sample,
                stages,
                ranges: *ranges,
                traces: traces.clone(),
                quick: *quick || *rewrite,
                rewrite: *rewrite,
                table: *table && traces.is_none(),
                reports_only: *reports,
                habit: Habit::chosen()?,
            };
            bugs::run(catalog, kit, &selection, &options, *resume)
        }
    }
}

/// The IDs of the requested stages and individual tests.
fn stage_ids(catalog: &Catalog, names: &[String]) -> Result<Vec<String>, Error> {
    if names.iter().any(|name| name.eq_ignore_ascii_case(ALL_STAGES)) {
        return Ok(catalog.stages.iter().map(|stage| stage.id.clone()).collect());
    }
    catalog.select(names)?;
    Ok(names.iter().map(|name| name.to_lowercase()).collect())
}
