//! The context of one run, which a test body uses to make assertions, record metrics and report a violation.

mod involvement;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::mem;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use labgrading::Scope;
use labrpc::{NodeId, Observer, ThreadInfo, WaitingThread, World};
use labtrace::execution::Involvement;
use labtrace::{Direction, Message, Trace, Writer};
use parking_lot::Mutex;

use self::involvement::Involved;
use crate::deadline::Deadline;
use crate::fact::Fact;
use crate::fault_selection::FaultSelection;
use crate::nodes::Nodes;
use crate::probes::Probes;
use crate::recorder::execution::ExecutionRecorder;
use crate::recorder::variables::Inspection;
use crate::recorder::{Decoder, OpenTrace, Recorder, ServiceDecoder, SharedServiceDecoder};
use crate::rule::Rule;
use crate::task::Task;
use crate::violation::Violation;
use crate::warnings::Warnings;

/// A run's outputs, which remain available after it ends.
#[derive(Clone)]
pub(crate) struct Outputs {
    pub(crate) violation: Arc<Mutex<Option<Violation>>>,
    pub(crate) warnings: Warnings,
    /// See [`Context::postpone`].
    pub(crate) postponed: Arc<Mutex<Option<Rule>>>,
    pub(crate) metrics: Arc<Mutex<BTreeMap<String, f64>>>,
    pub(crate) probes: Probes,
    pub(crate) faults: FaultSelection,
    pub(crate) trace: OpenTrace,
    pub(crate) execution: Arc<Mutex<ExecutionRecorder>>,
    pub(crate) involved: Arc<Mutex<Option<Involved>>>,
    pub(crate) failed: Arc<Mutex<Option<Involvement>>>,
    /// The servers' waiting threads at the moment when the test gave up waiting.
    pub(crate) waiting: Arc<Mutex<Vec<(NodeId, WaitingThread)>>>,
    /// See [`Context::note_obstacle`].
    pub(crate) obstacle: Arc<Mutex<Option<String>>>,
    /// The number of calls to [`Context::setup`] that have not returned.
    pub(crate) setups: Arc<AtomicUsize>,
    /// True once a race phase has stalled a thread.
    pub(crate) is_in_races: Arc<AtomicBool>,
    /// See `RunSpec`.
    pub(crate) skips_preemptions: bool,
    pub(crate) is_own_test: bool,
    pub(crate) service_decoder: SharedServiceDecoder,
    /// What a diagnostic rerun adds to its trace.
    pub(crate) inspection: Arc<Inspection>,
}

impl Outputs {
    pub(crate) fn new(trace: Trace, faults: FaultSelection) -> Outputs {
        let trace = Arc::new(Mutex::new(Writer::new(trace)));
        Outputs {
            violation: Arc::default(),
            warnings: Warnings::default(),
            postponed: Arc::default(),
            metrics: Arc::default(),
            probes: Probes::from_environment(),
            faults,
            trace,
            execution: Arc::default(),
            involved: Arc::default(),
            failed: Arc::default(),
            waiting: Arc::default(),
            obstacle: Arc::default(),
            setups: Arc::default(),
            is_in_races: Arc::default(),
            skips_preemptions: false,
            is_own_test: false,
            service_decoder: Arc::default(),
            inspection: Arc::default(),
        }
    }

    /// The trace of a run that has ended.
    pub(crate) fn take_trace(&self) -> Writer {
        let mut trace = mem::take(&mut *self.trace.lock());
        trace.set_execution(mem::take(&mut *self.execution.lock()).finish());
        if let Some(involved) = self.failed.lock().take() {
            trace.set_involved(involved);
        }
        trace
    }
}

/// A handle on the current run. Clones refer to the same run.
#[derive(Clone)]
pub struct Context {
    world: World,
    nodes: Nodes,
    scope: Scope,
    decoder: &'static Decoder,
    pub(crate) outputs: Outputs,
}

