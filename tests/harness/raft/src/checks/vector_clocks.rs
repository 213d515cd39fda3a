//! Vector clocks, which track the events that each node can know of through messages and disks.
//!
//! This module never interprets messages, so it also works for servers with custom messages. A message is assumed to
//! carry everything that its sender knew at send time, and a save to contain everything that the node knew when the
//! save became durable; a crash reverts the node to its last save. A node's knowledge is therefore never
//! underestimated. Nodes share nothing else, so a server that acts on any other information must have obtained it
//! from another server's memory, or from memory that survived a crash.

use std::ops::Range;

use labrpc::{Leg, Message, NodeId};

use super::dense_maps::place_of;

/// A moment in the execution of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    node: usize,
    /// The incarnation's index among all incarnations in the run.
    incarnation: usize,
    /// The moment's position within the incarnation, counting from 1.
    tick: u32,
}

/// For each incarnation in the run, its last known moment; 0 or absent if none is known.
type Reach = Vec<u32>;

/// The knowledge of every node in a run.
///
/// Most messages carry nothing new, so a node's knowledge is recorded in a new row only when it changes, and messages
/// and disks refer to that row.
#[derive(Debug, Default)]
pub(crate) struct VectorClocks {
    /// The positions of the servers among the nodes. What a node knows about a client's knowledge is not tracked.
    servers: Range<usize>,
    nodes: Vec<Node>,
    rows: Rows,
    /// The number of incarnations that have begun.
    incarnations: usize,
    /// The knowledge that each request carries, indexed by call number.
    requests: Vec<Option<Carried>>,
    /// The knowledge that each reply carries, indexed by its request's delivery number.
    replies: Vec<Option<Carried>>,
}

#[derive(Debug, Default)]
struct Node {
    /// The moments that this node can know of.
    moments: Reach,
    /// For each server incarnation, the latest row of moments that this node can attribute to it.
    others: Reach,
    /// The rows in which `moments` and `others` were last recorded.
    written: Written,
    has_changed: bool,
    on_disk: Written,
    /// The node's incarnations, in order.
    incarnations: Vec<usize>,
    tick: u32,
    /// True if no message has been sent since the last moment, in which case the next message starts a new moment.
    is_silent: bool,
}

/// The row numbers of a node's knowledge at some point in time.
#[derive(Clone, Copy, Debug, Default)]
struct Written {
    moments: u32,
    others: u32,
}

/// The knowledge that a message carries.
#[derive(Clone, Copy, Debug)]
struct Carried {
    /// The sender's incarnation.
    incarnation: usize,
    known: Written,
}

/// The nodes' knowledge, stored as rows. Rows are numbered from 1 in order of creation; row 0 is empty.
#[derive(Debug, Default)]
struct Rows {
    cells: Vec<u32>,
    /// The end of each row in `cells`.
    ends: Vec<usize>,
}

impl VectorClocks {
    /// Creates the initial state. `servers` gives the positions of the servers among the nodes.
    pub(crate) fn new(servers: Range<usize>) -> VectorClocks {
        VectorClocks { servers, ..VectorClocks::default() }
    }

    /// Records that a node has begun a new incarnation, knowing only what is on its disk.
    pub(crate) fn booted(&mut self, node: NodeId) {
        let incarnation = self.incarnations;
        self.incarnations += 1;
        let place = self.place(node);
        let node = &mut self.nodes[place];
        node.incarnations.push(incarnation);
        node.written = node.on_disk;
        node.moments = self.rows.get(node.written.moments).to_vec();
        node.others = self.rows.get(node.written.others).to_vec();
        node.has_changed = false;
        node.tick = 0;
        node.is_silent = true;
    }

    /// Records that a node's save has become durable.
    pub(crate) fn saved(&mut self, node: NodeId) {
        let place = self.place(node);
        let node = &mut self.nodes[place];
        node.on_disk = node.record(&mut self.rows);
    }

    /// Records that a message was sent.
    pub(crate) fn sent(&mut self, message: &Message<'_>) {
        if message.from.node == NodeId::TESTER {
            return;
        }
        let place = self.place(message.from.node);
        let sender = &mut self.nodes[place];
        let incarnation = *sender.incarnations.last().expect("a node sends while it is up");
        if sender.is_silent {
            sender.next_moment(incarnation);
        }
        sender.is_silent = false;
        let carried = Carried { incarnation, known: sender.record(&mut self.rows) };
        let (messages, number) = match message.leg {
            Leg::Request => (&mut self.requests, message.call as usize),
            Leg::Reply => (&mut self.replies, message.delivery as usize),
        };
        *place_of(messages, number) = Some(carried);
    }

