//! Values and call stacks in traced code, from the probes to the trace file and the report.

use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::rc::Rc;
use std::time::Duration;

use harness_core::runner::{Finished, Standalone};
use harness_core::{Decoder, Observers, Scope, rule};
use labrpc::sync::Mutex;
use labrpc::{Config, Handlers, Recording, thread};
use labtrace::TraceFile;
use labtrace::report::{SectionKind, source_lines};
use labtrace::stored_steps::Steps;
use labtrace::variables::Watching;

use super::variables::{prepare, watched};

fn steps(run: &Finished) -> Steps {
    let text = run.trace.as_ref().expect("it was recorded").write();
    assert!(!text.contains("rounds > limit"), "a trace has no source text");
    TraceFile::read(&text).expect("it is whole").steps.expect("it has steps")
}

/// The function in which the debugger opens.
fn function_at_focus(run: &Finished) -> String {
    let (steps, trace) = (steps(run), run.trace.as_ref().expect("it was recorded"));
    let (activation, step) = steps.focus.expect("the trace names a step");
    let step = &steps.activations[activation].steps[step];
    let (function, _) = trace.statement(steps.frames[step[1]].0, step[0]).expect("the step is a statement");
    function.name.clone()
}

/// Each recorded value, as `code = value`, with the code taken from its span in this file.
fn values(run: &Finished) -> BTreeSet<String> {
    let (steps, source) = (steps(run), source_lines(include_str!("values.rs")));
    let in_steps = steps.activations.iter().flat_map(|one| &one.steps).map(|step| &step[2..]);
    let describe = |value: &[usize]| {
        let [line, start, _, end] = steps.sites[value[0]].span;
        format!("{} = {}", &source[line - 1][start - 1..end - 1], steps.texts[value[1]])
    };
    in_steps
        .chain(steps.frames.iter().map(|frame| &frame.3[..]))
        .flat_map(|list| list.chunks(2))
        .map(describe)
        .collect()
}

#[derive(Debug)]
struct Reply {
    term: u64,
}

#[labrpc::traced]
fn decide(limit: usize, reply: Option<Reply>) {
    let rounds = limit + 1;
    thread::sleep(Duration::from_millis(1));
    if let Some(reply) = reply
        && rounds > limit
        && (reply.term == 0 || !limit.is_power_of_two())
        && rounds < 9
    {
        assert!(rounds > reply.term as usize);
    }
}

#[test]
fn arguments_locals_and_each_evaluated_part_of_a_condition_are_recorded() {
    let expected = [
        "limit = 2",
        "reply = Some(Reply { term: 7 })",
        "rounds = 3",
        "rounds > limit = true",
        "reply.term = 7",
        "reply.term == 0 = false",
        "limit.is_power_of_two() = true",
    ];
    assert_eq!(values(&watched(|| decide(2, Some(Reply { term: 7 })))), expected.map(String::from).into());
}

#[labrpc::traced]
mod log {
    pub(super) fn is_up_to_date(terms: &[u64], index: usize) -> bool {
        labrpc::thread::sleep(std::time::Duration::from_millis(1));
        term_at(terms, index + 1) > 0 && matches(terms, index)
    }

    fn matches(terms: &[u64], prev: usize) -> bool {
        term_at(terms, prev) == 1
    }

    fn term_at(terms: &[u64], index: usize) -> u64 {
        terms[index - 1]
    }
}

#[test]
fn a_panic_has_its_callers_and_their_arguments_but_not_the_calls_that_have_returned() {
    let run = watched(|| _ = log::is_up_to_date(&[4], 0));
    let (trace, report) = (run.trace.as_ref().unwrap(), &run.failure.as_ref().unwrap().report);
    let stack = trace.report.as_ref().unwrap().section(SectionKind::Stack).expect(report);
    let calls = stack.rows.iter().map(|row| match row {
        labtrace::report::Row::Detail(call) => call.text.as_str(),
        _ => "",
    });
    assert_eq!(
        Vec::from_iter(calls),
        [
            "in term_at(terms = [4], index = 0)",
            "called from matches(terms = [4], prev = 0)",
            "called from is_up_to_date(terms = [4], index = 0)"
        ]
    );
    assert_eq!(function_at_focus(&run), "term_at");
}

#[labrpc::traced]
mod election {
    /// Like a guard that saves the state, it runs code after the handler's last statement.
    struct Guard(usize);

    impl Drop for Guard {
        fn drop(&mut self) {
            println!("saved");
        }
    }

