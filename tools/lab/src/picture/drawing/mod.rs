//! Draws part of a run as a static SVG diagram, mirroring the interactive page (`page/lanes.js`).

mod canvas;
mod groups;
mod labels;
mod layout;
#[cfg(test)]
mod tests;

use std::fmt::Write as _;
use std::time::Duration;

use labtrace::{Kind, Operation, Row, ShardTimeline, StateSpan, TraceFile, seconds};

use self::canvas::{Picture, WIDTH, escaped, put, width_of};
use super::theme::Stroke;
use crate::error::Error;

/// The height of the time axis and the caption, below the lanes.
const AXIS: f64 = 42.0;

/// Half the width of the failure marker.
const FAILURE_MARK: f64 = 26.0;

/// The maximum number of messages in a diagram. More would be indistinguishable.
const MESSAGES_MAX: usize = 400;

/// Above this many messages, only those on the causal path to the failure are labelled.
const LABELS_MAX: usize = 30;

/// Draws the part of a run between two times. Defaults to the lead-up to the failure, or the whole run if it passed.
///
/// # Errors
///
/// If the range is empty or contains too many messages.
pub(crate) fn draw(trace: &TraceFile, from: Option<Duration>, to: Option<Duration>) -> Result<String, Error> {
    let rows = trace.rows();
    let (first, last) = span_of(trace, &rows);
    let (from, to) = (from.unwrap_or(first), to.unwrap_or(last));
    if from >= to {
        let (from, to) = (seconds(from), seconds(to));
        return Err(Error::Usage(format!("the diagram would start at {from} s and end at {to} s")));
    }
    let picture = Picture::new(trace, &rows, from, to);
    let messages = picture.messages();
    if messages.len() > MESSAGES_MAX {
        return Err(Error::Usage(format!(
            "there are {} messages from {} s to {} s, too many for one diagram; choose a shorter range with \
             --from and --to",
            messages.len(),
            seconds(from),
            seconds(to)
        )));
    }
    Ok(picture.svg(&messages))
}

