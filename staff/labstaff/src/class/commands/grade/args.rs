//! The command line of `cargo lab grade`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use lab::Error;
use lab::commands::parse_count;
use lab::kit::Code;
use labgrading::Catalog;
use lablauncher::code::{Whose, code, of_course};
use laboutput::{quoted, quoted_word};

use crate::class::results_folder::plan::{EVERYTHING, Plan, Shard};
use crate::class::verdicts::control::Scope;
use crate::class::verdicts::sandboxes::{Layer, Permission};
use crate::stderr::{folded, say};

/// The text of `cargo lab grade --help`.
pub(crate) const HELP: &str = "\
Grade every submission in a folder.

Name the stages that are due, and one results folder for each assignment:
  cargo lab grade ../submissions 2a 2b --out ../results --metadata late.csv

A submission is a folder, an archive, or one student's files in a course system's download. Its modules are built in \
a copy of this kit, which on Linux is a sandbox. Without one, the command asks first. The reference then runs each test that anyone has failed, on all graded \
seeds, and a warning says if it fails too.

Afterwards, open class.html in the results folder. `cargo lab collect` corrects grades, and `cargo lab export` fills in \
a gradebook. Repeat the command to resume it, or to grade only what has changed.

For the rest, see \"Grading\" in handouts/src/instructors-reference.md.

Exit codes: 0 all submissions graded, regardless of their scores; 2 usage error; 3 the kit itself failed; 4 \
interrupted.";

const HIDDEN_SEEDS: u64 = 10;

#[derive(Args, Debug)]
pub(crate) struct GradeArguments {
    /// The folder that contains a folder or an archive for each submission. Nothing is written to it.
    #[arg(value_name = "DIR")]
    pub(crate) submissions: PathBuf,
    /// Stages (2a) or tests (2a::initial_election); all required stages by default.
    #[arg(value_name = "STAGE or ID")]
    pub(crate) names: Vec<String>,
    /// Run seeds 1 to N of each test. Fewer than 10 give no verdict on a median.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_count)]
    pub(crate) seeds: Option<u64>,
    /// Run each passing test on N hidden seeds, which students cannot try beforehand.
    #[arg(long, value_name = "N", default_value_t = HIDDEN_SEEDS)]
    pub(crate) hidden_seeds: u64,
    /// A file with the secret from which the hidden seeds are derived. By default, one is generated for each
    /// results folder.
    #[arg(long, value_name = "FILE")]
    pub(crate) secret: Option<PathBuf>,
    /// A CSV file with the columns name, days_late and attempts, or Gradescope's submission_metadata.json for a
    /// single submission. The catalogue defines the penalties. Later runs reuse the file until you supply
    /// another.
    #[arg(long, value_name = "FILE")]
    pub(crate) metadata: Option<PathBuf>,
    /// Grade only one of N shards of the class, such as 3/16. `cargo lab collect` combines the results.
    #[arg(long, value_name = "K/N")]
    pub(crate) shard: Option<Shard>,
    /// Regrade only this submission, and keep the results of the others.
    #[arg(long, value_name = "NAME", conflicts_with = "shard")]
    pub(crate) only: Option<String>,
    /// Regrade everything. Without --secret or --only, this also draws new hidden seeds.
    #[arg(long)]
    pub(crate) fresh: bool,
    /// Grade labs 3 and 4 on the reference Raft instead of each submission's own. This is the default if the
    /// catalogue's `first_lab` is 3.
    #[arg(long, value_name = "WHICH")]
    raft: Option<Whose>,
    /// Grade lab 4 on the reference for labs 2 and 3 instead of each submission's own. This is the default if it is 4.
    #[arg(long, value_name = "WHICH")]
    kv: Option<Whose>,
    /// Write a diagram for up to N failing runs per submission, one for each cause of failure.
    #[arg(long, value_name = "N", default_value_t = 3)]
    pub(crate) pages: usize,
    /// The tests that the reference runs as a control, on all graded seeds: those that a submission has failed, all, or none.
    #[arg(long, value_name = "TESTS", default_value = "failed")]
    pub(crate) control: Scope,
    /// The folder for the results. Each assignment needs its own.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) out: PathBuf,
    /// Run submissions even if this machine has no sandbox, such as a Mac. Any sandbox that works is still used.
    #[arg(long)]
    allow_unsandboxed: bool,
    /// Disable a layer of protection, to see what the others catch.
    #[arg(long, value_name = "LAYER", value_delimiter = ',')]
    pub(crate) without: Vec<Layer>,
    /// Print one JSON object, the content of grades.json, instead of the table.
    #[arg(long)]
    pub(crate) json: bool,
}

