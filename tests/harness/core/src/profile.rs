//! A workload profile: how the seed varies a [`Load`] over time, in its mix of operations, its pace and its sizes.
//!
//! A steady mix of small operations hides bugs, because every operation repairs what the previous one left undone. A
//! profile therefore divides a run into phases, which all clients go through together. Its main pattern and its size
//! class rotate with the seed, so that any twenty consecutive seeds cover each of them several times.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use labrpc::Stream;

use crate::context::Context;
use crate::workload::{Generator, Load, Operation, OperationKind};

/// What the clients do during a phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pattern {
    /// The load's own mix.
    Mixed,
    Only(OperationKind),
    /// All clients run the mix without pausing, and then fall silent together.
    Bursts,
    /// Like `Bursts`, but mostly gets, and all on one key.
    OverlappingReads,
}

/// The patterns, with their names in coverage reports.
const PATTERNS: [(Pattern, &str); 6] = [
    (Pattern::Mixed, "mixed operations"),
    (Pattern::Bursts, "bursts and silence"),
    (Pattern::Only(OperationKind::Get), "only gets"),
    (Pattern::Only(OperationKind::Append), "only appends"),
    (Pattern::OverlappingReads, "overlapping reads"),
    (Pattern::Only(OperationKind::Put), "only puts"),
];

/// The unusual sizes of a value or command in bytes, with their names in coverage reports. Every fifth seed has none.
const SIZE_CLASSES: [(Range<u64>, &str); 4] = [
    (0..1, "size 0"),
    (100..5_000, "size up to 5 kB"),
    (5_000..100_000, "size up to 100 kB"),
    (100_000..100_001, "size 100 kB"),
];

/// The time from one burst to the next. The longer ones outlast most timeouts.
const BURST_PERIOD: Range<Duration> = Duration::from_millis(300)..Duration::from_millis(2_000);

/// The number of operations that a client runs in a burst.
const BURST_LENGTH: (u32, u32) = (2, 32);

/// The fraction of gets among overlapping reads. The writes make a stale result visible.
const OVERLAPPING_GETS: f64 = 0.75;

/// An operation of a [`Profile`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The kind of operation.
    pub kind: OperationKind,
    /// The zero-based index of its key. Unusual sizes have a key of their own, which follows the load's keys.
    pub key: u64,
    /// The size in bytes of the value to write; `None` for the lab's usual small value.
    pub size: Option<usize>,
}

/// Generates one client's operations. Give each client a clone.
#[derive(Clone)]
pub struct Profile {
    schedule: Rc<Schedule>,
    /// The number of operations that this client has run in its current burst.
    in_burst: u32,
}

/// The part of a profile that its clients share.
struct Schedule {
    context: Context,
    load: Load,
    begun: Duration,
    /// The phases, each with the time at which it ends. They repeat after the last one.
    phases: Vec<(Pattern, Duration)>,
    burst_period: Duration,
    /// The operations on the key for unusual sizes, each with the time at which it is due. The next client to start
    /// an operation runs it.
    sized: RefCell<VecDeque<(Duration, Step)>>,
    confines_puts: Cell<bool>,
}

impl Profile {
    /// Draws a profile for a workload that starts now and runs for about `span`. It averages at most the pace of
    /// `load`. If `load` has no puts, neither have its keys, so that nothing overwrites a corrupt value.
    pub fn draw(context: &Context, random: &mut Stream, load: Load, span: Duration) -> Profile {
        let seed = context.world().seed();
        let phases = draw_phases(random, seed, load, span);
        let class = SIZE_CLASSES.get((seed % (SIZE_CLASSES.len() as u64 + 1)) as usize);
        let sized = class.map(|(sizes, _)| draw_sized(random, sizes.clone(), load.keys, span));
        Profile::new(context, load, phases, random.duration(&BURST_PERIOD), sized.unwrap_or_default())
    }

