//! Decodes Raft's messages, saved states and calls for the trace.

use std::fmt::{self, Debug, Formatter};

use harness_core::{Decoder, ReplyOutline};
use labrpc::channel::Receiver;
use labrpc::{Body, NodeId, World};
use labtrace::{Entries, EntryId, EventKind, Outline, Saved};
use raft_types::{
    AppendEntriesReply, ApplyMsg, Bytes, ChangeError, Command, Configuration, Index, SavedState, Term,
};

use crate::entry_id::{last_log_entry, previous_entry};
use crate::message::{RaftReply, RaftRequest};

/// The decoder for Raft runs.
pub const DECODER: Decoder = Decoder { request, reply, saved, fact };

/// What the harness learns about a server from calls to its public interface.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum RaftFact {
    /// `start` or `change_configuration` has accepted this command.
    Took { entry: raft_types::EntryId, command: Command },
    /// `get_state` has returned a different result than before.
    State { term: Term, is_leader: bool },
    /// `read_index` has returned this index, or an error (`None`).
    ReadIndex(Option<Index>),
    /// `change_configuration` has returned a different error than before.
    Refused { new: Configuration, error: ChangeError },
    /// The service has received this message.
    Applied(ApplyMsg),
}

impl Debug for RaftFact {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            RaftFact::Took { entry, command } => write!(f, "accepts {command:?} as entry {entry}"),
            RaftFact::State { term, is_leader: true } => {
                write!(f, "reports that it is leader in term {term}")
            }
            RaftFact::State { term, is_leader: false } => {
                write!(f, "reports term {term}, and that it is not leader")
            }
            RaftFact::ReadIndex(Some(index)) => write!(f, "returns read index {index}"),
            RaftFact::ReadIndex(None) => f.write_str("returns an error from read_index"),
            RaftFact::Refused { new, error } => write!(f, "returns {error:?} for the configuration {new}"),
            RaftFact::Applied(message) => write!(f, "applies {message:?}"),
        }
    }
}

/// Adds the messages that a service takes from `applied` to the trace, without a thread in between.
#[doc(hidden)]
pub fn record_deliveries(world: &World, node: NodeId, applied: &Receiver<ApplyMsg>) {
    world.note_receipts(node, applied, |message| RaftFact::Applied(message.clone()));
}

fn fact(body: &dyn Body) -> Option<EventKind> {
    Some(match body.as_any().downcast_ref()? {
        RaftFact::Took { entry: taken, .. } => EventKind::Took(entry(*taken)),
        RaftFact::State { term, is_leader } => EventKind::State { term: *term, is_leader: *is_leader },
        RaftFact::Applied(ApplyMsg::Command { index, command }) => {
            EventKind::Applied { index: *index, command: shown(command) }
        }
        RaftFact::Applied(ApplyMsg::Snapshot { index, term, .. }) => {
            EventKind::AppliedSnapshot(EntryId { index: *index, term: *term })
        }
        RaftFact::ReadIndex(_) | RaftFact::Refused { .. } => EventKind::Note,
    })
}

/// A command as the trace stores it. A configuration becomes text, which every viewer can show.
fn shown(command: &Command) -> Bytes {
    command
        .configuration()
        .map_or_else(|| command.0.clone(), |voters| format!("{voters:?}").into_bytes().into())
}

fn entry(raft_types::EntryId { index, term }: raft_types::EntryId) -> EntryId {
    EntryId { index, term }
}

/// The outline of the request with this body; `None` if it is not one of the paper's RPCs.
fn request(body: &dyn Body) -> Option<Outline> {
    Some(match RaftRequest::of(body)? {
        RaftRequest::Append(args) => {
            let command = match &args.entries[..] {
                [entry] => Some(format!("{:?}", entry.command).into()),
                _ => None,
            };
            let terms = args.entries.iter().map(|entry| entry.term);
            let entries = Entries::new(entry(previous_entry(&args)), terms, command);
            Outline::Append { term: args.term, entries, commit: args.leader_commit }
        }
        RaftRequest::Vote(args) => Outline::Vote { term: args.term, last: entry(last_log_entry(&args)) },
        RaftRequest::Snapshot(args) => Outline::Snapshot {
            term: args.term,
            covered: EntryId { index: args.last_included_index, term: args.last_included_term },
        },
    })
}

/// The outline of the reply with this body; `None` if it is not one of the paper's RPCs.
fn reply(body: &dyn Body) -> Option<ReplyOutline> {
    let reply = RaftReply::of(body)?;
    let log_end = match &reply {
        RaftReply::Append(AppendEntriesReply { success: false, conflict: Some(hint), .. })
            if hint.term.is_none() =>
        {
            hint.index.checked_sub(1)
        }
        _ => None,
    };
    Some(ReplyOutline { term: reply.term(), is_positive: reply.is_positive(), log_end })
}

/// Decodes a saved state. The first `kept` entries of the saved log were already on disk.
fn saved(body: &dyn Body, kept: usize) -> Option<Saved> {
    let SavedState { current_term: term, voted_for: vote, last_included, log } =
        body.as_any().downcast_ref()?;
    let log = log[kept..].iter().map(|entry| (entry.term, shown(&entry.command))).collect();
    Some(Saved { term: *term, vote: *vote, covered: entry(*last_included), kept, log })
}
