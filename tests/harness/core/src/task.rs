//! A handle to a call that runs on one of a node's threads while the test continues.

use std::mem;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use labrpc::channel::{self, Receiver, RecvTimeoutError, Sender};
use labrpc::{NodeId, World};
use parking_lot::Mutex;

/// A pending call that returns a `T`. A `C` describes the call, for reports.
#[derive(Clone, Debug)]
pub struct Task<T, C = ()> {
    /// The description of the call.
    pub call: C,
    /// The node on which it runs.
    pub node: NodeId,
    /// When it began, in virtual time.
    pub begun: Duration,
    /// The serial number of its thread, once that has started.
    pub(crate) thread: Arc<OnceLock<u32>>,
    /// A real lock, because a simulated one would be a scheduling point.
    state: Arc<Mutex<State<T>>>,
    /// Wakes a waiting test; `None` if the test polls.
    returned: Option<Receiver<()>>,
}

#[derive(Debug)]
enum State<T> {
    Running,
    Returned(T),
    /// The node has crashed, or the test has taken the result.
    Gone,
}

/// The half of a task that its thread owns. It is dropped when the node crashes.
struct Completion<T> {
    state: Arc<Mutex<State<T>>>,
    returned: Option<Sender<()>>,
}

impl<T> Completion<T> {
    fn complete(self, result: T) {
        if let Some(returned) = &self.returned {
            // The receiver has been dropped if the test is not waiting for the result.
            let _ = returned.send(());
        }
        *self.state.lock() = State::Returned(result);
    }
}

impl<T> Drop for Completion<T> {
    fn drop(&mut self) {
        let mut state = self.state.lock();
        if matches!(*state, State::Running) {
            *state = State::Gone;
        }
    }
}

impl<T: 'static, C> Task<T, C> {
    /// Runs `body` on a new thread of `node`. A test can block on the result with [`Task::wait_timeout`].
    pub fn spawn(
        world: &World,
        node: NodeId,
        thread: &'static str,
        call: C,
        body: impl FnOnce() -> T + 'static,
    ) -> Task<T, C> {
        Task::start(world, node, thread, call, Some(channel::bounded(1)), body)
    }

    /// Like [`Task::spawn`], for a test that polls. The return is then not a scheduling point, so the thread cannot
    /// stall or crash between the end of `body` and the moment the result becomes visible to the test.
    pub fn spawn_polled(
        world: &World,
        node: NodeId,
        thread: &'static str,
        call: C,
        body: impl FnOnce() -> T + 'static,
    ) -> Task<T, C> {
        Task::start(world, node, thread, call, None, body)
    }

    fn start(
        world: &World,
        node: NodeId,
        thread: &'static str,
        call: C,
        channel: Option<(Sender<()>, Receiver<()>)>,
        body: impl FnOnce() -> T + 'static,
    ) -> Task<T, C> {
        let (sender, returned) = channel.unzip();
        let (state, begun) = (Arc::new(Mutex::new(State::Running)), world.now());
        let completion = Completion { state: state.clone(), returned: sender };
        let serial = Arc::new(OnceLock::new());
        let (own_serial, own_world) = (serial.clone(), world.clone());
        world.spawn_on(node, thread, move || {
            own_serial.get_or_init(move || own_world.running_thread());
            completion.complete(body());
        });
        Task { call, node, begun, thread: serial, state, returned }
    }
}

impl<T, C> Task<T, C> {
    /// True until the call returns or its node crashes.
    pub fn is_running(&self) -> bool {
        matches!(*self.state.lock(), State::Running)
    }

    /// True from when the call returns until a wait consumes its result.
    pub fn is_over(&self) -> bool {
        matches!(*self.state.lock(), State::Returned(_))
    }

    /// Blocks until the call returns, and takes its result.
    ///
    /// # Errors
    ///
    /// `Timeout` after `limit`, and `Disconnected` if the node has crashed or the result was already taken.
    ///
    /// # Panics
    ///
    /// If the task was created by [`Task::spawn_polled`].
    pub fn wait_timeout(&self, limit: Duration) -> Result<T, RecvTimeoutError> {
        self.returned.as_ref().expect("a polled task cannot wake a test").recv_timeout(limit)?;
        match mem::replace(&mut *self.state.lock(), State::Gone) {
            State::Returned(result) => Ok(result),
            State::Running | State::Gone => unreachable!("no thread runs between the signal and the result"),
        }
    }
}

impl<T: Clone, C> Task<Option<T>, C> {
    /// The result; `None` while the call is pending, or if the call returned no value.
    pub fn answer(&self) -> Option<T> {
        match &*self.state.lock() {
            State::Returned(answer) => answer.clone(),
            State::Running | State::Gone => None,
        }
    }
}

impl<C> Task<Option<usize>, C> {
    /// The [result](Task::answer) of a call that returns a log index.
    pub fn index(&self) -> Option<usize> {
        self.answer()
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{Config, Handlers, thread};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_task_returns_its_result_once_or_ends_with_its_node() {
        let report = labrpc::run(&Config::new(1), |world| {
            let node = world.add_node("S0");
            world.start(node, SECOND, Handlers::new).unwrap();
            let after = |seconds| move || thread::sleep(seconds * SECOND);
            let (quick, slow) =
                (Task::spawn(&world, node, "a", (), after(2)), Task::spawn(&world, node, "b", (), after(9)));
            let polled = Task::spawn_polled(&world, node, "c", (), || Some(7));
            assert_eq!(quick.wait_timeout(SECOND), Err(RecvTimeoutError::Timeout));
            assert_eq!((polled.is_over(), polled.answer()), (true, Some(7)));
            assert_eq!(quick.wait_timeout(2 * SECOND), Ok(()));
            assert_eq!(quick.wait_timeout(SECOND), Err(RecvTimeoutError::Disconnected));
            assert!(slow.is_running());
            world.crash(node);
            assert_eq!(slow.wait_timeout(SECOND), Err(RecvTimeoutError::Disconnected));
            assert!(!slow.is_running() && !slow.is_over());
        });
        report.outcome.unwrap();
    }
}
