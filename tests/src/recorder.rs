//! Records a run: it translates the world's events into those of a trace.
//!
//! Reports, `cargo lab trace` and pictures are made from the trace. Everything that does not need the types
//! of students' code is in the crate `labtrace`, which an edit to that code does not rebuild.

use std::cell::RefCell;
use std::fmt::Write as _;
use std::rc::Rc;
use std::sync::Arc;

use labraft::{AppendEntriesReply, PersistentState};
use labrpc::{Acted, Body, Event, Leg, Message, NodeId, Observer, What, World};
use labtrace::{Call, Deed, Entries, EntryId, Outline, Parcel, Said, Saved, Stall, Way, Writer};
use parking_lot::Mutex;

use crate::entry_id::{last_log_entry, previous_entry};
use crate::fact::Fact;
use crate::message::{RaftReply, RaftRequest};

/// A trace that is being written. It outlives the run.
pub(crate) type OpenTrace = Arc<Mutex<Writer>>;

/// Has `judge` observe the world. If the run is recorded, adds every event to `trace` first.
pub(crate) fn observe(world: &World, trace: &OpenTrace, judge: Rc<dyn Observer>) {
    if world.is_recording() {
        let trace = trace.clone();
        world.observe(Rc::new(Recorder {
            world: world.clone(),
            trace,
            judge: Some(judge),
            text: RefCell::default(),
        }));
    } else {
        world.observe(judge);
    }
}

/// Adds every event of a world without a judge to `trace`, if the run is recorded.
pub(crate) fn record(world: &World, trace: &OpenTrace) {
    if world.is_recording() {
        world.observe(Rc::new(Recorder {
            world: world.clone(),
            trace: trace.clone(),
            judge: None,
            text: RefCell::default(),
        }));
    }
}

struct Recorder {
    world: World,
    trace: OpenTrace,
    judge: Option<Rc<dyn Observer>>,
    /// The text of the current event. The buffer is reused.
    text: RefCell<String>,
}

impl Observer for Recorder {
    fn observe(&self, event: &Event<'_>) {
        if matches!(event.what, What::NodeStarted { .. }) {
            self.trace.lock().named(self.world.names());
        }
        {
            let mut text = self.text.borrow_mut();
            text.clear();
            enter(&mut self.trace.lock(), event, &mut text);
        }
        // The judge may end the run, and then it never returns.
        if let Some(judge) = &self.judge {
            judge.observe(event);
        }
    }
}

/// Adds an event to a trace. `text` is an empty buffer for its description.
fn enter(trace: &mut Writer, event: &Event<'_>, text: &mut String) {
    let at = event.at;
    let mut say = |body: &dyn Body| write!(text, "{body:?}").expect("a String takes any text");
    match *event.what {
        What::Sent(message) => {
            message.body.into_iter().for_each(&mut say);
            sent(trace, event, message, text);
        }
        What::Delivered(message) if message.leg == Leg::Request => {
            trace.request_arrived(at, place(message.to), message.call, message.delivery);
        }
        What::Delivered(message) => {
            trace.fate(at, place(message.to), key(message), "", |sent| Deed::Received { sent });
        }
        What::Lost(message, why) => {
            let from = place(message.from.node);
            trace.fate(at, from, key(message), &why.to_string(), |sent| Deed::Lost { sent });
        }
        What::Held(message) => {
            trace.fate(at, place(message.from.node), key(message), "", |sent| Deed::Held { sent });
        }
        What::Unanswered { from, call, .. } => {
            trace.fate(at, place(from.node), (call, 0), "", |sent| Deed::Unanswered { sent });
        }
        What::Saved { node, kept, body, .. } => {
            text.push_str("saved ");
            write!(text, "{body:?}").expect("a String takes any text");
            let state = body.as_any().downcast_ref::<PersistentState>();
            let deed = state.map_or(Deed::Note, |state| Deed::Saved(Box::new(saved(state, kept))));
            trace.add(at, place(node), text, deed);
        }
        What::Network { text } => drop(trace.add(at, 0, text, Deed::Network)),
        What::Note { node, text } => drop(trace.add(at, place(node), text, Deed::Note)),
        What::Fact { node, body } => {
            if let Some(Acted { stall }) = body.as_any().downcast_ref() {
                trace.acted(*stall, at);
                return;
            }
            say(body);
            let fact = body.as_any().downcast_ref::<Fact>();
            trace.add(at, place(node), text, fact.map_or(Deed::Note, deed_of));
        }
        What::Stalled(stall) => {
            let labrpc::Stall { thread, after, line, until, .. } = stall.clone();
            let recorded = Stall { thread, after, line, until, then: None };
            trace.stalled(at, place(stall.node), &stall.to_string(), recorded);
        }
        What::WentOn { stall, line } => trace.went_on(stall, line),
        What::NodeStarted { node, incarnation } => {
            trace.add(at, place(node), &event.what.in_words(), Deed::Started(incarnation));
        }
        What::NodeCrashed { node, .. } => {
            trace.add(at, place(node), &event.what.in_words(), Deed::Crashed);
        }
        What::NodePaused { node }
        | What::NodeResumed { node }
        | What::NodeSlowed { node, .. }
        | What::NodeStalls { node, .. }
        | What::ClockRate { node, .. } => {
            trace.add(at, place(node), &event.what.in_words(), Deed::Fault);
        }
    }
}

