//! Runs cargo and its compilers in one process group, which has resource limits and is terminated as a whole.
//!
//! A compiler that outlived cargo would keep writing during the next build. So cargo starts as the leader of its own
//! process group: Ctrl-C in a terminal does not reach it, `interrupt.rs` terminates the whole group, and the command
//! waits until the last compiler has exited. Groups exist only on Unix, and limits only on Linux. On Windows,
//! `taskkill` terminates cargo and its descendants.

use std::io;
use std::process::{Child, Command};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::terminal::{self, interrupt};

/// The CPU time limit for each compiler, in seconds. The kit's largest crate needs a tenth of this.
///
/// The kit itself has already been built, so only the code being graded can make a compiler take longer.
const CPU_SECONDS: u64 = 300;

/// The environment variable that overrides [`CPU_SECONDS`].
const CPU_SECONDS_VARIABLE: &str = "LAB_COMPILER_SECONDS";

/// The address space limit for each compiler of a submission, in bytes. The kit's largest crate needs a fifth of this.
/// The user's own builds have no limit, because some linkers, such as mold, reserve more than they use.
pub(crate) const MEMORY: u64 = 4 << 30;

/// The time after which a build is considered stuck and is terminated.
const WALL_TIME: Duration = Duration::from_secs(3600);

/// How long processes have to exit after SIGTERM.
const FAREWELL: Duration = Duration::from_secs(5);

/// How long to wait for the compilers of an interrupted build to finish their crates.
const GRACE_PERIOD: Duration = Duration::from_secs(120);

/// The process groups of the running builds.
static BUILDING: Mutex<Vec<u32>> = Mutex::new(Vec::new());

/// A running build.
pub(crate) struct Group {
    pub(crate) cargo: Child,
    /// Dropped when the build ends.
    _over: Sender<()>,
}

impl Group {
    /// Starts cargo.
    pub(crate) fn start(mut cargo: Command, limits_memory: bool) -> io::Result<Group> {
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut cargo, 0);
        let cargo = cargo.spawn()?;
        let id = cargo.id();
        limit(id, limits_memory);
        BUILDING.lock().unwrap_or_else(PoisonError::into_inner).push(id);
        if interrupt::requested() {
            // This build may have started while the others were being terminated.
            end();
        }
        let (over, is_over) = mpsc::channel::<()>();
        // Without this thread, a stuck build waits for Ctrl-C.
        let _ = thread::Builder::new().spawn(move || {
            if is_over.recv_timeout(WALL_TIME) == Err(RecvTimeoutError::Timeout) {
                signal(id, Stop::Terminate);
            }
        });
        Ok(Group { cargo, _over: over })
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        BUILDING.lock().unwrap_or_else(PoisonError::into_inner).retain(|&id| id != self.cargo.id());
    }
}

/// The CPU time limit for each compiler, in seconds.
pub(crate) fn cpu_seconds() -> u64 {
    let said = std::env::var(CPU_SECONDS_VARIABLE).ok();
    said.and_then(|text| text.parse().ok()).unwrap_or(CPU_SECONDS)
}

/// Sends SIGTERM to the running builds.
pub(crate) fn end() {
    for &id in BUILDING.lock().unwrap_or_else(PoisonError::into_inner).iter() {
        signal(id, Stop::Terminate);
    }
}

/// Shuts down a group that this process started, and waits until all its members have exited.
pub(crate) fn shut_down(id: u32) {
    if !is_gone_within(id, FAREWELL, false) {
        signal(id, Stop::Kill);
        // Zombies count as members until they are reaped, so this wait is bounded.
        is_gone_within(id, FAREWELL, false);
    }
}

/// Waits for a group that is known only by its ID. It is not killed, because the ID may have been reused.
pub(crate) fn wait_for(id: u32) {
    if !is_gone_within(id, FAREWELL, true) {
        terminal::say("waiting for the compilers of an interrupted build");
        is_gone_within(id, GRACE_PERIOD, true);
    }
}

fn is_gone_within(id: u32, time: Duration, until_interrupted: bool) -> bool {
    let start = Instant::now();
    while exists(id) {
        if start.elapsed() > time || (until_interrupted && interrupt::requested()) {
            return false;
        }
        thread::sleep(Duration::from_millis(10));
    }
    true
}

/// Kills a whole group, if it exists.
pub(crate) fn kill(id: u32) {
    signal(id, Stop::Kill);
}

#[derive(Clone, Copy)]
enum Stop {
    Terminate,
    Kill,
}

#[cfg(unix)]
fn signal(id: u32, stop: Stop) {
    use rustix::process::{Pid, Signal, kill_process_group};

    let number = match stop {
        Stop::Terminate => Signal::TERM,
        Stop::Kill => Signal::KILL,
    };
    if let Some(group) = i32::try_from(id).ok().and_then(Pid::from_raw) {
        // The group may already have exited.
        let _ = kill_process_group(group, number);
    }
}

#[cfg(unix)]
fn exists(id: u32) -> bool {
    use rustix::process::{Pid, test_kill_process_group};

    let group = i32::try_from(id).ok().and_then(Pid::from_raw);
    group.is_some_and(|group| test_kill_process_group(group).is_ok())
}

/// Only running builds are terminated. Other callers pass the ID of a process that has already exited; Windows does
/// not track its descendants, and the ID may have been reused.
#[cfg(not(unix))]
fn signal(id: u32, stop: Stop) {
    if matches!(stop, Stop::Terminate) {
        // The process may already have exited.
        let _ = taskkill(id).output();
    }
}

/// The Windows command that terminates a process and its descendants. Console programs need `/F`.
#[cfg(any(test, not(unix)))]
fn taskkill(id: u32) -> Command {
    let mut command = Command::new("taskkill");
    command.args(["/T", "/F", "/PID", &id.to_string()]);
    command
}

#[cfg(not(unix))]
fn exists(_id: u32) -> bool {
    false
}

/// Sets resource limits for a process and its descendants.
#[cfg(target_os = "linux")]
fn limit(id: u32, limits_memory: bool) {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};

    let process = i32::try_from(id).ok().and_then(Pid::from_raw);
    let mut limits = vec![(Resource::Cpu, cpu_seconds())];
    if limits_memory {
        limits.push((Resource::As, MEMORY));
    }
    for (resource, limit) in limits {
        // At the hard limit the process would be killed without an explanation.
        let limit = Rlimit { current: Some(limit), maximum: Some(limit + limit / 10 + 1) };
        // If the machine has stricter limits, those apply.
        let _ = prlimit(process, resource, limit);
    }
}

#[cfg(not(target_os = "linux"))]
fn limit(_id: u32, _limits_memory: bool) {}

#[cfg(test)]
mod tests {
    #[test]
    fn taskkill_terminates_one_process_tree_by_force() {
        assert_eq!(Vec::from_iter(super::taskkill(42).get_args()), ["/T", "/F", "/PID", "42"]);
    }
}