    pub(super) fn receive_vote(is_granted: bool) {
        if !is_granted {
            return;
        }
        let mut votes = Guard(1);
        count_vote(&mut votes.0);
    }

    fn count_vote(votes: &mut usize) {
        *votes += 1;
        if *votes > 2 {
            println!("elected");
        }
    }
}

#[test]
fn the_debugger_opens_in_the_helper_that_made_the_last_decision() {
    let prepare = || {
        let config = Config { record: Recording::Details, ..Config::new(1) };
        Standalone::new(config, 1, Scope::Disk, &Decoder::NONE, |context| {
            context.observe(Rc::new(Observers::default()));
            let (world, node, caller) = (context.world(), context.world().add_node("S0"), context.clone());
            world.start(node, Duration::from_secs(1), Handlers::new).expect("it starts immediately");
            world.spawn_on(node, "worker", move || {
                caller.call("receive_vote", || election::receive_vote(true));
            });
            thread::sleep(Duration::from_secs(1));
            context.reject_call(rule::MAJORITY_WINS, node, "receive_vote");
            context.fail(rule::MAJORITY_WINS, "S0 is elected", "it is still a candidate");
        })
    };
    assert_eq!(function_at_focus(&prepare().run_watched(&prepare())), "count_vote");
}

/// A value whose `Debug` has the fault with this number.
struct Faulty<const FAULT: usize>;

impl<const FAULT: usize> Debug for Faulty<FAULT> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mutex = Mutex::new(0);
        match FAULT {
            0 => panic!("in Debug"),
            1 => Err(fmt::Error),
            2 => mutex.lock().fmt(f),
            3 => (mutex.lock(), mutex.lock()).fmt(f),
            4 => {
                tracing::info!("in Debug");
                Ok(())
            }
            _ => loop {
                f.write_str("endless ")?;
            },
        }
    }
}

#[labrpc::traced]
fn pass<T: Debug>(before: u8, faulty: T, after: u8) {
    let state = Mutex::watched(before);
    *state.lock() += after;
    drop(faulty);
}

#[test]
fn a_value_that_cannot_be_formatted_costs_only_that_value() {
    let bodies: [fn(); 6] = [
        || pass(1, Faulty::<0>, 2),
        || pass(1, Faulty::<1>, 2),
        || pass(1, Faulty::<2>, 2),
        || pass(1, Faulty::<3>, 2),
        || pass(1, Faulty::<4>, 2),
        || pass(1, Faulty::<5>, 2),
    ];
    for (fault, body) in bodies.into_iter().enumerate() {
        let run = watched(body);
        assert_eq!((run.hash, &run.failure), (prepare(body).run().hash, &None), "fault {fault}");
        assert_eq!(run.trace.as_ref().unwrap().watching(), Watching::On, "fault {fault}");
        let faulty =
            if fault < 5 { "<its `Debug` failed>".into() } else { "endless ".repeat(18) + "endless[…]" };
        assert_eq!(
            values(&run),
            ["before = 1".into(), "after = 2".into(), format!("faulty = {faulty}")].into()
        );
    }
}

#[labrpc::traced]
fn count_to(end: usize, pauses: bool) {
    for number in 0..=end {
        if pauses {
            thread::sleep(Duration::from_micros(10));
        }
        assert!(number < end, "the end");
    }
}

#[test]
fn a_large_run_keeps_the_part_before_its_failure() {
    let run = watched(|| count_to(30_000, true));
    let recorded = values(&run);
    assert!(steps(&run).is_partial && !recorded.contains("number = 100"));
    assert!(recorded.contains("number = 30000") && recorded.contains("end = 30000"));

    let run = watched(|| count_to(30_000, false));
    let (steps, recorded) = (steps(&run), values(&run));
    assert!(!steps.is_partial && steps.activations[0].omitted > 80_000 && steps.focus.is_some());
    assert!(recorded.contains("number = 100") && recorded.contains("number = 30000"));
}

#[labrpc::traced]
fn spin(limit: u64) {
    let state = Mutex::watched(vec![0; 5_000]);
    loop {
        state.lock()[0] += limit;
    }
}

#[test]
fn a_run_that_spins_is_too_large_to_watch_but_has_its_last_values() {
    let run = watched(|| spin(7));
    assert_eq!(run.trace.as_ref().unwrap().watching(), Watching::TooLarge);
    assert!(values(&run).contains("limit = 7"));
}