/// The time range that led up to the failure, or the whole run if it passed.
fn span_of(trace: &TraceFile, rows: &[Row<'_>]) -> (Duration, Duration) {
    let end = Duration::from_micros(trace.run.length_us);
    let Some(verdict) = &trace.verdict else { return (Duration::ZERO, end) };
    if let Some(ShardTimeline { moments_us, .. }) = &trace.shard_story
        && let Some((first, last)) = moments_us.first().zip(moments_us.last())
    {
        // The scale widens this margin.
        return [first.saturating_sub(1), last.saturating_add(1)].map(Duration::from_micros).into();
    }
    let told = verdict.told.iter().map(|(event, _)| event).chain(&verdict.chain).map(|&event| rows[event].at);
    let failed = Duration::from_micros(verdict.at_us);
    let first = told.min().unwrap_or(failed).max(failed.saturating_sub(Duration::from_millis(1_500)));
    let margin = failed.saturating_sub(first) / 8 + Duration::from_millis(2);
    (first.saturating_sub(margin), failed + margin)
}

impl Picture<'_> {
    /// The deliveries and losses of messages in flight during this range, excluding those within collapsed groups.
    fn messages(&self) -> Vec<(&Row<'_>, &Row<'_>)> {
        let ends = self.rows.iter().filter(|row| matches!(row.kind, Kind::Received | Kind::Lost));
        let mut ends = Vec::from_iter(ends.filter_map(|row| Some((row.sent?, row))));
        if let Some(timeline) = self.timeline {
            ends.retain(|(sent, _)| timeline.messages.contains(sent));
            // A message that violates a rule ends the run and is never delivered.
            let unfinished =
                timeline.messages.iter().filter(|&sent| ends.iter().all(|(ended, _)| ended != sent));
            ends.extend(Vec::from_iter(unfinished.map(|&sent| (sent, &self.rows[sent]))));
        }
        let is_seen = |sent: &Row<'_>| self.layout.has_lane(sent.node) || self.layout.has_lane(sent.other);
        let with_sending = ends.into_iter().map(|(sent, end)| (&self.rows[sent], end));
        with_sending
            .filter(|(sent, end)| is_seen(sent) && end.at >= self.from && sent.at <= self.to)
            .collect()
    }

    fn svg(&self, messages: &[(&Row<'_>, &Row<'_>)]) -> String {
        let height = self.layout.bottom + AXIS;
        let (paper, ink) = (&self.theme.paper.light, &self.theme.ink.light);
        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\" \
             font-family=\"system-ui, sans-serif\" font-size=\"12\">\n<title>{}</title>\n<desc>{}</desc>\n{}\n\
             <defs><clipPath id=\"run\"><rect x=\"{}\" width=\"{WIDTH}\" height=\"{height}\"/></clipPath>\
             <pattern id=\"down\" width=\"9\" height=\"9\" patternUnits=\"userSpaceOnUse\" \
             patternTransform=\"rotate(45)\"><path d=\"M0 0V9\" stroke=\"{ink}\"/></pattern></defs>\n\
             <rect width=\"{WIDTH}\" height=\"{height}\" fill=\"{paper}\"/>\n<g clip-path=\"url(#run)\">\n",
            escaped(&self.title()),
            escaped(&self.description()),
            self.theme.dark_style(),
            self.theme.lane.names,
        );
        let has_lane = |node: &usize| self.layout.has_lane(*node);
        self.draw_groups(&mut svg);
        (1..=self.trace.servers).filter(has_lane).for_each(|node| self.draw_server(&mut svg, node));
        self.trace.operations.iter().for_each(|operation| self.draw_operation(&mut svg, operation));
        // The steps are drawn on top, but their space is reserved first.
        let mut steps = String::new();
        self.draw_steps(&mut steps);
        (self.trace.servers + 1..self.trace.names.len())
            .filter(has_lane)
            .for_each(|node| self.draw_notes(&mut svg, node));
        self.draw_test(&mut svg);
        self.draw_messages(&mut svg, messages);
        svg.push_str(&steps);
        self.draw_axis(&mut svg);
        self.draw_caption(&mut svg, messages);
        svg.push_str("</g>\n");
        for (node, name) in self.trace.names.iter().enumerate().filter(|(node, _)| has_lane(node)) {
            let name = if node == 0 { "test" } else { name };
            self.text(&mut svg, 6.0, self.middle(node), name, "font-weight=\"bold\"");
        }
        self.draw_group_names(&mut svg);
        svg + "</svg>\n"
    }

    fn title(&self) -> String {
        let run = &self.trace.run;
        format!("{}, seed {}, from {} s to {} s", run.test, run.seed, seconds(self.from), seconds(self.to))
    }

    /// The diagram's events as text, for screen readers.
    fn description(&self) -> String {
        const EVENTS_MAX: usize = 40;
        let verdict = self.trace.verdict.as_ref();
        let told = verdict.iter().flat_map(|verdict| &verdict.told);
        let told: Vec<usize> = told.map(|(event, _)| *event).collect();
        let is_shown = |row: &Row<'_>| row.at >= self.from && row.at <= self.to;
        let all = 0..self.rows.len();
        let places: Vec<usize> = if told.is_empty() { all.collect() } else { told };
        let shown: Vec<&Row<'_>> =
            places.iter().map(|&place| &self.rows[place]).filter(|row| is_shown(row)).collect();
        let mut lines: Vec<String> =
            verdict.map(|verdict| format!("{}.", verdict.summary)).into_iter().collect();
        lines.extend(shown.iter().take(EVENTS_MAX).map(|row| {
            let name = &self.trace.names[row.node];
            format!("{} s: {name} {}.", seconds(row.at), row.describe(&self.trace.names))
        }));
        if shown.len() > EVENTS_MAX {
            lines.push(format!("{} more events.", shown.len() - EVENTS_MAX));
        }
        lines.join(" ")
    }

    /// Draws a server's lane. The colour and number show the term, and the line style shows the role.
    fn draw_server(&self, svg: &mut String, node: usize) {
        let mut free = 0.0;
        for (stretch, left, right) in self.stretches(node) {
            self.draw_stretch(svg, node, stretch, left, right);
            let says = match stretch {
                StateSpan { is_up: false, .. } => "down".into(),
                StateSpan { term: 0, .. } => String::new(),
                StateSpan { term, role, .. } => {
                    format!("{term} {}", ["follower", "candidate", "leader"][role])
                }
            };
            // Omit the role's name if there is no room for it.
            let width = |text: &str| width_of(text) + 8.0;
            let term = says.split(' ').next().unwrap_or_default();
            let fits = [says.as_str(), term].into_iter().find(|text| right - left >= width(text));
            if let Some(text) = fits.filter(|text| left >= free && !text.is_empty()) {
                self.text(svg, left + 4.0, self.layout.nodes[node].top + 13.0, text, "");
                free = left + width(text);
            }
        }
    }

    fn draw_stretch(&self, svg: &mut String, node: usize, stretch: StateSpan, left: f64, right: f64) {
        let (top, height) = (self.layout.nodes[node].top + 4.0, self.theme.lane.server - 8.0);
        let (middle, width, ink) = (self.middle(node), right - left, &self.theme.ink.light);
        if stretch.term > 0 {
            let colour = &self.theme.terms[(stretch.term as usize - 1) % self.theme.terms.len()];
            let tint = self.theme.tint;
            put(
                svg,
                &format!(
                    "<rect x=\"{left:.1}\" y=\"{top}\" width=\"{width:.1}\" height=\"{height}\" fill=\"{colour}\" opacity=\"{tint}\"/>"
                ),
            );
        }
        if !stretch.is_up {
            put(
                svg,
                &format!(
                    "<rect x=\"{left:.1}\" y=\"{top}\" width=\"{width:.1}\" height=\"{height}\" fill=\"url(#down)\"/>"
                ),
            );
            return;
        }
        let dash = match (stretch.is_cut_off, stretch.role) {
            (false, _) => "",
            (true, 2) => " stroke-dasharray=\"6 5\"",
            (true, _) => " stroke-dasharray=\"2 5\"",
        };
        let lines: &[(f64, f64)] = match stretch.role {
            0 => &[(0.0, 1.5)],
            1 => &[(-2.5, 1.5), (2.5, 1.5)],
            _ => &[(0.0, 7.0)],
        };
        for (offset, width) in lines {
            let y = middle + offset;
            put(
                svg,
                &format!(
                    "<path d=\"M{left:.1} {y}H{right:.1}\" stroke=\"{ink}\" stroke-width=\"{width}\"{dash}/>"
                ),
            );
        }
    }

    fn draw_operation(&self, svg: &mut String, operation: &Operation) {
        let called = &self.rows[operation.called];
        let end =
            operation.returned.map_or(Duration::from_micros(self.trace.run.length_us), |at| self.rows[at].at);
        let is_left_out =
            self.timeline.is_some_and(|timeline| !timeline.operations.contains(&operation.number));
        if is_left_out || end < self.from || called.at > self.to {
            return;
        }
        let (left, right) = (self.x(called.at.max(self.from)), self.x(end.min(self.to)));
        let (top, height) = (self.layout.nodes[called.node].top + 3.0, self.theme.lane.client - 6.0);
        let (colour, width) = match operation.is_proof {
            true => (&self.theme.bad.light, 2.5),
            false => (&self.theme.messages["other"].light, 1.0),
        };
        put(
            svg,
            &format!(
                "<rect x=\"{left:.1}\" y=\"{top}\" width=\"{:.1}\" height=\"{height}\" fill=\"{colour}\" fill-opacity=\"0.12\" stroke=\"{colour}\" stroke-width=\"{width}\"/>",
                (right - left).max(2.0)
            ),
        );
        let text = format!("#{} {}", operation.number, operation.text);
        self.fitted(svg, left + 5.0, self.middle(called.node), &text, right - left - 10.0, "");
    }

    /// Draws the notes of a client with no operations. Each goes after its event, or before it if that fits better.
    fn draw_notes(&self, svg: &mut String, node: usize) {
        if self.trace.operations.iter().any(|operation| self.rows[operation.called].node == node) {
            return;
        }
        let is_note = |row: &&Row<'_>| {
            let is_told = matches!(row.kind, Kind::Note | Kind::Fault | Kind::Crashed);
            row.node == node && is_told && row.at >= self.from && row.at <= self.to
        };
        let mut notes = self.rows.iter().filter(is_note).peekable();
        let mut free = self.theme.lane.names;
        while let Some(row) = notes.next() {
            let (x, top) = (self.x(row.at), self.layout.nodes[node].top);
            let (from, to) = (top + 5.0, top + self.theme.lane.client - 5.0);
            let colour = &self.theme.messages["other"].light;
            put(svg, &format!("<path d=\"M{x:.1} {from}V{to}\" stroke=\"{colour}\" stroke-width=\"2\"/>"));
            let next = notes.peek().map_or(WIDTH, |next| self.x(next.at));
            let (after, before, y) = (next - x - 8.0, x - free - 8.0, self.middle(node));
            if self.is_step(row) {
                free = x;
            } else if after >= before || after >= width_of(row.text) {
                self.fitted(svg, x + 4.0, y, row.text, after, "");
                free = x + 4.0 + width_of(row.text).min(after);
            } else {
                self.fitted(svg, x - 4.0, y, row.text, before, "text-anchor=\"end\"");
                free = x;
            }
        }
    }

    /// Draws the messages, highlighting those on the causal path to the failure.
    fn draw_messages(&self, svg: &mut String, messages: &[(&Row<'_>, &Row<'_>)]) {
        let chain = self.trace.verdict.iter().flat_map(|verdict| &verdict.chain);
        let chain: Vec<&Row<'_>> = chain.map(|&event| &self.rows[event]).collect();
        let is_on_way =
            |sent: &Row<'_>, end: &Row<'_>| chain.iter().any(|row| **row == *sent || **row == *end);
        let has_way = self.timeline.is_none() && messages.iter().any(|(sent, end)| is_on_way(sent, end));
        let (on_way, others): (Vec<_>, Vec<_>) =
            messages.iter().copied().partition(|(sent, end)| is_on_way(sent, end));
        for (messages, opacity) in [(&others, if has_way { 0.5 } else { 1.0 }), (&on_way, 1.0)] {
            put(svg, &format!("<g opacity=\"{opacity}\">"));
            messages.iter().for_each(|(sent, end)| self.draw_message(svg, sent, end));
            svg.push_str("</g>\n");
        }
        let all = on_way.len() + others.len();
        for (sent, end) in on_way.iter().chain(others.iter().filter(|_| all <= LABELS_MAX)) {
            if !self.has_step(sent) {
                self.draw_label(svg, sent, end);
            }
        }
    }

    /// The endpoints of a message's line. A lost message ends partway.
    fn ends_of(&self, sent: &Row<'_>, end: &Row<'_>) -> [(f64, f64); 2] {
        let (x1, y1) = (self.x(sent.at), self.middle(sent.node));
        let (x2, y2) = (self.x(end.at), self.middle(sent.other));
        match end.kind {
            Kind::Lost => [(x1, y1), (x2.max(x1 + 14.0), y1 + (y2 - y1) * 0.45)],
            _ => [(x1, y1), (x2, y2)],
        }
    }

    /// Draws a slanted line from send to delivery. For a lost message, the line stops partway and ends in a cross.
    fn draw_message(&self, svg: &mut String, sent: &Row<'_>, end: &Row<'_>) {
        let stroke = self.stroke_of(sent);
        let is_lost = end.kind == Kind::Lost;
        let [(x1, y1), (x2, y2)] = self.ends_of(sent, end);
        let colour = if is_lost { &self.theme.bad.light } else { &stroke.light };
        let dash = match (&stroke.dash[..], sent.kind) {
            ([], Kind::Reply) => "12 2".into(),
            (dash, _) => dash.iter().map(f64::to_string).collect::<Vec<_>>().join(" "),
        };
        let width = stroke.width;
        let mut path = format!("M{x1:.1} {y1:.1}L{x2:.1} {y2:.1}");
        put(
            svg,
            &format!(
                "<path d=\"{path}\" stroke=\"{colour}\" stroke-width=\"{width}\" stroke-dasharray=\"{dash}\"/>"
            ),
        );
        let angle = (y2 - y1).atan2(x2 - x1);
        path.clear();
        if is_lost {
            let _ = write!(path, "M{:.1} {:.1}l8 8m0 -8l-8 8", x2 - 4.0, y2 - 4.0);
        } else {
            let tip = |turn: f64| (x2 - 8.0 * (angle + turn).cos(), y2 - 8.0 * (angle + turn).sin());
            let ((ax, ay), (bx, by)) = (tip(0.4), tip(-0.4));
            let _ = write!(path, "M{ax:.1} {ay:.1}L{x2:.1} {y2:.1}L{bx:.1} {by:.1}");
        }
        put(svg, &format!("<path d=\"{path}\" stroke=\"{colour}\" stroke-width=\"1.6\" fill=\"none\"/>"));
    }

    /// Draws a label on a message's line, if there is room.
    fn draw_label(&self, svg: &mut String, sent: &Row<'_>, end: &Row<'_>) {
        let line @ [(x1, y1), (x2, y2)] = self.ends_of(sent, end);
        let label = sent.label();
        let Some((x, y)) = self.labels.place_along(line, label.chars().count() as f64 * 6.2) else { return };
        let colour = if end.kind == Kind::Lost { &self.theme.bad.light } else { &self.stroke_of(sent).light };
        let turn = format!(
            "text-anchor=\"middle\" font-size=\"11\" fill=\"{colour}\" stroke=\"{}\" stroke-width=\"4\" \
             paint-order=\"stroke\" transform=\"rotate({:.1} {x:.1} {y:.1})\"",
            self.theme.paper.light,
            (y2 - y1).atan2(x2 - x1).to_degrees()
        );
        self.put_text(svg, x, y, &label, &turn);
    }

    fn stroke_of(&self, sent: &Row<'_>) -> &Stroke {
        let is_routine = sent.entries.0 == 0 && !sent.is_rejection();
        &self.theme.messages[match sent.word() {
            "RequestVote" => "vote",
            "InstallSnapshot" => "snapshot",
            "AppendEntries" if is_routine => "heartbeat",
            "AppendEntries" => "append",
            _ => "other",
        }]
    }

    /// Draws the test's network changes and the failure.
    fn draw_test(&self, svg: &mut String) {
        let (ink, bad, bottom) = (&self.theme.ink.light, &self.theme.bad.light, self.layout.bottom);
        let failure = self.trace.verdict.as_ref().map(|verdict| self.x(Duration::from_micros(verdict.at_us)));
        let failure = failure.filter(|x| (self.theme.lane.names..=WIDTH).contains(x));
        let mark = failure.map(|x| x.clamp(self.theme.lane.names + FAILURE_MARK, WIDTH - FAILURE_MARK));
        let mut free = 0.0;
        for row in self.rows.iter().filter(|row| row.node == 0 && row.kind == Kind::Network) {
            if row.at < self.from || row.at > self.to {
                continue;
            }
            let x = self.x(row.at);
            put(
                svg,
                &format!(
                    "<path d=\"M{x:.1} 22V{bottom}\" stroke=\"{ink}\" stroke-width=\"0.6\" stroke-dasharray=\"2 4\"/>"
                ),
            );
            let width = width_of(row.text);
            // The failure marker limits the room to the right.
            let crowding =
                mark.filter(|mark| x < mark + FAILURE_MARK && x + width > mark - FAILURE_MARK - 4.0);
            match crowding.map(|mark| x.min(mark - FAILURE_MARK)) {
                None if x >= free => {
                    self.text(svg, x + 2.0, 15.0, row.text, "");
                    free = x + width + 12.0;
                }
                Some(end) if end - free >= width => {
                    self.text(svg, end - 4.0, 15.0, row.text, "text-anchor=\"end\"");
                    free = x;
                }
                _ => {}
            }
        }
        let Some((x, mark)) = failure.zip(mark) else { return };
        let (left, width) = (mark - FAILURE_MARK, 2.0 * FAILURE_MARK);
        put(svg, &format!("<path d=\"M{x:.1} 0V{bottom}\" stroke=\"{bad}\" stroke-width=\"2\"/>"));
        put(svg, &format!("<rect x=\"{left:.1}\" y=\"1\" width=\"{width}\" height=\"15\" fill=\"{bad}\"/>"));
        let white =
            format!("text-anchor=\"middle\" fill=\"{}\" font-weight=\"bold\"", self.theme.paper.light);
        self.text(svg, mark, 9.0, "failure", &white);
    }

    fn draw_caption(&self, svg: &mut String, messages: &[(&Row<'_>, &Row<'_>)]) {
        let y = self.layout.bottom + AXIS - 9.0;
        if messages.iter().any(|(_, end)| end.kind == Kind::Lost) {
            let red = format!("fill=\"{}\"", self.theme.bad.light);
            self.text(svg, self.theme.lane.names + 4.0, y, "\u{d7} lost message", &red);
        }
        self.text(
            svg,
            WIDTH - 4.0,
            y,
            "time, not to scale \u{2192}",
            "text-anchor=\"end\" font-style=\"italic\"",
        );
    }

    fn draw_axis(&self, svg: &mut String) {
        const TICKS: u32 = 8;
        for tick in 0..TICKS {
            let place = (f64::from(tick) + 0.5) / f64::from(TICKS);
            let (x, bottom) =
                (self.theme.lane.names + place * (WIDTH - self.theme.lane.names), self.layout.bottom);
            put(svg, &format!("<path d=\"M{x:.1} {bottom}v6\" stroke=\"{}\"/>", self.theme.ink.light));
            let time = format!("{} s", seconds(self.scale.time(place)));
            self.text(svg, x, bottom + 14.0, &time, "text-anchor=\"middle\"");
        }
    }
}
