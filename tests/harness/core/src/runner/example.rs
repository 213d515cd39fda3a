//! Runs ungraded programs: the book's examples, and benchmarks.

use std::rc::Rc;
use std::time::Duration;

use labgrading::Scope;
use labrpc::{Cause, Config, Recording, Report, World};
use labtrace::{EventKind, Operation, Run, Trace, TraceFile, Verdict, micros};

use crate::context::{Context, Outputs};
use crate::fault_selection::FaultSelection;
use crate::observers::Observers;
use crate::recorder::Decoder;

/// The prefix that `tracing` adds to a line.
const LEVEL: &str = "INFO: ";

/// Runs a program in the simulator with this seed, and records it.
///
/// A state that a node logs with `tracing::info!` lasts until the node logs another state or crashes. Diagrams show
/// each state as a bar. An example that demonstrates a failure ends with [`World::fail`].
///
/// # Panics
///
/// If the run ends in any other way.
pub fn record_example(
    name: &str,
    seed: u64,
    decoder: &'static Decoder,
    example: impl FnOnce(World) + Send + 'static,
) -> TraceFile {
    let config = Config { record: Recording::Details, ..Config::new(seed) };
    let (report, outputs) = run_ungraded(config, Trace::new(0, false, false), decoder, move |context| {
        context.observe(Rc::new(Observers::default()));
        example(context.world().clone());
    });
    let Report { outcome, trace_hash, virtual_time, nodes, .. } = report;
    // An example is not the reader's code, so its lines and waits are left out.
    let mut trace = std::mem::take(&mut *outputs.trace.lock()).finish(nodes);
    let said = said_by_nodes(&mut trace);
    let verdict = outcome.err().map(|failure| {
        let Cause::Stopped { message } = failure.cause else {
            panic!("the example {name} ended unexpectedly: {failure}")
        };
        let in_words =
            |one: &Operation| format!("{}  {}", trace.names[trace.events[one.called].node], one.text);
        let told = said.iter().map(|one| (one.called, in_words(one))).collect();
        Verdict {
            at_us: micros(failure.at),
            class: "safety".into(),
            summary: message.clone(),
            report: message,
            told,
            ..Verdict::default()
        }
    });
    let run = Run {
        test: name.into(),
        seed,
        hash: format!("{trace_hash:016x}"),
        length_us: micros(virtual_time),
        ..Run::default()
    };
    let mut file = TraceFile::new(run, &trace, verdict);
    file.operations = said;
    file
}

/// Runs a body with `servers` servers and no limits. Returns the elapsed virtual time and the trace.
///
/// # Panics
///
/// If the run fails.
pub fn run_benchmark(
    servers: usize,
    seed: u64,
    record: Recording,
    decoder: &'static Decoder,
    body: impl FnOnce(&Context) + Send + 'static,
) -> (Duration, Trace) {
    let config = Config { time_limit: Duration::MAX, step_limit: u64::MAX, record, ..Config::new(seed) };
    let (report, outputs) = run_ungraded(config, Trace::new(servers, true, true), decoder, body);
    if let Err(failure) = report.outcome {
        panic!("the benchmark failed: {failure}");
    }
    (report.virtual_time, outputs.take_trace().finish(report.nodes))
}

fn run_ungraded(
    config: Config,
    trace: Trace,
    decoder: &'static Decoder,
    body: impl FnOnce(&Context) + Send + 'static,
) -> (Report<()>, Outputs) {
    let servers = trace.servers;
    let outputs = Outputs::new(trace, FaultSelection::default());
    let results = outputs.clone();
    let report = labrpc::run(&Config { leaves_threads: true, ..config }, move |world| {
        body(&Context::new(world, servers, Scope::Snapshots, decoder, outputs));
    });
    (report, results)
}

/// The states that the nodes logged, each with the event that ended it.
fn said_by_nodes(trace: &mut Trace) -> Vec<Operation> {
    let mut said: Vec<Operation> = Vec::new();
    let mut latest: Vec<Option<usize>> = vec![None; trace.names.len()];
    for (place, event) in trace.events.iter_mut().enumerate() {
        let is_said = matches!(event.deed, EventKind::Note) && event.node > 0;
        if !is_said && !matches!(event.deed, EventKind::Crashed) {
            continue;
        }
        if let Some(before) = latest[event.node].take() {
            said[before].returned = Some(place);
        }
        if is_said {
            event.text = event.text.trim_start_matches(LEVEL).into();
            latest[event.node] = Some(said.len());
            let number = said.len() + 1;
            said.push(Operation { number, text: event.text.to_string(), called: place, ..<_>::default() });
        }
    }
    said
}

#[cfg(test)]
mod tests {
    use labrpc::{Handlers, thread};

    use super::*;

    fn say(world: &World, node: labrpc::NodeId, text: &'static str) {
        world.note_of(node, text);
        thread::sleep(Duration::from_millis(1));
    }

    #[test]
    fn what_a_node_says_is_true_until_it_says_something_else_or_crashes() {
        let trace = record_example("toy", 1, &Decoder::NONE, |world| {
            let [one, other] = ["A", "B"].map(|name| world.add_node(name));
            world.start(one, Duration::from_secs(1), Handlers::new).expect("it starts immediately");
            say(&world, one, "INFO: free");
            say(&world, other, "asleep");
            say(&world, one, "busy");
            world.crash(one);
            world.fail("enough");
        });
        let at = |event: usize| trace.rows()[event].at.as_millis();
        let said = trace.operations.iter().map(|one| (&*one.text, at(one.called), one.returned.map(at)));
        let expected = [("free", 0, Some(2)), ("asleep", 1, None), ("busy", 2, Some(3))];
        assert_eq!(said.collect::<Vec<_>>(), expected);
        let verdict = trace.verdict.as_ref().expect("it has failed");
        assert_eq!((&*verdict.summary, &*verdict.told[1].1), ("enough", "B  asleep"));
    }
}
