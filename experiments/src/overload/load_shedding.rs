//! A peak exceeds a server's capacity. The server queues every request, rejects some, or gives cheaper answers.

use std::ops::Range;
use std::time::Duration;

use labrpc::World;

use super::server::{Answer, CAPACITY, COST, Work, start_server};
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::{call_within, ms, open_loop, per_second, percent};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "load-shedding",
    summary: "Twice the capacity: shedding and degradation",
    parameters: &[
        Parameter::new("peak-percent", 200, [50, 1000], "the peak load, relative to the capacity"),
        Parameter::new("backlog", 20, [1, 1000], "the backlog at which to shed or degrade"),
    ],
    designs: &[
        ("serve-all", |world, settings| run(world, settings, Answer::Full)),
        ("shed", |world, settings| run(world, settings, Answer::Rejected)),
        ("degrade", |world, settings| run(world, settings, Answer::Degraded)),
    ],
    columns: &[("goodput/s", 0), ("full %", 0), ("degraded %", 0), ("rejected %", 0), ("late %", 0)],
    runs: 1,
    view: View::Timeline { y: "goodput (answers per second)", period: |_| ("peak", PEAK) },
};

const SPAN: Duration = ms(20_000);
const PEAK: Range<Duration> = ms(3000)..ms(7000);

fn run(world: &World, settings: &Settings, when_busy: Answer) -> Outcome {
    let limit = settings.get("backlog") as usize;
    let admit = move |backlog| if backlog < limit { Answer::Full } else { when_busy };
    let server = start_server(world, "server", admit);
    let rate = |time| CAPACITY * if PEAK.contains(&time) { settings.share("peak-percent") } else { 0.5 };
    let results = open_loop(world, SPAN, rate, move |_| call_within(server, Work(COST), ms(200)));

    // Goodput counts the answers that arrive before the timeout. The table covers only the peak.
    let good = results.iter().filter(|(_, answer)| matches!(answer, Some(Answer::Full | Answer::Degraded)));
    let good = good.map(|(time, _)| *time);
    let goodput = good.clone().filter(|time| PEAK.contains(time)).count() as f64;
    let peak = Vec::from_iter(results.iter().filter(|(time, _)| PEAK.contains(time)));
    let share = |kind| percent(peak.iter().filter(|(_, answer)| *answer == kind).count(), peak.len());
    let mut cells = vec![goodput / (PEAK.end - PEAK.start).as_secs_f64()];
    cells.extend([Some(Answer::Full), Some(Answer::Degraded), Some(Answer::Rejected), None].map(share));
    Outcome { cells, series: per_second(good, ms(500), SPAN) }
}
