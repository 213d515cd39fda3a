//! Rebuilds the student's code when it changes while a page is open, and keeps the last successful build.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use lab::Error;
use lab::build::scenario::{self, Subject};
use lab::commands::{RecordedRun, record_test};
use lab::kit::own_tests::OwnProgram;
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
    /// What the last successful build can run.
    #[serde(skip)]
    subject: Option<Subject>,
    #[serde(skip)]
    pub(crate) latest: Option<Arc<Build>>,
}

#[derive(Default)]
pub(crate) struct Builds {
    task: Option<Task>,
    status: Mutex<Status>,
    /// True if a page has asked for the status since the files were last checked.
    is_polled: AtomicBool,
    /// The inputs of the last build. Locked during a build.
    attempted: Mutex<Option<(Subject, Sources)>>,
    /// Each run of a scenario holds this for reading.
    running: RwLock<()>,
}

impl Builds {
    pub(crate) fn new(task: Task) -> Builds {
        Builds { task: Some(task), ..Builds::default() }
    }

    /// A build that does not depend on the student's files.
    pub(crate) fn fixed(build: Build) -> Builds {
        let status = Status {
            version: 1,
            subject: Some(Subject::all()),
            latest: Some(build.into()),
            ..Status::default()
        };
        Builds { status: status.into(), ..Builds::default() }
    }

    pub(crate) fn status(&self) -> Status {
        lock(&self.status).clone()
    }

    /// The status, for a page. An open page asks for it regularly.
    pub(crate) fn poll(&self) -> Status {
        self.is_polled.store(true, Ordering::Relaxed);
        self.status()
    }

    /// Like [`Builds::update`], if a page is open. A build for nobody would only make `watch` wait.
    pub(crate) fn update_if_polled(&self, kit: &Kit) -> Result<(), Error> {
        if self.is_polled.swap(false, Ordering::Relaxed) { self.update(kit, None) } else { Ok(()) }
    }

    /// Builds the student's code if it has changed, or if `subject` has. Fails only if interrupted; other errors go into
    /// the status.
    pub(crate) fn update(&self, kit: &Kit, subject: Option<Subject>) -> Result<(), Error> {
        let Some(task) = &self.task else { return Ok(()) };
        let mut attempted = lock(&self.attempted);
        let subject = subject.or(attempted.as_ref().map(|last| last.0)).unwrap_or_default();
        let own_test = match task {
            Task::RunTest(run) => OwnProgram::named(kit, &run.run).map(|program| program.path.into()),
            Task::BuildRunner => None,
        };
        let sources = sources::read(kit.root(), own_test.as_slice());
        if attempted.replace((subject, sources.clone())) == *attempted {
            return Ok(());
        }
        lock(&self.status).building = true;
        let mut log = String::new();
        let product = match task {
            Task::BuildRunner => scenario::build(kit, Code::STUDENT, subject, Some(&mut log))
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
                status.subject = Some(subject);
                status.latest = Some(Build { product, sources }.into());
            }
            Err(interrupted @ Error::Interrupted(_)) => return Err(interrupted),
            Err(error) => status.errors = Some(if log.is_empty() { error.to_string() } else { log }),
        }
        Ok(())
    }

    /// Like [`Runner::run`]. Returns `None` if the code that the scenario needs has never compiled.
    pub(crate) fn run(&self, kit: &Kit, scenario: &str) -> Option<Result<String, Error>> {
        let _running = self.running.read();
        // A later lab joins the build when a scenario needs it, and leaves it if it might be what fails to compile.
        let (needed, status) = (Some(Subject::of(scenario)), self.status());
        if needed > status.subject || status.errors.is_some() {
            self.update(kit, needed).ok().filter(|()| needed <= self.status().subject)?;
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_built_only_after_a_page_has_polled() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        // Each attempt fails at once, and leaves an error.
        let builds =
            Builds::new(Task::RunTest(RecordedRun { run: "2a::none".into(), seed: Some(1), keep: None }));
        for (code, has_page) in [("// one", false), ("// two", true), ("// three", false), ("// three", true)]
        {
            lab::os::disk::write(&kit.root().join("labraft/src/raft.rs"), code).unwrap();
            if has_page {
                builds.poll();
            }
            builds.update_if_polled(&kit).unwrap();
            assert_eq!(lock(&builds.status).errors.take().is_some(), has_page, "{code}");
        }
    }
}
