//! A single run that is not in the catalogue, but is checked and reported like a test.

use std::sync::Arc;

use labgrading::{Scope, Test};
use labrpc::{Config, Fatal};
use labtrace::{TraceFile, Verdict};

use crate::context::Context;
use crate::diagnosis::question::analysis;
use crate::diagnosis::report::{RunDetails, StoredFailure, findings, trace_file};
use crate::diagnosis::reruns::{diagnosed, interrupted_rerun};
use crate::judge::kit_panics;
use crate::judge::run::{RunSpec, SeedRun, run_with};
use crate::judge::scenario::{Scenario, Servers, Style};
use crate::recorder::Decoder;

/// A run of one cluster. It owns no rules, so a violation of a rule that has an owner does not fail it.
#[derive(Clone)]
pub struct Standalone {
    config: Config,
    test: Test,
    scenario: Scenario,
}

/// The result of a [`Standalone`] run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Finished {
    /// The trace hash; 0 after a fatal failure.
    pub hash: u64,
    /// The failure, if any. Its report lists events only if the run was recorded.
    pub failure: Option<Verdict>,
    /// The trace, if the run was recorded.
    pub trace: Option<TraceFile>,
}

impl Standalone {
    /// Prepares a run of `body`. Reports refer to it by the label in `config`.
    pub fn new(
        config: Config,
        servers: usize,
        scope: Scope,
        decoder: &'static Decoder,
        body: impl Fn(&Context) + Send + Sync + 'static,
    ) -> Standalone {
        let test = Test {
            seeds: 1,
            time_limit_s: config.time_limit.as_secs(),
            step_limit: config.step_limit,
            is_own: false,
            ..Test::own(&config.label)
        };
        let (servers, body) = (Servers::Always(servers), Arc::new(body));
        let scenario = Scenario { servers, style: Style::Cluster, scope, decoder, missing: None, body };
        Standalone { config, test, scenario }
    }

    /// Declares that the servers form several clusters.
    #[must_use]
    pub fn with_groups(mut self) -> Standalone {
        self.scenario.style = Style::Groups;
        self
    }

    /// Runs the body.
    pub fn run(&self) -> Finished {
        self.finish(&self.simulate())
    }

    /// Like [`Standalone::run`], but a recorded run also gets its watched variables. They come from running `twin`, which
    /// must do the same without touching this run's results.
    pub fn run_watched(&self, twin: &Standalone) -> Finished {
        let run = self.simulate();
        let focus = run.outcome.as_ref().err().map_or(run.virtual_time, |violation| violation.at);
        self.finish(&diagnosed(twin.spec(), twin.config.clone(), run, focus))
    }

    fn simulate(&self) -> SeedRun {
        kit_panics::install_hook();
        run_with(self.spec(), self.config.clone())
    }

    fn spec(&self) -> RunSpec<'_> {
        RunSpec::new(&self.test, &self.scenario)
    }

    /// The result of a run that cannot return. Call this from the hook of [`labrpc::on_fatal`].
    pub fn after_fatal(&self, fatal: &Fatal) -> Finished {
        self.finish(&interrupted_rerun().unwrap_or_else(|| SeedRun::of_fatal(fatal).0))
    }

    fn finish(&self, run: &SeedRun) -> Finished {
        let failure = run.outcome.as_ref().err().map(|violation| {
            let analysis = run.trace.as_ref().map(|trace| analysis(violation, trace, false));
            let details =
                RunDetails { analysis: analysis.as_ref(), warnings: &run.warnings, ..RunDetails::default() };
            StoredFailure::new(violation, findings(&self.test, run.seed, violation, details), details)
        });
        Finished {
            hash: run.trace_hash,
            trace: trace_file(run, &self.test, "", failure.clone()),
            failure: failure.map(|failure| failure.verdict),
        }
    }
}
