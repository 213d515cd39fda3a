//! Connects the guide to the files and the tests: announces saves, runs the batches that it asks for, and cancels a
//! round whose code has changed. A long run gives way to everything else.

use std::panic;
use std::sync::mpsc::Sender;
use std::thread::{Scope, ScopedJoinHandle};
use std::time::{Duration, Instant};

use labgrading::{Catalog, Test};

use super::events::Event;
use super::files::Poller;
use super::guide::{Guide, Update};
use super::long_run::{Goal, TIME_LIMIT};
use super::round::Round;
use crate::error::Error;
use crate::kit::choice::Choice;
use crate::kit::{Code, Kit, busy};
use crate::run::next_step::{Version, Work, write_shown};
use crate::run::saved_grades::SavedGrades;
use crate::terminal::interrupt;
use crate::threads;

/// Runs one round at a time, on its own thread.
pub(super) struct Scheduler<'scope, 'a> {
    scope: &'scope Scope<'scope, 'a>,
    catalog: &'a Catalog,
    kit: &'a Kit,
    queue: Sender<Event>,
    poller: Poller<'a>,
    /// The version of the current round, until the main loop has received its last event.
    running: Option<Version>,
    /// It returns false if a long run cannot go on.
    thread: Option<ScopedJoinHandle<'scope, bool>>,
    /// The long run that the guide asks for.
    goals: Vec<Goal<'a>>,
    /// If the current round is a long run, when it began.
    long_run: Option<Instant>,
    /// The time that is left for long runs until the next save.
    time_left: Duration,
    /// The choice in the kit's file, as of the last poll.
    stored: Choice,
    /// The choice and the test that the guide last had.
    published: (Choice, Option<String>),
}

impl<'scope, 'a> Scheduler<'scope, 'a> {
    pub(super) fn new(
        scope: &'scope Scope<'scope, 'a>,
        catalog: &'a Catalog,
        kit: &'a Kit,
        queue: Sender<Event>,
    ) -> Scheduler<'scope, 'a> {
        Scheduler {
            scope,
            catalog,
            kit,
            queue,
            poller: Poller::new(kit),
            running: None,
            thread: None,
            goals: Vec::new(),
            long_run: None,
            time_left: TIME_LIMIT,
            stored: Choice::default(),
            published: Default::default(),
        }
    }

    /// The version that is being graded, if any. A long run does not count.
    pub(super) fn running(&self) -> Option<&Version> {
        self.running.as_ref().filter(|_| self.long_run.is_none())
    }

    pub(super) fn is_in_long_run(&self) -> bool {
        self.long_run.is_some()
    }

    pub(super) fn time_to_next_poll(&self) -> Duration {
        self.poller.time_to_next_poll()
    }

    /// Polls the files if it is time to, and returns true if they or the choice have changed. Any change makes the saved grades out
    /// of date, but only a change to graded code cancels the current round.
    pub(super) fn poll_files(&mut self, guide: &mut Guide<'a>) -> bool {
        if !self.time_to_next_poll().is_zero() {
            return false;
        }
        self.tend_long_run(guide);
        let before = self.poller.current().clone();
        if !self.poller.poll() && Choice::read(self.kit).ok().is_none_or(|choice| choice == self.stored) {
            return false;
        }
        if self.is_in_long_run() || (self.running.is_some() && !before.has_same_code(self.poller.current())) {
            interrupt::cancel();
        }
        if before != *self.poller.current() {
            self.time_left = TIME_LIMIT;
            self.long_run = self.long_run.map(|_| Instant::now());
        }
        self.announce_version(guide);
        true
    }

    /// Tells the guide which version is on disk.
    pub(super) fn announce_version(&mut self, guide: &mut Guide<'a>) {
        match Work::with_tests_hash(self.catalog, self.kit, Code::STUDENT, &self.poller.current().tests) {
            Ok(work) => {
                self.published = (work.chosen.clone(), work.shown.map(|test| test.id.clone()));
                guide.save(work);
            }
            Err(error) => {
                let mut work = Work::new(self.catalog, Version::default(), SavedGrades::default());
                work.chosen = guide.work().chosen.clone();
                work.shown = guide.work().shown;
                guide.save(work);
                guide.update(&Version::default(), Update::Failed(error.to_string()));
            }
        }
        self.stored = Choice::read(self.kit).unwrap_or_default();
        self.poller.recheck();
    }

