//! What each replica's service has received, and what that did to its watched variables.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;
use std::time::Duration;

use super::focus::exchange;
use crate::event::{Direction, EventKind, Index, Payload, Term};
use crate::log_commands::Proposals;
use crate::outline::Outline;
use crate::requests::{Reply, Request, RequestId};
use crate::trace::Trace;
use crate::variables::{Field, Update, Write};

/// A service that takes its next message within this time may apply both as a batch.
const BATCHED_WITHIN: Duration = Duration::from_micros(20);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Input {
    /// A log entry, with its request if that is known.
    Entry(Option<RequestId>),
    Snapshot,
    /// The start of the server, from the snapshot on its disk.
    Start,
}

/// One input to a state machine.
pub(super) struct Delivery<'a> {
    pub(super) event: usize,
    pub(super) node: usize,
    /// The last log index that the state includes afterwards.
    pub(super) index: Index,
    /// The term of that entry, if it is known. One node may act as several groups in turn, so the index is ambiguous.
    term: Option<Term>,
    pub(super) input: Input,
    /// The event at which the request of an entry had arrived.
    arrival: Option<usize>,
    /// The event of the previous delivery since the server started.
    previous: Option<usize>,
    /// The changes by any thread, until a later delivery changes something.
    pub(super) updates: Vec<&'a Update>,
    /// False if its changes may be mixed with those of its neighbours.
    pub(super) is_exact: bool,
}

/// The text of each field and element.
pub(super) type State<'a> = BTreeMap<&'a Field, BTreeMap<Option<&'a str>, &'a str>>;

pub(super) struct Replicas<'a> {
    pub(super) trace: &'a Trace,
    pub(super) proposals: Proposals,
    /// By event.
    pub(super) deliveries: BTreeMap<usize, Delivery<'a>>,
    /// The fields that handlers write, such as a table of waiters. They differ between correct replicas.
    local: BTreeSet<&'a Field>,
    /// The fields that hold the index of the last entry.
    counters: BTreeSet<&'a Field>,
    /// The replies except `WrongLeader`, by the arrival of their requests.
    replies: BTreeMap<usize, &'a Reply>,
    /// The Prepares that have got the vote Yes.
    accepted: BTreeSet<RequestId>,
}

