//! Follows the events of a run: numbers its messages, and triggers the actions that wait for a server.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use harness_core::{node_of, server_of};
use labrpc::channel::Sender;
use labrpc::{Event, InFlight, Leg, Message, Moment, NodeId, Observer, Request, What, World};
use labtrace::requests::message_name;
use parking_lot::Mutex;
use raft_types::{AppendEntriesArgs, InstallSnapshotArgs, ServerId};
use serde::{Deserialize, Serialize};

use crate::nodes::Layout;
use crate::protocol::Protocol;
use crate::scenario::{Action, MessageId, Point};
use crate::sharding::ProtocolMessage;

/// An event at which a further step could inject a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Site {
    /// This message was sent on a link that is not cut.
    Sent(MessageId),
    /// This server saved its state.
    Saved(ServerId),
    /// This server received a message. Only a search for stalls asks for these.
    Received(ServerId),
    /// This server released a lock that it took at this file name and line. Only a search for stalls asks for these.
    Unlocked(ServerId, String, u32),
    /// The same, in the traced function of this name.
    UnlockedIn(ServerId, String, u32, String),
    /// A message of a migration or a commit was sent for the first time. Lab 4 has no other sites.
    Protocol(ProtocolSite),
}

/// A message of a migration or a commit. Its times are the scenario's, which start after the first configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtocolSite {
    pub(crate) message: ProtocolMessage,
    /// The group that is called; `None` for the configuration store.
    pub(crate) group: Option<usize>,
    pub(crate) sent: Duration,
    /// A trigger that waits from this time on gets this message.
    pub(crate) armed: Duration,
}

/// The sites of a run, with their times. They outlive the run.
#[derive(Default)]
pub(crate) struct Sites {
    pub(crate) found: Mutex<Vec<(Duration, Site)>>,
    pub(crate) wanted: Wanted,
    /// The time of the run at which the scenario's clock starts.
    pub(crate) start: Mutex<Duration>,
    is_closed: AtomicBool,
}

/// The sites that a run reports.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Wanted {
    /// The amount of leadership after which sites are ignored.
    pub(crate) until: Duration,
    pub(crate) for_stalls: bool,
}

impl Sites {
    pub(crate) fn new(wanted: Wanted) -> Sites {
        Sites { wanted, ..Sites::default() }
    }

    pub(crate) fn note(&self, at: Duration, site: Site) {
        if !self.is_closed.load(Ordering::Relaxed) {
            self.found.lock().push((at, site));
        }
    }

    /// Ignores all further sites.
    pub(crate) fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }
}

/// What an action waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Awaited {
    /// The server with this number reaches the point.
    Server(usize, Point),
    Message(ProtocolMessage),
}

/// An action that waits.
pub(crate) struct Armed {
    /// The index of its step.
    pub(crate) step: usize,
    pub(crate) awaited: Awaited,
    pub(crate) action: Action<usize>,
}

impl Armed {
    /// True if the server crashes at the point itself. By the time the tester runs, it would have moved on.
    pub(crate) fn crashes_at_point(&self) -> bool {
        let Awaited::Server(server, _) = self.awaited else { return false };
        [Action::Crash(server), Action::Restart(server)].contains(&self.action)
    }
}

/// A [`MessageId`] without its ordinal, and with the numbers of its nodes.
type Series<'a> = (usize, usize, bool, &'a str);

/// The observer of a scenario's run.
pub(crate) struct Events {
    world: World,
    layout: Layout,
    /// The call ID of each message, in the order in which they were sent.
    calls: RefCell<BTreeMap<Series<'static>, Vec<u64>>>,
    armed: RefCell<Vec<Armed>>,
    triggered: Sender<Armed>,
    sites: Arc<Sites>,
    /// Only lab 4 has one.
    pub(crate) protocol: RefCell<Option<Protocol>>,
}

impl Events {
    pub(crate) fn new(world: World, layout: Layout, triggered: Sender<Armed>, sites: Arc<Sites>) -> Events {
        Events {
            world,
            layout,
            calls: RefCell::default(),
            armed: RefCell::default(),
            triggered,
            sites,
            protocol: RefCell::default(),
        }
    }

    /// The call ID of a message; `None` if it has not been sent.
    pub(crate) fn call_of(&self, message: &MessageId) -> Option<u64> {
        let calls: &BTreeMap<Series<'_>, _> = &self.calls.borrow();
        let [from, to] = [message.from, message.to].map(|end| self.layout.number(end));
        let series_of = |kind| calls.get(&(from?, to?, message.is_reply, kind));
        let mut in_any_case =
            calls.keys().map(|&(.., kind)| kind).filter(|kind| kind.eq_ignore_ascii_case(&message.kind));
        let series = series_of(&*message.kind).or_else(|| in_any_case.find_map(series_of))?;
        series.get(message.ordinal.checked_sub(1)?).copied()
    }

