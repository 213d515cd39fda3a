//! Executes a scenario.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use harness_core::runner::{Finished, Standalone};
use harness_raft::DECODER;
use labrpc::{Config, Effect, Fatal, Kinds, LinkRule, Links, Recording, World};
use labtrace::{TraceFile, Verdict};
use parking_lot::Mutex;

use crate::events::{Site, Sites, Wanted};
use crate::outcome::{Outcome, Outcomes};
use crate::scenario::Scenario;
use crate::support::Support;
use crate::tester::Tester;

/// How long a call takes to return after its request or reply was lost.
const CALL_TIMEOUT: Duration = Duration::from_millis(500);

/// Ends a livelock within seconds.
const STEP_LIMIT: u64 = 30_000_000;

/// Runs one scenario. A process can run any number of them.
#[derive(Clone)]
pub struct Runner {
    run: Standalone,
    /// The same run with results of its own, which supplies the watched variables.
    twin: Option<Standalone>,
    outcomes: Outcomes,
    sites: Arc<Sites>,
}

/// The result of a scenario.
#[derive(Clone, Debug)]
pub struct Execution {
    /// The trace hash, which does not depend on recording.
    pub hash: u64,
    /// The failure that ended the run, if any.
    pub failure: Option<Verdict>,
    /// The trace, if the run was recorded.
    pub trace: Option<TraceFile>,
    /// The outcome of each of the scenario's steps.
    pub outcomes: Vec<Outcome>,
    /// When the scenario's clock started: in lab 4, after the first configuration.
    pub start: Duration,
    /// The messages and saves, with their times.
    pub sites: Vec<(Duration, Site)>,
}

impl Runner {
    /// Prepares a run, which reports will call `name`.
    pub fn new(name: &str, scenario: &Scenario, support: Support, record: Recording) -> Runner {
        let wanted = Wanted { until: Duration::MAX, for_stalls: false };
        let runner = || Runner::unwatched(name, scenario, support, record, wanted);
        Runner { twin: Some(runner().run), ..runner() }
    }

    pub(crate) fn unwatched(
        name: &str,
        scenario: &Scenario,
        support: Support,
        record: Recording,
        wanted: Wanted,
    ) -> Runner {
        let support = support.within(&scenario.settings);
        let config = Config {
            label: name.into(),
            record,
            step_limit: STEP_LIMIT,
            ..Config::new(scenario.settings.seed)
        };
        let outcomes = Arc::new(Mutex::new(vec![Outcome::pending(); scenario.steps.len()]));
        let sites = Arc::new(Sites::new(wanted));
        let run = Standalone::new(
            config,
            scenario.settings.servers,
            support.scope(&scenario.settings),
            &DECODER,
            {
                let scenario = scenario.clone();
                let outcomes = outcomes.clone();
                let sites = sites.clone();
                move |context| {
                    // The run starts over if a log line fails it.
                    outcomes.lock().fill(Outcome::pending());
                    sites.found.lock().clear();
                    remove_randomness(context.world(), scenario.settings.latency);
                    Tester::start(context, &scenario, support, outcomes.clone(), sites.clone())
                        .run(&scenario);
                }
            },
        );
        let run = if scenario.layout().is_sharded() { run.with_groups() } else { run };
        Runner { run, twin: None, outcomes, sites }
    }

    /// Omits the watched variables, which take most of the time of a recorded run.
    #[must_use]
    pub fn without_variables(self) -> Runner {
        Runner { twin: None, ..self }
    }

    /// Runs the scenario.
    pub fn run(self) -> Execution {
        self.execution(self.twin.as_ref().map_or_else(|| self.run.run(), |twin| self.run.run_watched(twin)))
    }

    /// The result of a run that cannot return. Call this on a clone, from the hook of [`labrpc::on_fatal`].
    pub fn after_fatal(&self, fatal: &Fatal) -> Execution {
        self.execution(self.run.after_fatal(fatal))
    }

    fn execution(&self, Finished { hash, failure, trace, .. }: Finished) -> Execution {
        let (outcomes, sites) = (self.outcomes.lock().clone(), mem::take(&mut *self.sites.found.lock()));
        Execution { hash, failure, trace, outcomes, start: *self.sites.start.lock(), sites }
    }
}

/// Leaves only the servers' own random numbers, so that one action does not reshuffle the rest of the run.
fn remove_randomness(world: &World, latency: Duration) {
    let effect = Effect::Delay(latency..latency);
    world.add_rule(LinkRule { links: Links::All, kinds: Kinds::All, leg: None, effect });
    world.set_unreachable(CALL_TIMEOUT..CALL_TIMEOUT);
    world.schedule_fifo();
}
