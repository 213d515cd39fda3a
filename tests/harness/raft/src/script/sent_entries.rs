//! Checks each AppendEntries that S0 sends. Scripted peers may accept anything, so a wrong request could go unnoticed.

use std::cell::{Cell, RefCell};

use harness_core::{Context, Violation, node_of, rule};
use labrpc::{Event, Leg, Observer, What};
use raft_types::{AppendEntriesArgs, EntryId, Index, SavedState, Term};

use crate::checks::entry_terms::check_entry_terms;

pub(super) struct SentEntries {
    context: Context,
    /// The terms of S0's entries from index 1, while the script knows all of them.
    log: RefCell<Option<Vec<Term>>>,
    /// The last index of S0's snapshot. S0 no longer knows the terms before it.
    compacted: Cell<Index>,
}

impl SentEntries {
    pub(super) fn new(context: &Context) -> SentEntries {
        SentEntries { context: context.clone(), log: RefCell::default(), compacted: Cell::default() }
    }

    pub(super) fn set_log(&self, terms: &[Term]) {
        self.log.replace(Some(terms.into()));
    }

    pub(super) fn forget_log(&self) {
        self.log.take();
    }

    /// Runs a call of `start`. The log is unknown until that returns.
    pub(super) fn during_start(&self, start: impl FnOnce() -> Option<EntryId>) -> Option<EntryId> {
        let log = self.log.take();
        let entry = start()?;
        if let Some(mut log) = log
            && entry.index == log.len() + 1
        {
            log.push(entry.term);
            self.log.replace(Some(log));
        }
        Some(entry)
    }

    fn check(&self, args: &AppendEntriesArgs) -> Result<(), Violation> {
        check_entry_terms(0, args)?;
        let index = args.prev_log_index;
        let Some(log) = &*self.log.borrow() else { return Ok(()) };
        if index == 0 || index < self.compacted.get() {
            return Ok(());
        }
        let fact = match log.get(index - 1) {
            Some(&term) if term == args.prev_log_term => return Ok(()),
            Some(term) => format!("its entry {index} has term {term}"),
            None => format!("its last index is {}", log.len()),
        };
        Err(Violation::new(
            rule::APPEND_NAMES_PREVIOUS,
            "the index and term of S0's entry just before the new ones, also in a heartbeat",
            format_args!(
                "S0 sent prev_log_index {index} and prev_log_term {}, but {fact}",
                args.prev_log_term
            ),
        ))
    }
}

impl Observer for SentEntries {
    fn observe(&self, event: &Event<'_>) {
        match event.what {
            What::Sent(message) if message.from.node == node_of(0) => {
                if let Some(args) = message.body.and_then(|body| body.as_any().downcast_ref())
                    && let Err(violation) = self.check(args)
                {
                    self.context.report(violation);
                }
            }
            What::Sent(message) if message.leg == Leg::Request => self.forget_log(),
            What::NodeCrashed { .. } => self.forget_log(),
            What::Saved { body, .. } => {
                if let Some(state) = body.as_any().downcast_ref::<SavedState>() {
                    self.compacted.set(state.last_included.index);
                }
            }
            _ => {}
        }
    }
}