    /// A profile that runs `load` unchanged, for tests that measure a cost or need a certain mix.
    pub fn steady(context: &Context, load: Load) -> Profile {
        Profile::new(
            context,
            load,
            vec![(Pattern::Mixed, Duration::MAX)],
            BURST_PERIOD.start,
            VecDeque::new(),
        )
    }

    /// Sets whether all clients send their puts of the usual size to the first key. On the other keys, nothing then
    /// overwrites the evidence of a lost or duplicate append.
    #[doc(hidden)]
    pub fn confine_puts(&self, is_on: bool) {
        self.schedule.confines_puts.set(is_on);
    }

    fn new(
        context: &Context,
        load: Load,
        phases: Vec<(Pattern, Duration)>,
        burst_period: Duration,
        sized: VecDeque<(Duration, Step)>,
    ) -> Profile {
        let (context, begun, sized) = (context.clone(), context.world().now(), RefCell::new(sized));
        let schedule =
            Schedule { context, load, begun, phases, burst_period, sized, confines_puts: false.into() };
        Profile { schedule: Rc::new(schedule), in_burst: 0 }
    }
}

/// Divides `span` into phases: two fifths for the main pattern, a tenth each for two others, and the rest for the
/// load's own mix.
fn draw_phases(random: &mut Stream, seed: u64, load: Load, span: Duration) -> Vec<(Pattern, Duration)> {
    let pattern = |number: u64| match PATTERNS[(number % PATTERNS.len() as u64) as usize].0 {
        Pattern::Only(OperationKind::Put) if load.puts == 0.0 => Pattern::Only(OperationKind::Append),
        pattern => pattern,
    };
    let [second, third] = [(); 2].map(|()| pattern(random.next_u64()));
    let mut tenths = [(Pattern::Mixed, 2), (Pattern::Mixed, 2), (pattern(seed), 4), (second, 1), (third, 1)];
    // The first phase stays mixed, so that the others find some data.
    random.shuffle(&mut tenths[1..]);
    let mut end = 0;
    let ending = |(pattern, tenths)| {
        end += tenths;
        (pattern, span * end / 10)
    };
    tenths.into_iter().map(ending).collect()
}

/// The operations on the key for unusual sizes: a usual value, then a put and an append of an unusual size, with gets
/// in between. A large value is replaced after a while, because it makes every snapshot expensive.
fn draw_sized(
    random: &mut Stream,
    sizes: Range<u64>,
    key: u64,
    span: Duration,
) -> VecDeque<(Duration, Step)> {
    use OperationKind::{Append, Get, Put};
    let size = Some(random.range(sizes.clone()) as usize);
    let mut writes = [Put, Append];
    random.shuffle(&mut writes);
    let mut steps = vec![(Put, None), (writes[0], size), (Get, None)];
    match sizes.end <= SIZE_CLASSES[1].0.end {
        true => steps.extend([(writes[1], size), (Get, None)]),
        false => steps.extend([(Put, None), (Get, None)]),
    }
    let (start, interval) = (random.duration(&(Duration::ZERO..span / 2)), span / 12);
    let due = |(number, (kind, size))| (start + interval * number, Step { kind, key, size });
    (0..).zip(steps).map(due).collect()
}

impl Schedule {
    /// The time since the workload began.
    fn elapsed(&self) -> Duration {
        self.context.world().now() - self.begun
    }

    /// The current pattern, and how much longer it lasts.
    fn phase(&self) -> (Pattern, Duration) {
        let (_, cycle) = self.phases.last().expect("a profile has phases");
        let time = remainder(self.elapsed(), *cycle);
        let (pattern, end) =
            self.phases.iter().find(|(_, end)| *end > time).expect("the last one ends later");
        (*pattern, *end - time)
    }

    /// Takes the next operation on the key for unusual sizes, if it is due.
    fn take_sized(&self) -> Option<Step> {
        let mut sized = self.sized.borrow_mut();
        sized.front().filter(|(due, _)| *due <= self.elapsed())?;
        let (_, step) = sized.pop_front()?;
        let is_of_step =
            |(sizes, _): &&(Range<u64>, _)| step.size.is_some_and(|size| sizes.contains(&(size as u64)));
        SIZE_CLASSES.iter().filter(is_of_step).for_each(|(_, name)| self.context.probe(name));
        Some(step)
    }
}

