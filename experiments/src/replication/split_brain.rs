//! Split brain: two clients try to book the same seats. A client cannot tell a crashed replica from an unreachable one.
//!
//! S0 and S1 are the replicas. S2 is unused, the arbiter, or a third replica.

use std::collections::BTreeSet;

use labrpc::{Handlers, Links, NodeId, World, thread};
use tracing::info;

use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::{Done, call_within, delay, ms, percent, requests, shared, start};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "split-brain",
    summary: "Two replicas, an arbiter, or a majority",
    parameters: &[Parameter::new("seats", 10, [1, 50], "the seats on sale during each fault")],
    designs: &[
        ("wait-for-both", |world, settings| run(world, settings, |all, seat| book(&all[..2], 2, seat))),
        ("use-either", |world, settings| run(world, settings, |all, seat| book(&all[..2], 1, seat))),
        ("arbiter", |world, settings| run(world, settings, book_through_arbiter)),
        ("majority", |world, settings| run(world, settings, |all, seat| book(&all, 2, seat))),
    ],
    columns: &[("sold twice", 0), ("S2 down %", 0), ("partition %", 0), ("S0 down %", 0)],
    runs: 1,
    view: View::Trace,
};

#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
enum Seat {
    Yours,
    Taken,
}

requests! {
    Book(u64) -> Seat;
    Ping -> Done;
    /// Asks the arbiter for the replicas that a client must write to.
    GetView -> Vec<u32>;
}

/// Asks each replica for a seat. Returns `None` if fewer than `quorum` reply.
fn book(replicas: &[NodeId], quorum: usize, seat: u64) -> Option<Seat> {
    let replies =
        Vec::from_iter(replicas.iter().filter_map(|&replica| call_within(replica, Book(seat), ms(20))));
    let grants = replies.iter().filter(|&&reply| reply == Seat::Yours).count();
    (replies.len() >= quorum).then_some(if grants >= quorum { Seat::Yours } else { Seat::Taken })
}

fn book_through_arbiter([.., arbiter]: [NodeId; 3], seat: u64) -> Option<Seat> {
    let view = Vec::from_iter(call_within(arbiter, GetView, ms(60))?.into_iter().map(NodeId));
    book(&view, view.len(), seat)
}

fn replica() -> Handlers {
    let sold = shared(BTreeSet::new());
    Handlers::new().with(|Ping| Done).with(move |Book(seat)| {
        if !sold.lock().insert(seat) {
            return Seat::Taken;
        }
        info!("sold seat {seat}");
        Seat::Yours
    })
}

/// Drops a silent replica from the view. The view only shrinks, so any two views have a replica in common.
fn arbiter(replicas: [NodeId; 2]) -> Handlers {
    let view = shared(Vec::from(replicas.map(|replica| replica.0)));
    Handlers::new().with(move |GetView| {
        let mut view = view.lock();
        let silent = view.iter().position(|&replica| call_within(NodeId(replica), Ping, ms(20)).is_none());
        if let Some(place) = silent.filter(|_| view.len() > 1) {
            view.remove(place);
        }
        view.clone()
    })
}

fn run(world: &World, settings: &Settings, design: fn([NodeId; 3], u64) -> Option<Seat>) -> Outcome {
    delay(world, Links::All, ms(4)..ms(6));
    let c0 = start(world, "C0", Handlers::new);
    let [s0, s1] = ["S0", "S1"].map(|name| start(world, name, replica));
    let c1 = start(world, "C1", Handlers::new);
    let s2 = world.add_node("S2");

    let (seats, mut unsold, mut sold_twice) = (settings.get("seats") as usize, 1.., 0.0);
    // Both clients ask for each of the next seats. Returns the percentage of requests that get an answer.
    let mut sell = |fault: &str| {
        world.note_network(fault);
        let mut answered = 0;
        for seat in unsold.by_ref().take(seats) {
            let ask = move || {
                info!("wants seat {seat}");
                design([s0, s1, s2], seat).inspect(|answer| info!("seat {seat}: {answer:?}"))
            };
            let answers =
                [c0, c1].map(|client| world.on(client, ms(1_000), ask).expect("each call times out"));
            answered += answers.iter().flatten().count();
            sold_twice += f64::from(answers == [Some(Seat::Yours); 2]);
        }
        thread::sleep(ms(1_000));
        percent(answered, 2 * seats)
    };
    let without_s2 = sell("S2 is down");
    world.start(s2, ms(1_000), move || replica().and(arbiter([s0, s1]))).expect("S2 starts immediately");

    let links = || [c0, s0].into_iter().flat_map(|a| [c1, s1, s2].map(|b| [(a, b), (b, a)])).flatten();
    links().for_each(|(from, to)| world.cut(from, to));
    let partitioned = sell("C0 and S0 are cut off");
    links().for_each(|(from, to)| world.mend(from, to));

    world.crash(s0);
    let without_s0 = sell("S0 is down");
    Outcome { cells: vec![sold_twice, without_s2, partitioned, without_s0], series: Vec::new() }
}
