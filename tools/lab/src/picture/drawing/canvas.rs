//! The coordinate system of a static diagram, shared by the code that draws its parts.

use std::cell::RefCell;
use std::time::Duration;

use labtrace::{Kind, Operation, Row, ShardTimeline, StateSpan, TraceFile};

use super::labels::{Labels, TextBox};
use super::layout::Layout;
use super::legend::Legend;
use super::wording::{self, widest, width_of, wrapped};
use crate::picture::scale::Scale;
use crate::picture::theme::Theme;
use crate::show::xml;

/// The width of a diagram, in its own coordinates.
pub(super) const WIDTH: f64 = 800.0;

/// The space between the edge of a box and its text.
pub(super) const PADDING: f64 = 4.0;

/// The part of a run to draw, and the mapping from its times and nodes to diagram coordinates.
pub(super) struct Picture<'a> {
    pub(super) theme: Theme,
    pub(super) trace: &'a TraceFile,
    pub(super) rows: &'a [Row<'a>],
    pub(super) from: Duration,
    pub(super) to: Duration,
    pub(super) scale: Scale,
    pub(super) layout: Layout,
    pub(super) labels: Labels,
    pub(super) legend: Legend,
    /// The text elements, which are drawn above all shapes.
    pub(super) texts: RefCell<String>,
    /// The failed shard's timeline, if it overlaps this part. If set, only the timeline's messages are drawn.
    pub(super) timeline: Option<&'a ShardTimeline>,
}

