//! `cargo lab draw`: exports part of a run as an SVG diagram.

use std::path::PathBuf;

use clap::Args;
use labgrading::{Catalog, Test};

use super::select_run::{Part, RecordedRun, recorded};
use crate::build::Binaries;
use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::Kit;
use crate::os::output::Output;
use crate::picture;
use crate::run::scenario::Runner;
use crate::terminal::put;

/// The part of a run to draw.
#[derive(Args, Debug)]
pub struct DrawArguments {
    /// The run.
    #[command(flatten)]
    pub run: RecordedRun,
    /// The time range.
    #[command(flatten)]
    pub(crate) part: Part,
    /// The SVG file to write.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: PathBuf,
}

/// Draws part of a run as a static diagram. A scenario runs on `runner`, if given, instead of the student's code.
///
/// # Errors
///
/// If there is no such run, if `build` fails, or if the diagram cannot be written.
pub fn draw(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &DrawArguments,
    build: impl FnOnce(&Kit, &Test) -> Result<Binaries, Error>,
    runner: Option<Runner>,
) -> Result<u8, Error> {
    Output::Diagram.check_with_input(&arguments.out, arguments.run.run.as_ref())?;
    let (_, trace) = recorded(catalog, kit, &arguments.run, build, runner)?;
    let drawing = picture::draw(&trace, arguments.part.from, arguments.part.to)?;
    Output::Diagram.write(&arguments.out, drawing)?;
    let is_svg = arguments.out.extension().is_some_and(|kind| kind.eq_ignore_ascii_case("svg"));
    let note = if is_svg { "" } else { "; it is an SVG file, so its name should end in .svg" };
    put(format_args!("wrote the diagram to {}{note}\n", arguments.out.display()));
    Ok(PASSED)
}
