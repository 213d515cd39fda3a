//! Follows the events of a run: numbers its messages, and triggers the actions that wait for a server.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use harness_core::{node_of, server_of};
use labraft::{AppendEntriesArgs, InstallSnapshotArgs, ServerId};
use labrpc::channel::Sender;
use labrpc::{Event, InFlight, Leg, Message, Moment, NodeId, Observer, Request, What, World};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::scenario::{Action, MessageId, Point};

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
}

/// The sites of a run, with their times. They outlive the run.
#[derive(Default)]
pub(crate) struct Sites {
    pub(crate) found: Mutex<Vec<(Duration, Site)>>,
    pub(crate) wanted: Wanted,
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

/// An action that waits until `server` reaches `point`.
pub(crate) struct Armed {
    /// The index of its step.
    pub(crate) step: usize,
    pub(crate) server: ServerId,
    pub(crate) point: Point,
    pub(crate) action: Action<ServerId>,
}

impl Armed {
    /// True if the server crashes at the point itself. By the time the tester runs, it would have moved on.
    fn crashes_at_point(&self) -> bool {
        [Action::Crash(self.server), Action::Restart(self.server)].contains(&self.action)
    }
}

/// A [`MessageId`] without its ordinal. Clients are numbered after the servers.
type Series<'a> = (ServerId, ServerId, bool, &'a str);

/// The observer of a scenario's run.
pub(crate) struct Events {
    world: World,
    servers: usize,
    /// The call ID of each message, in the order in which they were sent.
    calls: RefCell<BTreeMap<Series<'static>, Vec<u64>>>,
    armed: RefCell<Vec<Armed>>,
    triggered: Sender<Armed>,
    sites: Arc<Sites>,
}

impl Events {
    pub(crate) fn new(world: World, servers: usize, triggered: Sender<Armed>, sites: Arc<Sites>) -> Events {
        Events { world, servers, calls: RefCell::default(), armed: RefCell::default(), triggered, sites }
    }

    /// The call ID of a message; `None` if it has not been sent.
    pub(crate) fn call_of(&self, message: &MessageId) -> Option<u64> {
        let calls: &BTreeMap<Series<'_>, _> = &self.calls.borrow();
        let [from, to] = message.ends().map(|end| end.number(self.servers));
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
        if armed.point == Point::BeforeSave {
            // No event precedes a save, so the crash itself is the trigger.
            self.world.crash_at(node_of(armed.server), Moment::BeforeSave, 1, InFlight::Delivered);
        }
        self.armed.borrow_mut().push(armed);
    }

    /// Cancels the crashes before a server's next save, because it is about to crash for another reason.
    pub(crate) fn cancel_crashes(&self, server: ServerId) {
        self.armed.borrow_mut().retain(|armed| (armed.server, armed.point) != (server, Point::BeforeSave));
    }

    /// Cancels all actions that wait for a server.
    pub(crate) fn disarm(&self) {
        self.armed.take();
    }

    fn identify(&self, message: &Message<'_>) -> MessageId {
        let (from, to) = (server_of(message.from.node), server_of(message.to));
        let is_reply = message.leg == Leg::Reply;
        let mut calls = self.calls.borrow_mut();
        let series = calls.entry((from, to, is_reply, message.kind)).or_default();
        series.push(message.call);
        let is_clients = from.max(to) >= self.servers;
        let [from, to] = [from, to].map(|end| end.checked_sub(self.servers).unwrap_or(end));
        MessageId { from, to, kind: message.kind.into(), is_reply, ordinal: series.len(), is_clients }
    }

    /// Triggers the actions that wait for this point. A crash happens at `moment`, unless it already has.
    fn reach(&self, node: NodeId, point: Point, moment: Option<Moment>) {
        let is_due = |armed: &mut Armed| (armed.server, armed.point) == (server_of(node), point);
        let due: Vec<Armed> = self.armed.borrow_mut().extract_if(.., is_due).collect();
        if let Some(moment) = moment
            && due.iter().any(Armed::crashes_at_point)
        {
            self.cancel_crashes(server_of(node));
            self.world.crash_at(node, moment, 1, InFlight::Delivered);
        }
        for armed in due {
            // An observer must not use a channel itself, because that is a scheduling point.
            let triggered = self.triggered.clone();
            self.world.spawn_on(NodeId::TESTER, "trigger", move || _ = triggered.send(armed));
        }
    }
}

impl Observer for Events {
    fn observe(&self, event: &Event<'_>) {
        match *event.what {
            What::Sent(message) => {
                let id = self.identify(message);
                if !self.world.is_cut(message.from.node, message.to) {
                    self.sites.note(event.at, Site::Sent(id));
                }
                self.reach(message.from.node, Point::AfterSend, Some(Moment::SentAny));
            }
            What::Saved { node, .. } => {
                self.sites.note(event.at, Site::Saved(server_of(node)));
                self.reach(node, Point::AfterSave, Some(Moment::AfterSave));
            }
            What::Delivered(message)
                if self.sites.wanted.for_stalls && server_of(message.to) < self.servers =>
            {
                self.sites.note(event.at, Site::Received(server_of(message.to)));
            }
            What::NodeCrashed { node, .. } => self.reach(node, Point::BeforeSave, None),
            _ => {}
        }
    }
}
