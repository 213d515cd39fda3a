//! The lock workload: clients compete for the student's lock and are paused while holding it.

use std::io::{BufRead, BufReader, Write};
use std::panic::{self, AssertUnwindSafe};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use labkv::Token;
use parking_lot::{Condvar, Mutex};
use rustix::process::{Pid, Signal, kill_process};

use super::lock_client::ClientMessage;
use super::resource::{Found, Numbers, Obstacle, Resources};
use super::workload::RECOVERY_TIME;
use crate::cluster::Cluster;
use crate::console::print::put;
use crate::error::Error;
use crate::rpc::Secret;
use crate::service::optional_ops::{self, Unimplemented};

/// The number of lock clients.
const HOLDERS: usize = 4;

/// The holder is paused once every `TURNS` acquisitions.
const TURNS: u64 = 10;

/// The maximum time a holder stays paused. Usually another client writes much sooner.
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// The lock clients. They are killed when this is dropped.
pub(super) struct LockWorkload {
    holders: Vec<(Child, JoinHandle<()>)>,
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    /// Notified when the state changes.
    changed: Condvar,
}

#[derive(Default)]
struct State {
    resources: Resources,
    /// The number of lock acquisitions so far.
    turns: u64,
    is_paused: bool,
    /// Set when no more clients should be paused.
    is_over: bool,
    obstacle: Option<Obstacle>,
}

impl LockWorkload {
    /// Starts the clients.
    pub(super) fn start(cluster: &Cluster) -> Result<LockWorkload, Error> {
        let mut locks = LockWorkload { holders: Vec::new(), shared: Arc::default() };
        let program = std::env::current_exe().map_err(Error::cannot("find this program"))?;
        for _ in 0..HOLDERS {
            let mut command = Command::new(&program);
            command.env(Secret::VARIABLE, &cluster.secret);
            command.args(["holder", "--cluster", cluster.name(), "--peers", &cluster.peers()]);
            let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
            let mut holder = started.map_err(Error::cannot("start a lock client"))?;
            let ways = (holder.stdin.take().expect("piped"), holder.stdout.take().expect("piped"));
            let process = Pid::from_child(&holder);
            let shared = locks.shared.clone();
            let served = thread::spawn(move || {
                // The student's `Guard` runs on this thread.
                let serve = || optional_ops::attempt("lock", || shared.serve(process, ways));
                match panic::catch_unwind(AssertUnwindSafe(serve)) {
                    Ok(Ok(())) => {}
                    Ok(Err(Unimplemented(what))) => shared.note(Obstacle::Unimplemented(what)),
                    Err(_) => {
                        shared
                            .note(Obstacle::Panicked("your `Guard` panicked; see its message above".into()));
                    }
                }
            });
            locks.holders.push((holder, served));
        }
        Ok(locks)
    }

    /// Stops the clients and returns their results. If `is_whole` is set, they must be able to make progress.
    pub(super) fn finish(self, is_whole: bool) -> Found {
        let Shared { state, changed } = &*self.shared;
        let mut state = state.lock();
        if is_whole {
            // Wait for a lost update, so that even a short run shows the effect of a pause.
            let is_early = |state: &mut State| state.obstacle.is_none() && state.resources.open.lost() == 0;
            changed.wait_while_for(&mut state, is_early, RECOVERY_TIME);
        }
        state.is_over = true;
        changed.notify_all();
        // An update that was already in progress can complete without a new acquisition.
        let enough = state.resources.guarded.updates + 2;
        let is_waiting =
            |state: &mut State| state.obstacle.is_none() && state.resources.guarded.updates < enough;
        if is_whole && changed.wait_while_for(&mut state, is_waiting, RECOVERY_TIME).timed_out() {
            state.obstacle = Some(Obstacle::Stuck);
        }
        let State { resources: Resources { guarded, open, .. }, obstacle, .. } = &*state;
        Found { guarded: *guarded, open: *open, obstacle: obstacle.clone() }
    }
}

impl Drop for LockWorkload {
    fn drop(&mut self) {
        self.shared.state.lock().is_over = true;
        self.shared.changed.notify_all();
        for (mut holder, served) in self.holders.drain(..) {
            // The process may already have exited.
            _ = holder.kill();
            // Join before reaping the process, so that its PID cannot be reused while the thread still sends signals.
            _ = served.join();
            _ = holder.wait();
        }
    }
}

impl Shared {
    /// Serves a client until it exits.
    fn serve(&self, process: Pid, (mut answers, said): (ChildStdin, ChildStdout)) {
        for line in BufReader::new(said).lines().map_while(Result::ok) {
            let (numbers, is_paused) = match serde_json::from_str(&line) {
                Ok(ClientMessage::Read(token)) => self.read(Token(token)),
                Ok(ClientMessage::Write(token, new)) => (self.write(Token(token), new), false),
                Ok(ClientMessage::Unimplemented(what)) => return self.note(Obstacle::Unimplemented(what)),
                Ok(ClientMessage::Panicked(why)) => return self.note(Obstacle::Panicked(why)),
                // The student's code may also print to standard output.
                Err(_) => continue,
            };
            if is_paused {
                // The client reads the reply when it resumes.
                signal(process, Signal::STOP);
            }
            let answer = serde_json::to_string(&numbers).expect("numbers can be written");
            // The client may have been killed.
            _ = writeln!(answers, "{answer}");
            if is_paused {
                self.wait_for_another();
                signal(process, Signal::CONT);
            }
        }
    }

    /// Serves a read by the lock holder, and decides whether to pause it.
    fn read(&self, token: Token) -> (Numbers, bool) {
        let mut state = self.state.lock();
        state.turns += 1;
        let is_paused = state.turns.is_multiple_of(TURNS) && !state.is_paused && !state.is_over;
        state.is_paused |= is_paused;
        (state.resources.read(token), is_paused)
    }

    fn write(&self, token: Token, new: Numbers) -> Numbers {
        let mut state = self.state.lock();
        state.resources.write(token, new);
        self.changed.notify_all();
        new
    }

    /// Waits until another client has acquired the lock and written.
    fn wait_for_another(&self) {
        let mut state = self.state.lock();
        let before = state.resources.open.updates;
        let is_alone = |state: &mut State| state.resources.open.updates == before && !state.is_over;
        self.changed.wait_while_for(&mut state, is_alone, PAUSE_MAX);
        state.is_paused = false;
    }

    /// Records why a client exited. All clients run the same code, so only the first reason is kept.
    fn note(&self, obstacle: Obstacle) {
        let mut state = self.state.lock();
        if state.obstacle.is_none() {
            if let Obstacle::Unimplemented(what) = &obstacle {
                put(format_args!("continuing without the lock workload; not implemented yet:\n  {what}\n"));
            }
            state.obstacle = Some(obstacle);
            self.changed.notify_all();
        }
    }
}

fn signal(process: Pid, signal: Signal) {
    // The process may have exited.
    _ = kill_process(process, signal);
}