fn sent(trace: &mut Writer, event: &Event<'_>, message: &Message<'_>, text: &str) {
    let (from, to) = (place(message.from.node), place(message.to));
    let parcel = |said| {
        let (call, kind) = (message.call, message.kind);
        Parcel { call, to, kind, way: Way::Request, said, lost: None }
    };
    if message.leg == Leg::Request {
        let outline = message.body.and_then(outline_of);
        let said = outline.map_or(Said::Other, |outline| Said::Request(Arc::new(outline)));
        trace.request(event.at, from, text, parcel(said));
        #[cfg(feature = "kv")]
        if let Some(marks) = message.body.and_then(crate::kv::marks_of_finder) {
            trace.mark_operation(from, marks);
        }
        return;
    }
    let answer = message.body.and_then(answer_of).zip(trace.request_of(message.call));
    let said = answer.map_or(Said::Other, |((term, is_positive, log_end), to)| Said::Reply {
        to,
        term,
        is_positive,
        log_end,
    });
    trace.reply(event.at, from, text, parcel(said), message.delivery);
}

fn place(node: NodeId) -> usize {
    node.0 as usize
}

/// The number of a message's call and, for a reply, of the delivery that it answers.
fn key(message: &Message<'_>) -> (u64, u64) {
    match message.leg {
        Leg::Request => (message.call, 0),
        Leg::Reply => (message.call, message.delivery),
    }
}

fn entry(labraft::EntryId { index, term }: labraft::EntryId) -> EntryId {
    EntryId { index, term }
}

/// The outline of the request with this body; `None` if it is not one from the paper.
fn outline_of(body: &dyn Body) -> Option<Outline> {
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

/// The term of the reply with this body, whether it grants a vote or accepts entries, and where the server
/// says that its log ends; `None` if it is not one from the paper.
fn answer_of(body: &dyn Body) -> Option<(u64, bool, Option<usize>)> {
    let reply = RaftReply::of(body)?;
    let log_end = match &reply {
        RaftReply::Append(AppendEntriesReply { success: false, conflict: Some(hint), .. })
            if hint.term.is_none() =>
        {
            hint.index.checked_sub(1)
        }
        _ => None,
    };
    Some((reply.term(), reply.is_positive(), log_end))
}

/// What a server has saved. The first `kept` entries of its log were on the disk before.
fn saved(state: &PersistentState, kept: usize) -> Saved {
    let PersistentState { current_term: term, voted_for: vote, last_included, log } = state;
    let log = log[kept..].iter().map(|entry| (entry.term, entry.command.0.clone())).collect();
    Saved { term: *term, vote: *vote, covered: entry(*last_included), kept, log }
}

fn deed_of(fact: &Fact) -> Deed {
    match fact {
        Fact::Took { entry: taken, .. } => Deed::Took(entry(*taken)),
        Fact::State { term, is_leader } => Deed::State { term: *term, is_leader: *is_leader },
        Fact::Applied(labraft::ApplyMsg::Command { index, command }) => {
            Deed::Applied { index: *index, command: command.0.clone() }
        }
        Fact::Applied(labraft::ApplyMsg::Snapshot { index, term, .. }) => {
            Deed::AppliedSnapshot(EntryId { index: *index, term: *term })
        }
        Fact::CutOffFrom(peers) => Deed::CutOffFrom(peers.clone()),
        Fact::Measured(name) => Deed::Measured(name.clone()),
        Fact::Checked(_) => Deed::Checked,
        Fact::ReadIndex(_) => Deed::Note,
        Fact::Called { operation, key, value, .. } => {
            let marks = value.iter().map(|value| value.clone().into_bytes()).collect();
            Deed::Called(Box::new(Call { operation: *operation, key: key.clone(), marks }))
        }
        Fact::Returned { operation, .. } => Deed::Returned { operation: *operation },
    }
}
