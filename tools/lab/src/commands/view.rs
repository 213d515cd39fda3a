//! `cargo lab view`: writes the page of a run as one file, and opens it.

use std::path::PathBuf;

use clap::Args;
use labgrading::{Catalog, Test};

use super::select_run::{RecordedRun, recorded};
use crate::build::Binaries;
use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::Kit;
use crate::os::output::Output;
use crate::picture;
use crate::run::scenario::Runner;

/// The run to show as a page.
#[derive(Args, Debug)]
pub struct ViewArguments {
    /// The run.
    #[command(flatten)]
    pub run: RecordedRun,
    /// Write the page and print its path without opening it.
    #[arg(long)]
    pub(crate) no_open: bool,
    /// Write the page to this file.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
}

/// Writes the HTML page for a run and opens it. A scenario runs on `runner`, if given, instead of the student's code.
///
/// # Errors
///
/// If there is no such run, if `build` fails, or if the page cannot be written.
pub fn view(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &ViewArguments,
    build: impl FnOnce(&Kit, &Test) -> Result<Binaries, Error>,
    runner: Option<Runner>,
) -> Result<u8, Error> {
    arguments
        .out
        .iter()
        .try_for_each(|file| Output::Page.check_with_input(file, arguments.run.run.as_ref()))?;
    let (packed, trace) = recorded(catalog, kit, &arguments.run, build, runner)?;
    picture::show(kit, &trace.run, &packed, arguments.out.as_deref(), !arguments.no_open)?;
    Ok(PASSED)
}
