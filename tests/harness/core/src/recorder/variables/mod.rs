//! Adds source lines to a trace and, in a diagnostic rerun, each change to a watched variable.
//!
//! A mutable borrow through a watched mutex has a source line. At the next use of the guard, the value is formatted and
//! compared with its previous text. The differences are attributed to the statements that have run since or, in code that
//! is not traced, to the borrow's line and time.

mod attribution;
mod budget;
mod diff;
mod parse;
mod values;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::{self};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use std::{mem, thread};

use labrpc::time::Instant;
use labrpc::watching::{Access, AccessKind, Probe, ThreadEvent, ValueId, WatchedLog, Watcher};
use labrpc::{Leg, NodeId, What, World};
use labtrace::variables::{RAFT, SERVICE, Update, Watching};
use labtrace::{EventKind, Writer};
use parking_lot::Mutex;

pub(crate) use self::budget::Budget;
pub(crate) use self::diff::watched_text;
use self::diff::{Baseline, LOG, Log};
pub(crate) use self::values::Inspection;
use self::values::ValueFormatter;
use crate::recorder::execution::{CallSite, ExecutionRecorder, Mark, Now};
use crate::source_files::{Part, part_of};

/// A value with a longer text is not watched. This also ends a `Debug` that prints forever.
const TEXT_MAX: usize = 32 << 20;

/// Probes are ignored after this many without a wait or an event, so that an endless loop is found in the student's code.
const PROBES_MAX: usize = 200_000;

/// Records the source lines and the variables of a run.
pub(crate) struct VariableRecorder {
    world: World,
    trace: Arc<Mutex<Writer>>,
    /// `None` if values are not to be formatted, or no longer.
    budget: Cell<Option<Budget>>,
    gap: Range<Duration>,
    values: RefCell<BTreeMap<(usize, ValueId), Value>>,
    execution: Arc<Mutex<ExecutionRecorder>>,
    /// The number of probes since the last wait or event.
    probes: Cell<usize>,
    /// Whether each file is Raft's.
    files: RefCell<BTreeMap<&'static str, bool>>,
    formatter: ValueFormatter,
    text: Cell<Text>,
    is_formatting: Cell<bool>,
    /// The log of the value that is being formatted, and whether the value has shown it yet.
    log: RefCell<(Log, bool)>,
}

type SourceLine = Option<Arc<str>>;

/// A watched value.
struct Value {
    /// The kind of owner, without a number.
    kind: &'static str,
    baseline: Baseline,
    /// Its size at the last comparison.
    bytes: usize,
    /// The last mutable borrow, until its changes are known.
    pending: Option<Update>,
    /// Where the statements behind the next changes begin, with the number of events and the time there.
    since: Option<(Mark, (usize, Duration))>,
}

impl VariableRecorder {
    pub(crate) fn new(
        world: World,
        trace: Arc<Mutex<Writer>>,
        execution: Arc<Mutex<ExecutionRecorder>>,
        inspection: Inspection,
    ) -> VariableRecorder {
        execution.lock().selected.clone_from(&inspection.activations);
        VariableRecorder {
            world,
            trace,
            budget: Cell::new(inspection.budget),
            gap: inspection.gap.clone(),
            formatter: ValueFormatter::new(inspection),
            values: RefCell::default(),
            execution,
            probes: Cell::new(0),
            files: RefCell::default(),
            text: Cell::default(),
            is_formatting: Cell::new(false),
            log: RefCell::default(),
        }
    }

