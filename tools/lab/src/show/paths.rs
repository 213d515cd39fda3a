//! Formats the statements that ran for each event, with their values.

use std::collections::{BTreeMap, BTreeSet};

use labtrace::analysis::describe_call;
use labtrace::execution::split;
use labtrace::report::{Annotation, Listing, indentation};
use labtrace::steps::STEPS_MAX;
use labtrace::stored_steps::{Activation, Frame, Steps};
use labtrace::{Path, Row, TraceFile, seconds};

use super::trace::{Filter, verdict};
use crate::error::Error;
use crate::kit::{Kit, sources};
use crate::terminal::{DULL, clipped, painted};

/// The columns before a line's code.
const GUTTER: usize = 11;

/// Formats the paths of the events that `filter` covers. A line has its text if its file is unchanged since the run.
pub(crate) fn paths(kit: &Kit, trace: &TraceFile, filter: &Filter, width: usize) -> Result<String, Error> {
    filter.check_names(trace)?;
    if trace.paths().next().is_none() {
        return Err(Error::Usage(
            "this run has no paths; put `#[labrpc::traced]` above your `impl` blocks".into(),
        ));
    }
    let rows = trace.rows();
    let is_covered = |&event: &usize| filter.covers(trace, rows[event].at, rows[event].node);
    let mut page = Page { kit, trace, rows: &rows, width, sources: BTreeMap::new(), text: String::new() };
    let events_of = |one: &Activation| {
        Vec::from_iter(one.cause.into_iter().chain(one.events.iter().map(|(_, event)| *event)))
    };
    let recorded = trace
        .steps
        .iter()
        .flat_map(|steps| steps.activations.iter().map(move |one| (steps, one, events_of(one))));
    let has_steps = BTreeSet::from_iter(recorded.clone().flat_map(|(.., events)| events));
    let mut recorded = recorded.filter(|(.., events)| events.iter().any(is_covered)).peekable();
    let plain = Vec::from_iter(
        trace.paths().filter(|path| is_covered(&path.event) && !has_steps.contains(&path.event)),
    );
    // A handler's path belongs to its request, its saves and its reply.
    for alike in
        plain.chunk_by(|one, next| one.lines == next.lines && rows[one.event].node == rows[next.event].node)
    {
        while let Some((steps, activation, events)) =
            recorded.next_if(|(.., events)| events[0] < alike[0].event)
        {
            page.activation(steps, activation, &events);
        }
        page.path(alike);
    }
    recorded.for_each(|(steps, activation, events)| page.activation(steps, activation, &events));
    if !plain.is_empty() && trace.steps.as_ref().is_some_and(|steps| steps.is_partial) {
        page.text += "Some paths have no values: this run is too large, so only its last part has them.\n";
    }
    Ok(if page.text.is_empty() {
        "no event with a path matches your filters\n".into()
    } else {
        page.text + &verdict(trace, width)
    })
}

struct Page<'a> {
    kit: &'a Kit,
    trace: &'a TraceFile,
    rows: &'a [Row<'a>],
    width: usize,
    /// By path; empty for a file that has changed.
    sources: BTreeMap<&'a str, Vec<String>>,
    text: String,
}

impl<'a> Page<'a> {
    fn put(&mut self, line: &str) {
        self.text += &(clipped(line.trim_end(), self.width) + "\n");
    }

    fn heading(&mut self, events: &[usize], thread: &str) {
        for row in events.iter().map(|&event| self.rows[event]) {
            let names = &self.trace.names;
            self.put(&format!("{}  {}  {}", seconds(row.at), names[row.node], row.describe(names)));
        }
        self.put(&format!("  thread '{thread}'"));
    }

    fn function(&mut self, call: &str, file: &str) {
        self.text += &(painted(DULL, clipped(&format!("    {call}, {file}"), self.width)) + "\n");
    }

    /// Prints a statement's first line, and any others that have values.
    fn statement(&mut self, location: &'a str, values: &[Annotation]) {
        let Some((file, first)) = split(location) else { return };
        let read = || sources::matching(self.kit.root(), file, self.trace.hash_of(file)).unwrap_or_default();
        let source = self.sources.entry(file).or_insert_with(read);
        let dedent = source.get(first.wrapping_sub(1)).map_or(0, |line| indentation(line));
        let listing = Listing { source, values, dedent, width: self.width.saturating_sub(GUTTER) };
        let numbers = BTreeSet::from_iter(values.iter().map(|value| value.site.span[0]).chain([first]));
        let named = values.iter().filter(|value| !value.site.name.is_empty());
        let without_source = || {
            vec![
                Vec::from_iter(named.clone().map(|value| format!("{} = {}", value.site.name, value.text)))
                    .join(", "),
            ]
        };
        let lines = match source.is_empty() {
            true => vec![(first, without_source())],
            false => numbers.into_iter().map(|number| (number, listing.rows(number))).collect(),
        };
        for (number, rows) in lines {
            for (index, row) in rows.iter().enumerate() {
                self.put(&format!(
                    "    {:>5}  {row}",
                    if index == 0 { number.to_string() } else { String::new() }
                ));
            }
        }
    }

    /// Prints a path that has no values, below the events that share it.
    fn path(&mut self, alike: &[Path<'a>]) {
        self.heading(&Vec::from_iter(alike.iter().map(|path| path.event)), alike[0].thread);
        let mut last = None;
        for &line in &alike[0].lines {
            let (function, file) =
                (self.trace.function_at(line).unwrap_or_default(), split(line).unwrap_or_default().0);
            if last.replace((function, file)) != last {
                self.function(function, file);
            }
            self.statement(line, &[]);
        }
    }

    fn activation(&mut self, steps: &Steps, activation: &Activation, events: &[usize]) {
        let annotations = |values: &[usize]| {
            Vec::from_iter(values.chunks(2).map(|value| Annotation {
                site: steps.sites[value[0]].clone(),
                text: steps.texts[value[1]].clone(),
            }))
        };
        self.heading(events, &activation.thread);
        let mut last = None;
        for (index, step) in activation.steps.iter().enumerate() {
            let Frame(function, is_closure, _, arguments) = &steps.frames[step[1]];
            let Some((function, location)) = self.trace.statement(*function, step[0]) else { continue };
            if index == STEPS_MAX / 2 && activation.omitted > 0 {
                self.put(&format!("    ... {} more steps", activation.omitted));
            }
            if last.replace(step[1]) != last {
                let arguments = annotations(arguments);
                let arguments = arguments.iter().map(|value| (value.site.name.as_str(), value.text.as_str()));
                self.function(&describe_call(&function.name, *is_closure, arguments), &function.file);
            }
            self.statement(location, &annotations(&step[2..]));
        }
    }
}
