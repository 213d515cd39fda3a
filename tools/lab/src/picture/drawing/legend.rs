//! The legend of a static diagram. Each part adds the marks that it draws, so the legend lists no others.

use std::cell::RefCell;

use super::wording::width_of;

/// The width of a mark's sample.
pub(super) const SAMPLE: f64 = 26.0;

const ROW: f64 = 20.0;

/// Each mark's meaning and sample, in order of first use.
#[derive(Default)]
pub(super) struct Legend(RefCell<Vec<(String, String)>>);

impl Legend {
    /// Adds a mark, unless it is already listed. `sample` is SVG that runs from the origin to `(SAMPLE, 0)`.
    pub(super) fn add(&self, meaning: &str, sample: String) {
        let mut entries = self.0.borrow_mut();
        if entries.iter().all(|(listed, _)| listed != meaning) {
            entries.push((meaning.into(), sample));
        }
    }

    /// Adds a rectangle with these attributes.
    pub(super) fn add_area(&self, meaning: &str, attributes: &str) {
        self.add(meaning, format!("<rect y=\"-6\" width=\"{SAMPLE}\" height=\"12\" {attributes}/>"));
    }

    /// Draws the entries in rows below `top`. Returns the SVG and its bottom edge.
    pub(super) fn draw(&self, top: f64, width: f64, ink: &str) -> (String, f64) {
        const MARGIN: f64 = 6.0;
        let (mut x, mut y) = (MARGIN, top + ROW / 2.0);
        let mut elements = Vec::new();
        for (meaning, sample) in self.0.borrow().iter() {
            let needed = SAMPLE + MARGIN + width_of(meaning);
            if x + needed > width {
                (x, y) = (MARGIN, y + ROW);
            }
            elements.push(format!(
                "<g transform=\"translate({x:.1} {y})\">{sample}</g>\n\
                 <text x=\"{:.1}\" y=\"{}\" fill=\"{ink}\">{meaning}</text>\n",
                x + SAMPLE + MARGIN,
                y + 4.0
            ));
            x += needed + 3.0 * MARGIN;
        }
        (elements.concat(), y + ROW / 2.0 + MARGIN)
    }
}