impl Generator for Profile {
    type Operation = Step;
    type Output = ();

    fn next(&mut self, random: &mut Stream) -> Step {
        let schedule = &self.schedule;
        if let Some(step) = schedule.take_sized() {
            return step;
        }
        let (load, (pattern, _)) = (schedule.load, schedule.phase());
        PATTERNS.iter().filter(|(of, _)| *of == pattern).for_each(|(_, name)| schedule.context.probe(name));
        let Operation { kind, key } = match pattern {
            Pattern::Mixed | Pattern::Bursts => { load }.next(random),
            Pattern::Only(kind) => Operation { kind, key: random.below(load.keys) },
            Pattern::OverlappingReads => Load { keys: 1, gets: OVERLAPPING_GETS, ..load }.next(random),
        };
        let is_confined = kind == OperationKind::Put && schedule.confines_puts.get();
        Step { kind, key: if is_confined { 0 } else { key }, size: None }
    }

    fn think_time(&self) -> Duration {
        self.schedule.load.rest
    }

    fn pause(&mut self, random: &mut Stream) -> Duration {
        let (mut load, period) = (self.schedule.load, self.schedule.burst_period);
        let (Pattern::Bursts | Pattern::OverlappingReads, left) = self.schedule.phase() else {
            return load.pause(random);
        };
        let length = (period.as_nanos() / load.rest.as_nanos().max(1)).min(BURST_LENGTH.1.into()) as u32;
        self.in_burst = (self.in_burst + 1) % length.max(BURST_LENGTH.0);
        match self.in_burst {
            0 => left.min(period - remainder(self.schedule.elapsed(), period)),
            _ => Duration::ZERO,
        }
    }
}

fn remainder(time: Duration, period: Duration) -> Duration {
    Duration::from_nanos((time.as_nanos() % period.as_nanos()) as u64)
}

#[cfg(test)]
mod tests {
    use labrpc::Purpose;

    use super::*;

    const SPAN: Duration = Duration::from_secs(12);

    fn random(seed: u64) -> Stream {
        Stream::new(seed, Purpose::Workload, 0)
    }

    #[test]
    fn six_consecutive_seeds_have_a_long_phase_of_every_pattern() {
        let mut long = Vec::new();
        for seed in 41..47 {
            let phases = draw_phases(&mut random(seed), seed, Load::default(), SPAN);
            assert_eq!(phases.last().map(|(_, end)| *end), Some(SPAN));
            long.extend(
                phases.windows(2).filter(|pair| pair[1].1 - pair[0].1 > SPAN / 3).map(|pair| pair[1].0),
            );
        }
        assert!(PATTERNS.iter().all(|(pattern, _)| long.contains(pattern)), "{long:?}");
    }

    #[test]
    fn a_load_without_puts_has_no_phase_of_puts() {
        let load = Load { puts: 0.0, ..Load::default() };
        let mut phases = (1..100).flat_map(|seed| draw_phases(&mut random(seed), seed, load, SPAN));
        assert!(phases.all(|(pattern, _)| pattern != Pattern::Only(OperationKind::Put)));
    }

    #[test]
    fn a_large_value_is_read_and_then_replaced_within_the_span() {
        let steps = Vec::from(draw_sized(&mut random(1), 100_000..100_001, 7, SPAN));
        let sizes = Vec::from_iter(steps.iter().map(|(_, step)| step.size));
        assert_eq!(sizes, [None, Some(100_000), None, None, None]);
        assert_eq!([steps[2].1.kind, steps[3].1.kind], [OperationKind::Get, OperationKind::Put]);
        assert!(steps.iter().all(|(due, step)| *due < SPAN && step.key == 7));
    }
}
