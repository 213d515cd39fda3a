//! A breadth-first search for a failing scenario: first without faults, then with one, then with two.
//!
//! A server's state lives in thread stacks, which cannot be copied or compared. Every scenario therefore runs from the
//! start, and its messages and saves show where a further fault can go.

mod parallel;
mod report;
mod space;
mod worker;

use std::num::NonZero;
use std::thread;
use std::time::{Duration, Instant};

use clap::Args;
use labgrading::{Class, IS_HASH_ORDER_FIXED};
use labtrace::Verdict;
use parking_lot::Mutex;

use self::report::FAULTS;
use self::space::{BOUNDS, COMMANDS, Candidate, Stage};
pub use self::worker::serve_search;
use self::worker::{NoReply, Worker};
use crate::runner::Bounds;
use crate::support::Support;

const FAULTS_MAX: usize = FAULTS.len() - 1;

/// The number of runs between progress reports.
const PROGRESS_EVERY: usize = 100;

/// The parameters of a search, which `cargo lab search --help` describes.
#[derive(Args, Debug)]
#[group(skip)]
pub struct Search {
    stage: Option<Stage>,
    #[arg(long)]
    servers: usize,
    #[arg(long)]
    seeds: u64,
    #[arg(long)]
    seconds: u32,
    #[arg(long)]
    jobs: Option<NonZero<usize>>,
}

/// The result of a search.
#[derive(Debug)]
#[non_exhaustive]
pub struct Conclusion {
    /// What was run and found, for the student.
    pub report: String,
    /// Why the search ended.
    pub ending: Ending,
}

/// Why a search ended.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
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

impl Search {
    /// Runs the search in worker processes: see [`serve_search`].
    ///
    /// # Errors
    ///
    /// If a worker cannot be started, or a failure cannot be reproduced.
    pub fn run(&self, support: Support, progress: &(dyn Fn(String) + Sync)) -> Result<Conclusion, String> {
        let deadline = Instant::now() + Duration::from_secs(self.seconds.into());
        let explore = |stage| {
            let explorer = Explorer { search: self, stage, support, deadline, progress };
            explorer.explore().or_else(|why| match why {
                NoReply::Died { report, scenario } => {
                    Ok(Conclusion { report: report.trim_end().into(), ending: Ending::Found(scenario) })
                }
                NoReply::Error(error) => Err(error),
            })
        };
        match self.stage {
            Some(stage) => explore(stage),
            None if !support.submit => explore(Stage::Elections),
            None if !support.restart => explore(Stage::Commands),
            None => match explore(Stage::Snapshots)? {
                Conclusion { ending: Ending::Unfinished, .. } => explore(Stage::Crashes),
                conclusion => Ok(conclusion),
            },
        }
    }
}

/// The runs with the same number of faults.
#[derive(Clone, Copy, Default)]
struct Level {
    done: usize,
    total: usize,
}

type Levels = [Level; FAULTS_MAX + 1];

/// A search of one stage.
struct Explorer<'a> {
    search: &'a Search,
    stage: Stage,
    support: Support,
    deadline: Instant,
    progress: &'a (dyn Fn(String) + Sync),
}

/// A run that ends the search.
enum Stop {
    Failed(Box<(Candidate, Verdict)>),
    Unfinished(String),
    Error(NoReply),
}

