//! The non-linear time axis of a diagram.
//!
//! Sub-millisecond bursts of events alternate with long pauses, so the gaps between events are clamped to the minimum
//! and maximum widths in `theme.json`. The interactive page does the same.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use super::theme::Gap;

/// Maps event times to positions on the axis.
pub(super) struct Scale(Vec<(Duration, f64)>);

impl Scale {
    /// Creates a scale for part of a run. `times` are its event times, in ascending order.
    pub(super) fn new(
        gap: &Gap,
        times: impl Iterator<Item = Duration>,
        from: Duration,
        to: Duration,
    ) -> Scale {
        let mut places = vec![(from, 0.0)];
        for time in times.filter(|time| (from..to).contains(time)).chain([to]) {
            let (last, place) = places[places.len() - 1];
            if time > last {
                let wide = ((time - last).as_secs_f64() * 1e6).clamp(gap.least, gap.most);
                places.push((time, place + wide));
            }
        }
        Scale(places)
    }

    /// Adjusts the scale so that `moments` are evenly spaced. They must be sorted and lie within the scale.
    pub(super) fn with_steps(self, moments: &[Duration]) -> Scale {
        if moments.is_empty() {
            return self;
        }
        let steps = [&[self.0[0].0], moments, &[self.0[self.0.len() - 1].0]].concat();
        let times = BTreeSet::from_iter(self.0.iter().map(|(time, _)| time).chain(moments).copied());
        let placed = |time: Duration| {
            let step = moments.partition_point(|moment| *moment <= time);
            let (from, to) = (self.place(steps[step]), self.place(steps[step + 1]));
            (time, step as f64 + (self.place(time) - from) / (to - from))
        };
        Scale(times.into_iter().map(placed).collect())
    }

    /// Gives each interval at least its share of the axis, at the expense of the rest. Does nothing if they cannot fit.
    pub(super) fn widen(&mut self, mut intervals: Vec<(Duration, Duration, f64)>) {
        intervals.sort_by_key(|&(from, to, _)| (to, Reverse(from)));
        let index = |time: Duration| self.0.partition_point(|(at, _)| *at < time);
        // Shrinks all gaps to `percent`, and then stretches those of each interval that is too narrow.
        let gaps_at = |percent: u32| {
            let factor = f64::from(percent) / 100.0 / self.end();
            let mut gaps = Vec::from_iter(self.0.windows(2).map(|pair| (pair[1].1 - pair[0].1) * factor));
            for &(from, to, share) in &intervals {
                let gaps = &mut gaps[index(from)..index(to)];
                let stretch = (share / gaps.iter().sum::<f64>()).max(1.0);
                gaps.iter_mut().for_each(|gap| *gap *= stretch);
            }
            gaps
        };
        let fitting = (10..100).rev().step_by(3).map(gaps_at).find(|gaps| gaps.iter().sum::<f64>() <= 1.0);
        for (index, gap) in fitting.into_iter().flatten().enumerate() {
            self.0[index + 1].1 = self.0[index].1 + gap;
        }
    }

    /// Maps a time to its position, which is between 0 and 1 for times within the scale.
    pub(super) fn place(&self, time: Duration) -> f64 {
        let after = self.0.partition_point(|(at, _)| *at <= time).clamp(1, self.0.len() - 1);
        let ((first, from), (last, to)) = (self.0[after - 1], self.0[after]);
        let share = (time.as_secs_f64() - first.as_secs_f64()) / (last - first).as_secs_f64();
        (from + share * (to - from)) / self.end()
    }

    /// The time at a position.
    pub(super) fn time(&self, place: f64) -> Duration {
        let place = place * self.end();
        let after = self.0.partition_point(|(_, at)| *at <= place).clamp(1, self.0.len() - 1);
        let ((first, from), (last, to)) = (self.0[after - 1], self.0[after]);
        first + (last - first).mul_f64(((place - from) / (to - from)).clamp(0.0, 1.0))
    }

    fn end(&self) -> f64 {
        self.0[self.0.len() - 1].1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_gaps_shrink_and_short_ones_grow() {
        let ms = Duration::from_millis;
        let gap = Gap { least: 150.0, most: 3_000.0 };
        let scale = Scale::new(&gap, [ms(1), ms(2), ms(900)].into_iter(), ms(0), ms(1_000));
        let places = [0, 1, 2, 900, 1_000].map(|time| scale.place(ms(time)));
        assert_eq!(places, [0.0, 0.125, 0.25, 0.625, 1.0]);
        assert_eq!(scale.time(0.625), ms(900));
        assert!(scale.place(ms(1_100)) > 1.0, "a message may arrive after the end of the picture");
    }
}
