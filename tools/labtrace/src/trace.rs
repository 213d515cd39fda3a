//! The events of a run, and the writer that records them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::event::{Direction, Event, EventKind, Index, Message, Payload, Saved, Stall, WITHOUT_SNAPSHOT};
use crate::execution::{Execution, Involvement, SpuriousWakeUp};
use crate::groups::{Group, PLAIN, renamed};
use crate::outline::Outline;
use crate::requests::Requests;
use crate::roles::{LockEvent, SavedVoters};
use crate::server_state::ServerStates;
use crate::setup::Setup;
use crate::shards::{ControllerCall, ShardEvent};
use crate::variables::{Source, Update, Watching, link};

/// The maximum number of events in a trace. A correct implementation produces about a tenth of this.
pub(crate) const EVENTS_MAX: usize = 1 << 18;

/// A run's events, in order. A very long run retains only the most recent ones (at least 131,072).
#[derive(Clone, Debug, Default)]
pub struct Trace {
    /// The events.
    pub events: Vec<Event>,
    /// The names of all nodes: the tester, then the servers, then the clients.
    pub names: Vec<String>,
    /// The number of servers.
    pub servers: usize,
    /// Linearizations that explain the clients' operations.
    pub(crate) orders: Vec<Linearization>,
    /// The numbers of the operations that prove the history non-linearizable.
    pub(crate) proof: Vec<usize>,
    /// All migration steps since the start of the run.
    pub(crate) shards: Vec<ShardEvent>,
    pub(crate) controller_calls: Vec<ControllerCall>,
    /// The shard involved in the failure.
    pub failed_shard: Option<usize>,
    /// The first action of each thread after a stall.
    pub(crate) acts: Vec<Act>,
    /// The state of the servers before the first of these events.
    pub(crate) earlier: ServerStates,
    /// What was unusual about the run.
    pub(crate) setup: Setup,
    /// The arguments of each call to [`Writer::pause`].
    pub(crate) pauses: Vec<(Duration, usize, bool)>,
    /// The nodes on each side of a partition, by the serial number of its event.
    pub(crate) partitions: BTreeMap<usize, Vec<Vec<usize>>>,
    /// When a network fault ended, by the serial number of the event with which it began.
    pub(crate) fault_ends: BTreeMap<usize, Duration>,
    /// Empty if the membership is fixed.
    pub(crate) voters: Vec<SavedVoters>,
    pub(crate) locks: Vec<LockEvent>,
    /// True if all servers but the first are scripted.
    pub(crate) is_scripted: bool,
    /// One for each recorded event.
    pub(crate) sources: Vec<Source>,
    /// The changes to watched variables since the start of the run, in order.
    pub(crate) updates: Vec<Update>,
    pub(crate) watching: Watching,
    /// When Raft's variables were not recorded.
    pub(crate) gap: Range<Duration>,
    pub(crate) execution: Execution,
    pub(crate) requests: Requests,
    pub(crate) involved: Involvement,
    pub(crate) spurious_wake_up: Option<SpuriousWakeUp>,
    /// What the recording lacks, and why.
    pub(crate) omissions: Vec<String>,
}

/// The first time that a thread sent or saved something after a stall.
#[derive(Clone, Debug)]
pub(crate) struct Act {
    pub(crate) thread: String,
    /// The end of the stall.
    pub(crate) until: Duration,
    pub(crate) at: Duration,
}

/// Operations on one key, in an order in which a sequential store could have executed them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Linearization {
    /// The operations' numbers.
    pub operations: Vec<usize>,
    /// The key's value after each operation, truncated if it is long.
    pub values: Vec<String>,
}

/// Writes a trace.
#[derive(Clone, Debug, Default)]
pub struct Writer {
    pub(crate) trace: Trace,
    /// The send event of each request, by call ID.
    requests: EventIndex,
    /// The receive event of each request, by delivery number.
    arrivals: EventIndex,
    /// The send event of each reply, by the delivery number of its request.
    replies: EventIndex,
    /// The start event of each stall, by stall number.
    stalls: EventIndex,
    /// The last invocation of each client, by node.
    calls: EventIndex,
    /// By node: the last index that its saved log omits, and an upper bound on what its saved snapshot covers.
    compacted: BTreeMap<usize, (Index, Index)>,
}

/// Maps numbers to event indices; `None` for an event that is no longer in the trace.
#[derive(Clone, Debug, Default)]
struct EventIndex(Vec<Option<usize>>);

impl EventIndex {
    fn get(&self, number: u64) -> Option<usize> {
        self.0.get(number as usize).copied().flatten()
    }

