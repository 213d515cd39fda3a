//! A server slows down briefly. Retries then keep it overloaded, unless the client limits them.

use std::time::Duration;

use labrpc::time::Instant;
use labrpc::{World, thread};

use super::server::{Answer, CAPACITY, COST, Work, start_server};
use crate::experiment::{Experiment, Outcome, Parameter, Settings, View};
use crate::support::{call_within, ms, open_loop, per_second, percent, shared};

pub(super) const EXPERIMENT: Experiment = Experiment {
    name: "retry-storm",
    summary: "Retries after a slowdown: backoff, breaker, budget",
    parameters: &[
        Parameter::new("load-percent", 60, [10, 100], "new requests, relative to the capacity"),
        Parameter::new("slowdown-ms", 2000, [0, 10_000], "how long the server is slow"),
    ],
    designs: &[
        ("retry", |world, settings| run(world, settings, Policy::Retry)),
        ("backoff", |world, settings| run(world, settings, Policy::Backoff)),
        ("circuit-breaker", |world, settings| run(world, settings, Policy::Breaker(0, Instant::now()))),
        ("retry-budget", |world, settings| run(world, settings, Policy::Budget(10.0))),
    ],
    columns: &[("success %", 0), ("success %, last 5 s", 0), ("calls per request", 2)],
    runs: 1,
    view: View::Timeline {
        y: "successful requests per second",
        period: |settings| ("slowdown", SLOWDOWN_AT..SLOWDOWN_AT + settings.millis("slowdown-ms")),
    },
};

const SLOWDOWN_AT: Duration = ms(3000);

#[derive(Clone, Copy, PartialEq)]
enum Policy {
    /// Retries immediately.
    Retry,
    /// Waits first: exponential backoff with jitter.
    Backoff,
    /// The number of consecutive failures, and the time of the last call.
    Breaker(u32, Instant),
    /// The number of retries that the client has saved up.
    Budget(f64),
}

impl Policy {
    fn allows(&mut self, is_retry: bool) -> bool {
        match self {
            Policy::Retry | Policy::Backoff => {}
            // Ten failures open the breaker. It then allows one probe every 500 ms, until a call succeeds.
            Policy::Breaker(10.., last_call) if last_call.elapsed() < ms(500) => return false,
            Policy::Breaker(_, last_call) => *last_call = Instant::now(),
            // Each new request earns a tenth of a retry.
            Policy::Budget(saved) if !is_retry => *saved = (*saved + 0.1).min(10.0),
            Policy::Budget(saved) if *saved < 1.0 => return false,
            Policy::Budget(saved) => *saved -= 1.0,
        }
        true
    }

    fn record(&mut self, succeeded: bool) {
        if let Policy::Breaker(failures, _) = self {
            *failures = if succeeded { 0 } else { *failures + 1 };
        }
    }
}

fn run(world: &World, settings: &Settings, policy: Policy) -> Outcome {
    let server = start_server(world, "server", |_| Answer::Full);
    // During the slowdown, each of the server's threads wakes up late.
    let (faults, slowdown) = (world.clone(), settings.millis("slowdown-ms"));
    world.spawn_on(server, "nemesis", move || {
        thread::sleep(SLOWDOWN_AT);
        faults.slow(server, ms(30)..ms(50));
        thread::sleep(slowdown);
        faults.slow(server, ms(0)..ms(0));
    });

    // A longer slowdown leaves a longer backlog, which needs time to drain.
    let span = (ms(10_000) + 3 * slowdown).max(ms(20_000));
    let (backs_off, policy) = (policy == Policy::Backoff, shared(policy));
    let rate = |_| CAPACITY * settings.share("load-percent");
    let results = open_loop(world, span, rate, move |random| {
        for attempt in 0..3 {
            if backs_off && attempt > 0 {
                thread::sleep(random.duration(&(ms(0)..ms(250 << attempt))));
            }
            if !policy.lock().allows(attempt > 0) {
                return false;
            }
            let succeeded = call_within(server, Work(COST), ms(200)).is_some();
            policy.lock().record(succeeded);
            if succeeded {
                return true;
            }
        }
        false
    });

    let succeeded_since = |since| {
        let requests = results.iter().filter(|(time, _)| *time >= since);
        percent(requests.clone().filter(|(_, succeeded)| *succeeded).count(), requests.count())
    };
    let calls = world.calls_made() as f64 / results.len() as f64;
    let successes = results.iter().filter_map(|&(time, succeeded)| succeeded.then_some(time));
    Outcome {
        cells: vec![succeeded_since(ms(0)), succeeded_since(span - ms(5000)), calls],
        series: per_second(successes, ms(500), span),
    }
}
