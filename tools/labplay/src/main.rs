//! The web server of `cargo lab play`.
//!
//! The page, in `page/`, owns the scenario and posts all of it after every action. This program runs it in a
//! `labscenario` process and returns the result. It does not link the student's code, so it outlives compiler errors
//! and crashes.
//!
//! ```text
//! http      the listener, and which requests it accepts
//! routes    the endpoints
//! builds    rebuilds the student's code when it changes, and runs the last successful build
//! assets    the page's files
//! ```

mod assets;
mod builds;
mod http;
mod routes;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use clap::Parser;
use lab::exit::PASSED;
use lab::kit::Kit;
use lab::os::archive::read_file;
use lab::run::scenario::Runner;
use lab::terminal::{interrupt, put};
use lab::{Error, commands, os, students};
use labgrading::text::decode;

use self::builds::Builds;
use self::routes::{Session, Site};

/// How often the student's files are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Serves the page of `cargo lab play`, which documents the options.
#[derive(Parser)]
struct Arguments {
    file: Option<PathBuf>,
    #[arg(long, default_value_t = 5)]
    servers: u8,
    #[arg(long, default_value_t = 1)]
    seed: u64,
    #[arg(long)]
    no_open: bool,
    /// Run this `labscenario` binary instead of building the student's code.
    #[arg(long)]
    runner: Option<PathBuf>,
    /// The options that select the code in that binary.
    #[arg(long, default_value = "")]
    options: String,
}

fn main() -> ExitCode {
    commands::exit_code(match serve(Arguments::parse()) {
        // Ctrl-C is the normal way to quit.
        Ok(()) | Err(Error::Interrupted(_)) => Ok(PASSED),
        Err(error) => Err(error),
    })
}

fn serve(arguments: Arguments) -> Result<(), Error> {
    commands::watch_for_interrupts()?;
    students::catalog()?;
    let (kit, session) = (Kit::find()?, session(&arguments)?);
    let builds = Builds::new(arguments.runner.map(|program| Runner::new(program, &arguments.options)));
    builds.update(&kit)?;
    let site = Arc::new(Site { kit, session, builds });
    if let Some(file) = &arguments.file
        && let Some(mistake) = site.syntax_error()
    {
        return Err(Error::Usage(format!("{}, {mistake}", file.display())));
    }

    let url = http::listen(site.clone())
        .map_err(|error| Error::Kit(format!("cannot listen on 127.0.0.1: {error}")))?;
    let what = if !arguments.no_open && os::open_url(&url) { "opening" } else { "the cluster is at" };
    put(format_args!("{what} {url}\npress Ctrl-C to quit\n"));
    while !interrupt::requested() && site.builds.update(&site.kit).is_ok() {
        thread::sleep(POLL_INTERVAL);
    }
    site.builds.shut_down();
    Ok(())
}

fn session(Arguments { file, seed, servers, options, .. }: &Arguments) -> Result<Session, Error> {
    let scenario = match file {
        Some(file) => {
            read_text(file).map_err(|why| Error::Usage(format!("cannot read {}: {why}", file.display())))?
        }
        None => format!("raftlab scenario 1\nseed {seed}\nservers {servers}\nduration 10s\n"),
    };
    let name = file.as_deref().and_then(Path::file_name).map(|name| name.display().to_string());
    Ok(Session { name, scenario, options: options.clone() })
}

fn read_text(file: &Path) -> Result<String, String> {
    let bytes = read_file(file, http::BODY_MAX).map_err(|error| error.to_string())?;
    Ok(decode(&bytes).ok_or("it is not a text file")?.0)
}
