//! Line charts in SVG, in the colours of the space-time diagrams.
//!
//! Only the four basic operations and rounding are used, so a chart has the same bytes on every platform.

use lab::picture::Theme;
use lab::show::xml;

use crate::experiment::Period;

/// A chart is laid out for a phone, and enlarged up to `FULL_WIDTH` pixels where there is room.
const WIDTH: f64 = 400.0;
const FULL_WIDTH: f64 = 540.0;

/// The left edge of the legend, and of the vertical axis's label.
const MARGIN: f64 = 8.0;

/// The edges and the height of the plot, whose top is below the legend.
const LEFT: f64 = 54.0;
const RIGHT: f64 = WIDTH - 16.0;
const PLOT_HEIGHT: f64 = 190.0;

/// A generous estimate of a character's width, and the height of a row of the legend.
const LETTER: f64 = 7.6;
const ROW: f64 = 22.0;

/// Lines differ in their dashes as well as in colour. Dashes also keep a line visible where a later one covers it.
const DASHES: [&str; 6] = ["none", "9 4", "2 3", "11 3 2 3", "5 6", "11 3 2 3 2 3"];

/// A design's name and its points.
pub(super) type Line<'a> = (&'a str, &'a [(f64, f64)]);

/// An axis whose ticks are the multiples `first..=last` of `step`, which is 1, 2 or 5 times a power of ten.
pub(super) struct Axis {
    first: i64,
    last: i64,
    step: f64,
    decimals: usize,
}

impl Axis {
    /// The finest axis that covers `values` in about `intervals` steps or fewer.
    pub(super) fn new(values: impl Iterator<Item = f64> + Clone, intervals: f64) -> Axis {
        let low = values.clone().reduce(f64::min).unwrap_or(0.0);
        let high = values.reduce(f64::max).filter(|&high| high > low).unwrap_or(low + 1.0);
        // The candidates are in millionths. The tolerance keeps a rounding error from adding a tick.
        let mut steps = (0..18).flat_map(|power| [1, 2, 5].map(|digit| (digit * 10_u64.pow(power), power)));
        let fits = |&(step, _): &(u64, u32)| (high - low) * 1e6 <= step as f64 * intervals;
        let (step, power) = steps.find(fits).expect("the values are below a trillion");
        let step = step as f64 / 1e6;
        let (first, last) = ((low / step + 1e-9).floor() as i64, (high / step - 1e-9).ceil() as i64);
        Axis { first, last: last.max(first + 1), step, decimals: 6_usize.saturating_sub(power as usize) }
    }

    /// The position of a value, from 0 at the first tick to 1 at the last.
    fn place(&self, value: f64) -> f64 {
        (value / self.step - self.first as f64) / (self.last - self.first) as f64
    }

    /// The value and the label of each tick.
    pub(super) fn ticks(&self) -> impl Iterator<Item = (f64, String)> {
        let values = (self.first..=self.last).map(|tick| tick as f64 * self.step);
        values.map(|value| (value, format!("{value:.0$}", self.decimals)))
    }
}