    fn set(&mut self, number: u64, place: usize) {
        let number = number as usize;
        if self.0.len() <= number {
            self.0.resize(number + 1, None);
        }
        self.0[number] = Some(place);
    }
}

impl Trace {
    /// An empty trace of a run with this many servers. `has_disks` is true from 2C on, when only persisted logs are
    /// tracked. `sees_applied` is false if the harness does not see what servers apply.
    pub fn new(servers: usize, has_disks: bool, sees_applied: bool) -> Trace {
        Trace { servers, earlier: ServerStates::new(has_disks, sees_applied), ..Trace::default() }
    }

    /// What was unusual about the run at time `at`, as clauses: recorded facts and drifting clocks.
    pub(crate) fn setup_at(&self, at: Duration) -> Vec<String> {
        self.setup.describe(at, &self.names)
    }

    /// Records what a finished trace lacks. It also becomes the last event, so that every view of the trace shows it.
    pub fn note_omission(&mut self, text: &str) {
        let at = self.events.last().map_or(Duration::ZERO, |last| last.at);
        self.events.push(Event { at, node: 0, text: text.into(), deed: EventKind::Note });
        self.sources.push(Source {
            serial: self.sources.last().map_or(0, |last| last.serial + 1),
            line: None,
            is_output: false,
        });
        self.omissions.push(text.into());
    }

    /// What the recording lacks, and why.
    pub(crate) fn omissions(&self) -> &[String] {
        &self.omissions
    }

    /// True if a node is a server.
    pub(crate) fn is_server(&self, node: usize) -> bool {
        (1..=self.servers).contains(&node)
    }

    pub(crate) fn is_client(&self, node: usize) -> bool {
        node > self.servers
    }

    /// The index of the send event of the message that this event concerns; for any other event, its own index.
    pub(crate) fn send_event(&self, place: usize) -> usize {
        self.events[place].sending().unwrap_or(place)
    }

    /// The server groups; empty for a single cluster.
    pub fn groups(&self) -> impl Iterator<Item = Group> {
        let names = self.names.get(1..).unwrap_or_default();
        Group::all(&names[..self.servers.min(names.len())])
    }

    /// True if the servers form several groups, as in lab 4.
    pub fn has_groups(&self) -> bool {
        self.groups().next().is_some()
    }

    /// The group of the server on a node.
    pub(crate) fn group_of(&self, node: usize) -> Option<Group> {
        // This runs for every event, and without optimization, which makes iterators slow.
        let names = &self.names[..];
        let letter =
            |node: usize| if let [first, ..] = names[node].as_bytes() { *first as char } else { PLAIN };
        if node == 0 || node > self.servers || node >= names.len() || letter(node) == PLAIN {
            return None;
        }
        let mut group = Group { letter: letter(node), first: node, servers: 1 };
        while group.first > 1 && letter(group.first - 1) == group.letter {
            group.first -= 1;
        }
        let mut end = node + 1;
        while end <= self.servers && end < names.len() && letter(end) == group.letter {
            end += 1;
        }
        group.servers = end - group.first;
        Some(group)
    }

    /// The node of server 0 in the group of the server on `node`.
    pub(crate) fn first_peer(&self, node: usize) -> usize {
        self.group_of(node).map_or(1, |group| group.first)
    }

    /// The index of the server on `node` within its group.
    pub(crate) fn number_of(&self, node: usize) -> Option<usize> {
        node.checked_sub(self.first_peer(node))
    }

    /// The nodes that `text` mentions, in order.
    fn nodes_named_in(&self, text: &str) -> impl Iterator<Item = usize> {
        let words = text.split(|next: char| !next.is_alphanumeric());
        words.filter_map(|word| self.names.iter().position(|name| name == word))
    }

    /// The group whose servers `text` mentions, if there is exactly one.
    pub(crate) fn group_named_in(&self, text: &str) -> Option<Group> {
        let mut groups = self.nodes_named_in(text).filter_map(|node| self.group_of(node));
        groups.next().filter(|&first| groups.all(|group| group == first))
    }

    /// The state of the servers at time `at`; `None` if the trace no longer reaches back that far.
    pub(crate) fn states_at(&self, at: Duration) -> Option<ServerStates> {
        let mut then = (self.earlier.at <= at).then(|| self.earlier.clone())?;
        for event in self.events.iter().take_while(|event| event.at <= at) {
            then.see(event, &self.events, self.first_peer(event.node));
        }
        Some(then)
    }

