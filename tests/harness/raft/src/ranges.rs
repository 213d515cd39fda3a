//! Rejects a term or an index that no correct server outputs, such as the "-1" of a port from Go.
//!
//! Checks and tests compute with these numbers, so this check sees each output of a server before they do.

use harness_core::{Context, Scope, Violation, rule};
use labrpc::{Event, Message, NodeId, Observer, What};
use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Command, EntryId, Index, InstallSnapshotArgs,
    InstallSnapshotReply, RequestVoteArgs, RequestVoteReply, SavedState, Term,
};

use crate::decoder::RaftFact;

/// No log of a cluster comes near this index, and the checks keep a list with a place for each entry.
const CLUSTER_INDEX_MAX: Index = 10_000_000;

/// Any higher number is a negative one that has wrapped around.
const NUMBER_MAX: u64 = i64::MAX as u64;

const RETURNED_ENTRY: &str = "returned an entry";

/// An output of a server. Its methods end the run if a number in it is out of range.
#[derive(Clone, Copy)]
struct Output<'a> {
    context: &'a Context,
    node: NodeId,
    /// What the server did, such as "saved a state".
    action: &'a str,
    index_max: u64,
}

impl<'a> Output<'a> {
    #[inline]
    fn of(context: &'a Context, node: NodeId, action: &'a str) -> Output<'a> {
        Output { context, node, action, index_max: NUMBER_MAX }
    }

    #[inline]
    fn term(self, field: &str, term: Term) {
        if term > NUMBER_MAX {
            self.reject(field, term);
        }
    }

    #[inline]
    fn index(self, field: &str, index: Index) {
        if index as u64 > self.index_max {
            self.reject(field, index as u64);
        }
    }

    #[inline]
    fn entry(self, entry: EntryId) {
        self.index("index", entry.index);
        self.term("term", entry.term);
    }

    #[cold]
    fn reject(self, field: &str, number: u64) {
        let Some(server) = self.context.nodes().server_on(self.node) else { return };
        let meaning = match number > NUMBER_MAX {
            true => format!("{} wrapped around", number as i64),
            false => "far beyond any log of this run".into(),
        };
        self.context.involve(rule::NUMBERS_IN_RANGE, [self.node]);
        self.context.end_run(Violation::new(
            rule::NUMBERS_IN_RANGE,
            "terms and indexes count up from 0, which stands for \"none yet\"",
            format!("S{server} {} with `{field}` {number}, which is {meaning}", self.action),
        ));
    }
}

/// Records and checks the result of `start` or `change_configuration`.
pub(crate) fn note_taken(context: &Context, node: NodeId, entry: EntryId, command: Command) {
    context.world().note_fact(node, || RaftFact::Took { entry, command });
    Output::of(context, node, RETURNED_ENTRY).entry(entry);
}

/// Records and checks the result of `get_state`.
pub(crate) fn note_state(context: &Context, node: NodeId, term: Term, is_leader: bool) {
    context.world().note_fact(node, || RaftFact::State { term, is_leader });
    Output::of(context, node, "returned from `get_state`").term("term", term);
}

/// Records and checks the result of `read_index`.
pub(crate) fn note_read_index(context: &Context, node: NodeId, index: Option<Index>) {
    context.world().note_fact(node, || RaftFact::ReadIndex(index));
    Output::of(context, node, "returned from `read_index`").index("index", index.unwrap_or(0));
}

/// Checks the outputs of the servers of a context.
#[derive(Clone)]
pub(crate) struct Ranges {
    context: Context,
    index_max: u64,
}

impl Ranges {
    pub(crate) fn of_cluster(context: &Context) -> Ranges {
        Ranges { context: context.clone(), index_max: CLUSTER_INDEX_MAX as u64 }
    }

    /// A script may hand its server any index.
    pub(crate) fn of_script(context: &Context) -> Ranges {
        Ranges { context: context.clone(), index_max: NUMBER_MAX }
    }

    #[inline]
    fn output<'a>(&'a self, node: NodeId, action: &'a str) -> Output<'a> {
        Output { context: &self.context, node, action, index_max: self.index_max }
    }

    /// Checks the result of `start` or `change_configuration`.
    pub(crate) fn check_taken(&self, node: NodeId, entry: EntryId) {
        self.output(node, RETURNED_ENTRY).entry(entry);
    }

    /// Checks what a service has received from the server on `node`.
    pub(crate) fn check_applied(&self, node: NodeId, message: &ApplyMsg) {
        let output = self.output(node, "sent its service a message");
        match *message {
            ApplyMsg::Command { index, .. } => output.index("index", index),
            ApplyMsg::Snapshot { index, term, .. } => output.entry(EntryId { index, term }),
        }
    }

    fn check_message(&self, message: &Message<'_>) {
        let Some(body) = message.body.map(|body| body.as_any()) else { return };
        let output = |action| self.output(message.from.node, action);
        if let Some(args) = body.downcast_ref::<AppendEntriesArgs>() {
            let output = output("sent AppendEntries");
            output.term("term", args.term);
            // Before stage 2B, this field may have any value.
            if self.context.scope() >= Scope::Logs {
                output.index("prev_log_index", args.prev_log_index);
            }
        } else if let Some(reply) = body.downcast_ref::<AppendEntriesReply>() {
            output("replied to AppendEntries").term("term", reply.term);
        } else if let Some(args) = body.downcast_ref::<RequestVoteArgs>() {
            output("sent RequestVote").term("term", args.term);
        } else if let Some(reply) = body.downcast_ref::<RequestVoteReply>() {
            output("replied to RequestVote").term("term", reply.term);
        } else if let Some(args) = body.downcast_ref::<InstallSnapshotArgs>() {
            let output = output("sent InstallSnapshot");
            output.term("term", args.term);
            output.index("last_included_index", args.last_included_index);
        } else if let Some(reply) = body.downcast_ref::<InstallSnapshotReply>() {
            output("replied to InstallSnapshot").term("term", reply.term);
        }
    }
}

impl Observer for Ranges {
    #[inline]
    fn observe(&self, event: &Event<'_>) {
        match event.what {
            What::Sent(message) => self.check_message(message),
            What::Saved { node, body, .. } => {
                let Some(state) = body.as_any().downcast_ref::<SavedState>() else { return };
                let output = self.output(*node, "saved a state");
                output.term("current_term", state.current_term);
                output.index("last_included.index", state.last_included.index);
            }
            _ => {}
        }
    }
}
