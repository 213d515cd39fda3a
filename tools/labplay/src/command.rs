//! Serves the page of `cargo lab play` until the user quits.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use clap::Parser;
use lab::build::scenario::Subject;
use lab::commands::RecordedRun;
use lab::exit::PASSED;
use lab::kit::Kit;
use lab::run::scenario::Runner;
use lab::run::traces::PackedTrace;
use lab::terminal::{interrupt, put};
use lab::{Error, commands, os, students};

use crate::builds::{Build, Builds, Product, Task};
use crate::routes::{Scenario, Session, Site};
use crate::{server, sources};

/// How often the student's files are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Serves the page of `cargo lab play`, which documents the options.
#[derive(Parser)]
struct Arguments {
    /// The kit that has the code of `runner` or `trace`, and its folders with source besides the labs.
    sources: Vec<PathBuf>,
    #[arg(long)]
    scenario: Option<PathBuf>,
    #[arg(long)]
    trace: Option<PathBuf>,
    #[arg(long)]
    test: Option<String>,
    #[arg(long, num_args = 0..)]
    keep: Option<Vec<usize>>,
    #[arg(long, default_value_t = 0)]
    port: u16,
    /// The text of a new scenario.
    #[arg(long, default_value = "")]
    new: String,
    #[arg(long, default_value_t = 1)]
    seed: u64,
    #[arg(long)]
    no_open: bool,
    /// Run this `labscenario` binary instead of building the student's code.
    #[arg(long)]
    runner: Option<PathBuf>,
    /// The options that select the code in that binary or trace.
    #[arg(long, default_value = "")]
    options: String,
}

/// Runs this process's command line.
pub fn main() -> ExitCode {
    commands::exit_code(match serve(&Arguments::parse()) {
        // Ctrl-C is the normal way to quit.
        Ok(()) | Err(Error::Interrupted(_)) => Ok(PASSED),
        Err(error) => Err(error),
    })
}

fn serve(arguments: &Arguments) -> Result<(), Error> {
    commands::watch_for_interrupts()?;
    students::catalog()?;
    let site = Arc::new(site(Kit::find()?, arguments)?);
    let scenario = site.scenario.text()?;
    let served = site.clone();
    let url = server::listen(move || served.clone(), arguments.port)?;
    site.builds.update(&site.kit, Some(Subject::of(&scenario)))?;
    if let Some(file) = &arguments.scenario
        && let Some(mistake) = site.syntax_error(&scenario)
    {
        return Err(Error::Usage(format!("{}, {mistake}", file.display())));
    }

    eprint!("{}", labloopback::warning());
    let is_opened = !arguments.no_open && os::browser::open_url(&url);
    let what = if is_opened { "opening" } else { "the cluster is at" };
    let how_to_quit = if interrupt::is_background_job() { "" } else { "press Ctrl-C to quit\n" };
    put(format_args!("{what} {url}\n{how_to_quit}"));
    while !interrupt::requested() && site.builds.update_if_polled(&site.kit).is_ok() {
        thread::sleep(POLL_INTERVAL);
    }
    site.builds.shut_down();
    Ok(())
}

fn site(kit: Kit, arguments: &Arguments) -> Result<Site, Error> {
    let Arguments { scenario, seed, keep, options, .. } = arguments;
    let (root, folders) =
        arguments.sources.split_first().map_or((kit.root(), &[][..]), |(root, folders)| (root, folders));
    let fixed = |product| Builds::fixed(Build { product, sources: sources::read(root, folders) });
    let (kind, builds) = match arguments {
        Arguments { trace: Some(file), .. } => ("trace", fixed(Product::Trace(PackedTrace::read(file)?.0))),
        Arguments { test: Some(id), .. } => {
            let run = RecordedRun { run: id.clone(), seed: Some(*seed), keep: keep.clone() };
            ("test", Builds::new(Task::RunTest(run)))
        }
        Arguments { runner: Some(program), .. } => {
            ("scenario", fixed(Product::Runner(Runner::new(program.clone(), options))))
        }
        _ => ("scenario", Builds::new(Task::BuildRunner)),
    };
    let name = scenario.as_deref().and_then(Path::file_name).map(|name| name.display().to_string());
    let scenario = match scenario {
        Some(file) => Scenario::File(file.clone()),
        None => Scenario::New(arguments.new.clone()),
    };
    let session = Session { kind, name, options: options.clone(), quiz: None };
    Ok(Site { kit, session, scenario, builds, judge: None })
}
