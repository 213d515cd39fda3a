//! The network: links between nodes, link faults and traffic counters.
//!
//! `link_rules.rs` defines the faults that can affect a message, and `calls.rs` follows a call from its
//! request to its outcome. Faults are data: a test adds and removes rules instead of writing code that runs
//! for each message.

mod call_table;
mod calls;
mod link_rules;
mod transit;

use std::cell::{Cell, OnceCell, RefCell, RefMut};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use self::call_table::{CallTable, Packet};
use self::link_rules::Fate;
use self::transit::Transit;
use crate::ids::NodeId;
use crate::kernel::Kernel;
use crate::message::{Leg, LossReason};
use crate::nodes::Nodes;
use crate::record::{Recorder, What};
use crate::streams::{Purpose, Stream};

pub use self::call_table::HeldMessage;
pub use self::link_rules::{Effect, Kinds, LinkRule, LinkRuleId, Links, long_reordering, unreliable};
pub use self::transit::{Copies, Interception};

/// A node's traffic since the run began, excluding duplicates created by the network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Number of calls that the node made.
    pub calls_made: u64,
    /// Number of calls that other nodes made to this one, whether or not the request arrived.
    pub calls_received: u64,
    /// Number of requests and replies that the node sent, excluding empty acknowledgements.
    pub messages_sent: u64,
    /// Total encoded size of these messages, in bytes.
    pub bytes_sent: u64,
}

/// One directed link.
struct Link {
    cut: bool,
    random: Stream,
}

/// All links, rules and calls of a simulation.
pub(crate) struct Network {
    kernel: Rc<Kernel>,
    nodes: Rc<Nodes>,
    record: Rc<Recorder>,
    seed: u64,
    unreachable: RefCell<Range<Duration>>,
    /// All links, indexed by sender and then by receiver.
    links: RefCell<Vec<Vec<Link>>>,
    rules: RefCell<Vec<(LinkRuleId, LinkRule)>>,
    rules_made: Cell<u64>,
    calls: RefCell<CallTable>,
    held: RefCell<Vec<Packet>>,
    /// Set once the test has enabled interception.
    transit: OnceCell<Rc<Transit>>,
    traffic: RefCell<Vec<Traffic>>,
}

impl Network {
    /// Creates a network on which a call to an unreachable node returns after a delay drawn from
    /// `unreachable`.
    pub(crate) fn new(
        seed: u64,
        unreachable: Range<Duration>,
        kernel: Rc<Kernel>,
        nodes: Rc<Nodes>,
        record: Rc<Recorder>,
    ) -> Network {
        let network = Network {
            kernel,
            nodes,
            record,
            seed,
            unreachable: RefCell::new(unreachable),
            links: RefCell::default(),
            rules: RefCell::default(),
            rules_made: Cell::new(0),
            calls: RefCell::default(),
            held: RefCell::default(),
            transit: OnceCell::new(),
            traffic: RefCell::default(),
        };
        network.make_room(1);
        network
    }

    /// Grows the network to `nodes` nodes. Existing links keep their state.
    pub(crate) fn make_room(&self, nodes: usize) {
        let mut links = self.links.borrow_mut();
        links.resize_with(nodes, Vec::new);
        for (from, outgoing) in links.iter_mut().enumerate() {
            outgoing.extend((outgoing.len()..nodes).map(|to| Link {
                cut: false,
                random: Stream::new(self.seed, Purpose::Link, (from as u64) << 28 | to as u64),
            }));
        }
        self.traffic.borrow_mut().resize(nodes, Traffic::default());
    }

    /// Cuts or restores the link from one node to another.
    pub(crate) fn set_cut(&self, from: NodeId, to: NodeId, cut: bool) {
        self.link(from, to).cut = cut;
    }

