//! The coordinate system of a static diagram, shared by the code that draws its parts.

use std::time::Duration;

use labtrace::{Row, ShardTimeline, StateSpan, TraceFile};

use super::labels::{Labels, TextBox};
use super::layout::Layout;
use crate::picture::scale::Scale;
use crate::picture::theme::Theme;
use crate::show::xml;

/// The width of a diagram, in pixels.
pub(super) const WIDTH: f64 = 960.0;

/// The average width of a character.
pub(super) const LETTER: f64 = 6.6;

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
        let theme = Theme::read();
        let moments = trace
            .shard_story
            .iter()
            .flat_map(|timeline| &timeline.moments_us)
            .copied()
            .map(Duration::from_micros);
        let moments = Vec::from_iter(moments.filter(|&moment| from < moment && moment < to));
        let timeline = trace.shard_story.as_ref().filter(|_| !moments.is_empty());
        let layout = Layout::new(&theme.lane, trace, rows, timeline);
        let scale = Scale::new(&theme.gap, rows.iter().map(|row| row.at), from, to).with_steps(&moments);
        Picture { theme, trace, rows, from, to, scale, layout, labels: Labels::default(), timeline }
    }

    pub(super) fn x(&self, time: Duration) -> f64 {
        self.theme.lane.names + self.scale.place(time) * (WIDTH - self.theme.lane.names)
    }

    pub(super) fn middle(&self, node: usize) -> f64 {
        self.layout.nodes[node].middle()
    }

    pub(super) fn text(&self, svg: &mut String, x: f64, y: f64, text: &str, attributes: &str) {
        self.labels.occupy(box_of(x, y, text, attributes));
        self.put_text(svg, x, y, text, attributes);
    }

    /// Draws text in space that has already been reserved.
    pub(super) fn put_text(&self, svg: &mut String, x: f64, y: f64, text: &str, attributes: &str) {
        let (text, ink) = (escaped(text), &self.theme.ink.light);
        let ink = if attributes.contains("fill=") { String::new() } else { format!("fill=\"{ink}\" ") };
        put(svg, &format!("<text x=\"{x:.1}\" y=\"{:.1}\" {ink}{attributes}>{text}</text>", y + 4.0));
    }

    /// A server's state spans in this part of the run, each with its left and right edges.
    pub(super) fn stretches(&self, node: usize) -> Vec<(StateSpan, f64, f64)> {
        let stretches = self.trace.stretches(node);
        let end = Duration::from_micros(self.trace.run.length_us);
        let ends = stretches.iter().skip(1).map(|(event, _)| self.rows[*event].at).chain([end.max(self.to)]);
        let shown = stretches.iter().zip(ends).filter_map(|(&(event, stretch), to)| {
            let from = if event == 0 { Duration::ZERO } else { self.rows[event].at };
            (to >= self.from && from <= self.to)
                .then(|| (stretch, self.x(from.max(self.from)), self.x(to.min(self.to))))
        });
        shown.collect()
    }

    /// Draws text, shortened to fit `room`, unless it would overlap another label.
    pub(super) fn fitted(&self, svg: &mut String, x: f64, y: f64, text: &str, room: f64, attributes: &str) {
        let room = (room / LETTER).max(0.0) as usize;
        if room > 3 {
            let is_whole = text.chars().count() <= room;
            let cut = || text.chars().take(room - 1).chain(['\u{2026}']).collect();
            let shown: String = if is_whole { text.into() } else { cut() };
            if self.labels.is_free(box_of(x, y, &shown, attributes)) {
                self.text(svg, x, y, &shown, attributes);
            }
        }
    }
}

pub(super) fn put(svg: &mut String, element: &str) {
    svg.push_str(element);
    svg.push('\n');
}

pub(super) fn width_of(text: &str) -> f64 {
    text.chars().count() as f64 * LETTER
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