impl Context {
    pub(crate) fn new(
        world: World,
        servers: usize,
        scope: Scope,
        decoder: &'static Decoder,
        outputs: Outputs,
    ) -> Context {
        Context { world, nodes: Nodes::only(servers), scope, decoder, outputs }
    }

    /// Creates the context for one of several clusters. Its checks may refer to servers as `S0`, `S1` and so on;
    /// reports translate these to their global names.
    pub fn for_cluster(&self, nodes: Nodes) -> Context {
        Context { nodes, ..self.clone() }
    }

    /// The handle to the simulator.
    #[inline]
    pub fn world(&self) -> &World {
        &self.world
    }

    /// The servers' nodes.
    #[inline]
    pub fn nodes(&self) -> Nodes {
        self.nodes
    }

    /// True in a test that a student has written.
    #[doc(hidden)]
    pub fn is_own_test(&self) -> bool {
        self.outputs.is_own_test
    }

    /// How much of Raft a test at this stage may check.
    #[inline]
    pub fn scope(&self) -> Scope {
        self.scope
    }

    /// The trace, which stays empty unless the run is recorded.
    pub fn trace(&self) -> &OpenTrace {
        &self.outputs.trace
    }

    /// When the first reply to the latest request of `task` was sent; `None` if there is none, or the run is not recorded.
    pub fn replied_at<T, C>(&self, task: &Task<T, C>) -> Option<Duration> {
        let thread = *task.thread.get()? as usize;
        let call = *self.outputs.execution.lock().latest_calls.get(&thread)?;
        let is_reply = |message: &Message| message.call == call && message.way != Direction::Request;
        let writer = self.trace().lock();
        writer.trace().events.iter().find(|event| event.message().is_some_and(is_reply)).map(|reply| reply.at)
    }

    /// Passes every subsequent simulator event to `observer`. A recorded run adds the event to the trace first.
    ///
    /// # Panics
    ///
    /// If called twice in a run. [`Observers`](crate::Observers) combines several observers.
    pub fn observe(&self, observer: Rc<dyn Observer>) {
        if self.world.is_recording() {
            let recorder = Recorder::new(
                self.world.clone(),
                self.trace().clone(),
                (self.decoder, self.outputs.service_decoder.clone()),
                self.outputs.execution.clone(),
                Inspection::clone(&self.outputs.inspection),
                observer,
            );
            self.world.observe(Rc::new(recorder));
        } else {
            self.world.observe(observer);
        }
    }

    /// Records what the messages between clients and servers mean, from now on.
    #[doc(hidden)]
    pub fn decode_requests(&self, decoder: ServiceDecoder) {
        *self.outputs.service_decoder.lock() = Some(decoder);
    }

    /// Fails the run if `condition` is false. `expected` describes the correct behaviour, and `seen` the observed
    /// behaviour. For a rule with an owner, the run continues: see [`Context::tolerate`].
    pub fn expect(&self, rule: Rule, expected: impl Display, condition: bool, seen: impl Display) {
        self.check(rule, expected, condition, seen).unwrap_or_else(|violation| self.end_run(violation));
    }

    /// Like [`Context::expect`], for callers that add evidence before they end the run.
    ///
    /// # Errors
    ///
    /// If `condition` is false and the run must end.
    pub fn check(
        &self,
        rule: Rule,
        expected: impl Display,
        condition: bool,
        seen: impl Display,
    ) -> Result<(), Violation> {
        if !condition {
            return self.tolerate(Violation::new(rule, expected, seen));
        }
        self.note_checked(expected);
        Ok(())
    }

    /// Ignores violations of `rule` for the rest of this run: they cause neither a failure nor a warning. For example,
    /// a test that asks for an election excuses `rule::NO_NEEDLESS_ELECTION`.
    ///
    /// A violation that leaves the test nothing to continue with, such as a panic or a timeout, still ends the run.
    pub fn excuse(&self, rule: Rule) {
        self.outputs.warnings.excuse(rule);
    }

