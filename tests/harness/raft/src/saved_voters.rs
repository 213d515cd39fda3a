//! Records in the trace which voters each server has saved, for a cluster whose membership can change.

use std::cell::RefCell;
use std::rc::Rc;

use harness_core::{Context, Observers};
use labrpc::{Event, Observer, What};
use labtrace::{SavedVoters, micros};
use raft_types::{Bytes, Configuration, Index, SavedState, ServerId, Term};

/// The checks must come after `observers`, so that the trace has the save that a check rejects.
pub(crate) fn record_voters(context: &Context, initial: Configuration, observers: &Observers) {
    if !context.world().is_recording() {
        return;
    }
    context.note_setup(|| format!("the initial configuration is {initial}"));
    let servers = context.nodes().servers;
    let empty = OnDisk { attached: initial, latest: initial, entry: None };
    let disks = RefCell::new(vec![empty; servers]);
    let recorder = VoterRecorder { context: context.clone(), initial, disks };
    for server in 0..servers {
        recorder.record(server, empty);
    }
    observers.add(Rc::new(recorder));
}

struct VoterRecorder {
    context: Context,
    initial: Configuration,
    /// By server.
    disks: RefCell<Vec<OnDisk>>,
}

#[derive(Clone, Copy)]
struct OnDisk {
    /// The configuration as of the snapshot.
    attached: Configuration,
    latest: Configuration,
    /// The index and the term of the entry with the latest one, if the log has it.
    entry: Option<(Index, Term)>,
}

impl Observer for VoterRecorder {
    fn observe(&self, event: &Event<'_>) {
        if let What::Saved { node, body, blob, .. } = *event.what
            && let Some(server) = self.context.nodes().server_on(node)
            && let Some(state) = body.as_any().downcast_ref()
        {
            self.saved(server, state, blob);
        }
    }
}

impl VoterRecorder {
    fn saved(&self, server: ServerId, state: &SavedState, snapshot: Option<&Bytes>) {
        let disk = &mut self.disks.borrow_mut()[server];
        if let Some(snapshot) = snapshot {
            disk.attached = Configuration::attached_to(snapshot).unwrap_or(self.initial);
        }
        let before = (disk.latest, disk.entry);
        disk.latest = disk.attached;
        disk.entry = None;
        for (position, entry) in state.log.iter().enumerate().rev() {
            if let Some(configuration) = entry.command.configuration() {
                disk.latest = configuration;
                // A faulty server may save any index.
                disk.entry = Some((state.last_included.index.saturating_add(position + 1), entry.term));
                break;
            }
        }
        if (disk.latest, disk.entry) != before {
            self.record(server, *disk);
        }
    }

    fn record(&self, server: ServerId, disk: OnDisk) {
        self.context.trace().lock().saved_voters(SavedVoters {
            at_us: micros(self.context.world().now()),
            node: self.context.nodes().of(server).0 as usize,
            voters: disk.latest.voters().collect(),
            entry: disk.entry,
        });
    }
}
