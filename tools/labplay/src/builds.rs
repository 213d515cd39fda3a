//! Rebuilds the student's code when it changes, and keeps the last successful build.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use lab::Error;
use lab::build::scenario;
use lab::commands::{RecordedRun, record_test};
use lab::kit::{Code, Kit};
use lab::run::scenario::Runner;
use lab::run::traces::PackedTrace;
use serde::Serialize;

use crate::sources::{self, Sources};

/// What to do when the student saves a file.
pub(crate) enum Task {
    BuildRunner,
    RunTest(RecordedRun),
}

/// What a build produces.
pub(crate) enum Product {
    Runner(Runner),
    Trace(PackedTrace),
}

/// A successful build.
pub(crate) struct Build {
    pub(crate) product: Product,
    pub(crate) sources: Sources,
}

/// The state of the build, which the page polls.
#[derive(Clone, Default, Serialize)]
pub(crate) struct Status {
    /// The number of successful builds.
    version: u64,
    building: bool,
    /// Why the last build failed.
    errors: Option<String>,
    #[serde(skip)]
    pub(crate) latest: Option<Arc<Build>>,
}

#[derive(Default)]
pub(crate) struct Builds {
    task: Option<Task>,
    status: Mutex<Status>,
    /// The files that the last build started with.
    attempted: Mutex<Option<Sources>>,
    /// Each run of a scenario holds this for reading.
    running: RwLock<()>,
}

impl Builds {
    pub(crate) fn new(task: Task) -> Builds {
        Builds { task: Some(task), ..Builds::default() }
    }

    /// A build that does not depend on the student's files.
    pub(crate) fn fixed(build: Build) -> Builds {
        let status = Status { version: 1, latest: Some(build.into()), ..Status::default() };
        Builds { status: status.into(), ..Builds::default() }
    }

    pub(crate) fn status(&self) -> Status {
        lock(&self.status).clone()
    }

    /// Builds the student's code if it has changed. Fails only if interrupted; other errors go into the status.
    pub(crate) fn update(&self, kit: &Kit) -> Result<(), Error> {
        let Some(task) = &self.task else { return Ok(()) };
        let sources = sources::read(kit.root(), &[]);
        if lock(&self.attempted).replace(sources.clone()).is_some_and(|last| last == sources) {
            return Ok(());
        }
        lock(&self.status).building = true;
        let mut log = String::new();
        let product = match task {
            Task::BuildRunner => scenario::build(kit, Code::STUDENT, Some(&mut log))
                .and_then(|built| Runner::install(kit, &built, Code::STUDENT.suffix))
                .map(Product::Runner),
            Task::RunTest(run) => record_test(kit, run, &mut log).map(Product::Trace),
        };
        let mut status = lock(&self.status);
        status.building = false;
        match product {
            Ok(product) => {
                status.version += 1;
                status.errors = None;
                status.latest = Some(Build { product, sources }.into());
            }
            Err(interrupted @ Error::Interrupted(_)) => return Err(interrupted),
            Err(error) => status.errors = Some(if log.is_empty() { error.to_string() } else { log }),
        }
        Ok(())
    }

    /// Like [`Runner::run`]. Returns `None` if there is no runner.
    pub(crate) fn run(&self, scenario: &str) -> Option<Result<String, Error>> {
        let _running = self.running.read();
        let Product::Runner(runner) = &self.status().latest?.product else { return None };
        Some(runner.run("scenario", scenario))
    }

    /// Prevents further runs, and waits until the processes of the current ones have exited.
    pub(crate) fn shut_down(&self) {
        lock(&self.status).latest = None;
        drop(self.running.write());
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