    /// True if this run continues after a violation of `rule`, which then has an [owner](Rule::owned_by) or is a
    /// [precaution](Rule::precaution).
    pub fn tolerates(&self, rule: Rule) -> bool {
        self.outputs.warnings.tolerates(rule)
    }

    /// Records a violation that the run [tolerates](Context::tolerates), and lets the run continue.
    ///
    /// # Errors
    ///
    /// Returns any other violation, which must end the run.
    pub fn tolerate(&self, violation: Violation) -> Result<(), Violation> {
        let warnings = &self.outputs.warnings;
        if !warnings.tolerates(violation.rule) {
            return Err(violation);
        }
        if !warnings.contains(violation.rule) && !warnings.is_excused(violation.rule) {
            warnings.add(self.located(violation));
        }
        Ok(())
    }

    /// Ends the run with a violation, unless it is [tolerated](Context::tolerate).
    pub fn report(&self, violation: Violation) {
        self.tolerate(violation).unwrap_or_else(|violation| self.end_run(violation));
    }

    /// Fails the run with `violation`, but only if nothing else fails it later. The run is then repeated, and ends here.
    ///
    /// A script's own checks say best what its checkpoint is about, so the general ones give way to them.
    #[doc(hidden)]
    pub fn postpone(&self, violation: Violation) {
        let warnings = &self.outputs.warnings;
        if warnings.is_enforced(violation.rule) {
            self.end_run(violation);
        }
        if !warnings.is_excused(violation.rule) {
            self.outputs.postponed.lock().get_or_insert(violation.rule);
        }
    }

    /// Notes in the trace that the test has verified something.
    pub fn note_checked(&self, what: impl Display) {
        self.world.note_fact(NodeId::TESTER, || Fact::Checked(self.nodes.renamed(&what.to_string())));
    }

    /// Adds something unusual about this run to the `setup` line of its report, such as "S1 was restarted without a
    /// snapshot limit". `fact` is called only if the run is recorded, and the run is not affected.
    pub fn note_setup(&self, fact: impl FnOnce() -> String) {
        if self.world.is_recording() {
            let fact = self.nodes.renamed(&fact());
            self.trace().lock().note_setup(self.world.now(), fact);
        }
    }

    /// Records that a lower layer is making no progress, or with `None` that it is again. The report of a timeout or of
    /// an exhausted budget opens with this sentence. The run is not affected.
    #[doc(hidden)]
    pub fn note_obstacle(&self, sentence: Option<String>) {
        *self.outputs.obstacle.lock() = sentence;
    }

    /// Runs steps that only prepare a checkpoint's case, such as an election. A failure in them gets the hints for the
    /// violated rule, instead of the checkpoint's own. The run is not affected.
    pub fn setup<T>(&self, steps: impl FnOnce() -> T) -> T {
        self.outputs.setups.fetch_add(1, Ordering::Relaxed);
        let result = steps();
        self.outputs.setups.fetch_sub(1, Ordering::Relaxed);
        result
    }

    /// Begins step `number` of a generated test, counting from 1. Returns false if the test must skip the step: a
    /// failure is shrunk by removing steps, like the faults of a storm.
    pub fn begin_step(&self, number: usize) -> bool {
        let is_kept = self.outputs.faults.has(number);
        if is_kept {
            self.outputs.faults.listed.lock().push((number, String::new()));
        }
        is_kept
    }

    /// Adds `action` to the report's description of the current step.
    pub fn describe_step(&self, action: &dyn Display) {
        if self.world.is_recording()
            && let Some((_, text)) = self.outputs.faults.listed.lock().last_mut()
        {
            let separator = if text.is_empty() { "" } else { "; " };
            text.push_str(&format!("{separator}{action}"));
        }
    }

    /// Fails the run with a violation of `rule`.
    pub fn fail(&self, rule: Rule, expected: impl Display, seen: impl Display) -> ! {
        self.end_run(Violation::new(rule, expected, seen))
    }

