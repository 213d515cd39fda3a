//! Coverage probes for the races and boundary values that a cluster reaches.

use harness_core::Context;
use raft_types::{ApplyMsg, EntryId, Index, SavedState, Term};

use super::cluster_state::holds;
use super::raft_event::RaftEvent;
use crate::entry_id::entry_id;
use crate::message::RaftRequest;

/// A command of at least this many bytes counts as large.
const LARGE: usize = 50_000;

/// Reports situations as they occur. It checks nothing.
pub(crate) struct Situations {
    context: Context,
    /// For each server, the highest term in a request that its current incarnation has received.
    heard: Vec<Term>,
    /// For each server, the last index that its saved snapshot covers.
    covered: Vec<Index>,
    /// For each server, the last configuration entry in its saved log.
    changes: Vec<Option<EntryId>>,
}

impl Situations {
    /// `None` unless coverage is being measured.
    pub(crate) fn new(context: &Context) -> Option<Situations> {
        let servers = context.nodes().servers;
        context.is_probing().then(|| Situations {
            context: context.clone(),
            heard: vec![0; servers],
            covered: vec![0; servers],
            changes: vec![None; servers],
        })
    }

    pub(crate) fn on_event(&mut self, seen: &RaftEvent<'_>) {
        let Situations { context, heard, covered, changes } = self;
        let probe_if = |is_reached: bool, situation: &str| {
            if is_reached {
                context.probe(situation);
            }
        };
        match *seen {
            RaftEvent::RequestDelivered { to, request, .. } => {
                let is_stalled = context.world().stalled_threads(context.nodes().of(to.server)) > 0;
                let (term, is_snapshot) = (request.term(), matches!(request, RaftRequest::Snapshot(_)));
                probe_if(is_stalled, &format!("{} while a thread is stalled", request.kind()));
                probe_if(term < heard[to.server], &format!("{} with a stale term", request.kind()));
                probe_if(
                    is_snapshot && term > heard[to.server],
                    "InstallSnapshot as the first request of a term",
                );
                heard[to.server] = term.max(heard[to.server]);
            }
            RaftEvent::ReplyDelivered { request, reply, .. } => {
                probe_if(
                    reply.term() > request.term(),
                    &format!("higher term in a reply to {}", request.kind()),
                );
            }
            RaftEvent::Applied { by, message: ApplyMsg::Command { command, .. } } => {
                let when = if by.number > 1 { " after a restart" } else { "" };
                probe_if(heard.len() == 1, &format!("command applied by a single server{when}"));
                probe_if(command.0.is_empty(), &format!("empty command applied{when}"));
                probe_if(command.0.len() >= LARGE, &format!("large command applied{when}"));
            }
            RaftEvent::Saved { by, state, snapshot, .. } => {
                covered[by.server] = state.last_included.index;
                let before = std::mem::replace(&mut changes[by.server], last_change(state));
                probe_if(before.is_some_and(|change| !holds(state, change)), "configuration entry truncated");
                probe_if(
                    snapshot.is_some() && changes[by.server].is_some(),
                    "snapshot before a configuration entry",
                );
            }
            RaftEvent::Attached { how, configuration: Some(_), .. } => {
                context.probe(format_args!("snapshot {how} with a configuration"));
            }
            RaftEvent::RequestLeft { from, request: RaftRequest::Vote(args), .. } => {
                let last = args.last_log_index;
                probe_if(last > 0 && last == covered[from.server], "candidate with a fully compacted log");
            }
            RaftEvent::ReadIndex { of, index, .. } => {
                probe_if(index == covered[of.server], "read index at the end of the snapshot");
                probe_if(heard.len() == 1 && of.number > 1, "read index from a restarted single server");
            }
            RaftEvent::Crashed { incarnation } => {
                let has_heard = std::mem::take(&mut heard[incarnation.server]) > 0;
                probe_if(incarnation.number > 1 && !has_heard, "second crash before any request");
            }
            _ => {}
        }
    }
}

fn last_change(state: &SavedState) -> Option<EntryId> {
    let place = state.log.iter().rposition(|entry| entry.command.configuration().is_some())?;
    Some(entry_id(state.last_included.index + 1 + place, state.log[place].term))
}
