//! A thread pool that grows on demand, for work that may block.

use std::thread;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};

/// How long an idle thread waits for work before it exits.
const IDLE_TIME: Duration = Duration::from_secs(10);

type Task = Box<dyn FnOnce() + Send>;

/// Threads that are spawned on demand and reused.
pub(super) struct ThreadPool {
    /// A rendezvous channel: a task can only be sent to a thread that is waiting for one.
    tasks: Sender<Task>,
    waiting: Receiver<Task>,
}

impl ThreadPool {
    pub(super) fn new() -> ThreadPool {
        let (tasks, waiting) = channel::bounded(0);
        ThreadPool { tasks, waiting }
    }

    /// Runs `task` on a thread of its own. If the operating system cannot start one, the task is dropped.
    pub(super) fn run(&self, task: impl FnOnce() + Send + 'static) {
        let Err(refused) = self.tasks.try_send(Box::new(task)) else { return };
        let (waiting, mut task) = (self.waiting.clone(), refused.into_inner());
        let work = move || {
            loop {
                task();
                match waiting.recv_timeout(IDLE_TIME) {
                    Ok(next) => task = next,
                    Err(_) => return,
                }
            }
        };
        if let Err(error) = thread::Builder::new().name("client".into()).spawn(work) {
            tracing::warn!(%error, "cannot start another thread for clients");
        }
    }
}