    /// Ends the run with a violation. If there are several, the first one is reported.
    pub fn end_run(&self, violation: Violation) -> ! {
        let violation = self.located(violation);
        let summary = violation.seen.clone();
        self.outputs.violation.lock().get_or_insert_with(|| {
            let running =
                ThreadInfo::current().map(|thread| thread.node).filter(|&node| node != NodeId::TESTER);
            if running.is_none() && violation.rule.is_about_timeout() {
                let threads =
                    |node| self.world.thread_dump(node).into_iter().map(move |thread| (node, thread));
                *self.outputs.waiting.lock() = self.nodes.all().flat_map(threads).collect();
            }
            *self.outputs.failed.lock() = Some(self.involvement(violation.rule, running));
            violation
        });
        self.world.fail(summary)
    }

    /// Gives a violation its timestamp and the global names of its servers.
    fn located(&self, violation: Violation) -> Violation {
        let at = if violation.at.is_zero() { self.world.now() } else { violation.at };
        Violation { at, ..violation.on(self.nodes) }
    }

    /// Records a metric that is checked across all of the test's seeds. Each run contributes its maximum value, and a
    /// report shows the events before the last measurement.
    pub fn measure(&self, name: &str, value: f64) {
        self.world.note_fact(NodeId::TESTER, || Fact::Measured(name.into()));
        self.add_metrics([(name, value)]);
    }

    /// Records metrics that describe the whole run and have no corresponding event in the trace.
    pub fn add_metrics<'a>(&self, metrics: impl IntoIterator<Item = (&'a str, f64)>) {
        let mut all = self.outputs.metrics.lock();
        for (name, value) in metrics {
            let greatest = all.entry(name.into()).or_insert(value);
            *greatest = greatest.max(value);
        }
    }

    /// A coverage probe: notes that the run has reached `situation`. The run is not affected.
    pub fn probe(&self, situation: impl Display) {
        self.outputs.probes.hit(situation);
    }

    /// A coverage probe for the start of an operation such as `put`, alone and during each active fault of a storm.
    pub fn probe_operation(&self, operation: &str) {
        self.outputs.probes.hit_operation(operation);
    }

    /// True if coverage is being measured. Guards probes whose condition is expensive to evaluate.
    pub fn is_probing(&self) -> bool {
        self.outputs.probes.is_enabled()
    }

    /// Evaluates `condition` every `poll` until it is true. Returns false if that takes longer than `limit`.
    pub fn wait_until(&self, limit: Duration, poll: Duration, condition: impl FnMut() -> bool) -> bool {
        Deadline::new(&self.world, [], limit).wait_until(poll, condition)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use labrpc::{Handlers, Peer, Recording, Request, thread};
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::observers::Observers;
    use crate::runner::run_benchmark;

    const SECOND: Duration = Duration::from_secs(1);

    #[derive(Debug, Serialize, Deserialize)]
    struct Ping;

    impl Request for Ping {
        type Reply = u32;
        const KIND: &'static str = "Ping";
    }

    #[test]
    fn identical_requests_have_their_own_replies() {
        run_benchmark(1, 1, Recording::Details, &Decoder::NONE, |context| {
            context.observe(Rc::new(Observers::default()));
            let world = context.world();
            let [server, client] = ["S0", "C0"].map(|name| world.add_node(name));
            let next_delay = AtomicU32::new(1);
            let reply_late = move |Ping| {
                let seconds = next_delay.fetch_add(1, Ordering::Relaxed);
                thread::sleep(seconds * SECOND);
                seconds
            };
            world.start(server, SECOND, move || Handlers::new().with(reply_late)).unwrap();
            world.start(client, SECOND, Handlers::new).unwrap();
            let ping = move || Peer::simulated(server).call(&Ping);
            let tasks = [(); 2].map(|()| Task::spawn_polled(world, client, "client", (), ping));
            thread::sleep(SECOND / 2);
            assert_eq!(context.replied_at(&tasks[0]), None);
            thread::sleep(3 * SECOND);
            for task in &tasks {
                assert_eq!(context.replied_at(task).unwrap().as_secs(), u64::from(task.answer().unwrap()));
            }
        });
    }
}