    /// Completes the last event of `trace`, which records `what`.
    pub(crate) fn event(&self, trace: &mut Writer, what: &What<'_>) {
        let (serial, provenance) = (trace.added() - 1, self.world.provenance());
        let is_apply = trace.trace().events.last().is_some_and(|event| {
            matches!(event.deed, EventKind::Applied { .. } | EventKind::AppliedSnapshot(_))
        });
        let line = match what {
            What::Sent(message) if message.leg == Leg::Reply => {
                // A service's handler also calls into Raft, but does not reply from there.
                let is_to_client = message.to.0 as usize > trace.trace().servers;
                let own = provenance.last_access.filter(|at| !is_to_client || !self.is_rafts(at));
                self.line(own).or_else(|| self.line(provenance.sender))
            }
            What::Sent(_) | What::Saved { .. } => self.line(Some(self.world.last_operation())),
            _ => self.line(provenance.sender.filter(|_| is_apply)),
        };
        trace.set_line(line);
        self.formatter.note_activity();
        self.probes.set(0);
        self.execution.lock().event(serial, self.running(), provenance, matches!(what, What::Delivered(_)));
        if let What::Sent(message) = what {
            if message.leg == Leg::Request {
                self.execution.lock().latest_calls.insert(self.running(), message.call);
            } else if let Some(sender) = provenance.sender {
                self.execution.lock().result_sender(serial, sender);
            }
        }
        if let What::NodeCrashed { node, .. } = what {
            self.execution.lock().crashed(node.0 as usize, self.world.now());
        }
        if is_apply || matches!(what, What::Delivered(_) | What::Unanswered { .. }) {
            self.world.set_cause(serial as u32);
        }
        let Ok(mut values) = self.values.try_borrow_mut() else { return };
        match what {
            // A crash in a save interrupts a borrow. Its changes are found when the thread unwinds, and releases its lock.
            What::NodeCrashed { node, .. } => {
                values.retain(|(of, _), value| *of != node.0 as usize || value.pending.is_some())
            }
            What::NodeStarted { node, .. } => values.retain(|(of, _), _| *of != node.0 as usize),
            _ => {}
        }
    }

    fn line(&self, at: Option<CallSite>) -> SourceLine {
        self.execution.lock().line(at?)
    }

    fn is_rafts(&self, at: CallSite) -> bool {
        *self.files.borrow_mut().entry(at.file()).or_insert_with(|| part_of(at.file()) == Part::Raft)
    }

    fn now(&self, serial: u32) -> Now {
        Now {
            thread: serial as usize,
            cause: self.world.provenance().cause.map(|cause| cause as usize),
            at: self.world.now(),
        }
    }

    fn running(&self) -> usize {
        self.world.running_thread() as usize
    }

    /// Handles an access. Returns false if watching must be abandoned.
    fn record(&self, access: &Access<'_>, budget: &mut Budget) -> bool {
        // This fails if `Debug` has blocked, or uses a watched value itself.
        let Ok(mut values) = self.values.try_borrow_mut() else { return false };
        let (node, is_sample) = (access.node.0 as usize, access.kind == AccessKind::Sample);
        // Destructors also run after the end of the run. What they change was never part of it.
        let is_live = !thread::panicking();
        let is_new = is_sample && is_live && !values.contains_key(&(node, access.id));
        if is_new {
            let kind = owner(access.at);
            let owner =
                match values.iter().filter(|((of, _), value)| *of == node && value.kind == kind).count() {
                    0 => kind.to_owned(),
                    others => format!("{kind} {}", others + 1),
                };
            values.insert(
                (node, access.id),
                Value { kind, baseline: Baseline::new(owner), bytes: 0, pending: None, since: None },
            );
        }
        let Some(value) = values.get_mut(&(node, access.id)) else { return true };
        // A borrow from before the gap is still compared, so that its changes keep their line.
        if value.kind == RAFT
            && !is_new
            && self.gap.contains(&self.world.now())
            && value.pending.as_ref().is_none_or(|update| update.at >= self.gap.start)
        {
            if access.kind != AccessKind::Release {
                value.since = None;
                value.pending = Some(Update {
                    after: self.trace.lock().added(),
                    at: self.world.now(),
                    node,
                    ..Update::default()
                });
            }
            return true;
        }
        if is_sample && is_live {
            self.begin(value, access, budget).is_initial = is_new;
        }
        let now = (self.trace.lock().added(), self.world.now());
        // An atomic or a cell changes without a mutable borrow, so no line may be blamed for it.
        let is_checked = match access.kind {
            AccessKind::Write => budget.allows(value.bytes, now.0),
            kind => kind == AccessKind::Release && budget.is_exempt(now.0),
        };
        if value.pending.is_none() && is_checked && is_live {
            value.pending = Some(Update { after: now.0, at: now.1, node, ..Update::default() });
        }
        let is_due = value.pending.is_some() && (is_new || budget.allows(value.bytes, now.0));
        if is_due && !self.compare(value, access, budget) {
            return false;
        }
        if value.pending.is_none()
            && (access.kind == AccessKind::Write || matches!(access.id, ValueId::Type(_)))
        {
            value.since = Some((self.execution.lock().mark(self.running(), access.at), now));
        }
        match access.kind {
            AccessKind::Write if is_live => _ = self.begin(value, access, budget),
            AccessKind::Release if is_live => {
                let provenance = self.world.provenance();
                if let Some(cause) = provenance.cause {
                    let is_rafts = provenance.last_access.is_some_and(|at| self.is_rafts(at));
                    self.trace.lock().set_handler_line(
                        cause as usize,
                        self.line(provenance.last_access),
                        is_rafts,
                    );
                }
            }
            _ => {}
        }
        true
    }

