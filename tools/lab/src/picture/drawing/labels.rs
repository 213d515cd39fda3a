//! Tracks the space that text occupies in a static diagram, so that no two labels overlap.
//!
//! `page/labels.js` does the same for the page.

use std::cell::RefCell;

/// Candidate label positions along a message's line, in order of preference.
const ALONG: [f64; 4] = [0.42, 0.58, 0.28, 0.72];

/// Half the height of a line of text.
const HALF_LINE: f64 = 6.0;

/// The bounding box of one line of text, which is centred vertically on `y`.
#[derive(Clone, Copy, Debug)]
pub(super) struct TextBox {
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) y: f64,
}

impl TextBox {
    fn overlaps(&self, other: &TextBox) -> bool {
        self.left < other.right && other.left < self.right && (self.y - other.y).abs() < 2.0 * HALF_LINE
    }
}

#[derive(Default)]
pub(super) struct Labels(RefCell<Vec<TextBox>>);

impl Labels {
    pub(super) fn is_free(&self, area: TextBox) -> bool {
        !self.0.borrow().iter().any(|other| other.overlaps(&area))
    }

    pub(super) fn occupy(&self, area: TextBox) {
        self.0.borrow_mut().push(area);
    }

    /// Reserves space for a label of this width along a line, and returns its centre. `None` if there is no room.
    pub(super) fn place_along(
        &self,
        [(x1, y1), (x2, y2)]: [(f64, f64); 2],
        width: f64,
    ) -> Option<(f64, f64)> {
        let length = (x2 - x1).hypot(y2 - y1);
        let point = |share: f64| (x1 + (x2 - x1) * share, y1 + (y2 - y1) * share);
        // Slanted text is approximated by a row of small squares.
        let squares = |share: f64| {
            (0..=(width / HALF_LINE).ceil() as u32).map(move |step| {
                let (x, y) = point(share + (f64::from(step) * HALF_LINE - width / 2.0) / length);
                TextBox { left: x - HALF_LINE, right: x + HALF_LINE, y }
            })
        };
        let fits = |share: f64| share.min(1.0 - share) * length > width / 2.0 + HALF_LINE;
        let share =
            ALONG.into_iter().find(|&share| fits(share) && squares(share).all(|area| self.is_free(area)))?;
        squares(share).for_each(|area| self.occupy(area));
        Some(point(share))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_moves_along_its_line_until_there_is_no_room() {
        let (labels, line) = (Labels::default(), [(0.0, 50.0), (500.0, 50.0)]);
        labels.occupy(TextBox { left: 200.0, right: 220.0, y: 45.0 });
        let centres = [(); 4].map(|()| labels.place_along(line, 40.0).map(|(x, _)| x.round()));
        assert_eq!(centres, [Some(290.0), Some(140.0), Some(360.0), None]);
    }
}
