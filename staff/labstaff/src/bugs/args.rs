//! The command line of `cargo lab bugs`, and of running one bug or variant.

use std::num::NonZero;
use std::path::PathBuf;

use clap::Args;
use lab::args::parse_count;

/// The text of `cargo lab bugs --help`.
pub(crate) const HELP: &str = "\
Grade every bug in the collection and every correct variant, and write the table of what was caught.

A bug (staff/bugs/E01-vote-twice.patch) is laid over the reference and graded by the tests of its stage, on \
seeds 1 to the limit in its header. They must catch it with the class of failure that the header names. A \
variant (staff/variants), and the reference itself, must pass every test. A step (staff/steps) is the \
reference cut down to what a student has written so far: exactly the rules that its header lists must pass.

If you name a bug, its report is shown. If a test failed on fewer seeds with another class, the report of \
that failure comes first, because a student would see it first. The replay command in a report names the \
bug, so that it runs the wrong implementation and not the reference:
  cargo lab replay 2a::split_vote --seed 3 --bug E01
  cargo lab trace  2a::split_vote --seed 3 --bug E01

--stage grades bugs by the tests of other stages than their own, to see which others catch them, and variants \
by the tests of these stages only. It also takes single tests. A step names its stage itself.
  cargo lab bugs E01 --stage 2b,2c --seeds 100
  cargo lab bugs E01 --stage all
  cargo lab bugs variants --stage 2a::split_vote --seeds 1000

A bug may be caught on seed 1 by luck. --ranges tries bugs on several ranges of seeds, each as long as the bug's \
limit, and shows how many seeds each range took. A bug counts as caught if most ranges catch it.
  cargo lab bugs bugs --ranges 5

`cargo lab bugs mutants` tries small changes to the reference instead, made by a program: a statement left out, \
a condition turned round, a lock that is open for a moment. It names those that the tests miss, unless \
staff/bugs/mutants.toml gives a reason, and writes staff/bugs/MUTANTS.md. It takes about half an hour; \
--every 20 tries one mutant in twenty.

A patch that is malformed, does not fit the reference, or does not compile is named, and the others are \
still tried. A run without --seeds, --stage and --ranges updates the table (staff/bugs/TABLE.md) and the examples \
(REPORTS.md) for the bugs that it tried, unless something could not be tried.

Exit codes: 0 all bugs caught and all variants passed; 1 not so; 2 wrong usage; 3 something could not be \
tried, or the kit itself failed; 4 interrupted.";

#[derive(Args, Debug)]
pub(crate) struct BugsArguments {
    /// Bugs (E01), variants (event_loop, reference) or steps (2a-1-voter), or all `bugs`, `variants` or
    /// `steps`; all of these if you name none. Or `mutants`.
    #[arg(value_name = "ID")]
    pub(crate) names: Vec<String>,
    /// Run seeds 1 to N instead of the number each bug allows.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_count)]
    pub(crate) seeds: Option<u64>,
    /// Grade bugs by the tests of these stages (2b,2c, all, or single tests) instead of their own, and variants by these
    /// tests only.
    #[arg(long, value_name = "STAGE,...", value_delimiter = ',', num_args = 1)]
    pub(crate) stage: Option<Vec<String>>,
    /// Try bugs on N ranges of seeds (1 to 20, 21 to 40, ...), and show the median of the seeds that they took.
    #[arg(long, value_name = "N", value_parser = parse_count, conflicts_with = "traces")]
    pub(crate) ranges: Option<u64>,
    /// Try only one in N of the `mutants`.
    #[arg(long, value_name = "N", default_value = "1")]
    pub(crate) every: NonZero<usize>,
    /// Write the traces of the runs that caught bugs into this folder, for tests of pictures.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) traces: Option<PathBuf>,
}

/// Code that can be laid over the kit and run instead of the code that is there.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LaidOver<'a> {
    /// A bug in the collection, by its id.
    Bug(&'a str),
    /// A correct variant, by its name.
    Variant(&'a str),
}
