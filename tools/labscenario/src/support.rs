//! Detects how much of Raft the linked code implements, by trying an election and a command.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use harness_core::runner::Standalone;
use harness_raft::{Cluster, DECODER, Monitor};
use labgrading::scenario::{Feature, Settings, System};
use labgrading::{Class, Scope};
use labrpc::{Config, Event, Observer, What};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::outcome::Skip;
use crate::scenario::Action;
use crate::system::poll;

const ELECTED_WITHIN: Duration = Duration::from_secs(5);
const APPLIED_WITHIN: Duration = Duration::from_millis(500);
const POLL: Duration = Duration::from_millis(100);

/// Shorter than usual, because the scenario will probably run into the same endless loop again.
const STUCK_AFTER: Duration = Duration::from_millis(500);

/// What the code under test supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Support {
    /// True if a command reaches no `todo!` (2B).
    pub submit: bool,
    /// True if the servers also save their state (2C).
    pub restart: bool,
    /// True if the servers use the paper's messages.
    pub(crate) standard_messages: bool,
}

impl Support {
    /// Probes the code in a short, unchecked run. If that ends the process, as an endless loop does, `on_fatal`
    /// receives the findings so far. It takes the process's only [`labrpc::on_fatal`] hook.
    pub fn detect(on_fatal: fn(Support)) -> Support {
        let found = Arc::new(Mutex::new(Support { submit: true, restart: false, standard_messages: true }));
        let (in_hook, in_run) = (found.clone(), found.clone());
        labrpc::on_fatal(move |_| on_fatal(*in_hook.lock()));
        let config = Config { stuck_after: STUCK_AFTER, ..Config::new(1) };
        let probe = Standalone::new(config, 3, Scope::Logs, &DECODER, move |context| {
            context.world().schedule_fifo();
            context.observe(Rc::new(Saves(in_run.clone())));
            let monitor = Monitor::new(context);
            monitor.turn_off();
            let mut cluster = Cluster::new(monitor, None, None);
            in_run.lock().standard_messages = cluster.is_readable();
            context.wait_until(ELECTED_WITHIN, POLL, || poll(&mut cluster).is_some());
            let (server, command) = (poll(&mut cluster).unwrap_or(0), cluster.fresh_command());
            cluster.start(server, &command);
            cluster.sleep(APPLIED_WITHIN);
        });
        let submit = probe.run().failure.is_none_or(|failure| failure.class != Class::NotStarted.to_string());
        let found = *found.lock();
        Support { submit, restart: submit && found.restart, ..found }
    }

    /// The part of the code that this scenario uses. As in the graded tests, a stage's run has no checks of later stages.
    pub(crate) fn within(self, settings: &Settings) -> Support {
        let rules = settings.rules();
        Support {
            submit: self.submit && (rules.has(Feature::Commands) || rules.system != System::Raft),
            restart: self.restart && rules.has(Feature::Restarts),
            ..self
        }
    }

    /// The checks that apply to the code in this scenario.
    pub(crate) fn scope(self, settings: &Settings) -> Scope {
        match self {
            _ if settings.rules().system != System::Raft => Scope::Service,
            Support { submit: false, .. } => Scope::Elections,
            Support { restart: false, .. } => Scope::Logs,
            _ if settings.snapshots == 0 => Scope::Disk,
            _ => Scope::Snapshots,
        }
    }

    /// Returns the reason for skipping an action that needs a later stage.
    pub(crate) fn check(self, action: &Action) -> Result<(), Skip> {
        match action {
            Action::Submit(..) | Action::FinishWithCuts if !self.submit => Err(Skip::NeedsCommands),
            Action::Read(_) if !harness_raft::code().has_read_index => Err(Skip::NeedsReadIndex),
            Action::Restart(_) if !self.restart => Err(Skip::NeedsPersistence),
            _ => Ok(()),
        }
    }
}

/// Notes that a server has saved its state.
struct Saves(Arc<Mutex<Support>>);

impl Observer for Saves {
    fn observe(&self, event: &Event<'_>) {
        if matches!(event.what, What::Saved { .. }) {
            self.0.lock().restart = true;
        }
    }
}