    /// Makes the other commands follow the screen. If a folder cannot be written, the round reports that.
    pub(super) fn publish(&mut self, guide: &Guide<'a>) {
        // Writing would create the folder of a kit that has been moved.
        if !self.kit.root().is_dir() {
            return;
        }
        let Work { chosen, shown, .. } = guide.work();
        let now = (chosen.clone(), shown.map(|test| test.id.clone()));
        if now.0 != self.published.0 && chosen.write(self.kit).is_ok() {
            self.stored = chosen.clone();
        }
        if now.1 != self.published.1 {
            let _ = write_shown(self.kit, *shown);
        }
        self.published = now;
    }

    /// Starts the guide's next batch, unless a round is running. Call it whenever the guide has changed.
    pub(super) fn start_round(&mut self, guide: &mut Guide<'a>) {
        let tests = if self.running().is_none() { guide.next_batch() } else { Vec::new() };
        self.goals = if self.running().is_none() { guide.long_run() } else { Vec::new() };
        if self.is_in_long_run() && self.goals.is_empty() {
            interrupt::cancel();
        }
        if self.running.is_none() && !tests.is_empty() {
            let is_in_full = guide.test_to_explain().is_some_and(|test| test.id == tests[0].id);
            self.spawn(guide, tests, is_in_full, |round, publish| {
                round.run(publish);
                true
            });
        }
    }

    /// Starts or stops the long run, as the time and the learner's other commands allow.
    fn tend_long_run(&mut self, guide: &mut Guide<'a>) {
        let has_time = self.long_run.map_or(Duration::ZERO, |start| start.elapsed()) < self.time_left;
        let may_run = !self.goals.is_empty() && has_time && !busy::is_busy(self.kit);
        if self.is_in_long_run() && !may_run {
            interrupt::cancel();
        } else if self.running.is_none() && may_run {
            let goals = self.goals.clone();
            let tests = goals.iter().map(|goal| goal.test).collect();
            self.spawn(guide, tests, false, move |round, publish| {
                // No grade depends on a long run, so its errors do not take the screen.
                matches!(round.run_long(&goals, publish), Ok(()) | Err(Error::Interrupted(_)))
            });
            self.long_run = self.running.as_ref().map(|_| Instant::now());
        }
    }

    fn spawn(
        &mut self,
        guide: &mut Guide<'a>,
        tests: Vec<&'a Test>,
        is_in_full: bool,
        run: impl FnOnce(&Round<'a>, &dyn Fn(Update)) -> bool + Send + 'scope,
    ) {
        interrupt::clear_cancellation();
        let files = self.poller.current().clone();
        let round = Round::new(self.catalog, self.kit, guide.work(), tests, is_in_full, files);
        let reporter = Reporter(self.queue.clone());
        self.running = Some(guide.work().version.clone());
        // If the thread is refused, dropping `reporter` ends the round.
        match threads::spawn_scoped(self.scope, move || run(&round, &|update| reporter.publish(update))) {
            Ok(thread) => self.thread = Some(thread),
            Err(refused) => self.deliver(guide, Update::Failed(refused.to_string())),
        }
    }

    /// Handles [`Event::Update`].
    pub(super) fn deliver(&self, guide: &mut Guide<'a>, update: Update) {
        guide.update(self.running.as_ref().expect("a round's updates precede its end"), update);
    }

    /// Handles [`Event::RoundEnded`].
    pub(super) fn end_round(&mut self) {
        self.join();
        self.running = None;
        self.goals.clear();
        self.long_run = None;
    }

    /// Cancels the current round, whatever it is compiling, and waits until its processes have been killed.
    #[cfg(unix)]
    pub(super) fn abandon_round(&mut self) {
        interrupt::cancel_now();
        self.join();
    }

    fn join(&mut self) {
        if let Some(thread) = self.thread.take() {
            let can_go_on = thread.join().unwrap_or_else(|payload| panic::resume_unwind(payload));
            let spent = self.long_run.map_or(Duration::ZERO, |start| start.elapsed());
            self.time_left = if can_go_on { self.time_left.saturating_sub(spent) } else { Duration::ZERO };
        }
    }
}

impl Drop for Scheduler<'_, '_> {
    /// The scope waits for the current round.
    fn drop(&mut self) {
        interrupt::cancel_now();
    }
}

/// Sends a round's events. Errors are ignored, because the main loop may have ended.
struct Reporter(Sender<Event>);

impl Reporter {
    fn publish(&self, update: Update) {
        let _ = self.0.send(Event::Update(update));
    }
}

impl Drop for Reporter {
    /// This also runs if the round panics.
    fn drop(&mut self) {
        let _ = self.0.send(Event::RoundEnded);
    }
}
