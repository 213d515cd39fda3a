//! Draws the messages of a static diagram as labelled arrows.

use std::time::Duration;

use labtrace::{Kind, Row};

use super::canvas::{Picture, WIDTH, put};
use super::labels::{Line, TextBox};
use super::legend::SAMPLE;
use super::wording::{self, width_of};

/// The maximum number of labels off the causal path to the failure. Replies lose theirs first.
const LABELS_MAX: usize = 30;

/// Above this many messages, punctual heartbeats are identified by the legend alone.
const HEARTBEAT_LABELS_MAX: usize = 14;

/// The opacity of messages off the causal path to the failure.
const FADED: f64 = 0.6;

/// A message's send event, and its delivery or loss.
pub(super) type Message<'a> = (&'a Row<'a>, &'a Row<'a>);

impl Picture<'_> {
    /// The deliveries and losses of messages in flight during this range, excluding those within collapsed groups.
    pub(super) fn messages(&self) -> Vec<Message<'_>> {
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

    /// Draws the messages, highlighting those that the report lists.
    pub(super) fn draw_messages(&self, svg: &mut String, messages: &[Message<'_>]) {
        let told = self.trace.verdict.iter().flat_map(|verdict| &verdict.told);
        let told: Vec<&Row<'_>> = told.map(|(event, _)| &self.rows[*event]).collect();
        let (listed, mut others): (Vec<_>, Vec<_>) =
            messages.iter().copied().partition(|(sent, end)| told.contains(sent) || told.contains(end));
        let fades = self.timeline.is_none() && !listed.is_empty() && !others.is_empty();
        for (messages, opacity) in [(&others, if fades { FADED } else { 1.0 }), (&listed, 1.0)] {
            put(svg, &format!("<g opacity=\"{opacity}\">"));
            messages.iter().for_each(|&message| self.draw_message(svg, message));
            svg.push_str("</g>\n");
        }
        if fades {
            let faded = format!("<g opacity=\"{FADED}\">{}</g>", self.sample(others[0].0, false));
            self.legend.add("faded: not in the report", faded);
        }

        others.retain(|&message| {
            let [(x1, _), (x2, _)] = self.line_of(message);
            let is_delayed = x2 - x1 > WIDTH / 3.0;
            messages.len() <= HEARTBEAT_LABELS_MAX || class_of(message.0).0 != "heartbeat" || is_delayed
        });
        for kind in [Kind::Reply, Kind::Request] {
            if others.len() > LABELS_MAX {
                others.retain(|(sent, _)| sent.kind != kind);
            }
        }
        others.sort_by_key(|(sent, _)| sent.kind == Kind::Reply);
        let lines = Vec::from_iter(messages.iter().map(|&message| self.line_of(message)));
        for message in listed.into_iter().chain(others).filter(|(sent, _)| !self.has_step(sent)) {
            self.draw_label(message, &lines);
        }
    }

    /// A message's line. It stops at the edge of an operation's box, or partway if the message is lost.
    fn line_of(&self, (sent, end): Message<'_>) -> Line {
        let point = |node: usize, at: Duration, other: usize| {
            let is_in_box = self.operations().any(|(operation, from, to)| {
                self.rows[operation.called].node == node
                    && (from..=to).contains(&at.clamp(self.from, self.to))
            });
            let offset = if is_in_box { self.layout.nodes[node].height / 2.0 } else { 0.0 };
            (self.x(at), self.middle(node) + offset.copysign(self.middle(other) - self.middle(node)))
        };
        let ((x1, y1), (x2, y2)) =
            (point(sent.node, sent.at, sent.other), point(sent.other, end.at, sent.node));
        if end.kind == Kind::Lost {
            return [(x1, y1), (x2.max(x1 + 14.0), self.layout.last_gap(y1, y2))];
        }
        [(x1, y1), (x2, y2)]
    }

    fn draw_message(&self, svg: &mut String, message @ (sent, end): Message<'_>) {
        let (line, is_lost) = (self.line_of(message), end.kind == Kind::Lost);
        put(svg, &self.arrow(line, sent, is_lost));
        let (x, y) = line[1];
        self.labels.occupy(TextBox { left: x - 5.0, right: x + 5.0, y });
        self.legend.add(class_of(sent).1, self.sample(sent, false));
        if is_lost {
            self.legend.add("lost message", self.sample(sent, true));
        }
    }

    fn sample(&self, sent: &Row<'_>, is_lost: bool) -> String {
        self.arrow([(0.0, 0.0), (SAMPLE - 2.0, 0.0)], sent, is_lost)
    }

    /// A line that ends in an arrowhead, or in a cross if the message is lost.
    fn arrow(&self, [(x1, y1), (x2, y2)]: Line, sent: &Row<'_>, is_lost: bool) -> String {
        let stroke = &self.theme.messages[class_of(sent).0];
        let dash = match (&stroke.dash[..], sent.kind) {
            ([], Kind::Reply) => "5 2".into(),
            ([], _) => "none".into(),
            (dash, _) => Vec::from_iter(dash.iter().map(f64::to_string)).join(" "),
        };
        let (head, colour) = if is_lost {
            (format!("M{:.1} {:.1}l8 8m0 -8l-8 8", x2 - 4.0, y2 - 4.0), &self.theme.bad.light)
        } else {
            let angle = (y2 - y1).atan2(x2 - x1);
            let tip = |turn: f64| (x2 - 8.0 * (angle + turn).cos(), y2 - 8.0 * (angle + turn).sin());
            let ((ax, ay), (bx, by)) = (tip(0.4), tip(-0.4));
            (format!("M{ax:.1} {ay:.1}L{x2:.1} {y2:.1}L{bx:.1} {by:.1}"), &stroke.light)
        };
        format!(
            "<path d=\"M{x1:.1} {y1:.1}L{x2:.1} {y2:.1}\" stroke=\"{}\" stroke-width=\"{}\" stroke-dasharray=\"{dash}\"/>\
             <path d=\"{head}\" stroke=\"{colour}\" stroke-width=\"1.6\" fill=\"none\"/>",
            stroke.light, stroke.width
        )
    }

    /// Draws a label on a message's line, if there is room for it or for the message's name.
    fn draw_label(&self, message @ (sent, _): Message<'_>, lines: &[Line]) {
        let (line, label) = (self.line_of(message), wording::message(self.trace, sent));
        let name = wording::name_in(&label);
        let place = |text| self.labels.place_on(line, width_of(text), lines, self.theme.lane.names..WIDTH);
        let placed = [&*label, name].into_iter().find_map(|text| Some((text, place(text)?)));
        let Some((text, ((x, y), angle))) = placed else { return };
        let turn = match angle.to_degrees() {
            0.0 => String::new(),
            degrees => format!(" transform=\"rotate({degrees:.1} {x:.1} {y:.1})\""),
        };
        let colour = &self.theme.messages[class_of(sent).0].light;
        self.clear_behind(x, y, text, &turn);
        self.put_text(x, y, text, &format!("text-anchor=\"middle\" fill=\"{colour}\"{turn}"));
    }
}

/// The name of a message's stroke in the theme, and its meaning in the legend.
fn class_of(sent: &Row<'_>) -> (&'static str, &'static str) {
    let is_routine = sent.entries.0 == 0 && !sent.is_rejection();
    match (sent.word(), sent.kind) {
        ("RequestVote", _) => ("vote", "vote request or reply"),
        ("InstallSnapshot", Kind::Reply) => ("snapshot", "reply to a snapshot"),
        ("InstallSnapshot", _) => ("snapshot", "snapshot"),
        ("AppendEntries", _) if is_routine => ("heartbeat", "heartbeat or reply"),
        ("AppendEntries", Kind::Reply) => ("append", "reply to AppendEntries"),
        ("AppendEntries", _) => ("append", "AppendEntries"),
        (_, Kind::Reply) => ("other", "reply"),
        _ => ("other", "request"),
    }
}
