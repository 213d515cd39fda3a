//! The resources that a test process has used, for benchmarks. No verdict depends on them.

use std::fs;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The CPU time and memory of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Usage {
    /// User and system time.
    pub cpu_time: Duration,
    /// The peak resident set size.
    pub peak_bytes: u64,
}

impl Usage {
    /// The environment variable that makes a test process add its usage to its last record.
    pub const VARIABLE: &str = "LAB_USAGE";

    /// The usage of this process so far. `None` outside Linux.
    pub fn of_this_process() -> Option<Usage> {
        /// The unit of the times in `/proc`.
        const TICK: Duration = Duration::from_millis(10);
        let stat = fs::read_to_string("/proc/self/stat").ok()?;
        // Fields 14 and 15 in proc_pid_stat(5). The second field, in parentheses, can contain spaces.
        let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
        let ticks: u32 = times.map(|ticks| ticks.parse::<u32>().ok()).sum::<Option<_>>()?;
        let status = fs::read_to_string("/proc/self/status").ok()?;
        let kilobytes: u64 = status.split_once("VmHWM:")?.1.split_whitespace().next()?.parse().ok()?;
        Some(Usage { cpu_time: TICK * ticks, peak_bytes: kilobytes << 10 })
    }
}