    /// Drops the older half of the events. Returns the new index of each event, or `None` if it was dropped.
    pub(crate) fn forget_half(&mut self) -> Vec<Option<usize>> {
        let events = std::mem::take(&mut self.events);
        let half = events.len() / 2;
        let mut places = vec![None; events.len()];
        for event in &events[..half] {
            self.earlier.see(event, &events, self.first_peer(event.node));
        }
        for (place, mut event) in events.into_iter().enumerate().skip(half) {
            match &mut event.deed {
                EventKind::Received { sent }
                | EventKind::Lost { sent }
                | EventKind::Held { sent }
                | EventKind::Unanswered { sent } => {
                    // An event about a message is dropped along with the event that sent it.
                    let Some(new) = places[*sent] else { continue };
                    *sent = new;
                }
                EventKind::Sent(Message { way: Direction::Reply { to }, .. }) => {
                    *to = to.and_then(|old| places[old])
                }
                _ => {}
            }
            places[place] = Some(self.events.len());
            self.events.push(event);
        }
        let mut kept = places.iter();
        self.sources.retain(|_| kept.next().is_some_and(Option::is_some));
        places
    }
}

impl Writer {
    /// Creates a writer for `trace`, which must be empty.
    pub fn new(trace: Trace) -> Writer {
        Writer { trace, ..Writer::default() }
    }

    /// The trace so far.
    pub fn trace(&self) -> &Trace {
        &self.trace
    }

    /// Drops the oldest events until at most `count` remain. No more can be added afterwards.
    pub fn keep_last(&mut self, count: usize) {
        while self.trace.events.len() > count {
            self.trace.forget_half();
        }
    }

    /// Completes the trace of a run with these nodes.
    pub fn finish(mut self, names: Vec<String>) -> Trace {
        let Trace { updates, sources, .. } = &mut self.trace;
        updates.sort_by_key(|update| (update.after, update.at));
        for update in updates.iter_mut() {
            let find = |serial| sources.binary_search_by_key(&serial, |source| source.serial);
            update.after = find(update.after).unwrap_or_else(|next| next);
            update.cause = update.cause.and_then(|cause| find(cause).ok());
        }
        link(updates);
        // A run may fail before all its groups have been created.
        let servers = self.trace.servers.min(names.len().saturating_sub(1));
        let (kept, total) = (self.trace.events.len(), self.added());
        let mut trace = Trace { names, servers, ..self.trace };
        trace.name_commands();
        if kept < total {
            trace.note_omission(&format!("only the last {kept} of this run's {total} events were kept"));
        }
        trace
    }

    /// Adds an event and returns its index. For a server in a group, names such as `S1` in `text` are rewritten for
    /// that group.
    pub fn add(&mut self, at: Duration, node: usize, text: &str, deed: EventKind) -> usize {
        self.make_room();
        let place = self.trace.events.len();
        if matches!(deed, EventKind::Called(_)) {
            self.calls.set(node as u64, place);
        }
        let text = match self.trace.group_of(node) {
            Some(group) => renamed(text, group.letter).into(),
            None => text.into(),
        };
        let event = Event { at, node, text, deed };
        self.trace.requests.note(&event);
        self.trace.events.push(event);
        self.trace.sources.push(Source { serial: self.added(), line: None, is_output: false });
        place
    }

    /// Records a save. `snapshot` is the size of the snapshot that it wrote, if any.
    pub fn saved(&mut self, at: Duration, node: usize, text: &str, saved: Saved, snapshot: Option<usize>) {
        let (omitted, covered) = self.compacted.entry(node).or_default();
        match snapshot {
            Some(0) => *covered = 0,
            // A server may save a snapshot before it compacts its log.
            Some(_) if saved.covered.index == *omitted && *covered >= *omitted => *covered = Index::MAX,
            Some(_) => *covered = saved.covered.index,
            None => {}
        }
        *omitted = saved.covered.index;
        let gap = if covered < omitted { WITHOUT_SNAPSHOT } else { "" };
        self.add(at, node, &format!("{text}{gap}"), EventKind::Saved(Box::new(saved)));
    }

    /// Records the sending of a request.
    pub fn request(&mut self, at: Duration, from: usize, text: &str, message: Message) {
        let call = message.call;
        let place = self.add(at, from, text, EventKind::Sent(message));
        self.requests.set(call, place);
    }

