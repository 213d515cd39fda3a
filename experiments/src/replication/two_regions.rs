//! Two regions store every shopping cart, and replicate asynchronously. The link between them fails for a while.

use std::time::Duration;

use labrpc::{Handlers, Links, NodeId, Peer, Stream, World, thread};

use super::scenario::{SPAN, partition, partition_period, percent_over};
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::{Shared, call_within, delay, ms, open_loop, percentile, requests, shared, start};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "two-regions",
    summary: "one writer or two: availability against lost updates",
    parameters: &[
        Parameter::new("partition-ms", 3000, [0, 7000], "how long the regions are partitioned"),
        Parameter::new("away-percent", 10, [0, 100], "writes from the non-home region; conflicts peak at 50"),
    ],
    designs: &[
        ("one-writer", |world, settings| run(world, settings, |_, _| 0)),
        ("two-writers", |world, settings| run(world, settings, |local, _| local)),
        ("home-region", |world, settings| run(world, settings, |_, home| home)),
    ],
    columns: &[("acknowledged", 0), ("lost", 0), ("failed", 0), ("p75 ms", 0), ("p99 ms", 0)],
    runs: 1,
    view: View::Timeline { period: partition_period, y: "writes acknowledged (%)" },
};

const CARTS: usize = 100;

/// The time of the last write, and the items. The time comes first, so that the greater cart is the newer one.
type Cart = (Duration, Vec<u64>);

requests! {
    /// Adds an item to a cart.
    Add(usize, u64) -> ();
    /// The other region's carts.
    Merge(Vec<Cart>) -> ();
}

fn database(clock: World, carts: Shared<Vec<Cart>>) -> Handlers {
    let merged = carts.clone();
    Handlers::new()
        .with(move |Add(cart, item)| {
            let (written, items) = &mut carts.lock()[cart];
            *written = clock.now();
            items.push(item);
        })
        .with(move |Merge(theirs)| {
            // The last writer wins, by perfectly synchronized clocks.
            merged.lock().iter_mut().zip(theirs).for_each(|(ours, theirs)| *ours = theirs.max(ours.clone()));
        })
}

fn replicate(carts: &Shared<Vec<Cart>>, to: NodeId) {
    loop {
        thread::sleep(ms(100));
        let merge = Merge(carts.lock().clone());
        thread::spawn(move || Peer::simulated(to).call(&merge));
    }
}

/// `route` picks the region that executes a write, given the user's region and the cart's home region.
fn run(world: &World, settings: &Settings, route: fn(usize, usize) -> usize) -> Outcome {
    let copies = [(); 2].map(|()| shared(vec![Cart::default(); CARTS]));
    let regions @ [east, west] = [(0, "east"), (1, "west")].map(|(region, name)| {
        let handlers = database(world.clone(), copies[region].clone());
        [
            start(world, &format!("{name}-app"), Handlers::new),
            start(world, &format!("{name}-db"), || handlers),
        ]
    });
    for (carts, (here, there)) in copies.clone().into_iter().zip([(east, west), (west, east)]) {
        for from in here {
            there.iter().for_each(|&to| delay(world, Links::One(from, to), ms(38)..ms(42)));
        }
        world.spawn_on(here[1], "replicate", move || replicate(&carts, there[1]));
    }
    partition(world, &east, &west, settings.millis("partition-ms"));

    let (sim, away) = (world.clone(), settings.share("away-percent"));
    let add = move |random: &mut Stream| {
        let (cart, item, begun) = (random.below(CARTS as u64) as usize, random.next_u64(), sim.now());
        let home = cart % 2;
        let local = if random.chance(away) { 1 - home } else { home };
        let ([app, _], [_, writer]) = (regions[local], regions[route(local, home)]);
        let reply = sim.on(app, SPAN, move || call_within(writer, Add(cart, item), ms(200)));
        matches!(reply, Ok(Some(()))).then(|| (cart, item, sim.now() - begun))
    };
    let writes = open_loop(world, SPAN, |_| 200.0, add);
    thread::sleep(ms(500)); // Several rounds of replication.
    let [carts, other] = copies.map(|carts| carts.lock().clone());
    if carts != other {
        world.fail("the regions have not converged");
    }

    let acked = Vec::from_iter(writes.iter().filter_map(|&(_, reply)| reply));
    let lost = acked.iter().filter(|(cart, item, _)| !carts[*cart].1.contains(item)).count();
    let [p75, p99] = [75, 99].map(|rank| percentile(acked.iter().map(|&(_, _, latency)| latency), rank));
    Outcome {
        cells: vec![acked.len() as f64, lost as f64, (writes.len() - acked.len()) as f64, p75, p99],
        series: percent_over(
            SPAN,
            &Vec::from_iter(writes.iter().map(|(time, reply)| (*time, reply.is_some()))),
        ),
    }
}