impl GradeArguments {
    /// The arguments that affect the grades, in command-line syntax.
    pub(crate) fn describe(&self, code: Code) -> String {
        let mut words = vec![if self.names.is_empty() { EVERYTHING.into() } else { self.names.join(" ") }];
        words.extend(self.seeds.map(|seeds| format!("--seeds {seeds}")));
        words.push(format!("--hidden-seeds {}", self.hidden_seeds));
        words.extend((code != Code::STUDENT).then(|| code.suffix.trim().to_owned()));
        words.extend(self.disabled_layers().iter().map(|layer| format!("--without {layer}")));
        words.join(" ")
    }

    pub(super) fn is_sharded(&self) -> bool {
        self.shard.is_some_and(|shard| shard != Shard::WHOLE)
    }

    pub(super) fn permission(&self) -> Permission<'_> {
        Permission { without: &self.without, allows_unsandboxed: self.allow_unsandboxed }
    }

    /// The names of the layers in `--without`, in a fixed order.
    pub(crate) fn disabled_layers(&self) -> Vec<String> {
        let layers = Layer::value_variants().iter().filter(|layer| self.without.contains(layer));
        layers.filter_map(Layer::to_possible_value).map(|value| value.get_name().to_owned()).collect()
    }

    /// Refuses the named stages of labs that the course provides, unless the `earlier` plan has already graded them.
    pub(super) fn check_provided(&self, catalog: &Catalog, earlier: Option<&Plan>) -> Result<(), Error> {
        let Some(first) = catalog.first_lab() else { return Ok(()) };
        let was_graded = |stage: &str| {
            earlier.is_some_and(|plan| plan.stages().is_none_or(|stages| stages.contains(stage)))
        };
        let mut provided = Vec::new();
        let mut others = Vec::new();
        for name in &self.names {
            let tests = catalog.select(std::slice::from_ref(name))?;
            let is_refused = tests.iter().any(|test| {
                catalog.provided_labs().iter().any(|lab| lab.id == test.lab()) && !was_graded(test.stage())
            });
            if is_refused { provided.push(name.as_str()) } else { others.push(name.as_str()) }
        }
        if provided.is_empty() {
            return Ok(());
        }
        let mut text = folded(&format!(
            "the course starts at lab {} (`first_lab` in tests/catalog.toml), so students have been given the code for {}. \
             Nothing was graded.\nFor an assignment from before that, name the folder of its results, or remove `first_lab` \
             while you grade it.",
            first.id,
            provided.join(" ")
        ));
        if !others.is_empty() {
            text += &format!("\nTo grade the other stages:\n  {}", self.command_for(&others));
        }
        Err(Error::Usage(text))
    }

    /// This command with other `names`, and with the options that affect its grades or where it can run.
    fn command_for(&self, names: &[&str]) -> String {
        let mut words = vec!["cargo lab grade".into(), quoted(&self.submissions)];
        words.extend(names.iter().map(|name| quoted_word(name)));
        words.push(format!("--out {}", quoted(&self.out)));
        words.extend(self.seeds.map(|seeds| format!("--seeds {seeds}")));
        words.extend(
            (self.hidden_seeds != HIDDEN_SEEDS).then(|| format!("--hidden-seeds {}", self.hidden_seeds)),
        );
        words.extend(self.secret.as_ref().map(|file| format!("--secret {}", quoted(file))));
        words.extend(self.metadata.as_ref().map(|file| format!("--metadata {}", quoted(file))));
        words.extend(self.shard.map(|Shard { number, of }| format!("--shard {number}/{of}")));
        words.extend(self.kv.map(|_| "--kv reference".into()));
        words.extend(self.allow_unsandboxed.then(|| "--allow-unsandboxed".into()));
        words.join(" ")
    }

    /// The code to grade: the whole submission, or only its higher labs on top of the reference. An assignment keeps that
    /// of its `earlier` plan, because a course may provide a lab after it has been graded.
    pub(super) fn code(&self, catalog: &Catalog, earlier: Option<&Plan>) -> Code {
        if self.raft.or(self.kv).is_some() {
            return code(false, self.raft, self.kv);
        }
        let of_course = of_course(catalog, &self.names);
        let Some(kept) = earlier.map(Plan::code).filter(|kept| *kept != of_course) else { return of_course };
        let labs = if kept == Code::STUDENT {
            "on the students' own code".into()
        } else {
            format!("with{}", kept.suffix)
        };
        say(&folded(&format!(
            "note: this assignment is still graded {labs}. To follow `first_lab` in the catalogue instead, name a new \
             folder with --out."
        )));
        kept
    }
}
