//! Draws part of a run as a static SVG diagram, mirroring the interactive page (`diagram/lanes.js`).

mod canvas;
mod groups;
mod labels;
mod lanes;
mod layout;
mod legend;
mod messages;
#[cfg(test)]
mod tests;
mod wording;

use std::time::Duration;

use labtrace::{Row, ShardTimeline, TraceFile, seconds};

use self::canvas::{Picture, WIDTH, escaped, network_changes, put};
use self::labels::TextBox;
use self::messages::Message;
use self::wording::{LINE, width_of};
use crate::error::Error;

/// The width of a diagram in pixels. `handouts/book.css` scales it to 60% on a phone, which gives 9-pixel text.
const FULL_WIDTH: u32 = 1000;

/// The height of the time axis, below the lanes.
const AXIS: f64 = 46.0;

/// Half the width of the failure marker.
const FAILURE_MARK: f64 = 26.0;

/// The maximum number of messages in a diagram. More would be indistinguishable.
const MESSAGES_MAX: usize = 400;

/// Draws the part of a run between two times. Defaults to the lead-up to the failure, or the whole run if it passed.
///
/// # Errors
///
/// If the range is empty or contains too many messages.
pub fn draw(trace: &TraceFile, from: Option<Duration>, to: Option<Duration>) -> Result<String, Error> {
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
    fn svg(&self, messages: &[Message<'_>]) -> String {
        let (paper, ink) = (&self.theme.paper.light, &self.theme.ink.light);
        let run = self.draw_run(messages);
        let (legend, height) = self.legend.draw(self.layout.bottom + AXIS, WIDTH, ink);
        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\" \
             width=\"{FULL_WIDTH}\" font-family=\"system-ui, sans-serif\" font-size=\"12\">\n\
             <title>{}</title>\n<desc>{}</desc>\n{}\n\
             <defs><clipPath id=\"run\"><rect x=\"{}\" width=\"{WIDTH}\" height=\"{height}\"/></clipPath>\
             <pattern id=\"down\" width=\"9\" height=\"9\" patternUnits=\"userSpaceOnUse\" \
             patternTransform=\"rotate(45)\"><path d=\"M0 0V9\" stroke=\"{ink}\"/></pattern></defs>\n\
             <rect width=\"{WIDTH}\" height=\"{height}\" fill=\"{paper}\"/>\n<g clip-path=\"url(#run)\">\n{run}</g>\n",
            escaped(&self.title()),
            escaped(&self.description()),
            self.theme.dark_style(),
            self.theme.lane.names,
        );
        for (node, name) in self.trace.names.iter().enumerate() {
            if self.layout.has_lane(node) {
                self.text(
                    6.0,
                    self.middle(node),
                    if node == 0 { "test" } else { name },
                    "font-weight=\"bold\"",
                );
            }
        }
        self.draw_group_names(&mut svg);
        // Text comes last, and its outline hides the lines behind it.
        format!(
            "{svg}<g stroke=\"{paper}\" stroke-width=\"4\" stroke-linejoin=\"round\" paint-order=\"stroke\">\n\
             {}</g>\n{legend}</svg>\n",
            self.texts.borrow()
        )
    }

    /// Draws everything that has a time. Where labels compete for space, the earlier part gets it.
    fn draw_run(&self, messages: &[Message<'_>]) -> String {
        let (mut back, mut front) = (String::new(), String::new());
        let has_lane = |node: &usize| self.layout.has_lane(*node);
        self.draw_failure(&mut front);
        self.draw_groups(&mut back);
        (1..=self.trace.servers).filter(has_lane).for_each(|node| self.draw_server(&mut back, node));
        self.draw_operations(&mut front);
        self.draw_steps(&mut front);
        (self.trace.servers + 1..self.trace.names.len())
            .chain([0])
            .filter(has_lane)
            .for_each(|node| self.draw_client(&mut back, node));
        self.draw_network(&mut back);
        self.draw_axis(&mut back);
        self.draw_messages(&mut back, messages);
        back + &front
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
        let mut lines: Vec<String> = verdict
            .map(|verdict| format!("{}.", verdict.summary.trim_end_matches('.')))
            .into_iter()
            .collect();
        lines.extend(shown.iter().take(EVENTS_MAX).map(|row| {
            let name = &self.trace.names[row.node];
            format!("{} s: {name} {}.", seconds(row.at), row.describe(&self.trace.names))
        }));
        if shown.len() > EVENTS_MAX {
            lines.push(format!("{} more events.", shown.len() - EVENTS_MAX));
        }
        lines.join(" ")
    }

    fn draw_failure(&self, svg: &mut String) {
        let (bad, bottom) = (&self.theme.bad.light, self.layout.bottom);
        let failure = self.trace.verdict.as_ref().map(|verdict| self.x(Duration::from_micros(verdict.at_us)));
        let Some(x) = failure.filter(|x| (self.theme.lane.names..=WIDTH).contains(x)) else { return };
        let mark = x.clamp(self.theme.lane.names + FAILURE_MARK, WIDTH - FAILURE_MARK);
        put(svg, &format!("<path d=\"M{x:.1} 18V{bottom}\" stroke=\"{bad}\" stroke-width=\"2\"/>"));
        self.text(
            mark,
            9.0,
            "failure",
            &format!("text-anchor=\"middle\" fill=\"{bad}\" font-weight=\"bold\""),
        );
    }

    /// Draws each network change as a vertical line, with its label in the first row that has room.
    fn draw_network(&self, svg: &mut String) {
        let (ink, bottom) = (&self.theme.ink.light, self.layout.bottom);
        let height = self.layout.header;
        for row in network_changes(self.rows, self.from, self.to) {
            let (x, text) = (self.x(row.at), wording::network(self.trace, row));
            let width = width_of(&text) + 8.0;
            let left = x.min(WIDTH - width).max(0.0);
            let rows = (0..(height / LINE) as u32).map(|row| 9.0 + f64::from(row) * LINE);
            let area = rows
                .map(|y| TextBox { left, right: left + width, y })
                .find(|&area| self.labels.is_free(area));
            if let Some(area) = area {
                self.clear_behind(left + width_of(&text) / 2.0, area.y, &text, "");
                self.fitted(left, area.y, &text, WIDTH - left, "");
                self.labels.occupy(area);
            }
            let top = area.map_or(height, |area| area.y + LINE / 2.0);
            put(
                svg,
                &format!("<path d=\"M{x:.1} {top}V{bottom}\" stroke=\"{ink}\" stroke-dasharray=\"1 3\"/>"),
            );
        }
    }

    fn draw_axis(&self, svg: &mut String) {
        let (left, bottom, ink) = (self.theme.lane.names, self.layout.bottom, &self.theme.ink.light);
        let places = [0.08, 0.29, 0.5, 0.71, 0.92];
        let times = |digits: usize| {
            places.map(|place| format!("{:.digits$} s", self.scale.time(place).as_secs_f64()))
        };
        let digits = (3..6).find(|&digits| times(digits).windows(2).all(|pair| pair[0] != pair[1]));
        put(svg, &format!("<path d=\"M{left} {bottom}H{WIDTH}\" stroke=\"{ink}\" stroke-width=\"0.5\"/>"));
        for (place, time) in places.into_iter().zip(times(digits.unwrap_or(6))) {
            let x = left + place * (WIDTH - left);
            put(svg, &format!("<path d=\"M{x:.1} {bottom}v5\" stroke=\"{ink}\"/>"));
            self.text(x, bottom + LINE, &time, "text-anchor=\"middle\"");
        }
        self.text(left, bottom + AXIS - LINE, "time, not to scale \u{2192}", "font-style=\"italic\"");
    }
}
