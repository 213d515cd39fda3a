//! The optional `execution` section of a trace file: source hashes, functions, paths and waits, but no source text.
//!
//! A path has a thread's name, and its statements as indices into `lines`. `event`, as deltas, and `path` pair each event
//! with the paths that produced or handled it. `waits` has one list per property: the `node`, an index into `sites`, the
//! start as a delta in microseconds, and the `length`, which is 0 if the wait never ended.

use std::collections::BTreeSet;
use std::mem;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::interner::{Interner, are_below, running_sums};
use crate::event::micros;
use crate::execution::{Function, Location, SourceFile, Wait, WaitKind};
use crate::trace::Trace;

/// A file keeps this many of the last waits, and those that overlap them.
const WAITS_MAX: usize = 20_000;

/// Shorter waits are left out.
const WAIT_MIN: Duration = Duration::from_micros(100);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Execution {
    pub(super) files: Vec<SourceFile>,
    pub(super) functions: Vec<Function>,
    pub(super) lines: Vec<Location>,
    paths: Vec<(String, Vec<u32>)>,
    event: Vec<u32>,
    path: Vec<u32>,
    waits: Waits,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Waits {
    /// Some earlier waits are missing.
    from_us: u64,
    sites: Vec<Site>,
    node: Vec<u32>,
    site: Vec<u32>,
    since: Vec<u64>,
    length: Vec<u64>,
}

/// What many waits have in common. Other threads are given by name and line.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Site {
    kind: WaitKind,
    thread: String,
    line: Option<Location>,
    spawned_at: Option<Location>,
    holder: Option<(String, Option<Location>)>,
    waker: Option<(String, Option<Location>)>,
}

/// The statements that a thread ran for an event.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct Path<'a> {
    pub event: usize,
    pub thread: &'a str,
    pub lines: Vec<&'a str>,
}

/// Numbers the paths that a file refers to.
pub(super) struct Paths(Interner<(usize, String)>);

impl Paths {
    pub(super) fn new() -> Paths {
        Paths(Interner::new())
    }

    pub(super) fn number(&mut self, trace: &Trace, activation: Option<usize>) -> Option<u32> {
        let activation = trace.execution.activation(activation)?;
        Some(self.0.number(&(activation.path, trace.execution.threads[activation.thread].title())))
    }
}

impl Execution {
    /// `None` if no student's code has run.
    pub(super) fn of(trace: &Trace, mut paths: Paths) -> Option<Execution> {
        let recorded = Some(&trace.execution).filter(|execution| !execution.files.is_empty())?;
        let handled =
            recorded.activations.iter().filter_map(|one| Some((trace.index_of(one.cause)?, one.id)));
        let produced =
            (0..trace.events.len()).filter_map(|place| Some((place, trace.origin(place).activation?)));
        let (mut event, mut path, mut last) = (Vec::new(), Vec::new(), 0);
        for (place, activation) in BTreeSet::from_iter(handled.chain(produced)) {
            if let Some(number) = paths.number(trace, Some(activation)) {
                event.push((place - mem::replace(&mut last, place)) as u32);
                path.push(number);
            }
        }
        let statements =
            |path: usize| recorded.paths[path].iter().map(|&statement| statement as u32).collect();
        Some(Execution {
            files: recorded.files.clone(),
            functions: recorded.functions.clone(),
            lines: recorded.statements.iter().map(|statement| statement.line.clone()).collect(),
            paths: paths.0.1.into_iter().map(|(path, thread)| (thread, statements(path))).collect(),
            event,
            path,
            waits: Waits::of(trace),
        })
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = Path<'_>> {
        running_sums(&self.event).zip(&self.path).map(|(event, &path)| {
            let (thread, lines) = &self.paths[path as usize];
            Path { event, thread, lines: lines.iter().map(|&line| &*self.lines[line as usize]).collect() }
        })
    }

    pub(super) fn is_whole(&self, events: usize, nodes: usize) -> bool {
        let Waits { sites, node, site, since, length, .. } = &self.waits;
        self.event.len() == self.path.len()
            && running_sums(&self.event).all(|event| event < events)
            && are_below(&self.path, self.paths.len())
            && self.paths.iter().all(|(_, lines)| are_below(lines, self.lines.len()))
            && [site.len(), since.len(), length.len()] == [node.len(); 3]
            && are_below(node, nodes)
            && are_below(site, sites.len())
    }
}

impl Waits {
    fn of(trace: &Trace) -> Waits {
        let execution = &trace.execution;
        let is_notable =
            |wait: &&Wait| wait.line.is_some() && execution.end_of(wait) >= wait.since + WAIT_MIN;
        let notable = Vec::from_iter(execution.waits.iter().filter(is_notable));
        let from = notable
            .iter()
            .nth_back(WAITS_MAX)
            .map_or(Duration::ZERO, |wait| wait.since)
            .max(execution.complete_from);
        let (mut waits, mut sites, mut last) = (Waits::default(), Interner::new(), 0);
        let other =
            |thread: usize, line: &Option<Location>| (execution.threads[thread].title(), line.clone());
        for wait in notable.into_iter().filter(|wait| execution.end_of(wait) > from) {
            let (thread, since, end) =
                (&execution.threads[wait.thread], micros(wait.since), execution.end_of(wait));
            waits.node.push(thread.node as u32);
            waits.site.push(
                sites.number(&Site {
                    kind: wait.kind,
                    thread: thread.title(),
                    line: wait.line.clone(),
                    spawned_at: thread.spawned_at.clone(),
                    holder: wait.holder.as_ref().map(|(thread, line)| other(*thread, line)),
                    waker: wait
                        .waker
                        .as_ref()
                        .filter(|_| wait.holder.is_none())
                        .map(|waker| other(waker.thread, &waker.line)),
                }),
            );
            waits.since.push(since - mem::replace(&mut last, since));
            waits.length.push(if end == Duration::MAX { 0 } else { micros(end) - since });
        }
        Waits { from_us: micros(from), sites: sites.1, ..waits }
    }
}
