//! Builds the command lines suggested in messages. They target the right cluster from any folder in the kit.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use laboutput::quoted;

use crate::os::files::default_cluster;

/// How to start over. Unlike `--fresh`, this keeps data that may still be recovered.
pub(crate) const NEW_CLUSTER: &str =
    "To start an empty cluster and keep this data, name a new folder with --data.";

/// The folder of the cluster that this process belongs to.
static FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// The ID of the supervised server that this process runs.
static SERVER: OnceLock<usize> = OnceLock::new();

/// Sets the folder of the cluster that this process's messages refer to.
pub(crate) fn set_folder(folder: &Path) {
    // Only the first call takes effect: a process belongs to one cluster.
    _ = FOLDER.set(absolute(folder));
}

/// Sets the ID of the supervised server that this process runs.
pub(crate) fn set_server(server: usize) {
    _ = SERVER.set(server);
}

/// Returns the command line that replaces `server`, by default this process's own; `None` without a supervisor.
pub(crate) fn replace(server: Option<usize>) -> Option<String> {
    let server = FOLDER.get().and(server.or(SERVER.get().copied()))?;
    Some(command(&format!("replace {server}")))
}

/// Returns the command line with these arguments: a control command such as `kill 0`, or startup options.
pub(crate) fn command(arguments: &str) -> String {
    let default = absolute(&default_cluster());
    let mut line = "cargo lab cluster".to_owned();
    if let Some(folder) = FOLDER.get().filter(|folder| **folder != default) {
        _ = write!(line, " --data {}", quoted(folder));
    }
    if !arguments.is_empty() {
        _ = write!(line, " {arguments}");
    }
    line
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.into())
}