/// Draws a chart whose vertical axis includes zero.
pub(super) fn draw(
    title: &str,
    [x_label, y_label]: [&str; 2],
    period: Option<Period>,
    lines: &[Line<'_>],
) -> String {
    let theme = Theme::read();
    let (ink, paper) = (&theme.ink.light, &theme.paper.light);
    let (mut body, below_legend) = legend(&theme, lines);
    body += &text(MARGIN, below_legend + 8.0, "start", y_label);
    let top = below_legend + if period.is_some() { 32.0 } else { ROW };
    let (bottom, points) = (top + PLOT_HEIGHT, lines.iter().flat_map(|(_, points)| points.iter()));
    let across = Axis::new(points.clone().map(|point| point.0), 7.0);
    let up = Axis::new(points.map(|point| point.1).chain([0.0]), 6.0);
    let x = |value| LEFT + across.place(value) * (RIGHT - LEFT);
    let y = |value| bottom - up.place(value) * PLOT_HEIGHT;
    // The horizontal axis is slightly below the plot, so that it does not hide a line at zero.
    let base = bottom + 8.0;
    let (mut grid, mut axes) = (String::new(), format!("M{LEFT} {top}V{base}H{RIGHT}"));
    for (value, label) in up.ticks() {
        grid += &format!("M{LEFT} {:.1}H{RIGHT}", y(value));
        body += &text(LEFT - 8.0, y(value) + 4.0, "end", &label);
    }
    for (value, label) in across.ticks() {
        axes += &format!("M{:.1} {base}v5", x(value));
        body += &text(x(value), base + 20.0, "middle", &label);
    }
    body += &text((LEFT + RIGHT) / 2.0, base + 42.0, "middle", x_label);
    if let Some((name, times)) = period {
        let [from, to] = [times.start, times.end].map(|time| x(time.as_secs_f64()));
        body += &format!("<path d=\"M{from:.1} {top}H{to:.1}V{base}H{from:.1}z\" opacity=\"0.12\"/>\n");
        body += &text((from + to) / 2.0, top - 5.0, "middle", name);
    }
    body += &format!("<path d=\"{grid}\" stroke=\"{ink}\" stroke-opacity=\"0.15\"/>\n");
    body += &format!("<path d=\"{axes}\" stroke=\"{ink}\" fill=\"none\"/>\n");
    for (number, (_, points)) in lines.iter().enumerate() {
        body += &polyline(&theme, number, points.iter().map(|point| (x(point.0), y(point.1))));
    }
    let names = Vec::from_iter(lines.iter().map(|(name, _)| *name)).join(", ");
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\" \
         width=\"{FULL_WIDTH}\" font-family=\"system-ui, sans-serif\" font-size=\"13\">\n\
         <title>{}</title>\n<desc>{}</desc>\n{}\n\
         <rect width=\"{WIDTH}\" height=\"{height}\" fill=\"{paper}\"/>\n<g fill=\"{ink}\">\n{body}</g>\n</svg>\n",
        escaped(title),
        escaped(&format!("A line chart of {y_label} against {x_label}, for {names}.")),
        theme.dark_style(),
        height = base + 56.0,
    )
}

/// A page that shows a chart. Many systems would open a bare SVG file in an editor.
pub(super) fn page(title: &str, svg: &str) -> String {
    format!(
        "<!doctype html>\n<meta charset=\"utf-8\">\n<meta name=\"color-scheme\" content=\"light dark\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<style>svg {{ width: 100% }}</style>\n\
         <title>{0}</title>\n<body style=\"max-width: 44rem; margin: auto; font-family: system-ui, sans-serif\">\n\
         <h1>{0}</h1>\n{svg}",
        escaped(title)
    )
}

/// Draws the legend, in as many rows as it needs. Also returns the position of the next row.
fn legend(theme: &Theme, lines: &[Line<'_>]) -> (String, f64) {
    let (mut svg, mut x, mut y) = (String::new(), MARGIN, 18.0);
    for (number, (name, _)) in lines.iter().enumerate() {
        let width = 42.0 + name.len() as f64 * LETTER;
        if x + width > RIGHT {
            (x, y) = (MARGIN, y + ROW);
        }
        svg += &polyline(theme, number, [(x, y), (x + 35.0, y)].into_iter());
        svg += &text(x + 42.0, y + 4.0, "start", name);
        x += width + 12.0;
    }
    (svg, y + ROW)
}

fn polyline(theme: &Theme, number: usize, points: impl Iterator<Item = (f64, f64)>) -> String {
    let points = Vec::from_iter(points.map(|(x, y)| format!("{x:.1},{y:.1}"))).join(" ");
    let (colour, dashes) = (&theme.terms[number % theme.terms.len()], DASHES[number % DASHES.len()]);
    format!(
        "<polyline points=\"{points}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"2.2\" \
         stroke-linejoin=\"round\" stroke-dasharray=\"{dashes}\"/>\n"
    )
}

fn text(x: f64, y: f64, anchor: &str, text: &str) -> String {
    format!("<text x=\"{x:.1}\" y=\"{y:.1}\" text-anchor=\"{anchor}\">{}</text>\n", escaped(text))
}

fn escaped(text: &str) -> String {
    xml::escaped(text, |_| " ")
}
