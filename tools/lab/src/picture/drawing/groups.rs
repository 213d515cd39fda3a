//! Draws groups, shards and migrations in a static diagram, mirroring the interactive page (`diagram/group_lanes.js`).

use std::time::Duration;

use labtrace::{Kind, Row, ShardOwnership, Verdict};

use super::canvas::{Picture, WIDTH, escaped, put};
use super::layout::Lane;
use super::legend::SAMPLE;

impl Picture<'_> {
    /// Draws the background of a sharded run. Does nothing for other runs.
    pub(super) fn draw_groups(&self, svg: &mut String) {
        self.trace.stays.iter().for_each(|stay| self.draw_stay(svg, stay));
        for (place, stay) in self.trace.stays.iter().enumerate() {
            let next = self.trace.stays[place + 1..].iter().find(|next| next.shard == stay.shard);
            self.draw_move(svg, stay, next.map_or('?', |next| next.group));
        }
        for node in (1..=self.trace.servers).filter(|&node| !self.layout.has_lane(node)) {
            self.draw_folded(svg, node);
        }
    }

    /// The lane and the colour of the group with this letter.
    fn group(&self, letter: char) -> (Lane, &str) {
        let place = self.layout.groups.iter().position(|(group, _)| group.letter == letter);
        let place = place.expect("a trace file has the groups that it names");
        (self.layout.groups[place].1, &self.theme.terms[place % self.theme.terms.len()])
    }

    fn is_followed(&self, shard: usize) -> bool {
        self.trace.shard_story.as_ref().is_some_and(|timeline| timeline.shard == shard)
    }

    /// The left and right edges of the interval between two steps, if any of it is in the diagram.
    fn edges(&self, from_us: Option<u64>, to_us: Option<u64>) -> Option<(f64, f64)> {
        let from = Duration::from_micros(from_us?).max(self.from);
        let to = to_us.map_or(self.to, Duration::from_micros).min(self.to);
        (from < to).then(|| (self.x(from), self.x(to)))
    }

    /// Draws a shard in the colour of the group that serves it. The failed shard also tints that group's lane.
    fn draw_stay(&self, svg: &mut String, stay: &ShardOwnership) {
        let Some(edges @ (left, right)) = self.edges(stay.installed_us, stay.frozen_us) else { return };
        let ((lane, colour), row) = (self.group(stay.group), self.layout.shards[&stay.shard]);
        let tinted = |opacity: f64| format!("fill=\"{colour}\" opacity=\"{opacity}\"");
        put(svg, &row.rectangle(edges, &tinted(2.0 * self.theme.tint)));
        self.legend.add_area(
            &format!("served by group {}", escaped(&stay.group.to_string())),
            &tinted(2.0 * self.theme.tint),
        );
        if right - left > 16.0 {
            self.text(right - 4.0, row.middle(), &stay.group.to_string(), "text-anchor=\"end\"");
        }
        if self.is_followed(stay.shard) {
            put(svg, &lane.rectangle(edges, &tinted(self.theme.tint)));
            self.fitted(
                left + 4.0,
                lane.top + 12.0,
                &format!("serves shard {}", stay.shard),
                right - left - 8.0,
                "",
            );
        }
    }

    /// Draws a migration as a band from Freeze to Delete. It is blank until Install, while no group serves the shard.
    fn draw_move(&self, svg: &mut String, stay: &ShardOwnership, to: char) {
        let Some(edges @ (left, right)) = self.edges(stay.frozen_us, stay.deleted_us) else { return };
        let ((lane, colour), row) = (self.group(stay.group), self.layout.shards[&stay.shard]);
        let outline = format!("fill=\"none\" stroke=\"{}\"", self.theme.ink.light);
        put(svg, &row.rectangle(edges, &outline));
        self.legend.add_area("migration", &outline);
        if right - left > 44.0 {
            self.text(left + 4.0, row.middle(), &format!("{} \u{2192} {to}", stay.group), "");
        }
        if self.is_followed(stay.shard) {
            let top = self.layout.groups[0].1.top;
            let across = Lane { top, height: row.top + row.height - top };
            put(
                svg,
                &across.rectangle(edges, &format!("fill=\"{}\" opacity=\"0.07\"", self.theme.ink.light)),
            );
            let dashed =
                format!("fill=\"none\" stroke=\"{colour}\" stroke-width=\"2\" stroke-dasharray=\"6 3\"");
            put(svg, &lane.rectangle(edges, &dashed));
            let says = format!("shard {} frozen", stay.shard);
            self.fitted(left + 4.0, lane.top + 12.0, &says, right - left - 8.0, "font-weight=\"bold\"");
        }
    }

    /// Draws a collapsed group's server as a line: thick while leader, dashed while partitioned, dotted red while
    /// down.
    fn draw_folded(&self, svg: &mut String, node: usize) {
        for (stretch, from, to) in self.stretches(node) {
            let (left, right) = (self.x(from), self.x(to));
            let (colour, width, dash) = match (stretch.is_up, stretch.is_cut_off) {
                (false, _) => (&self.theme.bad.light, 2.0, "2 4"),
                (true, is_cut_off) => (
                    &self.theme.ink.light,
                    if stretch.role == 2 { 3.0 } else { 0.6 },
                    if is_cut_off { "6 5" } else { "none" },
                ),
            };
            let stroke = format!("stroke=\"{colour}\" stroke-width=\"{width}\" stroke-dasharray=\"{dash}\"");
            put(svg, &format!("<path d=\"M{left:.1} {}H{right:.1}\" {stroke}/>", self.middle(node)));
            let role = if stretch.role == 2 { "group's leader" } else { "other server" };
            let meaning = match (stretch.is_up, stretch.is_cut_off) {
                (false, _) => "crashed server".into(),
                (true, true) => format!("{role} in a partition"),
                (true, false) => role.into(),
            };
            self.legend.add(&meaning, format!("<path d=\"M0 0H{SAMPLE}\" {stroke}/>"));
        }
    }

    /// The verdict whose events are the timeline's steps; `None` unless the diagram follows a timeline.
    fn timeline_verdict(&self) -> Option<&Verdict> {
        self.timeline.and(self.trace.verdict.as_ref())
    }

    /// True if a message is, or leads to, a timeline step. Such steps have their own labels.
    pub(super) fn has_step(&self, sent: &Row<'_>) -> bool {
        let last = self.timeline_verdict().and_then(|verdict| verdict.told.last());
        last.is_some_and(|(event, _)| sent.at <= self.rows[*event].at)
    }

    /// True if an event is a timeline step. Such steps have their own labels.
    pub(super) fn is_step(&self, row: &Row<'_>) -> bool {
        let mut steps = self.timeline_verdict().into_iter().flat_map(|verdict| &verdict.told);
        steps.any(|(event, _)| self.rows[*event] == *row)
    }

    /// Marks the report's events with their numbers and a short label.
    pub(super) fn draw_steps(&self, svg: &mut String) {
        let Some(verdict) = self.timeline_verdict() else { return };
        let (ink, paper) = (&self.theme.ink.light, &self.theme.paper.light);
        let place_of = |event: usize| {
            let row = &self.rows[event];
            let lane = self.trace.group_of(row.node).map(|group| self.group(group.letter).0);
            (self.x(row.at), lane.map_or(self.middle(row.node), |lane| lane.top + lane.height - 12.0))
        };
        for (number, (event, line)) in (1..).zip(&verdict.told) {
            let (x, y) = place_of(*event);
            put(svg, &format!("<circle cx=\"{x:.1}\" cy=\"{y}\" r=\"8\" fill=\"{ink}\"/>"));
            self.legend.add("step in the report", format!("<circle cx=\"16\" r=\"6\" fill=\"{ink}\"/>"));
            let centred = format!("text-anchor=\"middle\" stroke=\"none\" fill=\"{paper}\"");
            self.text(x, y, &number.to_string(), &centred);
            // A configuration, an operation number or the fault itself is more informative than the request name.
            let operation = line.rsplit(' ').next().filter(|word| word.starts_with('#'));
            let row = &self.rows[*event];
            let fault = (row.kind == Kind::Fault).then_some(row.text);
            let word = fault.or(line.split('`').nth(1)).or(operation).unwrap_or(step_of(row));
            let mut later = verdict.told[number..].iter().map(|(event, _)| place_of(*event));
            let end = later.find(|next| next.1 == y).map_or(WIDTH, |next| next.0);
            // A client's line would strike through a label beside the number.
            let (left, y, right) = match self.trace.group_of(row.node) {
                Some(_) => (x + 11.0, y, end - 8.0),
                None => (x - 8.0, y - 16.0, end - 12.0),
            };
            self.fitted(left, y, word, right - left, "");
        }
        // After the last step, show the request that a blocked caller keeps retrying.
        let mut messages =
            self.timeline.iter().flat_map(|timeline| &timeline.messages).map(|&sent| &self.rows[sent]);
        if let Some(attempt) = messages.rfind(|sent| sent.kind == Kind::Request && !self.has_step(sent)) {
            let (x, y) = (self.x(Duration::from_micros(verdict.at_us)) + 6.0, self.middle(attempt.node));
            let red = format!("fill=\"{}\"", self.theme.bad.light);
            self.text(x, y, &format!("{}\u{2026}", step_of(attempt)), &red);
        }
    }

    pub(super) fn draw_group_names(&self, svg: &mut String) {
        for (group, lane) in &self.layout.groups {
            put(svg, &lane.rectangle((0.0, 4.0), &format!("fill=\"{}\"", self.group(group.letter).1)));
            self.text(10.0, lane.middle(), &group.letter.to_string(), "font-weight=\"bold\"");
        }
        let failed = format!("font-weight=\"bold\" fill=\"{}\"", self.theme.bad.light);
        for (&shard, row) in &self.layout.shards {
            let attributes = if self.is_followed(shard) { failed.as_str() } else { "" };
            self.text(2.0, row.middle(), &format!("shard {shard}"), attributes);
        }
    }
}

/// A message's name as used in the book, even in the trace of an earlier release.
fn step_of<'a>(row: &'a Row<'_>) -> &'a str {
    labtrace::requests::message_name(row.word())
}
