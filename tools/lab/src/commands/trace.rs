//! `cargo lab trace`: prints the events of a run, or saves them to a file.

use std::path::{Path, PathBuf};

use clap::Args;
use labgrading::{Catalog, Test};
use laboutput::quoted;

use super::run_kind::RunKind;
use super::select_run::{Part, RecordedRun, recorded};
use crate::build::Binaries;
use crate::error::Error;
use crate::exit::{FAILED, PASSED};
use crate::kit::Kit;
use crate::os::output::{Output, is_same_file};
use crate::picture;
use crate::run::scenario::Runner;
use crate::show::{self, Filter};
use crate::terminal::{self, put};

/// The run to show, and the filters for its trace.
#[derive(Args, Debug)]
pub struct TraceArguments {
    /// The run.
    #[command(flatten)]
    pub run: RecordedRun,
    /// The time range.
    #[command(flatten)]
    pub(crate) part: Part,
    /// Show only these servers or groups: S0,S2 or Y. Use `clients` for all clients.
    #[arg(long, value_name = "S,...", value_delimiter = ',', num_args = 1)]
    pub(crate) only: Vec<String>,
    /// Show only events whose name contains one of these words: vote, append, snapshot, save, crash, note.
    #[arg(long, value_name = "WORD,...", value_delimiter = ',', num_args = 1)]
    pub(crate) kind: Vec<String>,
    /// Show only events that involve the log entry at this index.
    #[arg(long, value_name = "N")]
    pub(crate) index: Option<usize>,
    /// Show the changes to these watched variables instead, with their source lines: commit_index,log. Use `all` for all.
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', num_args = 1)]
    #[arg(conflicts_with_all = ["kind", "index", "save", "shiviz"])]
    field: Vec<String>,
    /// Show the statements of your code that ran for each event. Narrow it with --only, --from and --to.
    #[arg(long, conflicts_with_all = ["kind", "index", "save", "shiviz", "field"])]
    path: bool,
    /// Write the whole run to a trace file instead, for `cargo lab play` on any machine.
    #[arg(long, value_name = "FILE", conflicts_with = "shiviz")]
    pub(crate) save: Option<PathBuf>,
    /// Write a ShiViz log instead. Its first line is the regular expression that parses the log.
    #[arg(long, value_name = "FILE")]
    pub(crate) shiviz: Option<PathBuf>,
}

impl TraceArguments {
    fn filter(&self) -> Filter {
        Filter {
            from: self.part.from,
            to: self.part.to,
            only: self.only.clone(),
            kinds: self.kind.clone(),
            index: self.index,
        }
    }
}

/// Prints the trace of a run, or saves it. A scenario runs on `runner`, if given, instead of the student's code.
///
/// # Errors
///
/// If there is no such run, if `build` fails, or if `arguments` name a server that is not part of the run.
pub fn trace(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &TraceArguments,
    build: impl FnOnce(&Kit, &Test) -> Result<Binaries, Error>,
    runner: Option<Runner>,
) -> Result<u8, Error> {
    let input = Path::new(&arguments.run.run);
    // A trace that is saved under its own name is already there.
    let is_saved = arguments.save.as_ref().is_some_and(|file| is_same_file(file, input))
        && RunKind::of(&arguments.run.run)? == RunKind::Trace;
    let save = arguments.save.as_ref().filter(|_| !is_saved);
    save.iter().try_for_each(|file| Output::Trace.check_with_input(file, input))?;
    arguments.shiviz.iter().try_for_each(|file| Output::Recording.check_with_input(file, input))?;
    let (packed, trace) = recorded(catalog, kit, &arguments.run, build, runner)?;
    if let Some(file) = &arguments.save {
        save.iter().try_for_each(|file| packed.export(file))?;
        put(format_args!(
            "saved the run to {}; to open it:\n  cargo lab play {}\n",
            file.display(),
            quoted(file)
        ));
    } else if let Some(file) = &arguments.shiviz {
        Output::Recording.write(file, picture::shiviz(&trace))?;
        put(format_args!("wrote the ShiViz log to {}\n", file.display()));
    } else if arguments.path {
        put(show::paths(kit, &trace, &arguments.filter(), terminal::width())?);
    } else if !arguments.field.is_empty() {
        put(show::fields(&trace, &arguments.field, &arguments.filter(), terminal::width())?);
    } else {
        put(show::trace(&trace, &arguments.filter(), terminal::width())?);
    }
    Ok(if trace.verdict.is_none() { PASSED } else { FAILED })
}