    /// The number of vote requests that a server has sent. Any kind that is not in the paper counts, such as PreVote.
    pub(crate) fn vote_requests(&self, server: ServerId) -> usize {
        let asks_for_votes = |&(from, _, is_reply, kind): &Series<'_>| {
            from == server
                && !is_reply
                && ![AppendEntriesArgs::KIND, InstallSnapshotArgs::KIND].contains(&kind)
        };
        self.calls
            .borrow()
            .iter()
            .filter(|(series, _)| asks_for_votes(series))
            .map(|(_, calls)| calls.len())
            .sum()
    }

    /// Sends `armed` to the `triggered` channel when its server next reaches the point.
    pub(crate) fn arm(&self, armed: Armed) {
        if let Awaited::Server(server, Point::BeforeSave) = armed.awaited {
            // No event precedes a save, so the crash itself is the trigger.
            self.world.crash_at(node_of(server), Moment::BeforeSave, 1, InFlight::Delivered);
        }
        self.armed.borrow_mut().push(armed);
    }

    /// Cancels the crashes before a server's next save, because it is about to crash for another reason.
    pub(crate) fn cancel_crashes(&self, server: ServerId) {
        self.armed.borrow_mut().retain(|armed| armed.awaited != Awaited::Server(server, Point::BeforeSave));
    }

    /// Cancels all actions that wait for a server.
    pub(crate) fn disarm(&self) {
        self.armed.take();
    }

    fn identify(&self, message: &Message<'_>) -> MessageId {
        let (from, to) = (server_of(message.from.node), server_of(message.to));
        let is_reply = message.leg == Leg::Reply;
        let mut calls = self.calls.borrow_mut();
        let kind = message_name(message.kind);
        let series = calls.entry((from, to, is_reply, kind)).or_default();
        series.push(message.call);
        let [from, to] = [from, to].map(|end| self.layout.target(end));
        MessageId { from, to, kind: kind.into(), is_reply, ordinal: series.len() }
    }

    /// Notes a message of a migration or a commit, and triggers the actions that wait for it.
    fn follow_protocol(&self, protocol: &mut Protocol, message: &Message<'_>, id: &MessageId, at: Duration) {
        let Some(found) = protocol.recognize(message, at) else { return };
        if found.is_new {
            let start = *self.sites.start.lock();
            let after = |previous: Duration| (previous - start).as_millis() as u64 + 1;
            let armed = Duration::from_millis(found.previous.map_or(0, after));
            let site = ProtocolSite { message: found.message, group: found.group, sent: at - start, armed };
            self.sites.note(at, Site::Protocol(site));
        }
        let is_due =
            |armed: &mut Armed| matches!(armed.awaited, Awaited::Message(one) if one.matches(found.message));
        let due: Vec<Armed> = self.armed.borrow_mut().extract_if(.., is_due).collect();
        for mut armed in due {
            if let Action::Intercept(verb) = armed.action {
                armed.action = verb.on(id.clone());
            }
            self.trigger(armed);
        }
    }

    fn trigger(&self, armed: Armed) {
        // An observer must not use a channel itself, because that is a scheduling point.
        let triggered = self.triggered.clone();
        self.world.spawn_on(NodeId::TESTER, "trigger", move || _ = triggered.send(armed));
    }

    /// Triggers the actions that wait for this point. A crash happens at `moment`, unless it already has.
    fn reach(&self, node: NodeId, point: Point, moment: Option<Moment>) {
        let is_due = |armed: &mut Armed| armed.awaited == Awaited::Server(server_of(node), point);
        let due: Vec<Armed> = self.armed.borrow_mut().extract_if(.., is_due).collect();
        if let Some(moment) = moment
            && due.iter().any(Armed::crashes_at_point)
        {
            self.cancel_crashes(server_of(node));
            self.world.crash_at(node, moment, 1, InFlight::Delivered);
        }
        for armed in due {
            self.trigger(armed);
        }
    }
}

impl Observer for Events {
    fn observe(&self, event: &Event<'_>) {
        match *event.what {
            What::Sent(message) => {
                let id = self.identify(message);
                if let Some(protocol) = &mut *self.protocol.borrow_mut() {
                    self.follow_protocol(protocol, message, &id, event.at);
                } else if !self.world.is_cut(message.from.node, message.to) {
                    self.sites.note(event.at, Site::Sent(id));
                }
                self.reach(message.from.node, Point::AfterSend, Some(Moment::SentAny));
            }
            What::Saved { node, .. } => {
                if !self.layout.is_sharded() {
                    self.sites.note(event.at, Site::Saved(server_of(node)));
                }
                self.reach(node, Point::AfterSave, Some(Moment::AfterSave));
            }
            What::Delivered(message)
                if self.sites.wanted.for_stalls && server_of(message.to) < self.layout.servers =>
            {
                self.sites.note(event.at, Site::Received(server_of(message.to)));
            }
            What::NodeCrashed { node, .. } => self.reach(node, Point::BeforeSave, None),
            _ => {}
        }
    }
}
