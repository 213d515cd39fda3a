//! Adds source lines to a trace and, in a diagnostic rerun, each change to a watched variable.
//!
//! A mutable borrow through a watched mutex has a source line. At the next use of the guard, the value is formatted and
//! compared with its previous text. The differences are attributed to that borrow's line and time, so they precede any
//! save or send that the same line made.

mod budget;
mod diff;
mod parse;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::panic::{self, AssertUnwindSafe, Location};
use std::sync::Arc;
use std::time::Duration;
use std::{mem, thread};

use labrpc::time::Instant;
use labrpc::watching::{Access, AccessKind, ValueId, WatchedLog, Watcher, source_line};
use labrpc::{Leg, NodeId, ThreadInfo, ThreadRole, What, World};
use labtrace::variables::{RAFT, SERVICE, Update, Watching};
use labtrace::{EventKind, Writer};
use parking_lot::Mutex;

pub(crate) use self::budget::Budget;
use self::diff::{Baseline, LOG, Log};

/// A value with a longer text is not watched. This also ends a `Debug` that prints forever.
const TEXT_MAX: usize = 32 << 20;

/// Lines in these files and folders are not the student's.
const KIT: [&str; 6] = ["/", "labrpc/", "tests/", "tools/", "labshard/tests/", "labraft/src/persister.rs"];

type CallSite = &'static Location<'static>;

/// Records the source lines and the variables of a run.
pub(crate) struct VariableRecorder {
    world: World,
    trace: Arc<Mutex<Writer>>,
    /// `None` if values are not to be formatted, or no longer.
    budget: Cell<Option<Budget>>,
    values: RefCell<BTreeMap<(usize, ValueId), Value>>,
    /// The text of each location that is the student's, by line and file.
    lines: RefCell<BTreeMap<(u32, &'static str), SourceLine>>,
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
    /// The last mutable borrow, until its changes are known.
    pending: Option<Update>,
}

impl VariableRecorder {
    pub(crate) fn new(world: World, trace: Arc<Mutex<Writer>>, budget: Option<Budget>) -> VariableRecorder {
        VariableRecorder {
            world,
            trace,
            budget: Cell::new(budget),
            values: RefCell::default(),
            lines: RefCell::default(),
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
                let own = provenance.last_access.filter(|at| !is_to_client || owner(at) != RAFT);
                self.line(own).or_else(|| self.line(provenance.sender))
            }
            What::Sent(_) | What::Saved { .. } => self.line(Some(self.world.last_operation())),
            _ => self.line(provenance.sender.filter(|_| is_apply)),
        };
        trace.set_line(line);
        if is_apply || matches!(what, What::Delivered(_) | What::Unanswered { .. }) {
            self.world.set_cause(serial as u32);
        }
        if let What::NodeCrashed { node, .. } = what
            && let Ok(mut values) = self.values.try_borrow_mut()
        {
            values.retain(|(of, _), _| *of != node.0 as usize);
        }
    }

    fn line(&self, at: Option<CallSite>) -> SourceLine {
        let at = at?;
        let text = || {
            let line = source_line(at);
            // An absolute path on Windows has a second colon.
            let is_kits = KIT.iter().any(|path| line.starts_with(path)) || line.matches(':').count() > 1;
            (!is_kits).then(|| line.into())
        };
        self.lines.borrow_mut().entry((at.line(), at.file())).or_insert_with(text).clone()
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
            values.insert((node, access.id), Value { kind, baseline: Baseline::new(owner), pending: None });
        }
        let Some(value) = values.get_mut(&(node, access.id)) else { return true };
        if is_sample && is_live {
            self.begin(value, access, budget).is_initial = is_new;
        }
        let is_due = value.pending.is_some() && (is_new || budget.allows(self.trace.lock().added()));
        if is_due && !self.compare(value, access, budget) {
            return false;
        }
        match access.kind {
            AccessKind::Write if is_live => _ = self.begin(value, access, budget),
            AccessKind::Release if is_live => {
                let provenance = self.world.provenance();
                if let Some(cause) = provenance.cause {
                    let is_rafts = provenance.last_access.is_some_and(|at| owner(at) == RAFT);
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
            return value.pending.insert(update);
        }
        let provenance = self.world.provenance();
        update.line = self.line(Some(access.at)).or_else(|| self.line(provenance.last_access));
        update.cause = provenance.cause.map(|cause| cause as usize);
        update.thread = match ThreadInfo::current().map(|thread| thread.role) {
            Some(ThreadRole::Named(name)) => name,
            Some(ThreadRole::Handler(kind)) => format!("{kind} handler"),
            role => role.map(|role| role.to_string()).unwrap_or_default(),
        };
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
        text.0.clear();
        self.log.replace((mem::take(&mut value.baseline.log), false));
        self.is_formatting.set(true);
        let result = panic::catch_unwind(AssertUnwindSafe(|| write!(text, "{:?}", access.value)));
        self.is_formatting.set(false);
        value.baseline.log = self.log.take().0;
        let (Ok(Ok(())), Some(update)) = (result, value.pending.take()) else { return false };

        let local = Instant::now() - (Instant::now() - Duration::from_nanos(u64::MAX));
        let clock_offset = self.world.now().as_nanos() as i128 - local.as_nanos() as i128;
        let writes = value.baseline.update(&text.0, clock_offset);
        let is_affordable = budget.spend(text.0.len() + value.baseline.log.len() / 2, writes.len());
        if !writes.is_empty() {
            self.trace.lock().update(Update { writes, ..update });
        }
        self.text.set(text);
        is_affordable
    }
}

impl Watcher for VariableRecorder {
    fn access(&self, access: &Access<'_>) {
        if access.node == NodeId::TESTER {
            return;
        }
        if access.kind == AccessKind::Sample {
            self.trace.lock().set_watching(Watching::Available);
        }
        let Some(mut budget) = self.budget.get() else { return };
        let is_intact = self.record(access, &mut budget) && self.budget.get().is_some();
        self.budget.set(is_intact.then_some(budget));
        if !is_intact {
            self.trace.lock().set_watching(Watching::Failed);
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
    let path = || at.file().trim_end_matches(".rs").rsplit(['/', '\\']);
    match path().rfind(|part| ["raft", "server"].contains(part)) {
        Some("raft") => RAFT,
        Some(_) => SERVICE,
        None => path().next().unwrap_or_default(),
    }
}

/// A buffer that refuses more than [`TEXT_MAX`] bytes.
#[derive(Default)]
struct Text(String);

impl fmt::Write for Text {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if self.0.len() + text.len() > TEXT_MAX { Err(fmt::Error) } else { self.0.write_str(text) }
    }
}
