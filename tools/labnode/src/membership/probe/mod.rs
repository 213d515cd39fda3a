//! Finds out whether the student's code can handle membership changes, before one is written to a real disk. A service
//! that panics on a configuration entry would otherwise panic again after every restart.
//!
//! `trial.rs` changes the membership of a simulated cluster: first with the kit's `stand_in.rs` as the service, which
//! tests Raft alone, and then with the student's service. This runs in a child process, because a simulation that gets
//! stuck terminates its process.

mod stand_in;
mod trial;

use std::process::{Command, Stdio};

use labkv::KvServer;
use labraft::HAS_MEMBERSHIP;

use self::stand_in::StandIn;
use crate::console::print::put;
use crate::error::{Error, PASSED};

/// The line that the child prints once Raft has passed, and the prefix of the line that describes a failure. The
/// student's code may print other lines.
const RAFT_PASSED: &str = "labnode probe: Raft passed";
const FAILURE: &str = "labnode probe: failed: ";

/// What to do if Raft or the service fails.
const RAFT_TASK: &str = "Complete stage 2F: `make_reconfigurable`, `configuration` and\n\
                         `change_configuration`, in labraft/src/raft.rs.";
const SERVICE_TASK: &str = "In labkv/src/server.rs, skip commands whose `configuration()` is `Some`,\n\
                            but count their index.";

/// Checks that this program's Raft and service can handle membership changes.
///
/// # Errors
///
/// What they lack, and which task supplies it.
pub(crate) fn check() -> Result<(), String> {
    if !HAS_MEMBERSHIP {
        return Err(format!("your Raft does not implement membership changes.\n{RAFT_TASK}"));
    }
    let spawn = |program| Command::new(program).arg("probe").stdin(Stdio::null()).output();
    let output = std::env::current_exe().and_then(spawn);
    let output = output.map_err(|error| format!("your code could not be tested: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stdout);
    let failure = said.lines().find_map(|line| serde_json::from_str(line.split_once(FAILURE)?.1).ok());
    let failure: String = failure.unwrap_or_else(|| format!("the simulation ended with {}", output.status));
    let (part, task) =
        if said.contains(RAFT_PASSED) { ("service", SERVICE_TASK) } else { ("Raft", RAFT_TASK) };
    Err(format!("your {part} failed a simulated membership change:\n  {failure}\n{task}"))
}

/// Runs the trials, as the child process of [`check`].
pub(crate) fn run() -> Result<u8, Error> {
    let passed = trial::run::<StandIn>().and_then(|()| {
        put(format_args!("{RAFT_PASSED}\n"));
        trial::run::<KvServer>()
    });
    passed.map(|()| PASSED).map_err(|failure| {
        put(format_args!("{FAILURE}{}\n", serde_json::Value::from(&*failure)));
        Error::failed(failure)
    })
}