    pub(crate) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.link(from, to).cut
    }

    pub(crate) fn add_rule(&self, rule: LinkRule) -> LinkRuleId {
        let id = LinkRuleId(self.rules_made.get());
        self.rules_made.set(id.0 + 1);
        self.rules.borrow_mut().push((id, rule));
        id
    }

    /// Removes a rule. Returns false if it was already removed.
    pub(crate) fn remove_rule(&self, id: LinkRuleId) -> bool {
        let mut rules = self.rules.borrow_mut();
        let before = rules.len();
        rules.retain(|(present, _)| *present != id);
        rules.len() < before
    }

    pub(crate) fn has_rules(&self) -> bool {
        !self.rules.borrow().is_empty()
    }

    pub(crate) fn clear_rules(&self) {
        self.rules.borrow_mut().clear();
    }

    pub(crate) fn traffic(&self, node: NodeId) -> Traffic {
        self.traffic.borrow()[node.index()]
    }

    /// Returns the number of calls made so far, which is also the latest call's ID.
    pub(crate) fn calls_made(&self) -> u64 {
        self.calls.borrow().made()
    }

    /// Returns the ID of the oldest pending call.
    pub(crate) fn oldest_call(&self) -> Option<u64> {
        self.calls.borrow().oldest()
    }

    /// Returns the held messages in the order in which they were sent.
    pub(crate) fn held(&self) -> Vec<HeldMessage> {
        self.held.borrow().iter().map(Packet::as_held).collect()
    }

    /// Releases the held messages that match `select`, each with a new delay. Returns how many were released.
    pub(crate) fn release_held(self: &Rc<Self>, select: impl Fn(&HeldMessage) -> bool) -> usize {
        let picked = self.take_held(select);
        let count = picked.len();
        for packet in picked {
            let delay = self.fate(&packet).delay;
            self.deliver_after(packet, delay);
        }
        count
    }

    /// Drops the held messages that match `select`. Returns how many were dropped.
    pub(crate) fn drop_held(self: &Rc<Self>, select: impl Fn(&HeldMessage) -> bool) -> usize {
        let picked = self.take_held(select);
        picked.iter().for_each(|packet| self.lose(packet, LossReason::Dropped));
        picked.len()
    }

    pub(crate) fn set_unreachable(&self, delay: Range<Duration>) {
        self.unreachable.replace(delay);
    }

    pub(crate) fn enable_interception(&self) {
        self.transit.get_or_init(Rc::default);
    }

    /// Intercepts the request or the reply of a call. Returns false if that has no effect.
    pub(crate) fn intercept(self: &Rc<Self>, call: u64, leg: Leg, how: Interception, of: Copies) -> bool {
        let select = |message: &HeldMessage| message.call == call && message.leg == leg;
        let transit = self.transit.get().expect("interception is enabled");
        let picked = match how {
            Interception::Drop | Interception::Deliver => match of {
                Copies::All => [transit.take(select), self.take_held(select)].concat(),
                Copies::InFlight => transit.take(select),
                Copies::Held => {
                    let mut held = self.held.borrow_mut();
                    let last = held.iter().rposition(|packet| select(&packet.as_held()));
                    last.map(|place| held.remove(place)).into_iter().collect()
                }
            },
            Interception::Hold => transit.take(select),
            Interception::Duplicate => Vec::from_iter(transit.copy(select)),
        };
        let is_found = !picked.is_empty();
        for packet in picked {
            match how {
                Interception::Drop => self.lose(&packet, LossReason::Dropped),
                Interception::Hold => self.hold(packet),
                Interception::Deliver => self.deliver_after(packet, Duration::ZERO),
                Interception::Duplicate => {
                    if let Some(call) = self.calls.borrow_mut().get_mut(packet.call) {
                        call.open += 1;
                    }
                    self.held.borrow_mut().push(packet);
                }
            }
        }
        is_found
    }

    fn hold(&self, packet: Packet) {
        self.tell(&What::Held(&packet.as_message(None)));
        self.held.borrow_mut().push(packet);
    }

    fn take_held(&self, select: impl Fn(&HeldMessage) -> bool) -> Vec<Packet> {
        self.held.borrow_mut().extract_if(.., |packet| select(&packet.as_held())).collect()
    }

    fn count_call(&self, from: NodeId, to: NodeId) {
        let mut traffic = self.traffic.borrow_mut();
        traffic[from.index()].calls_made += 1;
        traffic[to.index()].calls_received += 1;
    }

    fn count_message(&self, sender: NodeId, bytes: usize) {
        let traffic = &mut self.traffic.borrow_mut()[sender.index()];
        traffic.messages_sent += u64::from(bytes > 0);
        traffic.bytes_sent += bytes as u64;
    }

    fn tell(&self, what: &What<'_>) {
        self.record.tell(self.kernel.now(), what);
    }

    fn link(&self, from: NodeId, to: NodeId) -> RefMut<'_, Link> {
        RefMut::map(self.links.borrow_mut(), |links| &mut links[from.index()][to.index()])
    }

    /// Randomly decides the fate of a message that is being sent.
    fn fate(&self, packet: &Packet) -> Fate {
        Fate::decide(&self.rules.borrow(), packet, &mut self.link(packet.from.node, packet.to).random)
    }

    /// Returns a random delay after which a call to an unreachable server returns.
    fn draw_unreachable(&self, from: NodeId, to: NodeId) -> Duration {
        self.link(from, to).random.duration(&self.unreachable.borrow())
    }
}
