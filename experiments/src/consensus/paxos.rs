//! The experiment with duelling proposers. `paxos/protocol.rs` has the algorithm.

mod duel;
mod protocol;

use labrpc::World;

use self::protocol::{Design, serve};
use super::nemesis;
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "paxos",
    summary: "Duelling proposers, and two ways to stop them",
    parameters: &{
        // There are no faults by default, because a lost message or a crash tends to end the duel.
        let [servers, loss, uptime] = nemesis::parameters(7, 0);
        let scripted = Parameter::new("scripted", 0, [0, 1], "1 runs only two proposers and one acceptor");
        [servers, loss, Parameter { default: uptime.max, ..uptime }, scripted]
    },
    designs: &[
        ("retry-at-once", |world, settings| run(world, settings, Design::RetryAtOnce)),
        ("backoff", |world, settings| run(world, settings, Design::Backoff)),
        ("no-promise", |world, settings| run(world, settings, Design::NoPromise)),
    ],
    columns: &[("ballots", 1), ("decided ms", 0), ("progress %", 0)],
    runs: 20,
    view: View::Trace,
};

fn run(world: &World, settings: &Settings, design: Design) -> Outcome {
    let checker = match settings.get("scripted") {
        0 => nemesis::run(world, settings, move |server| serve(server, design)),
        _ => duel::run(world, design),
    };
    let progress = nemesis::progress(world, &checker, 0);
    // A duel that never ends counts with the length of the run.
    let decided = checker.decisions().first().map_or(world.now(), |decision| decision.time);
    let cells = vec![checker.count("ballot", decided), decided.as_secs_f64() * 1e3, progress];
    Outcome { cells, series: Vec::new() }
}
