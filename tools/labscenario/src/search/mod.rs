//! A search for a failing scenario. Each pass runs one workload with every choice of up to two faults.
//!
//! A server's state lives in thread stacks, which cannot be copied or compared. Every scenario therefore runs from the
//! start, and its messages, saves and unlocks show where a further fault can go.
//!
//! Worker processes run the scenarios. They start in a fixed order and the earliest failure wins, so the result
//! does not depend on the number of workers.

mod optional;
mod parallel;
mod quiz;
mod report;
mod script;
mod sharded;
mod space;
mod worker;
mod workloads;

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};
use std::num::NonZero;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use clap::Args;
use labgrading::early_exit::Shortage;
use labgrading::scenario::{Feature, StageRules, System};
use labgrading::{Class, parallelism};
use labtrace::Verdict;

use self::report::FAULTS;
use self::script::{DURATION, Stage};
use self::space::{Candidate, Fault, Kind, Pass, passes};
pub(crate) use self::worker::serve_search;
use self::worker::{NoReply, Workers};
use self::workloads::Workload;
use crate::events::Wanted;
use crate::support::Support;

/// The number of runs between progress reports.
const PROGRESS_EVERY: usize = 100;

/// The limit on a pass for the quiz. A limit on time would make its questions depend on the machine's load.
const QUIZ_RUNS: usize = 2000;

fn has_read_only_requests() -> bool {
    #[cfg(feature = "kv")]
    return harness_kv::code().has_read_index;
    #[cfg(not(feature = "kv"))]
    false
}

/// The parameters of a search, which `cargo lab search --help` describes.
#[derive(Args, Debug)]
#[group(skip)]
pub struct Search {
    #[arg(value_parser = |id: &str| StageRules::named(id).ok_or("it has no scenarios"))]
    stage: Option<Stage>,
    #[arg(long)]
    servers: usize,
    #[arg(long)]
    seeds: u64,
    #[arg(long)]
    seconds: Option<u32>,
    #[arg(long)]
    jobs: Option<NonZero<usize>>,
    /// For the quiz: no pairs of faults, and no stalls, whose lines differ between its builds. At most
    /// [`QUIZ_RUNS`] of each pass.
    #[arg(long)]
    single_faults: bool,
}

/// The result of a search.
#[derive(Debug)]
pub struct Conclusion {
    /// What was run and found, for the student.
    pub report: String,
    /// Why the search ended.
    pub ending: Ending,
}

/// Why a search ended.
#[derive(Debug, PartialEq, Eq)]
pub enum Ending {
    /// Every run within the bounds passed.
    Exhausted,
    /// Every run so far passed.
    OutOfTime,
    /// The code does not implement the stage yet.
    Unfinished,
    /// This scenario file fails. Unless it ends the process, it passes without any one of its faults.
    Found(String),
}

/// Why a search has no verdict.
#[derive(Debug)]
pub enum SearchError {
    /// The machine has ended a worker twice, or has refused to start one.
    Shortage(Shortage),
    /// The kit has failed, or a failure cannot be reproduced.
    Other(String),
}

impl Search {
    /// Runs the search in worker processes: see `serve_search`.
    ///
    /// # Errors
    ///
    /// If a worker cannot be started, or a failure cannot be reproduced.
    pub fn run(
        &self,
        support: Support,
        progress: &(dyn Fn(String) + Sync),
    ) -> Result<Conclusion, SearchError> {
        let deadline = self.seconds.map(|seconds| Instant::now() + Duration::from_secs(seconds.into()));
        let jobs = match self.jobs {
            Some(jobs) => jobs.get(),
            None => parallelism::workers(parallelism::LEARNERS_LIMIT).map_err(SearchError::Other)?,
        };
        let explore = |stage| {
            let workers = Workers::default();
            let explorer = Explorer { search: self, stage, support, deadline, progress, jobs, workers };
            explorer.explore().or_else(|why| match why {
                NoReply::Died { report, scenario } => {
                    Ok(Conclusion { report: report.trim_end().into(), ending: Ending::Found(scenario) })
                }
                NoReply::Error(error) => Err(error),
            })
        };
        let core = |id| StageRules::named(id).expect("the table has the core stages");
        match self.stage {
            Some(stage) => explore(stage),
            None if !support.submit => explore(core("2a")),
            None if !support.restart => explore(core("2b")),
            None => match explore(core("2d"))? {
                Conclusion { ending: Ending::Unfinished, .. } => explore(core("2c")),
                conclusion => Ok(conclusion),
            },
        }
    }
}

