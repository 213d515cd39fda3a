//! Rebuilds the student's code when it changes, and runs scenarios on the last successful build.

use std::sync::{Mutex, MutexGuard, PoisonError};

use lab::Error;
use lab::build::scenario;
use lab::kit::{Code, Kit};
use lab::run::scenario::Runner;
use serde::Serialize;

/// The state of the build, which the page polls.
#[derive(Clone, Default, Serialize)]
pub(crate) struct Status {
    /// The number of successful builds.
    version: u64,
    building: bool,
    /// Why the last build failed.
    errors: Option<String>,
    /// The hash of the files that the last build started with.
    #[serde(skip)]
    source: String,
}

pub(crate) struct Builds {
    is_prebuilt: bool,
    status: Mutex<Status>,
    /// Locked during a run, because Windows cannot replace a running binary.
    runner: Mutex<Option<Runner>>,
}

impl Builds {
    /// With a `prebuilt` runner, the student's files are ignored.
    pub(crate) fn new(prebuilt: Option<Runner>) -> Builds {
        let is_prebuilt = prebuilt.is_some();
        let status = Status { version: is_prebuilt.into(), ..Status::default() };
        Builds { is_prebuilt, status: Mutex::new(status), runner: Mutex::new(prebuilt) }
    }

    pub(crate) fn status(&self) -> Status {
        lock(&self.status).clone()
    }

    /// Builds the student's code if it has changed. Fails only if interrupted; other errors go into the status.
    pub(crate) fn update(&self, kit: &Kit) -> Result<(), Error> {
        if self.is_prebuilt {
            return Ok(());
        }
        // If the files cannot be read, the build reports it.
        let source = scenario::source(kit, Code::STUDENT).unwrap_or_else(|error| error.to_string());
        let last = self.status();
        if source == last.source {
            return Ok(());
        }
        lock(&self.status).building = true;
        let mut log = String::new();
        let (version, errors) = match self.build(kit, &mut log) {
            Ok(()) => (last.version + 1, None),
            Err(interrupted @ Error::Interrupted(_)) => return Err(interrupted),
            Err(error) => (last.version, Some(if log.is_empty() { error.to_string() } else { log })),
        };
        *lock(&self.status) = Status { version, building: false, errors, source };
        Ok(())
    }

    fn build(&self, kit: &Kit, log: &mut String) -> Result<(), Error> {
        let built = scenario::build(kit, Code::STUDENT, Some(log))?;
        let mut runner = lock(&self.runner);
        *runner = Some(Runner::install(kit, &built, Code::STUDENT.suffix)?);
        Ok(())
    }

    /// Like [`Runner::run`]. Returns `None` if no build has succeeded.
    pub(crate) fn run(&self, scenario: &str) -> Option<Result<String, Error>> {
        lock(&self.runner).as_ref().map(|runner| runner.run("scenario", scenario))
    }

    /// Waits until the current run's process has exited, and prevents further runs.
    pub(crate) fn shut_down(&self) {
        *lock(&self.runner) = None;
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
