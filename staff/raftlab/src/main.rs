//! The `raftlab` program, which embeds the student kit. `raftlab init my-labs` writes the kit into a folder, or
//! updates an existing one. Inside the kit, `cargo lab` does everything else.

mod init;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use lab::terminal::{BAD, painted};

/// Write Raft and a replicated key-value store in Rust, and test them in simulation.
///
/// This program contains the lab kit. `raftlab init my-labs` writes it into the
/// folder `my-labs`. There, `cargo lab` grades your work and shows your next step.
#[derive(Debug, Parser)]
#[command(name = "raftlab", version, arg_required_else_help = true, verbatim_doc_comment)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Write the kit into a new folder, or update the kit there and keep your work.
    Init {
        /// The folder of the kit.
        #[arg(value_name = "DIR", default_value = ".")]
        folder: PathBuf,
        /// Replace the kit there even if it is newer or belongs to a course.
        #[arg(long)]
        force: bool,
        /// Include the answers to all stages, for self-study. An update keeps them.
        #[arg(long)]
        with_answers: bool,
    },
}

fn main() -> ExitCode {
    let Command::Init { folder, force, with_answers } = Arguments::parse().command;
    match init::run(&folder, force, with_answers) {
        Ok(()) => ExitCode::SUCCESS,
        Err(trouble) => {
            anstream::eprintln!("{} {trouble}", painted(BAD, "raftlab:"));
            ExitCode::from(trouble.exit_code())
        }
    }
}
