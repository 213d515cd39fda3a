//! The command line.

use clap::{Parser, Subcommand};

use crate::cluster::{self, ClusterArguments};
use crate::error::Error;
use crate::membership::probe;
use crate::node::NodeArguments;
use crate::serve::serve;
use crate::torture::lock_client::{self, HolderArguments};
use crate::torture::{self, TortureArguments};

/// Run your Raft and your key-value service as a real cluster.
// Usage lines show the command as users type it.
#[derive(Debug, Parser)]
#[command(name = "labnode", bin_name = "cargo lab", version, disable_help_subcommand = true)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run one server. `cargo lab cluster` starts several.
    #[command(bin_name = "labnode node")]
    Node(NodeArguments),
    /// Start a local cluster, or control a running one.
    Cluster(ClusterArguments),
    /// Inject faults into a cluster under load, and check the clients' history.
    Torture(TortureArguments),
    /// Repeatedly acquire and release the lock, on behalf of `torture`.
    #[command(hide = true)]
    Holder(HolderArguments),
    /// Test membership changes in a simulation, on behalf of `cluster` and `torture`.
    #[command(hide = true)]
    Probe,
}

/// Parses the command line and runs the command.
pub(crate) fn run() -> Result<u8, Error> {
    match Arguments::parse().command {
        Command::Node(arguments) => serve(&arguments),
        Command::Cluster(arguments) => cluster::run(&arguments),
        Command::Torture(arguments) => torture::run(&arguments),
        Command::Holder(arguments) => lock_client::run(&arguments),
        Command::Probe => probe::run(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usage_names_the_command_that_people_type() {
        let error = Arguments::try_parse_from(["labnode", "cluster", "cut", "0"]).unwrap_err().to_string();
        assert!(error.contains("Usage: cargo lab cluster cut <ONE> <OTHER>"), "{error}");
    }
}
