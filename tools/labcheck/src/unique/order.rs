//! Checks the observed write order against real time, and finds a linearization or proves that none exists.
//!
//! Read `mod.rs` first, then `epochs.rs`.

use super::epochs::{NONE, Position, Reading};
use crate::history::OpId;
use crate::key_history::{KeyHistory, Op};
use crate::proof::{Missed, Proof};

/// An epoch, or a single unobserved write. Its operations are adjacent in every linearization: no write can take
/// effect between two gets of an epoch without being observed.
#[derive(Clone, Copy)]
struct Cluster {
    /// The time of the first response. Every operation invoked later is ordered after this cluster.
    first_response: u32,
    /// The time of the last invocation.
    last_invocation: u32,
    /// The operation that completed first.
    first: u32,
    /// The operation that was invoked last.
    last: u32,
}

/// Finds a linearization of all operations that completed or were observed by a get, or proves that none exists.
pub(super) fn find(key: &KeyHistory<'_>, reading: &mut Reading<'_>) -> Result<Vec<u32>, Proof> {
    let clusters = sweep(key, reading)?;
    let by_response = in_order_of_first_response(&clusters);
    if let Some((one, other)) = find_cycle(&clusters, &by_response) {
        return Err(explain_cycle(&key.ops, reading, (&clusters, one, other)));
    }
    Ok(emit(&key.ops, reading, &clusters, by_response))
}

/// Checks, in a single pass over the events, that the ranks within each epoch agree with real time.
fn sweep(key: &KeyHistory<'_>, reading: &mut Reading<'_>) -> Result<Vec<Cluster>, Proof> {
    let mut clusters = vec![Cluster::empty(); give_clusters_to_unseen(&key.ops, reading)];
    // The initial epoch begins before everything else.
    clusters[0].first_response = 0;
    let mut highest: Vec<Option<u32>> = vec![None; reading.epochs.len()];
    for (time, event) in key.events.iter().enumerate() {
        let (op, time) = (event.op() as u32, time as u32 + 1);
        let Position { cluster, rank } = reading.positions[op as usize];
        if cluster == NONE {
            continue;
        }
        let highest = highest.get_mut(cluster as usize);
        let cluster = &mut clusters[cluster as usize];
        if event.is_invocation() {
            cluster.note_invocation(op, time);
            if let Some(&mut Some(other)) = highest
                && reading.positions[other as usize].rank > rank
            {
                return Err(explain_pair(&key.ops, reading, other, op));
            }
        } else {
            cluster.note_response(op, time);
            if let Some(highest) = highest
                && highest.is_none_or(|other| reading.positions[other as usize].rank < rank)
            {
                *highest = Some(op);
            }
        }
    }
    Ok(clusters)
}

