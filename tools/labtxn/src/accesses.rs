//! Summarizes what each transaction did to each key, and finds the anomalies that need no dependency graph.

use crate::anomaly::Anomaly;
use crate::history::{OpId, Operation, Status, Transaction};
use crate::verdict::{Fact, Witness};
use crate::versions::Versions;

/// An operation's place in the life of its key.
#[derive(Clone, Copy)]
pub(crate) struct Point {
    pub(crate) id: OpId,
    /// The length of the list when the operation ran; for an append that nobody read, a lower bound.
    pub(crate) length: usize,
}

/// The points of a transaction's appends, or of its reads, with the lowest and the highest length.
#[derive(Clone, Copy)]
pub(crate) struct Span {
    pub(crate) first: Point,
    pub(crate) last: Point,
}

/// What one transaction did to one key.
pub(crate) struct Access {
    pub(crate) key: usize,
    pub(crate) appends: Option<Span>,
    pub(crate) reads: Option<Span>,
}

/// A transaction that took effect.
pub(crate) struct Node {
    /// Its index in the history.
    pub(crate) index: usize,
    pub(crate) invoked: u64,
    pub(crate) deadline: Option<u64>,
    /// Sorted by key.
    pub(crate) accesses: Vec<Access>,
}

impl Node {
    pub(crate) fn access(&self, key: usize) -> Option<&Access> {
        let found = self.accesses.binary_search_by_key(&key, |access| access.key);
        found.ok().map(|index| &self.accesses[index])
    }
}

/// Returns the transactions that took effect, in the order of the history.
///
/// # Errors
///
/// If a transaction contradicts itself, an append was lost, or a read shows an intermediate state.
pub(crate) fn nodes<'a>(
    history: &'a [Transaction],
    versions: &Versions<'a>,
) -> Result<Vec<Node>, Box<Witness>> {
    let mut took_effect: Vec<bool> = history.iter().map(|each| each.status == Status::Committed).collect();
    for append in versions.lists.iter().flat_map(|list| &list.slots).filter_map(|slot| slot.append) {
        took_effect[append.transaction] = true;
    }
    let checker = Checker { history, versions };
    let indexes = (0..history.len()).filter(|&index| took_effect[index]);
    let nodes = indexes.map(|index| checker.node(index)).collect::<Result<Vec<Node>, _>>()?;
    checker.find_lost_append(&nodes)?;
    checker.find_intermediate_read(&nodes)?;
    Ok(nodes)
}

struct Checker<'a, 'v> {
    history: &'a [Transaction],
    versions: &'v Versions<'a>,
}

impl Checker<'_, '_> {
    fn node(&self, index: usize) -> Result<Node, Box<Witness>> {
        let transaction = &self.history[index];
        let mut points = Vec::new();
        for (operation, op) in transaction.operations.iter().enumerate() {
            let id = OpId { transaction: index, operation };
            match op {
                Operation::Append { key, element } => {
                    let key = self.versions.number(key);
                    let position = self.versions.position(key, element);
                    points.extend(position.map(|length| (key, Point { id, length })));
                }
                Operation::Read { key, elements } if transaction.status == Status::Committed => {
                    points.push((self.versions.number(key), Point { id, length: elements.len() }));
                }
                Operation::Read { .. } => {}
            }
        }
        // The sort is stable, so each key's operations stay in program order.
        points.sort_by_key(|(key, _)| *key);
        let mut accesses: Vec<Access> = Vec::with_capacity(points.len());
        for points in points.chunk_by(|one, other| one.0 == other.0) {
            let mut access = Access { key: points[0].0, appends: None, reads: None };
            points.iter().try_for_each(|(_, point)| self.extend(&mut access, *point))?;
            accesses.push(access);
        }
        Ok(Node { index, invoked: transaction.invoked, deadline: transaction.deadline(), accesses })
    }

