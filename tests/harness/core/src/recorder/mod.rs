//! Records a run: translates simulator events into trace events, from which reports and diagrams are built.

pub(crate) mod execution;
pub(crate) mod variables;

use std::any::Any;
use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt::Write as _;
use std::rc::Rc;
use std::sync::Arc;

use labrpc::{Acted, Body, Event, Leg, Message, NodeId, Observer, What, World};
use labtrace::requests::{ServiceMessage, message_name, with_message_names};
use labtrace::{Direction, EventKind, Message as TracedMessage, Outline, Payload, Saved, Stall, Writer};
use parking_lot::Mutex;

use self::execution::ExecutionRecorder;
use self::variables::{Inspection, VariableRecorder};
use crate::abbreviation::abbreviated;
use crate::fact::Fact;

/// A trace that is being written. It outlives the run.
pub type OpenTrace = Arc<Mutex<Writer>>;

/// Decodes a lab's own types for the trace. If a function returns `None`, only the `Debug` text is recorded.
#[derive(Clone, Copy, Debug)]
pub struct Decoder {
    /// Decodes a request between servers.
    pub request: fn(&dyn Body) -> Option<Outline>,
    /// Decodes the reply to such a request.
    pub reply: fn(&dyn Body) -> Option<ReplyOutline>,
    /// Decodes a saved state, given the number of log entries that were already on disk.
    pub saved: fn(&dyn Body, usize) -> Option<Saved>,
    /// Decodes a fact that the lab's harness has recorded.
    pub fact: fn(&dyn Body) -> Option<EventKind>,
}

impl Decoder {
    /// Decodes nothing.
    pub const NONE: Decoder =
        Decoder { request: |_| None, reply: |_| None, saved: |_, _| None, fact: |_| None };
}

/// Decodes a client's request, or the reply to it.
pub(crate) type ServiceDecoder = fn(&dyn Any) -> Option<ServiceMessage>;

/// A lab sets it after the recording has begun.
pub(crate) type SharedServiceDecoder = Arc<Mutex<Option<ServiceDecoder>>>;

/// The parts of a server-to-server reply that a trace retains.
#[derive(Clone, Copy, Debug)]
pub struct ReplyOutline {
    /// The sender's term.
    pub term: u64,
    /// True if it grants a vote or accepts entries.
    pub is_positive: bool,
    /// The last log index, if the sender reports it.
    pub log_end: Option<usize>,
}

/// Adds each event to a trace, and then forwards it.
pub(crate) struct Recorder {
    world: World,
    trace: OpenTrace,
    decoder: &'static Decoder,
    service_decoder: SharedServiceDecoder,
    variables: Rc<VariableRecorder>,
    next: Rc<dyn Observer>,
    /// The text of the current event. The buffer is reused.
    text: RefCell<String>,
}

