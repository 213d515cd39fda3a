//! The methods with which the harness adds source lines and watched variables to a trace.

use std::sync::Arc;
use std::time::Duration;

use crate::event::{Direction, Event, EventKind};
use crate::execution::{Execution, Involvement, Origin};
use crate::groups::Group;
use crate::trace::{Trace, Writer};
use crate::variables::{Update, Watching};

impl Writer {
    /// The number of events added so far, including dropped ones. It is the next event's serial number.
    pub fn added(&self) -> usize {
        self.trace.sources.last().map_or(0, |last| last.serial + 1)
    }

    /// The serial number of the last event that matches.
    pub fn last_serial(&self, matches: impl Fn(&Event) -> bool) -> Option<usize> {
        Some(self.trace.sources[self.trace.events.iter().rposition(matches)?].serial)
    }

    /// Sets the source line of the last event. A reply without one gets the last known line of its handler.
    pub fn set_line(&mut self, line: Option<Arc<str>>) {
        let Trace { sources, events, .. } = &mut self.trace;
        let line = line.or_else(|| match events.last()?.message()?.way {
            Direction::Reply { to } => sources[to?].line.clone(),
            Direction::Request => None,
        });
        if let Some(last) = sources.last_mut() {
            last.line = line;
        }
    }

    /// Records how far the handling of a received message has come. Raft's lines do not count for a client's request.
    pub fn set_handler_line(&mut self, serial: usize, line: Option<Arc<str>>, is_rafts: bool) {
        let trace = &mut self.trace;
        let Ok(place) = trace.sources.binary_search_by_key(&serial, |source| source.serial) else { return };
        if trace.events[place]
            .sending()
            .is_some_and(|sent| !(is_rafts && trace.is_client(trace.events[sent].node)))
        {
            trace.sources[place].line = line;
        }
    }

    /// Marks the last event as a line that the student's code has printed or logged.
    pub fn mark_output(&mut self) {
        let Trace { sources, events, .. } = &mut self.trace;
        if let (Some(source), Some(Event { node: 1.., deed: EventKind::Note, .. })) =
            (sources.last_mut(), events.last())
        {
            source.is_output = true;
        }
    }

    /// Records a change to a watched variable.
    pub fn update(&mut self, update: Update) {
        self.trace.updates.push(update);
    }

    /// Records the threads' waits and statements.
    pub fn set_execution(&mut self, execution: Execution) {
        self.trace.execution = execution;
    }

    /// Records what the failure involves.
    pub fn set_involved(&mut self, involved: Involvement) {
        self.trace.involved = involved;
    }

    /// Records how much of the servers' variables was watched.
    pub fn set_watching(&mut self, watching: Watching) {
        self.trace.watching = self.trace.watching.max(watching);
    }
}

impl Trace {
    /// How much of the servers' variables was recorded.
    pub fn watching(&self) -> Watching {
        self.watching
    }

    /// The number of events added up to time `at`, including dropped ones.
    pub fn added_by(&self, at: Duration) -> usize {
        let last = self.events.partition_point(|event| event.at <= at).checked_sub(1);
        last.and_then(|last| self.sources.get(last)).map_or(0, |source| source.serial + 1)
    }

    /// Takes the variables and the steps from a rerun with the same hash. `None` means that the rerun went wrong.
    pub fn add_variables(&mut self, rerun: Option<Trace>) {
        let Some(Trace { sources, updates, watching, execution, .. }) =
            rerun.filter(|rerun| self.has_events_of(rerun))
        else {
            self.watching = if self.watching == Watching::Off { Watching::Off } else { Watching::Failed };
            return;
        };
        (self.execution, self.watching) = (execution, watching);
        // Variables that end before the run does would be mistaken for its last values.
        if watching < Watching::TooLarge {
            (self.sources, self.updates) = (sources, updates);
        }
    }

    /// True if any change to a watched variable is recorded.
    pub fn has_updates(&self) -> bool {
        !self.updates.is_empty()
    }

    /// False if a rerun has other events. The hash leaves out printed lines, which `Debug` may have added.
    pub fn has_events_of(&self, rerun: &Trace) -> bool {
        rerun.events.len() == self.events.len()
    }

    /// Records why a rerun has left out the variables.
    pub fn set_watching(&mut self, watching: Watching) {
        self.watching = watching;
    }

    /// True if traced code has run.
    pub fn is_traced(&self) -> bool {
        !self.execution.statements.is_empty()
    }

    /// The source line of an event.
    pub(crate) fn line_of(&self, place: usize) -> Option<&str> {
        self.sources.get(place)?.line.as_deref()
    }

    /// The index of the event with this serial number, unless it was dropped.
    pub(crate) fn index_of(&self, serial: Option<usize>) -> Option<usize> {
        self.sources.binary_search_by_key(&serial?, |source| source.serial).ok()
    }

    pub(crate) fn origin(&self, place: usize) -> Origin {
        self.sources
            .get(place)
            .and_then(|source| self.execution.origins.get(source.serial))
            .copied()
            .unwrap_or_default()
    }

    /// The nodes that the failure involves.
    pub fn involved(&self) -> &[usize] {
        &self.involved.nodes
    }

    /// The group whose check has failed.
    pub fn failed_group(&self) -> Option<Group> {
        self.groups().find(|group| group.letter == self.involved.letter)
    }
}