/// Creates a cluster for each completed but unobserved write, and returns the number of clusters. An unobserved write
/// that did not complete need not have taken effect, so it gets no cluster.
fn give_clusters_to_unseen(ops: &[Op<'_>], reading: &mut Reading<'_>) -> usize {
    let mut next = reading.epochs.len() as u32;
    for (op, position) in ops.iter().zip(&mut reading.positions) {
        if position.cluster == NONE && op.is_complete() {
            *position = Position { cluster: next, rank: 0 };
            next += 1;
        }
    }
    next as usize
}

impl Cluster {
    fn empty() -> Cluster {
        Cluster { first_response: NONE, last_invocation: 0, first: NONE, last: NONE }
    }

    fn note_invocation(&mut self, op: u32, time: u32) {
        (self.last_invocation, self.last) = (time, op);
    }

    fn note_response(&mut self, op: u32, time: u32) {
        if self.first_response == NONE {
            (self.first_response, self.first) = (time, op);
        }
    }

    fn must_precede(&self, other: &Cluster) -> bool {
        self.first_response < other.last_invocation
    }
}

fn in_order_of_first_response(clusters: &[Cluster]) -> Vec<u32> {
    let mut order: Vec<u32> = (0..clusters.len() as u32).collect();
    order.sort_unstable_by_key(|&cluster| clusters[cluster as usize].first_response);
    order
}

/// Finds two clusters that must each come before the other.
///
/// Any cycle implies a cycle of length two. Let `a` be the cycle's cluster with the earliest first response, `b` its
/// predecessor, and `c` the predecessor of `b`. `a` responded before `c` did, and `c` responded before the last
/// invocation in `b`. So `a` must come before `b`, and `b` before `a`.
fn find_cycle(clusters: &[Cluster], by_response: &[u32]) -> Option<(u32, u32)> {
    // For each prefix of `by_response`, the cluster that contains the latest invocation.
    let mut latest: Vec<u32> = Vec::with_capacity(by_response.len());
    for (index, &number) in by_response.iter().enumerate() {
        let cluster = &clusters[number as usize];
        let preceding = if cluster.first_response < cluster.last_invocation {
            index
        } else {
            let precedes = |&other: &u32| clusters[other as usize].first_response < cluster.last_invocation;
            by_response[..index].partition_point(precedes)
        };
        if preceding > 0 {
            let other = latest[preceding - 1];
            if cluster.must_precede(&clusters[other as usize]) {
                return Some((other, number));
            }
        }
        let last = match latest.last() {
            Some(&other) if clusters[other as usize].last_invocation > cluster.last_invocation => other,
            _ => number,
        };
        latest.push(last);
    }
    None
}

/// Sorts all operations that belong to a cluster: by cluster, then by rank, then by invocation.
///
/// Clusters are sorted by their first response or their last invocation, whichever is earlier. If `a` must
/// come before `b`, but not `b` before `a`, then `a`'s first response precedes `b`'s last invocation, and
/// `a`'s last invocation precedes `b`'s first response. So `a` sorts first, whichever of those two events
/// is `b`'s sort key.
fn emit(ops: &[Op<'_>], reading: &Reading<'_>, clusters: &[Cluster], mut order: Vec<u32>) -> Vec<u32> {
    order.sort_by_key(|&number| {
        let cluster = &clusters[number as usize];
        cluster.first_response.min(cluster.last_invocation)
    });
    let mut first_slot = vec![0; clusters.len()];
    let mut slots = 0;
    for &number in &order {
        first_slot[number as usize] = slots;
        // A single-write cluster has one rank. The initial epoch reserves ranks for an implicit put.
        slots += reading.epochs.get(number as usize).map_or(1, |epoch| 2 * epoch.len() + 2);
    }
    let placed = || (0..ops.len()).filter(|&op| reading.positions[op].cluster != NONE);
    let slot_of = |op: usize| {
        let Position { cluster, rank } = reading.positions[op];
        first_slot[cluster as usize] + rank as usize
    };
    let mut starts = vec![0_u32; slots + 1];
    placed().for_each(|op| starts[slot_of(op) + 1] += 1);
    for slot in 1..starts.len() {
        starts[slot] += starts[slot - 1];
    }
    let mut sorted = vec![0; starts[slots] as usize];
    for op in placed() {
        let start = &mut starts[slot_of(op)];
        sorted[*start as usize] = op as u32;
        *start += 1;
    }
    sorted
}

/// Builds the proof from two operations of an epoch. `first` completed before `second` was invoked but ranks higher.
fn explain_pair(ops: &[Op<'_>], reading: &Reading<'_>, first: u32, second: u32) -> Proof {
    let cluster = reading.positions[first as usize].cluster;
    let longest = reading.id(reading.epochs[cluster as usize].longest);
    let missed = match ops[second as usize].is_write() {
        true => None,
        false => reading.missed_by(second).map(|write| Missed::Write(reading.id(write))),
    };
    let has_put = reading.put_of(cluster).is_some();
    contradiction((&ops[first as usize], &ops[second as usize]), longest, has_put, missed)
}

/// Builds the proof from two operations of an epoch. The first completed before the second was invoked but ranks
/// higher, as the get `longest` shows. If the second is a get, `missed` is the write it did not observe.
pub(super) fn contradiction(
    (first, second): (&Op<'_>, &Op<'_>),
    longest: OpId,
    has_put: bool,
    missed: Option<Missed>,
) -> Proof {
    let (one, other) = (first.id, second.id);
    match (first.is_write(), second.is_write()) {
        // Only the longest value shows that the write came after the put. The initial epoch has no put.
        (true, false) => {
            Proof::MissesAcknowledged { write: one, get: other, shown_by: has_put.then_some(longest) }
        }
        (false, false) => Proof::MissesSeen { first: one, get: other, missed },
        (false, true) => Proof::FutureRead { get: one, write: other },
        (true, true) => Proof::WriteOrder { first: one, second: other, get: longest },
    }
}

/// Builds the proof from two clusters that must each come before the other.
fn explain_cycle(
    ops: &[Op<'_>],
    reading: &Reading<'_>,
    (clusters, one, other): (&[Cluster], u32, u32),
) -> Proof {
    let epochs = reading.epochs.len() as u32;
    // At most one of them is a single write: two single writes cannot each come before the other.
    let (epoch, write) = if one < epochs { (one, other) } else { (other, one) };
    let span = clusters[epoch as usize];
    let longest = reading.epochs[epoch as usize].longest;
    let optional = |op: u32| (op != NONE).then(|| reading.id(op));
    // The initial epoch begins implicitly, without an operation.
    let begun = if epoch == 0 { None } else { optional(span.first) };
    if write >= epochs {
        let unseen = clusters[write as usize].last;
        // If a strictly later write took effect, this one was lost. Without such a write, the last get may simply be
        // a stale read.
        let is_newer = |other: &&u32| ops[**other as usize].invocation > ops[unseen as usize].response;
        let shown = reading.epochs[epoch as usize].writes.iter().find(is_newer).copied();
        let is_in_sight = reading.shown_by(span.last).iter().any(|other| is_newer(&other));
        let after = if is_in_sight { span.last } else { shown.unwrap_or(span.last) };
        return Proof::Lost {
            write: reading.id(unseen),
            before: begun,
            after: reading.id(after),
            is_stale_read: shown.is_none() && !ops[after as usize].is_write(),
            shown_by: ops[after as usize].is_write().then(|| reading.id(longest)),
        };
    }
    explain_epochs(ops, reading, (one, clusters[one as usize]), (other, clusters[other as usize]))
}

/// Builds the proof from two epochs that must each come before the other. `old` has the earlier first response.
fn explain_epochs(
    ops: &[Op<'_>],
    reading: &Reading<'_>,
    (one, old): (u32, Cluster),
    (other, new): (u32, Cluster),
) -> Proof {
    let op = |op: u32| &ops[op as usize];
    // The initial epoch is never the newer one.
    let put = reading.put_of(other).unwrap_or(new.first);
    // The newer epoch's put gives a simpler proof than one of its later operations.
    let is_late = one == 0 || op(old.first).response < op(put).invocation;
    let newer = if is_late { put } else { new.last };
    let earlier = (one != 0).then(|| (reading.id(old.first), reading.id(newer)));
    // A get's value identifies its epoch, and a put starts its own. Other writes need a get as evidence.
    let needs_proof = |&op: &u32| ops[op as usize].is_write() && reading.positions[op as usize].rank > 0;
    let of_old = if one == 0 { vec![old.last] } else { vec![old.first, old.last] };
    let shown_by = [(one, of_old), (other, vec![newer, new.first])]
        .into_iter()
        .filter(|(_, claimed)| claimed.iter().any(needs_proof))
        .map(|(epoch, _)| reading.id(reading.epochs[epoch as usize].longest));
    // Check whether the operations alternate: the old epoch, then the newer one, then the old one again.
    let in_turns = is_late || op(newer).response < op(old.last).invocation;
    Proof::OldEpoch {
        earlier,
        seen: reading.id(new.first),
        last: reading.id(old.last),
        is_stale_read: in_turns && !op(old.last).is_write(),
        puts: (reading.put_of(one).map(|put| reading.id(put)), reading.id(put)),
        shown_by: shown_by.collect(),
    }
}