    /// Attributes the changes that the next comparison finds to this access.
    fn begin<'a>(&self, value: &'a mut Value, access: &Access<'_>, budget: &mut Budget) -> &'a mut Update {
        budget.earn();
        let mut trace = self.trace.lock();
        let (after, at, node) = (trace.added(), self.world.now(), access.node.0 as usize);
        let mut update = Update { after, at, node, ..Update::default() };
        if value.pending.is_some() {
            // The changes of several borrows are now mixed.
            trace.set_watching(Watching::Sampled);
            value.since = None;
            return value.pending.insert(update);
        }
        let provenance = self.world.provenance();
        update.line = self.line(Some(access.at)).or_else(|| self.line(provenance.last_access));
        update.cause = provenance.cause.map(|cause| cause as usize);
        update.thread = self.execution.lock().title(self.running());
        update.activation = self.execution.lock().activation_of(self.running());
        trace.set_watching(if matches!(access.id, ValueId::Type(_)) {
            Watching::Polled
        } else {
            Watching::On
        });
        value.pending.insert(update)
    }

    /// Records the changes of the pending borrow. This is the only place that runs the student's `Debug`.
    fn compare(&self, value: &mut Value, access: &Access<'_>, budget: &mut Budget) -> bool {
        let mut text = self.text.take();
        text.text.clear();
        self.log.replace((mem::take(&mut value.baseline.log), false));
        self.is_formatting.set(true);
        let result = self.formatter.write(&mut text, &access.value);
        self.is_formatting.set(false);
        value.baseline.log = self.log.take().0;
        if text.is_full {
            budget.exhaust();
        }
        let (Some(Ok(())), Some(update)) = (result, value.pending.take()) else { return false };

        let local = Instant::now() - (Instant::now() - Duration::from_nanos(u64::MAX));
        let clock_offset = self.world.now().as_nanos() as i128 - local.as_nanos() as i128;
        let writes = value.baseline.update(&text.text, clock_offset);
        value.bytes = text.text.len() + value.baseline.log.len() / 2;
        let is_affordable = budget.spend(value.bytes, writes.len());
        let since = value.since.take().filter(|_| self.probes.get() < PROBES_MAX);
        if !writes.is_empty() {
            let (execution, mut trace) = (self.execution.lock(), self.trace.lock());
            let steps = since.map(|(mark, _)| {
                execution.assignments_between(mark, execution.mark(self.running(), access.at))
            });
            let updates = attribution::by_statement(
                Update { writes, ..update },
                &value.baseline.element_fields,
                &steps.unwrap_or_default(),
                since.unwrap_or_default().1,
            );
            updates.into_iter().for_each(|update| trace.update(update));
        }
        self.text.set(text);
        is_affordable
    }
}

