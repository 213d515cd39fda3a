//! Tracks the space that text occupies in a static diagram, so that no two labels overlap.
//!
//! `diagram/labels.js` does the same for the page.

use std::cell::RefCell;
use std::ops::Range;

type Point = (f64, f64);
pub(super) type Line = [Point; 2];

/// The number of positions that are tried along a message's line.
const POSITIONS: u32 = 40;

/// A label that crosses more lines than this, besides its own, would be ambiguous.
const CROSSINGS_MAX: usize = 2;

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

    /// Reserves space for a label on `line`, and returns its centre and angle. `None` if there is no room.
    ///
    /// The best position crosses the fewest other `lines`, is horizontal rather than slanted, and is near the middle.
    pub(super) fn place_on(
        &self,
        line: Line,
        width: f64,
        lines: &[Line],
        bounds: Range<f64>,
    ) -> Option<(Point, f64)> {
        let [(x1, y1), (x2, y2)] = line;
        let (slope, length) = ((y2 - y1).atan2(x2 - x1), (x2 - x1).hypot(y2 - y1));
        let mut candidates = Vec::new();
        for share in (1..POSITIONS).map(|step| f64::from(step) / f64::from(POSITIONS)) {
            let (x, y) = point_on(line, share);
            for (angle, extent, penalty) in [(0.0, HALF_LINE, 0.0), (slope, width / 2.0, 0.7)] {
                let (dx, dy) = (angle.cos() * width / 2.0, angle.sin() * width / 2.0);
                let text = [(x - dx, y - dy), (x + dx, y + dy)];
                let crossings = lines.iter().filter(|&&other| other != line && crosses(text, other)).count();
                if crossings <= CROSSINGS_MAX && share.min(1.0 - share) * length > extent {
                    candidates.push((crossings as f64 + penalty + (share - 0.5).abs(), text, angle));
                }
            }
        }
        candidates.sort_by(|one, other| one.0.total_cmp(&other.0));
        // Text at any angle is approximated by a row of small squares.
        let squares = |text: Line| {
            let steps = (width / HALF_LINE) as u32 + 1;
            (0..steps).map(move |step| {
                let (x, y) = point_on(text, (f64::from(step) + 0.5) / f64::from(steps));
                TextBox { left: x - HALF_LINE, right: x + HALF_LINE, y }
            })
        };
        let fits =
            |area: TextBox| bounds.contains(&area.left) && bounds.contains(&area.right) && self.is_free(area);
        let (_, text, angle) = candidates.into_iter().find(|&(_, text, _)| squares(text).all(fits))?;
        squares(text).for_each(|area| self.occupy(area));
        Some((point_on(text, 0.5), angle))
    }
}

fn point_on([(x1, y1), (x2, y2)]: Line, share: f64) -> Point {
    (x1 + (x2 - x1) * share, y1 + (y2 - y1) * share)
}

fn crosses(one: Line, other: Line) -> bool {
    let is_left = |[(x1, y1), (x2, y2)]: Line, (x, y): Point| (x2 - x1) * (y - y1) < (y2 - y1) * (x - x1);
    is_left(one, other[0]) != is_left(one, other[1]) && is_left(other, one[0]) != is_left(other, one[1])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_moves_along_its_line_until_there_is_no_room() {
        let (labels, line) = (Labels::default(), [(0.0, 50.0), (200.0, 50.0)]);
        labels.occupy(TextBox { left: 0.0, right: 100.0, y: 45.0 });
        let centres =
            [(); 3].map(|()| labels.place_on(line, 40.0, &[], 0.0..200.0).map(|((x, _), _)| x.round()));
        assert_eq!(centres, [Some(125.0), Some(175.0), None]);
    }

    #[test]
    fn a_label_turns_only_to_avoid_another_line() {
        let [line, other] = [100.0, 115.0].map(|x| [(x, 0.0), (x, 100.0)]);
        let angle = |lines| Labels::default().place_on(line, 40.0, lines, 0.0..200.0).unwrap().1;
        let lines = [line, other];
        assert_eq!([angle(&lines[..1]), angle(&lines)].map(f64::to_degrees), [0.0, 90.0]);
    }
}