impl Recorder {
    pub(crate) fn new(
        world: World,
        trace: OpenTrace,
        (decoder, service_decoder): (&'static Decoder, SharedServiceDecoder),
        execution: Arc<Mutex<ExecutionRecorder>>,
        inspection: Inspection,
        next: Rc<dyn Observer>,
    ) -> Recorder {
        let variables = Rc::new(VariableRecorder::new(world.clone(), trace.clone(), execution, inspection));
        world.set_watcher(variables.clone());
        Recorder { world, trace, decoder, service_decoder, variables, next, text: RefCell::default() }
    }
}

impl Observer for Recorder {
    fn observe(&self, event: &Event<'_>) {
        if matches!(event.what, What::NodeStarted { .. }) {
            self.trace.lock().named(self.world.names());
        }
        labrpc::unmetered(|| {
            let mut text = self.text.borrow_mut();
            text.clear();
            let mut trace = self.trace.lock();
            let before = trace.added();
            enter(&mut trace, self.decoder, event, &mut text);
            if let (What::Sent(Message { body: Some(body), .. }), Some(decode)) =
                (event.what, *self.service_decoder.lock())
                && let Some(decoded) = decode((*body).as_any())
            {
                trace.decoded(decoded);
            }
            if trace.added() > before {
                self.variables.event(&mut trace, event.what);
            }
        });
        // A check may end the run, in which case this never returns.
        self.next.observe(event);
    }
}

/// Adds an event to a trace. `text` is an empty buffer for its description.
fn enter(trace: &mut Writer, decoder: &Decoder, event: &Event<'_>, text: &mut String) {
    let at = event.at;
    let mut say = |body: &dyn Body| {
        write!(text, "{body:?}").expect("writing to a String cannot fail");
        if let Cow::Owned(short) = abbreviated(text) {
            *text = short;
        }
    };
    match *event.what {
        What::Sent(message) => {
            message.body.into_iter().for_each(&mut say);
            sent(trace, decoder, event, message, text);
        }
        What::Delivered(message) if message.leg == Leg::Request => {
            trace.request_arrived(at, place(message.to), message.call, message.delivery);
        }
        What::Delivered(message) => {
            trace.fate(at, place(message.to), key(message), "", |sent| EventKind::Received { sent });
        }
        What::Lost(message, why) => {
            let from = place(message.from.node);
            trace.fate(at, from, key(message), &why.to_string(), |sent| EventKind::Lost { sent });
        }
        What::Held(message) => {
            trace.fate(at, place(message.from.node), key(message), "", |sent| EventKind::Held { sent });
        }
        What::Unanswered { from, call, .. } => {
            trace.fate(at, place(from.node), (call, 0), "", |sent| EventKind::Unanswered { sent });
        }
        What::Saved { node, kept, body, blob, .. } => {
            text.push_str("saved ");
            write!(text, "{body:?}").expect("writing to a String cannot fail");
            match (decoder.saved)(body, kept) {
                Some(saved) => trace.saved(at, place(node), text, saved, blob.map(|blob| blob.len())),
                None => drop(trace.add(at, place(node), text, EventKind::Note)),
            }
        }
        What::Network { text } => drop(trace.add(at, 0, &with_message_names(text), EventKind::Network)),
        What::Note { node, text } => drop(trace.add(at, place(node), text, EventKind::Note)),
        What::Fact { node, body } => {
            if let Some(Acted { stall }) = body.as_any().downcast_ref() {
                trace.acted(*stall, at);
                return;
            }
            say(body);
            let deed = body.as_any().downcast_ref().map(Fact::kind).or_else(|| (decoder.fact)(body));
            trace.add(at, place(node), text, deed.unwrap_or(EventKind::Note));
        }
        What::Stalled(stall) => {
            let labrpc::Stall { thread, after, line, until, .. } = stall.clone();
            let recorded = Stall { thread: with_message_names(&thread), after, line, until, then: None };
            trace.stalled(at, place(stall.node), &with_message_names(&stall.to_string()), recorded);
        }
        What::WentOn { stall, line } => trace.went_on(stall, line),
        What::NodeStarted { node, incarnation } => {
            trace.add(at, place(node), &event.what.describe(), EventKind::Started(incarnation));
        }
        What::NodeCrashed { node, .. } => {
            trace.add(at, place(node), &event.what.describe(), EventKind::Crashed);
        }
        What::NodePaused { node } | What::NodeResumed { node } => {
            trace.pause(at, place(node), matches!(event.what, What::NodePaused { .. }));
            trace.add(at, place(node), &event.what.describe(), EventKind::Fault);
        }
        What::NodeSlowed { node, .. } | What::NodeStalls { node, .. } => {
            trace.add(at, place(node), &event.what.describe(), EventKind::Fault);
        }
        What::ClockRate { node, rate } => {
            trace.clock_rate(at, place(node), rate);
            trace.add(at, place(node), &event.what.describe(), EventKind::Fault);
        }
    }
}

fn sent(trace: &mut Writer, decoder: &Decoder, event: &Event<'_>, message: &Message<'_>, text: &str) {
    let (from, to) = (place(message.from.node), place(message.to));
    let parcel = |said| {
        let kind = message_name(message.kind);
        TracedMessage { call: message.call, to, kind, way: Direction::Request, said, lost: None }
    };
    if message.leg == Leg::Request {
        let outline = message.body.and_then(decoder.request);
        let said = outline.map_or(Payload::Other, |outline| Payload::Request(Arc::new(outline)));
        trace.request(event.at, from, text, parcel(said));
        return;
    }
    let answer = message.body.and_then(decoder.reply).zip(trace.request_of(message.call));
    let said = answer.map_or(Payload::Other, |(ReplyOutline { term, is_positive, log_end }, to)| {
        Payload::Reply { to, term, is_positive, log_end }
    });
    trace.reply(event.at, from, text, parcel(said), message.delivery);
}

fn place(node: NodeId) -> usize {
    node.0 as usize
}

/// Returns a message's call ID and, for a reply, the delivery ID of its request.
fn key(message: &Message<'_>) -> (u64, u64) {
    match message.leg {
        Leg::Request => (message.call, 0),
        Leg::Reply => (message.call, message.delivery),
    }
}