impl<'a> Replicas<'a> {
    pub(super) fn of(trace: &'a Trace) -> Replicas<'a> {
        let mut replicas = Replicas::with_inputs(trace);
        for node in 1..=trace.servers {
            replicas.assign_updates(node);
        }
        replicas.classify_fields();
        replicas
    }

    /// Only the deliveries and their replies, without what they have changed.
    pub(super) fn with_inputs(trace: &'a Trace) -> Replicas<'a> {
        let mut replicas = Replicas {
            trace,
            proposals: trace.proposals(),
            deliveries: BTreeMap::new(),
            local: BTreeSet::new(),
            counters: BTreeSet::new(),
            replies: BTreeMap::new(),
            accepted: BTreeSet::new(),
        };
        replicas.find_replies();
        replicas.find_deliveries();
        replicas
    }

    fn find_replies(&mut self) {
        let trace = self.trace;
        for event in 0..trace.events.len() {
            let Some(reply) = trace.reply(event).filter(|reply| **reply != Reply::WrongLeader) else {
                continue;
            };
            if let Some(Direction::Reply { to: Some(arrival) }) =
                trace.events[event].message().map(|message| message.way)
            {
                self.replies.insert(arrival, reply);
            }
            if matches!(reply, Reply::Yes(_)) {
                self.accepted.extend(trace.request_id(event));
            }
        }
    }

    /// The reply that the leader gave for a delivery's entry, unless it gave up before.
    pub(super) fn reply_for(&self, delivery: &Delivery<'_>) -> Option<&'a Reply> {
        self.replies.get(&delivery.arrival?).copied()
    }

    /// True if any copy of a delivery's Prepare has got the vote Yes.
    pub(super) fn is_ever_accepted(&self, delivery: &Delivery<'_>) -> bool {
        delivery.request().is_some_and(|id| self.accepted.contains(&id))
    }

    fn find_deliveries(&mut self) {
        let (trace, mut on_disk, mut last) = (self.trace, BTreeMap::new(), BTreeMap::new());
        let mut terms = BTreeMap::new();
        for (event, recorded) in
            trace.events.iter().enumerate().filter(|(_, event)| trace.is_server(event.node))
        {
            let node = recorded.node;
            let mut arrival = None;
            let (index, input) = match &recorded.deed {
                EventKind::Applied { index, command } => {
                    arrival = self.proposals.by_command.get(command).copied();
                    (*index, Input::Entry(arrival.and_then(|arrival| trace.request_id(arrival))))
                }
                EventKind::AppliedSnapshot(last) => {
                    terms.insert((node, last.index), last.term);
                    (last.index, Input::Snapshot)
                }
                EventKind::Started(_) => (on_disk.get(&node).copied().unwrap_or(0), Input::Start),
                EventKind::Saved(saved) => {
                    on_disk.insert(node, saved.covered.index);
                    terms.insert((node, saved.covered.index), saved.covered.term);
                    for (index, (term, _)) in saved.new_entries() {
                        terms.insert((node, index), *term);
                    }
                    continue;
                }
                _ => continue,
            };
            let term = terms.get(&(node, index)).copied();
            let previous = last.insert(node, event).filter(|_| input != Input::Start);
            self.deliveries.insert(
                event,
                Delivery {
                    event,
                    node,
                    index,
                    term,
                    input,
                    arrival,
                    previous,
                    updates: Vec::new(),
                    is_exact: true,
                },
            );
        }
    }

    fn assign_updates(&mut self, node: usize) {
        let trace = self.trace;
        let mut own = Vec::from_iter(self.deliveries.values_mut().filter(|delivery| delivery.node == node));
        let (mut current, mut is_mixed) = (0, false);
        for update in
            trace.updates.iter().filter(|update| update.node == node && !update.writes[0].field.is_rafts())
        {
            let before = &own[..own.partition_point(|delivery| delivery.event < update.after)];
            if before.is_empty() {
                continue;
            }
            let cause = match update.is_initial {
                true => before.iter().rposition(|delivery| delivery.input == Input::Start),
                false => before.binary_search_by_key(&update.cause, |delivery| Some(delivery.event)).ok(),
            };
            if let Some(next) = cause.filter(|&next| next > current) {
                own[current..=next].iter_mut().for_each(|delivery| delivery.is_exact &= !is_mixed);
                (current, is_mixed) = (next, false);
            }
            // The changes of a large state are sampled, and have no line.
            is_mixed |= update.line.is_none() && !update.is_initial;
            own[current].updates.push(update);
        }
        own[current..].iter_mut().for_each(|delivery| delivery.is_exact &= !is_mixed);
        for next in 1..own.len() {
            let gap = trace.events[own[next].event].at - trace.events[own[next - 1].event].at;
            own[next - 1].is_exact &= gap > BATCHED_WITHIN || !own[next - 1].updates.is_empty();
        }
    }

    fn classify_fields(&mut self) {
        let (mut indexes, mut others) = (BTreeSet::new(), BTreeSet::new());
        for delivery in self.deliveries.values().filter(|delivery| delivery.is_exact) {
            let index = delivery.index.to_string();
            for update in &delivery.updates {
                let is_local = self.is_handlers(update);
                for write in &update.writes {
                    match delivery.input {
                        _ if is_local => _ = self.local.insert(&*write.field),
                        Input::Start | Input::Snapshot => {}
                        _ if write.key.is_none() && write.new.as_deref() == Some(&index) => {
                            _ = indexes.insert(&*write.field)
                        }
                        _ => _ = others.insert(&*write.field),
                    }
                }
            }
        }
        // A shard's configuration number can equal an index by chance.
        let is_counter = |field: &&Field| !others.contains(field) && !field.name.contains('[');
        self.counters = indexes.into_iter().filter(is_counter).collect();
    }

    /// True for a change that was made on behalf of a request, outside the log.
    fn is_handlers(&self, update: &Update) -> bool {
        let execution = &self.trace.execution;
        let thread =
            execution.activation(update.activation).map(|activation| &execution.threads[activation.thread]);
        !update.is_initial
            && (thread.is_some_and(|thread| thread.spawned_at.is_none())
                || update.cause.is_some_and(|cause| self.trace.request_id(cause).is_some()))
    }

    pub(super) fn is_local(&self, field: &Field) -> bool {
        self.local.contains(field)
    }

    /// The changes that a delivery itself has made to the replicated state, by field.
    pub(super) fn effects<'b>(
        &'b self,
        delivery: &'b Delivery<'a>,
    ) -> impl Iterator<Item = (&'a Update, &'a [Write])> {
        let own = delivery
            .updates
            .iter()
            .filter(|update| update.cause == Some(delivery.event) && !self.is_handlers(update));
        own.flat_map(|&update| update.by_field().map(move |writes| (update, writes))).filter(|(_, writes)| {
            let field = &*writes[0].field;
            // An applier also removes waiters.
            !self.counters.contains(field) && (!self.is_local(field) || writes[0].new.is_some())
        })
    }

    pub(super) fn request_of(&self, delivery: &Delivery<'_>) -> Option<&'a Request> {
        delivery.request().map(|id| self.trace.request(id))
    }

    /// The last delivery before an event, on that event's node.
    pub(super) fn before(&self, event: usize) -> Option<&Delivery<'a>> {
        let node = self.trace.events[event].node;
        self.deliveries.range(..event).map(|(_, delivery)| delivery).rfind(|delivery| delivery.node == node)
    }

    /// The first delivery after an event, on that event's node, that reaches a log index before any restart.
    pub(super) fn next_at(&self, event: usize, index: Index) -> Option<&Delivery<'a>> {
        let node = self.trace.events[event].node;
        self.deliveries
            .range(event..)
            .map(|(_, delivery)| delivery)
            .filter(|delivery| delivery.node == node)
            .take_while(|delivery| delivery.input != Input::Start)
            .find(|delivery| delivery.index >= index)
    }

    /// True if a watched field holds the index of the last entry.
    pub(super) fn has_counter(&self) -> bool {
        !self.counters.is_empty()
    }

    /// True if the replicated state is watched.
    pub(super) fn has_effects(&self) -> bool {
        self.deliveries.values().any(|delivery| self.effects(delivery).next().is_some())
    }

    pub(super) fn previous(&self, delivery: &Delivery<'_>) -> Option<&Delivery<'a>> {
        self.deliveries.get(&delivery.previous?)
    }

    /// True if the service took this delivery before it had changed anything for the previous one.
    pub(super) fn ends_batch(&self, delivery: &Delivery<'_>) -> bool {
        self.previous(delivery).is_some_and(|previous| !previous.is_exact && previous.updates.is_empty())
    }

    /// The last delivery that the service took before it changed anything for `first`.
    pub(super) fn end_of_batch<'b>(&'b self, first: &'b Delivery<'a>) -> &'b Delivery<'a> {
        let later = self.deliveries.range(first.event + 1..).map(|(_, delivery)| delivery);
        let own = later.filter(|delivery| delivery.node == first.node);
        let last = own.take_while(|delivery| self.ends_batch(delivery)).last();
        // Without watched changes, a quick applier looks like one that takes batches.
        last.filter(|last| !last.updates.is_empty()).unwrap_or(first)
    }

    /// A delivery and the earlier ones since its server started, latest first.
    pub(super) fn since_start<'b>(
        &'b self,
        last: &'b Delivery<'a>,
    ) -> impl Iterator<Item = &'b Delivery<'a>> {
        iter::successors(Some(last), |delivery| self.previous(delivery))
    }