    /// Adds a transaction's next operation on a key, which must agree with its earlier ones.
    fn extend(&self, access: &mut Access, point: Point) -> Result<(), Box<Witness>> {
        let internal = |anomaly, fact| Err(Witness::of_key(self.history, anomaly, &[point.id], vec![fact]));
        let last_append = access.appends.map(|appends| appends.last);
        let span = match point.id.get(self.history) {
            Operation::Read { .. } => {
                if let Some(append) = last_append.filter(|append| append.length >= point.length) {
                    let fact = Fact::MissedOwn { append: append.id, read: point.id };
                    return internal(Anomaly::MissedOwnAppend, fact);
                }
                &mut access.reads
            }
            Operation::Append { .. } => {
                if let Some(reads) = access.reads.filter(|reads| reads.last.length > point.length) {
                    let fact = Fact::ReadOwnEarly { read: reads.last.id, append: point.id };
                    return internal(Anomaly::PrematureOwnAppend, fact);
                }
                if let Some(earlier) = last_append.filter(|append| append.length > point.length) {
                    return Err(self.out_of_order(access.key, earlier, point));
                }
                &mut access.appends
            }
        };
        let span = span.get_or_insert(Span { first: point, last: point });
        if point.length < span.first.length {
            span.first = point;
        }
        if point.length >= span.last.length {
            span.last = point;
        }
        Ok(())
    }

    /// Explains why a transaction's `second` append has a lower position than its `first`.
    fn out_of_order(&self, key: usize, first: Point, second: Point) -> Box<Witness> {
        let slots = &self.versions.lists[key].slots;
        let (anomaly, read, shows) = match slots.get(first.length) {
            Some(slot) => {
                let shows = Fact::ShowsBefore { read: slot.read, first: second.id, second: first.id };
                (Anomaly::ReorderedAppends, slot.read, shows)
            }
            None => {
                let read = slots[second.length].read;
                (Anomaly::LostAppend, read, Fact::ShowsWithout { read, shown: second.id, missing: first.id })
            }
        };
        let facts = vec![Fact::AppendedInOrder { first: first.id, second: second.id }, shows];
        Witness::of_key(self.history, anomaly, &[first.id, read], facts)
    }

    /// Looks for an append that nobody read, although an append invoked after its commit was read.
    fn find_lost_append(&self, nodes: &[Node]) -> Result<(), Box<Witness>> {
        let invoked = |id: OpId| self.history[id.transaction].invoked;
        let appends = |key: usize| {
            self.versions.lists[key].slots.iter().filter_map(|slot| Some((slot.append?, slot.read)))
        };
        let latest: Vec<Option<u64>> = (0..self.versions.lists.len())
            .map(|key| appends(key).map(|(append, _)| invoked(append)).max())
            .collect();
        for node in nodes {
            let Some(deadline) = node.deadline else { continue };
            for &Access { key, appends: span, .. } in &node.accesses {
                if let Some(Span { last: lost, .. }) = span
                    && lost.length == self.versions.lists[key].slots.len()
                    && latest[key] > Some(deadline)
                    && let Some((shown, read)) = appends(key).find(|(append, _)| invoked(*append) > deadline)
                {
                    let facts = vec![
                        Fact::AppendedBefore { first: lost.id, second: shown },
                        Fact::ShowsWithout { read, shown, missing: lost.id },
                    ];
                    let operations = [lost.id, shown, read];
                    return Err(Witness::of_key(self.history, Anomaly::LostAppend, &operations, facts));
                }
            }
        }
        Ok(())
    }

    /// Looks for a read that ends with an element of another transaction, which appended more to that key.
    fn find_intermediate_read(&self, nodes: &[Node]) -> Result<(), Box<Witness>> {
        let intermediate = |key: usize, read: Point| {
            let append = self.versions.lists[key].slots[read.length.checked_sub(1)?].append?;
            let writer = &nodes[nodes.partition_point(|node| node.index < append.transaction)];
            let last = writer.access(key)?.appends?.last.id;
            (writer.index != read.id.transaction && last != append).then_some((append, last))
        };
        for access in nodes.iter().flat_map(|node| &node.accesses) {
            for read in access.reads.iter().flat_map(|reads| [reads.first, reads.last]) {
                if let Some((append, last)) = intermediate(access.key, read) {
                    let facts = vec![
                        Fact::AppendedInOrder { first: append, second: last },
                        Fact::EndsWith { read: read.id, append },
                    ];
                    let operations = [append, read.id];
                    return Err(Witness::of_key(self.history, Anomaly::IntermediateRead, &operations, facts));
                }
            }
        }
        Ok(())
    }
}
