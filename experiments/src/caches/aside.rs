//! Cache-aside: a reader that missed caches an old value after the writer has invalidated the key.

use std::time::Duration;

use labrpc::{Handlers, Links, NodeId, Purpose, World, thread};

use super::tiers::call;
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::{Done, Shared, delay, exponential, ms, requests, shared, start};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "cache-aside",
    summary: "A race leaves a stale value: double delete, leases",
    parameters: &[
        Parameter::new("rounds", 1_000, [1, 1_000], "the number of races"),
        Parameter::new("pause-ms", 20, [0, 100], "the reader's mean pause before its Set"),
        Parameter::new("delay-ms", 40, [0, 300], "the writer's wait before its second Delete"),
    ],
    designs: &[
        ("delete-first", |world, settings| run(world, settings, &[Step::Delete, Step::Update], false)),
        ("update-first", |world, settings| run(world, settings, &[Step::Update, Step::Delete], false)),
        ("double-delete", |world, settings| run(world, settings, DOUBLE_DELETE, false)),
        ("lease", |world, settings| run(world, settings, &[Step::Update, Step::Delete], true)),
    ],
    columns: &[("stale", 0), ("fresh", 0), ("empty", 0)],
    runs: 1,
    view: View::Trace,
};

/// One step of the writer.
enum Step {
    Update,
    Delete,
    Wait,
}

const DOUBLE_DELETE: &[Step] = &[Step::Delete, Step::Update, Step::Wait, Step::Delete];

requests! {
    Query -> u64;
    Update -> Done;
    Get -> Lookup;
    /// A value, and the lease from the miss.
    Set(u64, u64) -> Done;
    Delete -> Done;
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
enum Lookup {
    Hit(u64),
    Miss { lease: u64 },
}

/// The cache's only key.
#[derive(Default)]
struct Entry {
    value: Option<u64>,
    /// The current lease. Each Delete revokes it.
    lease: u64,
}

fn cache(entry: Shared<Entry>, checks_leases: bool) -> Handlers {
    let (read, written) = (entry.clone(), entry.clone());
    tracing::info!("empty");
    Handlers::new()
        .with(move |Get| {
            let entry = read.lock();
            entry.value.map_or(Lookup::Miss { lease: entry.lease }, Lookup::Hit)
        })
        .with(move |Set(value, lease)| {
            let mut entry = written.lock();
            if !checks_leases || lease == entry.lease {
                entry.value = Some(value);
                tracing::info!("x = {value}");
            }
            Done
        })
        .with(move |Delete| {
            let mut entry = entry.lock();
            *entry = Entry { value: None, lease: entry.lease + 1 };
            tracing::info!("empty");
            Done
        })
}

fn database(row: Shared<u64>) -> Handlers {
    let read = row.clone();
    tracing::info!("x = 1");
    Handlers::new().with(move |Query| *read.lock()).with(move |Update| {
        let mut row = row.lock();
        *row += 1;
        tracing::info!("x = {}", *row);
        Done
    })
}

fn read(cache: NodeId, database: NodeId, pause: Duration) {
    if let Lookup::Miss { lease } = call(cache, Get) {
        let value = call(database, Query);
        tracing::info!("has read x = {value}");
        thread::sleep(pause);
        call(cache, Set(value, lease));
    }
}

fn run(world: &World, settings: &Settings, steps: &'static [Step], checks_leases: bool) -> Outcome {
    delay(world, Links::All, ms(4)..ms(6));
    let (entry, row) = (shared(Entry::default()), shared(1));
    let (cached, stored) = (entry.clone(), row.clone());
    // The unnamed nodes leave room in a diagram for the messages' names.
    let reader = start(world, "reader", Handlers::new);
    world.add_node("");
    let cache = start(world, "cache", move || cache(cached, checks_leases));
    world.add_node("");
    let database = start(world, "database", move || database(stored));
    world.add_node("");
    let writer = start(world, "writer", Handlers::new);

    let (mut random, wait) = (world.stream(Purpose::Workload, 0), settings.millis("delay-ms"));
    let [mut stale, mut fresh, mut empty] = [0.0; 3];
    for _ in 0..settings.get("rounds") {
        let [read_at, write_at] = [(); 2].map(|()| random.duration(&(ms(0)..ms(40))));
        let (world_copy, pause) = (world.clone(), exponential(&mut random, settings.millis("pause-ms")));
        let reading = thread::spawn(move || {
            thread::sleep(read_at);
            world_copy.on(reader, ms(60_000), move || read(cache, database, pause))
        });
        thread::sleep(write_at);
        let written = world.on(writer, ms(60_000), move || {
            steps.iter().for_each(|step| match step {
                Step::Update => _ = call(database, Update),
                Step::Delete => _ = call(cache, Delete),
                Step::Wait => thread::sleep(wait),
            });
        });
        written.and(reading.join().expect("the reader does not panic")).expect("both clients finish");
        // Nothing is in flight, so a stale value would stay until it expires.
        match world.on(reader, ms(60_000), move || call(cache, Get)).expect("the cache answers") {
            Lookup::Hit(value) if value == *row.lock() => fresh += 1.0,
            Lookup::Hit(_) => stale += 1.0,
            Lookup::Miss { .. } => empty += 1.0,
        }
        // Evict the key, so that the next round also starts with a miss.
        entry.lock().value = None;
    }
    Outcome { cells: vec![stale, fresh, empty], series: Vec::new() }
}