impl Watcher for VariableRecorder {
    fn access(&self, access: &Access<'_>) {
        if access.node == NodeId::TESTER || self.formatter.note_activity() {
            return;
        }
        if access.kind == AccessKind::Sample {
            self.trace.lock().set_watching(Watching::Available);
        }
        let Some(mut budget) = self.budget.get() else { return };
        let is_intact = self.record(access, &mut budget) && self.budget.get().is_some();
        self.budget.set(is_intact.then_some(budget));
        if !is_intact {
            self.trace.lock().set_watching(if budget.is_exhausted() {
                Watching::TooLarge
            } else {
                Watching::Failed
            });
        }
    }

    fn thread(&self, serial: u32, event: ThreadEvent) {
        self.probes.set(0);
        // A panic in `Debug` is no part of the run, and the kit may panic while it holds the lock.
        let is_formatting = self.formatter.note_activity() || self.is_formatting.get();
        if matches!(event, ThreadEvent::Panicked) && (is_formatting || self.execution.is_locked()) {
            return;
        }
        labrpc::unmetered(|| self.execution.lock().thread_event(self.now(serial), event));
    }

    fn probe(&self, serial: u32, probe: Probe<'_>) {
        // The kit's own calls to `Debug` are no part of the run.
        if self.probes.get() >= PROBES_MAX
            || self.is_formatting.get()
            || self.formatter.is_formatting()
            || self.trace.is_locked()
        {
            return;
        }
        self.probes.update(|count| count + 1);
        let now = self.now(serial);
        labrpc::unmetered(|| match probe {
            _ if self.probes.get() == PROBES_MAX => self.execution.lock().forget_calls(),
            Probe::Enter(function, first) => self.execution.lock().enter(now, function, first),
            Probe::Leave => self.execution.lock().leave(now.thread),
            Probe::Statement(function, index) => self.execution.lock().step(now, function, index),
            Probe::Value(function, site, value) => {
                let is_wanted = self.execution.lock().pass_site(now, function, site);
                if let Some(text) =
                    is_wanted.then(|| self.formatter.format(value, || self.world.now())).flatten()
                {
                    self.execution.lock().add_value(now.thread, function, site, text);
                }
            }
        });
    }

    fn printed(&self) {
        if let Some(mut trace) = self.trace.try_lock() {
            labrpc::unmetered(|| trace.mark_output());
        }
    }

    fn is_formatting(&self) -> bool {
        self.is_formatting.get()
    }

    fn read_log(&self, log: &dyn WatchedLog) -> String {
        let (copy, is_read) = &mut *self.log.borrow_mut();
        if mem::replace(is_read, true) {
            // A second log in a value is a copy of the first, such as the last one that was saved.
            return format!("<{} entries>", log.indexes().len());
        }
        copy.update(log);
        LOG.into()
    }

    fn awaits_release(&self) -> bool {
        self.values.try_borrow().is_ok_and(|values| values.values().any(|value| value.pending.is_some()))
    }
}

/// The heading for the variables of a value that is created at this line.
fn owner(at: CallSite) -> &'static str {
    match part_of(at.file()) {
        Part::Raft => RAFT,
        Part::Service => SERVICE,
        _ => at.file().trim_end_matches(".rs").rsplit(['/', '\\']).next().unwrap_or_default(),
    }
}

/// A buffer that refuses more than [`TEXT_MAX`] bytes.
#[derive(Default)]
struct Text {
    text: String,
    is_full: bool,
}

impl fmt::Write for Text {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.is_full = self.text.len() + text.len() > TEXT_MAX;
        if self.is_full { Err(fmt::Error) } else { self.text.write_str(text) }
    }
}
