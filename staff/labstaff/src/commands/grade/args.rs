//! The command line of `cargo lab grade`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use lab::commands::parse_count;
use lab::kit::Code;
use lablauncher::code::{Whose, code};

use crate::submissions::control::Scope;
use crate::submissions::grader::Layer;
use crate::submissions::plan::{EVERYTHING, Shard};

/// The text of `cargo lab grade --help`.
pub(crate) const HELP: &str = "\
Grade every submission in a folder.

Each folder in DIR is a submission, named after the folder. So is each archive, NAME.tar.gz (as created by \
`cargo lab submit`) or NAME.zip, and each set of files that a course system exports for one student. Every zip, tar or \
gzip file is opened, whatever its name. The grader takes
  labraft/src/raft.rs and labraft/src/raft/**/*.rs
  labkv/src/server.rs and labkv/src/server/**/*.rs
  labkv/src/client.rs and labkv/src/client/**/*.rs
  labkv/src/lock.rs and labkv/src/lock/**/*.rs
  the same for shards, replica, remote, controller and shard_client in labshard/src
from these paths in a copy of the kit. If the tests need a module that is missing or still a skeleton, it is taken from \
elsewhere in the submission, even if renamed, as in `raft (1).rs`. If different versions of it remain, such as an \
archive and a loose file, the submission is skipped and they are listed. Missing modules \
come from this kit. Everything else is ignored: other files, links, and files larger than 1 \
MiB. The results list the ignored files, except unmodified parts of the kit.

The files are overlaid on a copy of this kit and built, and each test runs in its own process. For each submission, the \
results are NAME.json, NAME.txt with all failure reports, and the feedback page NAME/index.html with diagrams of failing \
runs. grades.json and the page class.html summarize the class, for the staff. The notes flag lines that reach outside the graded code, such as one that includes \
another file. A submission gets no points if it does not compile, has nothing to grade, keeps state outside \
its servers (for example in a static), or includes code from elsewhere; its results show where and why. If only \
a later lab is at fault, the earlier labs are still graded. The compiler may use 300 s of CPU time per crate \
(or LAB_COMPILER_SECONDS) and 4 GiB of memory. Tests with scripted peers use the kit's message types, so they \
do not apply to a server that defines its own; such a submission is scored on the other tests only, and its note \
says so.

A test that passes also runs on hidden seeds, which students cannot try beforehand. They are derived from a secret that \
is generated when grading starts and stored in secret.txt. The results list all seeds, so students can replay them afterwards.

The reference then runs on each seed that a submission has failed. If it fails too, a warning says how to waive the \
test. No grade changes unless you do so.

On Linux, submissions are built and run in a sandbox: they see the compiler and one copy of the kit, but no other files, no \
network and no other processes. The sandbox uses bubblewrap (the program bwrap) and the kernel's Landlock. Landlock also \
prevents submissions from forging their verdicts. If one of the two is missing, the other is still used, and the table warns \
about the remaining risk.

Once three tests of a stage have hung or exited, its remaining tests are skipped and score no points.

The results folder has a list of the files that were written there. Any other file with the name of a result, and any \
result that you have edited, is renamed to NAME.bak instead of being replaced. Changed grades are listed by student. The \
results of submissions that were replaced or removed move to the subfolder .earlier-results.

Rerunning the same command resumes an earlier run, however it ended. A submission is regraded if its graded files, \
the options or the kit have changed; the book, and tables or logs in the kit's top folder, do not count. Late days \
are kept until you supply another --metadata file, and changing the late penalty does not trigger regrading. Use one \
results folder for each assignment: late days never carry over to other tests.

With --raft reference, lab 2 is not graded, and a submission's own Raft is ignored: lab 3, and lab 4 if it is required, \
run on the reference Raft. With --kv reference, only lab 4 is graded, on the reference for labs 2 and 3.

Exit codes: 0 all submissions graded, regardless of their scores; 2 usage error; 3 the kit itself failed; 4 \
interrupted.";

#[derive(Args, Debug)]
pub(crate) struct GradeArguments {
    /// The folder that contains a folder or an archive for each submission. Nothing is written to it.
    #[arg(value_name = "DIR")]
    pub(crate) submissions: PathBuf,
    /// Stages (2a) or tests (2a::initial_election); all required stages by default.
    #[arg(value_name = "STAGE or ID")]
    pub(crate) names: Vec<String>,
    /// Run seeds 1 to N of each test.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_count)]
    pub(crate) seeds: Option<u64>,
    /// Run each passing test on N hidden seeds, which students cannot try beforehand.
    #[arg(long, value_name = "N", default_value_t = 10)]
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
    /// Grade labs 3 and 4 on the reference Raft instead of each submission's own.
    #[arg(long, value_name = "WHICH")]
    raft: Option<Whose>,
    /// Grade lab 4 on the reference for labs 2 and 3 instead of each submission's own.
    #[arg(long, value_name = "WHICH")]
    kv: Option<Whose>,
    /// Write a diagram for up to N failing runs per submission, one for each cause of failure.
    #[arg(long, value_name = "N", default_value_t = 3)]
    pub(crate) pages: usize,
    /// The tests that the reference runs as a control, on all graded seeds: those that a submission has failed, all, or none.
    #[arg(long, value_name = "TESTS", default_value = "failed")]
    pub(crate) control: Scope,
    /// The folder for the results, instead of `lab/grades` in cargo's target folder.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) out: Option<PathBuf>,
    /// Disable a layer of protection, to see what the others catch.
    #[arg(long, value_name = "LAYER", value_delimiter = ',')]
    pub(crate) without: Vec<Layer>,
    /// Print one JSON object, the content of grades.json, instead of the table.
    #[arg(long)]
    pub(crate) json: bool,
}

impl GradeArguments {
    /// The arguments that affect the grades, in command-line syntax.
    pub(crate) fn describe(&self) -> String {
        let mut words = vec![if self.names.is_empty() { EVERYTHING.into() } else { self.names.join(" ") }];
        words.extend(self.seeds.map(|seeds| format!("--seeds {seeds}")));
        words.push(format!("--hidden-seeds {}", self.hidden_seeds));
        words.extend(self.raft.or(self.kv).map(|_| self.code().suffix.trim().to_owned()));
        words.extend(self.disabled_layers().iter().map(|layer| format!("--without {layer}")));
        words.join(" ")
    }

    /// The names of the layers in `--without`, in a fixed order.
    pub(crate) fn disabled_layers(&self) -> Vec<String> {
        let layers = Layer::value_variants().iter().filter(|layer| self.without.contains(layer));
        layers.filter_map(Layer::to_possible_value).map(|value| value.get_name().to_owned()).collect()
    }

    /// The code to grade: the whole submission, or only its higher labs on top of the reference.
    pub(crate) fn code(&self) -> Code {
        code(false, self.raft, self.kv)
    }
}