    /// Records that a message was delivered. An empty message can serve as an acknowledgement, but cannot carry a
    /// command or a term.
    pub(crate) fn delivered(&mut self, message: &Message<'_>) {
        let carried = match message.leg {
            Leg::Request => self.requests.get(message.call as usize),
            Leg::Reply => self.replies.get(message.delivery as usize),
        };
        let Some(Carried { incarnation, known }) = carried.copied().flatten() else { return };
        let place = self.place(message.to);
        let receiver = &mut self.nodes[place];
        let mut has_news = join(&mut receiver.others, self.rows.get(known.others));
        if self.servers.contains(&index(message.from.node)) {
            has_news |= reach_to(&mut receiver.others, incarnation, known.moments);
        }
        if !message.bytes.is_empty() {
            has_news |= join(&mut receiver.moments, self.rows.get(known.moments));
        }
        receiver.has_changed |= has_news;
    }

    /// Creates a moment in a node's execution, known only to that node; `None` before its first incarnation.
    pub(crate) fn moment_of(&mut self, node: NodeId) -> Option<Stamp> {
        let place = self.place(node);
        let node = &mut self.nodes[place];
        let incarnation = *node.incarnations.last()?;
        node.next_moment(incarnation);
        node.is_silent = true;
        Some(Stamp { node: place, incarnation, tick: node.tick })
    }

    /// True if `node` can know of the moment `stamp`, through messages or its disk.
    pub(crate) fn has_message_from(&self, node: NodeId, stamp: Stamp) -> bool {
        let node = self.nodes.get(index(node));
        node.is_some_and(|node| at(&node.moments, stamp.incarnation) >= stamp.tick)
    }

    /// True if `node` can know that `other` has learned of the moment `stamp`.
    pub(crate) fn knows_told(&self, node: NodeId, other: NodeId, stamp: Stamp) -> bool {
        if node == other {
            return self.has_message_from(node, stamp);
        }
        self.known_of(node, other).any(|moments| at(moments, stamp.incarnation) >= stamp.tick)
    }

    /// True if `node` can know that `other` has heard from the owner of `stamp` since that moment, whether from the
    /// same incarnation or a later one.
    pub(crate) fn knows_heard_since(&self, node: NodeId, other: NodeId, stamp: Stamp) -> bool {
        let incarnations = &self.nodes[stamp.node].incarnations;
        let is_since = |moments: &[u32]| {
            let mut later = incarnations.iter().filter(|incarnation| **incarnation > stamp.incarnation);
            at(moments, stamp.incarnation) > stamp.tick
                || later.any(|incarnation| at(moments, *incarnation) > 0)
        };
        self.known_of(node, other).any(is_since)
    }

    /// For each incarnation of `other`, latest first, the moments that `node` can attribute to it.
    fn known_of(&self, node: NodeId, other: NodeId) -> impl Iterator<Item = &[u32]> {
        let others = self.nodes.get(index(node)).map_or(&[][..], |node| &node.others);
        let incarnations = self.nodes.get(index(other)).map_or(&[][..], |other| &other.incarnations);
        incarnations.iter().rev().map(|incarnation| self.rows.get(at(others, *incarnation)))
    }

    /// The position of a node in `nodes`.
    fn place(&mut self, node: NodeId) -> usize {
        let place = index(node);
        if self.nodes.len() <= place {
            self.nodes.resize_with(place + 1, Node::default);
        }
        place
    }
}

impl Node {
    fn next_moment(&mut self, incarnation: usize) {
        self.tick += 1;
        self.has_changed |= reach_to(&mut self.moments, incarnation, self.tick);
    }

    fn record(&mut self, rows: &mut Rows) -> Written {
        if std::mem::take(&mut self.has_changed) {
            let Written { moments, others } = self.written;
            self.written =
                Written { moments: rows.put(&self.moments, moments), others: rows.put(&self.others, others) };
        }
        self.written
    }
}

impl Rows {
    #[inline]
    fn get(&self, number: u32) -> &[u32] {
        let Some(place) = (number as usize).checked_sub(1) else { return &[] };
        let start = place.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.cells[start..self.ends[place]]
    }

