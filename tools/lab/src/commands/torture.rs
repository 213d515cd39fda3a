//! `cargo lab torture`: injects faults into a real cluster under load. The `labnode` binary does the work.

use super::cluster::{self, ClusterArguments};
use crate::error::Error;
use crate::kit::{Code, Kit};

/// The text of `cargo lab torture --help`.
pub(crate) const HELP: &str = "\
Inject faults into a real cluster under client load. Servers are killed, paused,
partitioned and restarted according to a seeded plan, which mixes random faults
with scenarios that provoke rare situations. The clients' history is recorded
and checked as in the lab 3 tests. At the end, every acknowledged write must
still be present.";

/// The part of the command line that `labnode` parses, for both `-h` and `--help`.
pub(crate) const OPTIONS: &str = "\
Test options:
  --kills N        number of times a server is killed (default: 20)
  --pauses N       number of times a server is paused (default: 5)
  --cuts N         number of times links are cut (default: 5)
  --incidents N    number of scenarios with deleted files, restored copies or
                   large values (default: kills / 5, at most one per pause)
  --changes N      number of scenarios that add, remove or replace a server
                   amid faults, up to 32; they need stage 2F (default: like
                   --incidents, if your code supports them)
  --max-gap S      fail if a healthy majority has no leader for over S seconds
                   (default: only report the longest gap)
  --clients N      number of clients (default: chosen by the seed)
  --nodes N        number of servers (default: 3)
  --port PORT      client port of the first server (default: a free one)
  --scenario NAME  run only this scenario, such as figure-8 (alias: --scene)
  --locks          add clients that contend for your lock (3E), and pause some
                   of them while they hold it
  --no-batch       persist each write separately and block until it is durable
  --seed S         seed of the plan (default: a new one for each run)
  --out DIR        folder for the plan, the history and the verdict

Exit codes:
  0  no write was lost and the history is linearizable
  1  a check failed
  3  the kit or the machine failed
  4  no verdict";

/// Runs the torture test on the student's code. Returns only on failure.
pub(super) fn run(kit: &Kit, arguments: &ClusterArguments) -> Result<u8, Error> {
    cluster::run(kit, Code::STUDENT, "torture", arguments)
}
