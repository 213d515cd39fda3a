//! Systematic preemption of one server or client: suspends a thread at each unlock and thread start of an episode, one per run.
//!
//! A test repeats its episode for as long as that reaches a new preemption point. Points are identified, not
//! numbered, so a polling thread adds a few of its own and displaces no other. Moving lines changes no verdict.

use std::cell::RefCell;
use std::panic::Location;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use labgrading::TRUNCATED_PROBE;
use labrpc::{NodeId, ThreadInfo, ThreadOrigin, ThreadRole, thread};

use crate::context::Context;
use crate::nodes::node_of;
use crate::source_files::{is_above_raft, is_students};

/// How often the same point counts as a new one: in a loop, or in a helper that locks for several callers.
const REPEATS_MAX: usize = 3;

/// No episode begins later in a run. That leaves over half of the shortest time limit, whatever the election timeouts.
const LAST_START: Duration = Duration::from_secs(260);

/// What a server does within this time of a message counts as its reaction to that message.
const REACTION: Duration = Duration::from_millis(3);

/// Long enough for a few round trips, and well below any election timeout.
pub const BRIEFLY: Duration = Duration::from_millis(50);

/// Longer than a client's timeout for one call, so that the client goes on without the suspended thread.
pub const BEYOND_A_TIMEOUT: Duration = Duration::from_secs(1);

/// A message to the server: its kind and, for a reply, whether it is positive.
pub type Input = (&'static str, Option<bool>);

#[derive(Clone, PartialEq)]
struct Point {
    line: &'static Location<'static>,
    thread: Thread,
    /// The input that led here, and whether it is the first such input. A later one may complete a quorum.
    cause: Option<(Input, bool)>,
}

/// Identifies a thread across episodes. The name that a student gives it plays no part.
#[derive(Clone, PartialEq)]
enum Thread {
    Spawned(ThreadOrigin),
    /// A handler, or one of the test's calls.
    Called(ThreadRole),
}

/// Suspends the threads of one node.
pub struct Preemptions {
    context: Context,
    node: NodeId,
    /// The kinds of requests to a service, if only its threads are suspended.
    service: Option<Vec<&'static str>>,
    /// The points that have been tried in the current case, each with the number of visits that preceded it.
    tried: RefCell<Vec<(Point, usize)>>,
    episode: RefCell<Episode>,
}

#[derive(Default)]
struct Episode {
    /// For how long to suspend the thread at the next new point.
    armed: Option<Duration>,
    resumes_at: Option<Duration>,
    visits: Vec<(Point, usize)>,
    inputs: Vec<(Duration, Input)>,
}

impl Preemptions {
    /// Begins a test's race phase, on S0. Takes over the simulator's scheduling, so that an episode takes the same path each
    /// time.
    pub fn install(context: &Context, service: Option<Vec<&'static str>>) -> Rc<Preemptions> {
        Preemptions::on(context, node_of(0), service)
    }

    /// Like [`Preemptions::install`], for the threads of a client or a controller.
    pub fn on_client(context: &Context, node: NodeId) -> Rc<Preemptions> {
        Preemptions::on(context, node, Some(Vec::new()))
    }

    fn on(context: &Context, node: NodeId, service: Option<Vec<&'static str>>) -> Rc<Preemptions> {
        let (tried, episode) = Default::default();
        let preemptions = Rc::new(Preemptions { context: context.clone(), node, service, tried, episode });
        // The simulator owns the hooks, so they must not own the simulator.
        let weak = Rc::downgrade(&preemptions);
        let hook = move |node, line| weak.upgrade()?.visit(node, line);
        context.world().stall_after_unlocks(hook.clone());
        context.world().stall_new_threads(hook);
        context.world().schedule_fifo();
        preemptions
    }

    /// Repeats `episode` until it returns false, because it has reached no new point. Each point is a case of `name`.
    pub fn enumerate(&self, name: &str, mut episode: impl FnMut() -> bool) {
        self.tried.borrow_mut().clear();
        while self.context.world().now() < LAST_START {
            if !episode() {
                return;
            }
            self.context.probe(format_args!("preemptions: {name}, point {}", self.tried.borrow().len()));
        }
        self.context.probe(TRUNCATED_PROBE);
    }

    /// From now on, the first thread that reaches a new point is suspended for `span`.
    pub fn arm(&self, span: Duration) {
        self.episode.replace(Episode { armed: Some(span), ..Episode::default() });
    }

    /// Waits until a thread is suspended, but at most for `limit`, or until shortly after `is_over`. Returns true if
    /// one is.
    pub fn await_suspension(&self, limit: Duration, mut is_over: impl FnMut() -> bool) -> bool {
        let is_suspended = || self.episode.borrow().resumes_at.is_some();
        let (world, poll) = (self.context.world(), REACTION / 2);
        let mut end = world.now() + limit;
        while !is_suspended() && world.now() < end {
            thread::sleep(poll);
            if is_over() {
                end = end.min(world.now() + 4 * REACTION);
            }
        }
        self.episode.borrow_mut().armed = None;
        is_suspended()
    }

    /// Waits until the suspended thread has resumed, and has had time to act.
    pub fn await_resumption(&self) {
        let resumes_at = self.episode.borrow().resumes_at.unwrap_or_default();
        thread::sleep((resumes_at + 3 * REACTION).saturating_sub(self.context.world().now()));
    }

    pub fn note_input(&self, input: Input) {
        let episode = &mut *self.episode.borrow_mut();
        episode.inputs.extend(episode.armed.map(|_| (self.context.world().now(), input)));
    }

    /// Returns for how long the running thread is suspended, if at all.
    fn visit(&self, node: NodeId, line: &'static Location<'static>) -> Option<Duration> {
        let episode = &mut *self.episode.borrow_mut();
        let span = episode.armed.filter(|_| node == self.node)?;
        let now = self.context.world().now();
        let latest = episode.inputs.split_last().filter(|((at, _), _)| now - *at <= REACTION);
        let cause =
            latest.map(|((_, input), earlier)| (*input, earlier.iter().all(|other| other.1 != *input)));
        let ThreadInfo { role, origin, .. } = ThreadInfo::current()?;
        let point = Point { line, thread: origin.map_or(Thread::Called(role), Thread::Spawned), cause };
        let index = episode.visits.iter().position(|(visited, _)| *visited == point).unwrap_or_else(|| {
            let visits = if self.is_under_test(&point) { 0 } else { REPEATS_MAX };
            episode.visits.push((point.clone(), visits));
            episode.visits.len() - 1
        });
        let visit = (point, episode.visits[index].1);
        episode.visits[index].1 += 1;
        if visit.1 >= REPEATS_MAX || self.tried.borrow().contains(&visit) {
            return None;
        }
        self.tried.borrow_mut().push(visit);
        (episode.armed, episode.resumes_at) = (None, Some(now + span));
        let outputs = &self.context.outputs;
        outputs.is_in_races.store(true, Ordering::Relaxed);
        (!outputs.skips_preemptions).then_some(span)
    }

    /// A service's thread can also be preempted as it returns from a call into Raft.
    fn is_under_test(&self, Point { line, thread, .. }: &Point) -> bool {
        let Some(kinds) = &self.service else { return is_students(line.file()) };
        is_above_raft(line.file())
            || match thread {
                Thread::Called(ThreadRole::Handler(kind)) => kinds.contains(kind),
                Thread::Called(_) => false,
                Thread::Spawned(origin) => is_above_raft(origin.line.file()),
            }
    }
}