    /// The delivery of its request that a reply has waited for.
    pub(super) fn behind(&self, reply: usize) -> Option<&Delivery<'a>> {
        let (id, arrival) = (self.trace.request_id(reply), exchange(self.trace, reply)?.arrival);
        let mut recent =
            self.since_start(self.before(reply)?).take_while(|delivery| delivery.event > arrival);
        recent.find(|delivery| delivery.request() == id)
    }

    /// The entry after which a server took the snapshot that `restore` loads.
    pub(super) fn snapshot_source(&self, restore: &Delivery<'_>) -> Option<&Delivery<'a>> {
        let trace = self.trace;
        let (mut node, index) = (restore.node, restore.index);
        // Follows the snapshot back through the servers that have passed it on.
        let mut sender = None;
        for event in (0..restore.event).rev() {
            let recorded = &trace.events[event];
            match self
                .deliveries
                .get(&event)
                .filter(|one| one.index == index && matches!(one.input, Input::Entry(_)))
                .filter(|one| one.term.is_none() || one.term == restore.term)
            {
                Some(entry) if entry.node == node || Some(entry.node) == sender => return Some(entry),
                _ => {}
            }
            if let EventKind::Received { sent } = recorded.deed
                && (recorded.node == node || Some(recorded.node) == sender)
                && let Payload::Request(outline) = &trace.events[sent].message()?.said
                && matches!(**outline, Outline::Snapshot { covered, .. } if covered.index == index)
            {
                (node, sender) = (recorded.node, Some(trace.events[sent].node));
            }
        }
        None
    }

    pub(super) fn state_after(&self, last: &Delivery<'a>) -> State<'a> {
        let mut state = State::new();
        for delivery in Vec::from_iter(self.since_start(last)).into_iter().rev() {
            for write in delivery.updates.iter().flat_map(|update| &update.writes) {
                let (elements, key) = (state.entry(&*write.field).or_default(), write.key.as_deref());
                if key.is_none() {
                    elements.clear();
                }
                match &write.new {
                    Some(new) => elements.insert(key, new),
                    None => elements.remove(&key),
                };
            }
        }
        state
    }
}

impl Delivery<'_> {
    pub(super) fn request(&self) -> Option<RequestId> {
        if let Input::Entry(request) = self.input { request } else { None }
    }
}