    /// Returns the row number for `row`: `last` if the row is unchanged, otherwise a new row number.
    fn put(&mut self, row: &[u32], last: u32) -> u32 {
        if self.get(last) == row {
            return last;
        }
        self.cells.extend_from_slice(row);
        self.ends.push(self.cells.len());
        self.ends.len() as u32
    }
}

fn at(reach: &[u32], incarnation: usize) -> u32 {
    reach.get(incarnation).copied().unwrap_or(0)
}

/// Sets `reach` to the element-wise maximum of `reach` and `other`. Returns true if it changed.
fn join(reach: &mut Reach, other: &[u32]) -> bool {
    if reach.len() < other.len() {
        reach.resize(other.len(), 0);
    }
    let (reach, mut has_news) = (&mut reach[..other.len()], false);
    // This runs for every message. Grading builds do not inline `zip`, and vectorize only a loop without branches.
    let mut incarnation = 0;
    while incarnation < other.len() {
        let (known, told) = (reach[incarnation], other[incarnation]);
        has_news |= told > known;
        reach[incarnation] = if told > known { told } else { known };
        incarnation += 1;
    }
    has_news
}

/// Advances `reach` to `tick` for one incarnation. Returns true if it changed.
fn reach_to(reach: &mut Reach, incarnation: usize, tick: u32) -> bool {
    let known = place_of(reach, incarnation);
    let has_news = tick > *known;
    *known = tick.max(*known);
    has_news
}

/// The position of a node among all nodes except the tester, whose knowledge is not tracked.
fn index(node: NodeId) -> usize {
    node.0 as usize - 1
}

#[cfg(test)]
mod tests {
    use labrpc::Incarnation;

    use super::*;

    const A: NodeId = NodeId(1);
    const B: NodeId = NodeId(2);
    const C: NodeId = NodeId(3);

    fn three_nodes() -> VectorClocks {
        let mut clocks = VectorClocks::new(0..3);
        [A, B, C].into_iter().for_each(|node| clocks.booted(node));
        clocks
    }

    /// Sends and delivers `bytes` as the request or reply of the given call.
    fn carry(clocks: &mut VectorClocks, call: u64, leg: Leg, from: NodeId, to: NodeId, bytes: &[u8]) {
        let from = Incarnation { node: from, number: 1 };
        let message = Message { call, leg, kind: "any", from, to, delivery: call, bytes, body: None };
        clocks.sent(&message);
        clocks.delivered(&message);
    }

    #[test]
    fn word_travels_along_messages_and_their_senders_know_when_answered() {
        let mut clocks = three_nodes();
        let moment = clocks.moment_of(A).unwrap();
        assert!(clocks.has_message_from(A, moment) && !clocks.has_message_from(B, moment));
        carry(&mut clocks, 1, Leg::Request, A, B, b"x");
        carry(&mut clocks, 2, Leg::Request, B, C, b"x");
        assert!(clocks.has_message_from(C, moment) && clocks.knows_told(C, B, moment));
        assert!(!clocks.knows_told(A, B, moment) && !clocks.knows_told(B, C, moment));
        carry(&mut clocks, 1, Leg::Reply, B, A, b"");
        assert!(clocks.knows_told(A, B, moment) && clocks.knows_heard_since(A, B, moment));
        // B's message to C was sent earlier, so A cannot know about C.
        assert!(!clocks.knows_told(A, C, moment));
    }

    #[test]
    fn an_empty_message_brings_no_word() {
        let mut clocks = three_nodes();
        let moment = clocks.moment_of(A).unwrap();
        carry(&mut clocks, 1, Leg::Request, A, B, b"");
        assert!(!clocks.has_message_from(B, moment) && clocks.knows_told(B, A, moment));
    }

    #[test]
    fn a_crash_leaves_what_was_saved() {
        let mut clocks = three_nodes();
        let early = clocks.moment_of(A).unwrap();
        clocks.saved(A);
        let late = clocks.moment_of(A).unwrap();
        clocks.booted(A);
        assert!(clocks.has_message_from(A, early) && !clocks.has_message_from(A, late));
        // The new incarnation cannot pass on what the crash erased.
        clocks.moment_of(A);
        carry(&mut clocks, 1, Leg::Request, A, B, b"x");
        assert!(clocks.has_message_from(B, early) && !clocks.has_message_from(B, late));
        carry(&mut clocks, 1, Leg::Reply, B, A, b"x");
        assert!(clocks.knows_heard_since(A, B, late));
    }
}
