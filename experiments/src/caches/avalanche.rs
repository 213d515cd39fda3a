//! Cache avalanche: many keys are absent at once, because the cache is cold or because they expire together.

use labrpc::time::Instant;
use labrpc::{Purpose, Stream, World};

use super::tiers::{ROWS, Tiers};
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::{ms, open_loop, per_second, percentile};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "cache-avalanche",
    summary: "Many keys miss at once: warm-up and jittered expiry",
    parameters: &[
        Parameter::new("ttl-ms", 5_000, [2_000, 60_000], "the mean time to live"),
        Parameter::new("jitter-percent", 60, [0, 100], "how far a TTL may be from the mean"),
    ],
    designs: &[
        ("cold", |world, settings| run(world, settings, 0, 0.0)),
        ("jitter", |world, settings| run(world, settings, 0, settings.share("jitter-percent"))),
        ("warm-up", |world, settings| run(world, settings, ROWS, 0.0)),
        ("both", |world, settings| run(world, settings, ROWS, settings.share("jitter-percent"))),
    ],
    columns: &[("queries", 0), ("peak queries/s", 0), ("peak at s", 1), ("p99 ms", 0)],
    runs: 1,
    view: View::Chart { x: "time (s)", y: "database queries per second" },
};

fn run(world: &World, settings: &Settings, preloaded: u64, jitter: f64) -> Outcome {
    let mean = settings.millis("ttl-ms");
    // The run must outlast the preloaded keys, or warm-up alone would seem to be enough.
    let span = (mean + ms(5_000)).max(ms(10_000));
    let (shortest, spread) = (mean.mul_f64(1.0 - jitter), mean.mul_f64(2.0 * jitter));
    let ttl = move |random: &mut Stream| shortest + spread * random.below(1_001) as u32 / 1_000;

    let mut random = world.stream(Purpose::Faults, 0);
    // At 20 ms each, the database completes 500 queries a second: a quarter of the reads.
    let tiers = Tiers::start(world, ms(20), (0..preloaded).map(|key| (key, ttl(&mut random))).collect());
    let client = tiers.clone();
    let read = move |random: &mut Stream| {
        let begun = Instant::now();
        client.read(random.below(ROWS), |_| Some(ttl(random)));
        begun.elapsed()
    };
    let latencies = open_loop(world, span, |_| 2_000.0, read).into_iter().map(|(_, latency)| latency);

    let series = per_second(tiers.arrivals(), ms(200), span);
    let (time, peak) = *series.iter().max_by(|a, b| a.1.total_cmp(&b.1)).expect("the series has points");
    Outcome { cells: vec![tiers.arrivals().len() as f64, peak, time, percentile(latencies, 99)], series }
}
