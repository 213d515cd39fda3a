//! Decides when a round of grading starts, and cancels a round whose code has changed.

use std::panic;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::thread::{Scope, ScopedJoinHandle};
use std::time::Duration;

use labgrading::{Catalog, Test};

use super::events::Event;
use super::files::Poller;
use super::round::{Outcome, Round, Update};
use crate::kit::Kit;
use crate::show::WatchScreen;
use crate::terminal::interrupt;

/// Runs one round at a time, on its own thread.
pub(super) struct Scheduler<'scope, 'a> {
    scope: &'scope Scope<'scope, 'a>,
    catalog: &'a Catalog,
    kit: &'a Kit,
    queue: Sender<Event>,
    /// The tests to grade; empty for those that an edit may affect.
    selected: Vec<&'a Test>,
    poller: Poller<'a>,
    /// The current round, until the main loop has received its last event.
    running: Option<Arc<Round<'a>>>,
    thread: Option<ScopedJoinHandle<'scope, Outcome>>,
    /// True if another round is needed.
    is_due: bool,
}

impl<'scope, 'a> Scheduler<'scope, 'a> {
    pub(super) fn new(
        scope: &'scope Scope<'scope, 'a>,
        catalog: &'a Catalog,
        kit: &'a Kit,
        selected: Vec<&'a Test>,
        queue: Sender<Event>,
    ) -> Scheduler<'scope, 'a> {
        Scheduler {
            scope,
            catalog,
            kit,
            queue,
            selected,
            poller: Poller::new(kit),
            running: None,
            thread: None,
            is_due: true,
        }
    }

    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub(super) fn is_due(&self) -> bool {
        self.is_due
    }

    /// Grades these tests from the next round on.
    pub(super) fn select(&mut self, tests: Vec<&'a Test>) {
        (self.selected, self.is_due) = (tests, true);
    }

    /// Polls the files if it is time to, and returns the time until the next poll. Any change makes the saved grades out
    /// of date, but only a change to its own code cancels the current round.
    pub(super) fn poll_files(&mut self) -> Duration {
        if self.poller.time_to_next_poll().is_zero() && self.poller.poll() {
            self.is_due = true;
            if self.running.as_ref().is_some_and(|round| round.is_outdated_by(self.poller.current())) {
                interrupt::cancel();
            }
        }
        self.poller.time_to_next_poll()
    }

    /// Starts a round if one is due and none is running. Returns true if it did.
    pub(super) fn start_round(&mut self) -> bool {
        if !self.is_due || self.is_running() {
            return false;
        }
        interrupt::clear_cancellation();
        (self.poller, self.is_due) = (Poller::new(self.kit), false);
        match Round::new(self.catalog, self.kit, &self.selected, self.poller.current().clone()).map(Arc::new)
        {
            Ok(round) => {
                self.running = Some(Arc::clone(&round));
                let reporter = Reporter(self.queue.clone());
                self.thread = Some(self.scope.spawn(move || round.run(&|update| reporter.publish(update))));
            }
            Err(error) => {
                let screen = WatchScreen { error: error.to_string(), ..WatchScreen::default() };
                let update = Update::Results(Box::new(screen));
                self.queue.send(Event::Update(update)).expect("the main loop is the caller");
            }
        }
        true
    }

    /// Handles [`Event::RoundEnded`].
    pub(super) fn end_round(&mut self) {
        self.join();
        self.running = None;
    }

    /// Cancels the current round, whatever it is compiling, and waits until its processes have been killed.
    #[cfg(unix)]
    pub(super) fn abandon_round(&mut self) {
        interrupt::cancel_now();
        self.join();
    }

    fn join(&mut self) {
        if let Some(thread) = self.thread.take() {
            let outcome = thread.join().unwrap_or_else(|payload| panic::resume_unwind(payload));
            self.is_due |= outcome != Outcome::Finished;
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