/// How far a pass got.
struct Tally {
    pass: Pass,
    done: usize,
    /// `None` if time ran out before its runs were counted.
    total: Option<usize>,
}

impl Display for Tally {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let total = self.total.map_or_else(String::new, |total| format!(" of {total}"));
        write!(f, "{}{total} with {}", self.done, report::name_pass(self.pass))
    }
}

type Candidates<'a> = Box<dyn Iterator<Item = Result<Candidate, NoReply>> + Send + 'a>;

/// A search of one stage.
struct Explorer<'a> {
    search: &'a Search,
    stage: Stage,
    support: Support,
    deadline: Option<Instant>,
    progress: &'a (dyn Fn(String) + Sync),
    jobs: usize,
    workers: Workers,
}

/// A run that ends the search.
enum Stop {
    Failed(Box<(Candidate, Verdict)>),
    Unfinished(String),
    Error(NoReply),
}

impl Explorer<'_> {
    fn explore(&self) -> Result<Conclusion, NoReply> {
        let mut tallies = Vec::new();
        for pass in passes(self.stage, self.search.servers) {
            if self.search.single_faults && (pass.1.len() > 1 || pass.1 == [Kind::Stall]) {
                continue;
            }
            let (total, done) = (self.count(pass)?, AtomicUsize::new(0));
            let stop = self.find_first(pass, |candidate| {
                let done = done.fetch_add(1, Ordering::Relaxed);
                if done.is_multiple_of(PROGRESS_EVERY) {
                    (self.progress)(format!("searching {}: run {}", self.stage, Tally { pass, done, total }));
                }
                candidate
                    .map_err(Stop::Error)
                    .and_then(|candidate| self.visit(candidate, tallies.is_empty()))
                    .err()
            });
            let done = stop.as_ref().map_or(done.into_inner(), |(index, _)| index + 1);
            tallies.push(Tally { pass, done, total });
            match stop.map(|(_, stop)| stop) {
                Some(Stop::Error(error)) => return Err(error),
                Some(Stop::Unfinished(why)) => {
                    let report = format!("Stage {} cannot be searched yet:\n  {why}", self.stage);
                    return Ok(Conclusion { report, ending: Ending::Unfinished });
                }
                Some(Stop::Failed(failed)) => return self.found(pass, failed.0, &failed.1, &tallies),
                None if total.is_none_or(|total| done < total) => {
                    return Ok(self.not_found(&tallies, Ending::OutOfTime));
                }
                None => {}
            }
        }
        Ok(self.not_found(&tallies, Ending::Exhausted))
    }

    /// Applies `test` to the candidates of a pass, until it has a result or time runs out.
    fn find_first<R: Send>(
        &self,
        pass: Pass,
        test: impl Fn(Result<Candidate, NoReply>) -> Option<R> + Sync,
    ) -> Option<(usize, R)> {
        let runs = if self.search.single_faults { QUIZ_RUNS } else { usize::MAX };
        parallel::find_first(
            self.candidates(pass).take(runs).take_while(|_| self.has_time()),
            self.jobs,
            test,
        )
    }

    fn has_time(&self) -> bool {
        self.deadline.is_none_or(|deadline| Instant::now() < deadline)
    }

    /// The number of runs in a pass; `None` if time runs out.
    fn count(&self, (workload, kinds): Pass) -> Result<Option<usize>, NoReply> {
        let Some((&kind, earlier)) = kinds.split_last() else { return Ok(Some(self.search.seeds as usize)) };
        let total = AtomicUsize::new(0);
        let error = self.find_first((workload, earlier), |candidate| {
            let faults = candidate.and_then(|candidate| self.further_faults(&candidate, workload, kind));
            faults.map(|faults| total.fetch_add(faults.len(), Ordering::Relaxed)).err()
        });
        error.map_or(Ok(self.has_time().then_some(total.into_inner())), |(_, error)| Err(error))
    }

    /// The candidates of a pass. There can be millions, so their predecessors are rerun on demand.
    fn candidates(&self, (workload, kinds): Pass) -> Candidates<'_> {
        let Some((&kind, earlier)) = kinds.split_last() else {
            let baseline = move |seed| workload.scenario(self.stage, self.search.servers, seed);
            return Box::new((1..=self.search.seeds).map(baseline).map(Candidate::fault_free).map(Ok));
        };
        Box::new(self.candidates((workload, earlier)).flat_map(move |candidate| {
            let successors = candidate.and_then(|candidate| {
                let faults = self.further_faults(&candidate, workload, kind)?;
                Ok(faults
                    .into_iter()
                    .map(|(at, fault)| Ok(candidate.with(at, fault, self.support)))
                    .collect())
            });
            successors.unwrap_or_else(|error| vec![Err(error)])
        }))
    }

    fn further_faults(
        &self,
        candidate: &Candidate,
        workload: Workload,
        kind: Kind,
    ) -> Result<BTreeSet<(Duration, Fault)>, NoReply> {
        let wanted = Wanted {
            until: workload.faults_until(&candidate.baseline.settings),
            for_stalls: kind == Kind::Stall,
        };
        let sites = self.workers.run(candidate, self.support, wanted)?.sites;
        Ok(candidate.further_faults(&sites, self.stage, workload, kind))
    }

    fn visit(&self, candidate: Candidate, is_first_pass: bool) -> Result<(), Stop> {
        let reply = self.workers.run(&candidate, self.support, Wanted::default()).map_err(Stop::Error)?;
        let obstacle = self.obstacle(!reply.is_overdue).filter(|_| is_first_pass);
        let is = |failure: &Verdict, class: Class| failure.class == class.to_string();
        Err(match (reply.failure.map(|(failure, _)| failure), obstacle) {
            (Some(failure), _) if is(&failure, Class::NotStarted) => Stop::Unfinished(failure.summary),
            (Some(failure), _) if is(&failure, Class::KitFault) => {
                Stop::Error(NoReply::Error(SearchError::Other(failure.report)))
            }
            (Some(failure), Some(why)) if is(&failure, Class::Liveness) => Stop::Unfinished(why.into()),
            (Some(failure), _) => Stop::Failed(Box::new((candidate, failure))),
            (None, Some(why)) => Stop::Unfinished(why.into()),
            (None, None) => return Ok(()),
        })
    }

    /// The reason, if any, that runs would pass without exercising the stage.
    fn obstacle(&self, has_leader: bool) -> Option<&'static str> {
        if !has_leader {
            Some("there is no stable leader even without faults; run cargo lab test 2a")
        } else if (self.stage.has(Feature::Commands) || self.stage.system != System::Raft)
            && !self.support.submit
        {
            Some("a command reaches a `todo!`; run cargo lab test 2b")
        } else if self.stage.has(Feature::Restarts) && !self.support.restart {
            Some("the servers save nothing; run cargo lab test 2c")
        } else if self.stage.has(Feature::ReadIndex) && !harness_raft::code().has_read_index {
            Some("there is no `read_index`; run cargo lab test 2e")
        } else if self.stage.has(Feature::ReadOnlyRequests) && !has_read_only_requests() {
            Some("a get does not call `read_index`; run cargo lab test 3c")
        } else {
            None
        }
    }

    /// Confirms a failure in a new process, exactly as its file will run, and removes what it does not need.
    /// The earlier passes do not rule that out: without the first fault, the second may strike at a point they skip.
    fn found(
        &self,
        pass: Pass,
        mut candidate: Candidate,
        failure: &Verdict,
        tallies: &[Tally],
    ) -> Result<Conclusion, NoReply> {
        (self.progress)("confirming a failure".into());
        candidate.baseline.settings.duration =
            DURATION.min(Duration::from_secs(failure.at_us.div_ceil(1_000_000) + 1));
        let at_first = FAULTS[candidate.faults.len()];
        let run = |candidate: &Candidate| {
            self.workers.end_idle();
            self.workers.run(candidate, self.support, Wanted::default())
        };
        let (mut failure, mut outcomes) = run(&candidate)?.failure.ok_or_else(|| {
            let suspects = match labrpc::is_std_seeded() {
                true => "a `static` that keeps state between runs",
                false => "a `static`, and for iteration over a `HashMap` or `HashSet`",
            };
            let text =
                format!("a run failed, but not when repeated; look for {suspects}\n  {}", failure.summary);
            NoReply::Error(SearchError::Other(text))
        })?;
        'shrinking: loop {
            // A timeout could be due to the missing command itself.
            for smaller in candidate.reductions(failure.class == Class::Safety.to_string()) {
                let has_fewer_faults = smaller.faults.len() < candidate.faults.len();
                let failed = run(&smaller)?.failure;
                if let Some(failed) =
                    failed.filter(|(other, _)| has_fewer_faults || other.rule == failure.rule)
                {
                    (candidate, (failure, outcomes)) = (smaller, failed);
                    continue 'shrinking;
                }
            }
            break;
        }
        let mut report = format!(
            "{}\n{}",
            report::describe(pass, &candidate, &outcomes, &failure),
            self.coverage(tallies)
        );
        let now = FAULTS[candidate.faults.len()];
        if at_first != now {
            report.push_str(&format!("\n  shrunk    found with {at_first}, but it also fails with {now}"));
        }
        Ok(Conclusion { report, ending: Ending::Found(candidate.to_string()) })
    }

    fn not_found(&self, tallies: &[Tally], ending: Ending) -> Conclusion {
        let runs: usize = tallies.iter().map(|tally| tally.done).sum();
        let time = if ending == Ending::OutOfTime { " Time ran out; allow more with --seconds." } else { "" };
        let skipped = passes(self.stage, self.search.servers).into_iter().skip(tallies.len());
        let skipped = String::from_iter(
            skipped.map(|pass| format!("all runs with {}\n            ", report::name_pass(pass))),
        );
        let others = match self.stage.system {
            System::Sharded => "other pairs of faults, stalls, faults within a group",
            System::Lock => "stalls, clock drift, faults of the servers",
            _ => "stalls together with other faults",
        };
        let untested = format!("  untested  {skipped}longer runs, more faults, {others}");
        Conclusion {
            report: format!("No violation in {runs} runs.{time}\n{}\n{untested}", self.coverage(tallies)),
            ending,
        }
    }

    /// States the bounds, and how far the search got.
    fn coverage(&self, tallies: &[Tally]) -> String {
        let runs = tallies.iter().map(Tally::to_string);
        let count = |number, noun| format!("{number} {noun}{}", if number == 1 { "" } else { "s" });
        format!(
            "  bounds    stage {}, {}, {}\n  runs      {}",
            self.stage,
            match self.stage.system {
                System::Sharded => count(2, "group"),
                _ if self.stage.has(Feature::Membership) => count(self.search.servers.min(6), "voter"),
                _ => count(self.search.servers, "server"),
            },
            count(self.search.seeds as usize, "seed"),
            Vec::from_iter(runs).join("\n            ")
        )
    }
}