    /// Records the sending of a reply to the given delivered request.
    pub fn reply(&mut self, at: Duration, from: usize, text: &str, message: Message, delivery: u64) {
        self.make_room();
        let to = self.arrivals.get(delivery);
        let is_heartbeat = matches!(&message.said, Payload::Reply { to, .. } if to.is_heartbeat());
        let reworded = is_heartbeat.then(|| crate::append_reply::for_heartbeat(text)).flatten();
        let text = reworded.as_deref().unwrap_or(text);
        let place =
            self.add(at, from, text, EventKind::Sent(Message { way: Direction::Reply { to }, ..message }));
        self.replies.set(delivery, place);
    }

    /// A call's request, if it is one of the paper's RPCs.
    pub fn request_of(&self, call: u64) -> Option<Arc<Outline>> {
        match &self.trace.events[self.requests.get(call)?].message()?.said {
            Payload::Request(request) => Some(request.clone()),
            _ => None,
        }
    }

    /// Records the arrival of a request. Deliveries are numbered across the whole run.
    pub fn request_arrived(&mut self, at: Duration, node: usize, call: u64, delivery: u64) {
        self.make_room();
        if let Some(sent) = self.requests.get(call) {
            // Another copy may have been lost.
            if let EventKind::Sent(message) = &mut self.trace.events[sent].deed {
                message.lost = None;
            }
            let place = self.add(at, node, "", EventKind::Received { sent });
            self.arrivals.set(delivery, place);
        }
    }

    /// Records a sent message's outcome, such as receipt or loss. `delivery` is 0 for a request; for a reply, it is
    /// the delivery being responded to. `deed` receives the index of the send event.
    pub fn fate(
        &mut self,
        at: Duration,
        node: usize,
        (call, delivery): (u64, u64),
        why: &str,
        deed: impl FnOnce(usize) -> EventKind,
    ) {
        self.make_room();
        let sent = if delivery == 0 { self.requests.get(call) } else { self.replies.get(delivery) };
        let Some(sent) = sent else { return };
        let deed = deed(sent);
        let is_arrival =
            |event: &Event| matches!(event.deed, EventKind::Received { sent: other } if other == sent);
        if matches!(deed, EventKind::Lost { .. })
            && !self.trace.events[sent..].iter().any(is_arrival)
            && let EventKind::Sent(message) = &mut self.trace.events[sent].deed
        {
            message.lost = Some(why.into());
        }
        self.add(at, node, why, deed);
    }

    /// Sets the [marks](crate::Call::marks) of the latest operation of the client on `node`, unless it has some.
    pub fn mark_operation(&mut self, node: usize, marks: Vec<Vec<u8>>) {
        let last = self.calls.get(node as u64).map(|place| &mut self.trace.events[place].deed);
        if let Some(EventKind::Called(call)) = last
            && call.marks.is_empty()
        {
            call.marks = marks;
        }
    }

    /// Records the node names so far. They are needed to identify groups, and the run may never finish.
    pub fn named(&mut self, names: Vec<String>) {
        self.trace.names = names;
    }

    /// Records the start of a stall. Stalls are numbered from 0 in the order in which they are recorded.
    pub fn stalled(&mut self, at: Duration, node: usize, text: &str, stall: Stall) {
        let place = self.add(at, node, text, EventKind::Stalled(Box::new(stall)));
        self.stalls.0.push(Some(place));
    }

    /// Completes the stall with this number: its thread resumed with the operation at `line`.
    pub fn went_on(&mut self, number: usize, line: &str) {
        if let Some(stall) = self.stall(number) {
            stall.then = Some(line.to_owned());
        }
    }

    /// Records the first send or save that a thread performed after the stall with this number.
    pub fn acted(&mut self, number: usize, at: Duration) {
        if let Some(Stall { thread, until, .. }) = self.stall(number) {
            let act = Act { thread: thread.clone(), until: *until, at };
            self.trace.acts.push(act);
        }
    }

    fn stall(&mut self, number: usize) -> Option<&mut Stall> {
        match &mut self.trace.events[self.stalls.get(number as u64)?].deed {
            EventKind::Stalled(stall) => Some(stall),
            _ => None,
        }
    }

    /// Makes room for the next event if the trace is full. This shifts earlier events, so call it before looking up
    /// their indices.
    fn make_room(&mut self) {
        if self.trace.events.len() < EVENTS_MAX {
            return;
        }
        let places = self.trace.forget_half();
        for numbered in
            [&mut self.requests, &mut self.arrivals, &mut self.replies, &mut self.stalls, &mut self.calls]
        {
            numbered.0.iter_mut().for_each(|place| *place = place.and_then(|old| places[old]));
        }
    }
}

/// Records the end of the network fault that began with the event with this serial number.
pub fn note_end_of_fault(writer: &mut Writer, serial: usize, at: Duration) {
    writer.trace.fault_ends.insert(serial, at);
}
