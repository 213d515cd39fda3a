//! A thread pool that keeps neighbouring jobs on one worker, because they share most of their build.

use std::collections::VecDeque;
use std::num::NonZero;
use std::sync::{Mutex, PoisonError};
use std::thread;

use lab::Error;

pub(crate) fn cores() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Runs every job on one of the `workers` and returns the results in job order. Each worker starts with a contiguous
/// share of the jobs, and then steals from the end of the longest remaining share.
///
/// # Errors
///
/// If a job fails. No further jobs are started.
pub(crate) fn map<W: Sync, J: Sync, R: Send>(
    workers: &[W],
    jobs: &[J],
    run: impl Fn(&W, &J) -> Result<R, Error> + Sync,
) -> Result<Vec<R>, Error> {
    let start = |worker: usize| worker * jobs.len() / workers.len();
    let shares = (0..workers.len()).map(|worker| (start(worker)..start(worker + 1)).collect());
    let shares: Mutex<Vec<VecDeque<usize>>> = Mutex::new(shares.collect());
    let shares = || shares.lock().unwrap_or_else(PoisonError::into_inner);
    let next = |worker: usize| {
        let mut shares = shares();
        shares[worker].pop_front().or_else(|| shares.iter_mut().max_by_key(|share| share.len())?.pop_back())
    };
    let work = |worker: usize| {
        let mut results = Vec::new();
        while let Some(job) = next(worker) {
            let result = run(&workers[worker], &jobs[job]);
            if result.is_err() {
                shares().iter_mut().for_each(VecDeque::clear);
            }
            results.push((job, result));
        }
        results
    };
    let mut results: Vec<_> = thread::scope(|scope| {
        let threads: Vec<_> = (0..workers.len()).map(|worker| scope.spawn(move || work(worker))).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("jobs do not panic")).collect()
    });
    results.sort_by_key(|(job, _)| *job);
    results.into_iter().map(|(_, result)| result).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_job_runs_once_and_results_keep_their_order() {
        for count in [0, 1, 2, 100] {
            let jobs: Vec<usize> = (0..count).collect();
            assert_eq!(map(&[(); 3], &jobs, |(), job| Ok(*job)).unwrap(), jobs);
        }
    }

    #[test]
    fn no_job_starts_after_an_error() {
        let started = Mutex::new(Vec::new());
        let result = map(&[()], &[1, 2, 3], |(), &job| {
            started.lock().unwrap().push(job);
            if job == 2 { Err(Error::Kit("two".into())) } else { Ok(()) }
        });
        assert_eq!(result.unwrap_err().to_string(), "two");
        assert_eq!(*started.lock().unwrap(), [1, 2]);
    }
}