impl<'a> Picture<'a> {
    pub(super) fn new(
        trace: &'a TraceFile,
        rows: &'a [Row<'a>],
        from: Duration,
        to: Duration,
    ) -> Picture<'a> {
        let mut theme = Theme::read();
        // A reader cannot zoom in, so idle periods get less space than on the page.
        theme.gap.most /= 3.0;
        // The names are bold, which widens them.
        let names = trace.names.iter().skip(1).map(|name| (1.2 * width_of(name)).ceil() + 12.0);
        theme.lane.names = names.fold(if trace.stays.is_empty() { 0.0 } else { theme.lane.names }, f64::max);
        let moments = trace
            .shard_story
            .iter()
            .flat_map(|timeline| &timeline.moments_us)
            .copied()
            .map(Duration::from_micros);
        let moments = Vec::from_iter(moments.filter(|&moment| from < moment && moment < to));
        let timeline = trace.shard_story.as_ref().filter(|_| !moments.is_empty());
        let layout = Layout::new(&theme.lane, trace, rows, timeline, network_changes(rows, from, to).count());
        let scale = Scale::new(&theme.gap, rows.iter().map(|row| row.at), from, to).with_steps(&moments);
        let (labels, legend, texts) = Default::default();
        let mut picture =
            Picture { theme, trace, rows, from, to, scale, layout, labels, legend, texts, timeline };
        if timeline.is_none() {
            picture.scale.widen(picture.room_for_labels());
        }
        picture
    }

    /// The interval of each state and operation, with the share of the time axis that its label needs.
    fn room_for_labels(&self) -> Vec<(Duration, Duration, f64)> {
        let servers = (1..=self.trace.servers).filter(|&node| self.layout.has_lane(node));
        let operations = self.operations().map(|(operation, from, to)| {
            let text = wording::operation(self.trace, operation);
            let is_essential = operation.is_proof || wording::is_experiment(self.trace);
            (if is_essential { text } else { wording::name_in(&text).into() }, from, to)
        });
        let share = |text: &str| (widest(&wrapped(text)) + 2.5 * PADDING) / (WIDTH - self.theme.lane.names);
        let labels = servers.flat_map(|node| self.states(node)).chain(operations);
        labels.map(|(text, from, to)| (from, to, share(&text))).collect()
    }

    pub(super) fn x(&self, time: Duration) -> f64 {
        self.theme.lane.names + self.scale.place(time) * (WIDTH - self.theme.lane.names)
    }

    pub(super) fn middle(&self, node: usize) -> f64 {
        self.layout.nodes[node].middle()
    }

    pub(super) fn text(&self, x: f64, y: f64, text: &str, attributes: &str) {
        self.labels.occupy(box_of(x, y, text, attributes));
        self.put_text(x, y, text, attributes);
    }

    /// Draws text in space that has already been reserved.
    pub(super) fn put_text(&self, x: f64, y: f64, text: &str, attributes: &str) {
        let (text, ink) = (escaped(text), &self.theme.ink.light);
        let ink = if attributes.contains("fill=") { String::new() } else { format!("fill=\"{ink}\" ") };
        put(
            &mut self.texts.borrow_mut(),
            &format!("<text x=\"{x:.1}\" y=\"{:.1}\" {ink}{attributes}>{text}</text>", y + 4.0),
        );
    }

    /// Hides the lines behind text that is centred on a point.
    pub(super) fn clear_behind(&self, x: f64, y: f64, text: &str, transform: &str) {
        let (half, paper) = (width_of(text) / 2.0, &self.theme.paper.light);
        let path = format!("M{:.1} {y:.1}H{:.1}", x - half, x + half);
        let element = format!("<path d=\"{path}\" stroke=\"{paper}\" stroke-width=\"12\"{transform}/>");
        put(&mut self.texts.borrow_mut(), &element);
    }

    /// A server's state spans in this part of the run, each with its start and end.
    pub(super) fn stretches(&self, node: usize) -> Vec<(StateSpan, Duration, Duration)> {
        let stretches = self.trace.stretches(node);
        let end = Duration::from_micros(self.trace.run.length_us);
        let ends = stretches.iter().skip(1).map(|(event, _)| self.rows[*event].at).chain([end.max(self.to)]);
        let shown = stretches.iter().zip(ends).filter_map(|(&(event, stretch), to)| {
            let from = if event == 0 { Duration::ZERO } else { self.rows[event].at };
            (to >= self.from && from <= self.to).then(|| (stretch, from.max(self.from), to.min(self.to)))
        });
        shown.collect()
    }

    /// The labels of a server's states, each with its start and end. A partition does not start a new one.
    pub(super) fn states(&self, node: usize) -> Vec<(String, Duration, Duration)> {
        let stretches = self.stretches(node);
        let runs = stretches.chunk_by(|one, next| wording::state(one.0) == wording::state(next.0));
        let states = runs.map(|run| (wording::state(run[0].0), run[0].1, run[run.len() - 1].2));
        states.filter(|(text, ..)| !text.is_empty()).collect()
    }

    /// The operations to draw, each with its start and end in this part of the run.
    pub(super) fn operations(&self) -> impl Iterator<Item = (&Operation, Duration, Duration)> {
        let end = Duration::from_micros(self.trace.run.length_us);
        self.trace.operations.iter().filter_map(move |operation| {
            let from = self.rows[operation.called].at.max(self.from);
            let to = operation.returned.map_or(end, |event| self.rows[event].at).min(self.to);
            let is_shown =
                self.timeline.is_none_or(|timeline| timeline.operations.contains(&operation.number));
            (is_shown && from <= to).then_some((operation, from, to))
        })
    }

    /// Draws as many words of `text` as fit `room`, unless they would overlap another label.
    pub(super) fn fitted(&self, x: f64, y: f64, text: &str, room: f64, attributes: &str) {
        let shorter = text.rmatch_indices([' ', '(']).map(|(end, _)| format!("{}\u{2026}", &text[..end]));
        if let Some(shown) = [text.to_owned()].into_iter().chain(shorter).find(|text| width_of(text) <= room)
            && self.labels.is_free(box_of(x, y, &shown, attributes))
        {
            self.text(x, y, &shown, attributes);
        }
    }
}

/// The test's network changes between two times.
pub(super) fn network_changes<'a>(
    rows: &'a [Row<'a>],
    from: Duration,
    to: Duration,
) -> impl Iterator<Item = &'a Row<'a>> {
    rows.iter().filter(move |row| row.node == 0 && row.kind == Kind::Network && (from..=to).contains(&row.at))
}

pub(super) fn put(svg: &mut String, element: &str) {
    svg.push_str(element);
    svg.push('\n');
}

fn box_of(x: f64, y: f64, text: &str, attributes: &str) -> TextBox {
    let width = width_of(text);
    let anchor = |name: &str| attributes.contains(&format!("text-anchor=\"{name}\""));
    let left = if anchor("end") {
        x - width
    } else if anchor("middle") {
        x - width / 2.0
    } else {
        x
    };
    TextBox { left, right: left + width, y }
}

/// Escapes text from a run, which may contain any characters.
pub(super) fn escaped(text: &str) -> String {
    xml::escaped(text, |_| " ")
}