impl Explorer<'_> {
    fn explore(&self) -> Result<Conclusion, NoReply> {
        let jobs = self.search.jobs.or(thread::available_parallelism().ok()).map_or(1, NonZero::get);
        let mut levels = Mutex::new(Levels::default());
        levels.get_mut()[0].total = self.search.seeds as usize;
        for faults in 0..=FAULTS_MAX {
            let candidates = self.candidates(faults).take_while(|_| Instant::now() < self.deadline);
            let stop = parallel::find_first(candidates, jobs, |worker, candidate| {
                candidate
                    .map_err(Stop::Error)
                    .and_then(|candidate| self.visit(worker, candidate, &levels))
                    .err()
            });
            let levels = &mut levels.get_mut()[..=faults];
            match stop {
                Some((_, Stop::Error(error))) => return Err(error),
                Some((_, Stop::Unfinished(why))) => {
                    let report = format!("Stage {} cannot be searched yet:\n  {why}", self.stage);
                    return Ok(Conclusion { report, ending: Ending::Unfinished });
                }
                Some((index, Stop::Failed(failed))) => {
                    levels[faults].done = index + 1;
                    return self.found(failed.0, &failed.1, levels);
                }
                None if levels[faults].done < levels[faults].total => {
                    return Ok(self.not_found(levels, Ending::OutOfTime));
                }
                None => {}
            }
        }
        Ok(self.not_found(levels.get_mut(), Ending::Exhausted))
    }

    /// The candidates with this many faults. There can be millions, so their predecessors are rerun on demand.
    fn candidates(&self, faults: usize) -> Box<dyn Iterator<Item = Result<Candidate, NoReply>> + Send + '_> {
        if faults == 0 {
            let fault_free = |seed| Ok(Candidate::fault_free(self.stage, self.search.servers, seed));
            return Box::new((1..=self.search.seeds).map(fault_free));
        }
        let mut worker = Worker::default();
        Box::new(self.candidates(faults - 1).flat_map(move |candidate| {
            let successors = candidate.and_then(|candidate| {
                let sites = worker.run(&candidate, self.support, BOUNDS)?.sites;
                Ok(candidate.successors(&sites, self.stage, self.support))
            });
            successors.map_or_else(|error| vec![Err(error)], |all| all.into_iter().map(Ok).collect())
        }))
    }

    /// Runs a candidate, and counts it and its successors.
    fn visit(&self, worker: &mut Worker, candidate: Candidate, levels: &Mutex<Levels>) -> Result<(), Stop> {
        let faults = candidate.faults.len();
        let bounds = if faults < FAULTS_MAX { BOUNDS } else { Bounds { sites: Duration::ZERO, ..BOUNDS } };
        let reply = worker.run(&candidate, self.support, bounds).map_err(Stop::Error)?;
        if let Some((failure, _)) = reply.failure {
            return Err(match &failure.class {
                class if *class == Class::NotStarted.to_string() => Stop::Unfinished(failure.summary),
                class if *class == Class::KitFault.to_string() => Stop::Error(NoReply::Error(failure.report)),
                _ => Stop::Failed(Box::new((candidate, failure))),
            });
        }
        if faults == 0
            && let Some(why) = self.obstacle(reply.reached_bound)
        {
            return Err(Stop::Unfinished(why.into()));
        }
        let successors = candidate.successors(&reply.sites, self.stage, self.support).len();
        let mut levels = levels.lock();
        if let Some(next) = levels.get_mut(faults + 1) {
            next.total += successors;
        }
        let Level { done, total } = &mut levels[faults];
        if done.is_multiple_of(PROGRESS_EVERY) {
            (self.progress)(format!(
                "searching {}: {done} of {total} runs with {}",
                self.stage, FAULTS[faults]
            ));
        }
        *done += 1;
        Ok(())
    }

    /// The reason, if any, that runs would pass without exercising the stage.
    fn obstacle(&self, has_leader: bool) -> Option<&'static str> {
        if !has_leader {
            Some("there is no stable leader even without faults; run cargo lab test 2a")
        } else if self.stage >= Stage::Commands && !self.support.submit {
            Some("a command reaches a `todo!`; run cargo lab test 2b")
        } else if self.stage >= Stage::Crashes && !self.support.restart {
            Some("the servers save nothing; run cargo lab test 2c")
        } else {
            None
        }
    }

    /// Confirms a failure in a new process, exactly as its file will run, and removes any fault that it does not need.
    /// The earlier levels do not rule that out: without the first fault, the second may strike at a point they skip.
    fn found(
        &self,
        mut candidate: Candidate,
        failure: &Verdict,
        levels: &[Level],
    ) -> Result<Conclusion, NoReply> {
        (self.progress)("confirming a failure".into());
        candidate.baseline.duration = Duration::from_secs(failure.at_us.div_ceil(1_000_000) + 1);
        let run = |candidate: &Candidate| Worker::default().run(candidate, self.support, Bounds::NONE);
        let (mut failure, mut outcomes) = run(&candidate)?.failure.ok_or_else(|| {
            let question = match IS_HASH_ORDER_FIXED {
                true => "does a `static` keep state between runs?",
                false => "does your code iterate over a `HashMap` or `HashSet`, or use a `static`?",
            };
            NoReply::Error(format!("a run failed, but not when repeated; {question}\n  {}", failure.summary))
        })?;
        let mut needed = 0;
        while needed < candidate.faults.len() {
            let mut smaller = candidate.clone();
            smaller.faults.remove(needed);
            match run(&smaller)?.failure {
                Some(failed) => (candidate, (failure, outcomes), needed) = (smaller, failed, 0),
                None => needed += 1,
            }
        }
        let mut report =
            format!("{}\n{}", report::describe(&candidate, &outcomes, &failure), self.coverage(levels));
        let (at_first, now) = (FAULTS[levels.len() - 1], FAULTS[needed]);
        if at_first != now {
            report.push_str(&format!("\n  shrunk    found with {at_first}, but it also fails with {now}"));
        }
        Ok(Conclusion { report, ending: Ending::Found(candidate.to_string()) })
    }

    fn not_found(&self, levels: &[Level], ending: Ending) -> Conclusion {
        let runs: usize = levels.iter().map(|level| level.done).sum();
        let time = if ending == Ending::OutOfTime { " Time ran out; allow more with --seconds." } else { "" };
        let untested = "  untested  progress, other thread schedules, longer runs, more faults";
        Conclusion {
            report: format!("No violation in {runs} runs.{time}\n{}\n{untested}", self.coverage(levels)),
            ending,
        }
    }

    /// States the bounds, and how far the search got.
    fn coverage(&self, levels: &[Level]) -> String {
        let runs = levels
            .iter()
            .zip(FAULTS)
            .map(|(Level { done, total }, faults)| format!("{done} of {total} with {faults}"));
        let count = |number, noun| format!("{number} {noun}{}", if number == 1 { "" } else { "s" });
        format!(
            "  bounds    stage {}, {}, {}, {}\n  runs      {}",
            self.stage,
            count(self.search.servers, "server"),
            count(if self.stage >= Stage::Commands { COMMANDS.len() } else { 0 }, "command"),
            count(self.search.seeds as usize, "seed"),
            Vec::from_iter(runs).join("\n            ")
        )
    }
}
