//! Anomalies and proofs, which explain why a key's history is illegal.
//!
//! Engine A produces a proof directly, `explain.rs` derives one from engine B's witness, and `report/explanation.rs`
//! renders it as text.
//!
//! An *epoch* is the time from one put on a key to the next. The *initial epoch* ends with the first put.

use std::fmt;

use crate::history::OpId;

/// The kind of linearizability violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Anomaly {
    /// A get returned a value that was never written.
    NeverWritten,
    /// An append took effect twice: a get observed its value more times than it had been written.
    DuplicateAppend,
    /// A put's value appears after data from another write, although a put replaces the whole value.
    PutInside,
    /// Two gets disagree on which appends took effect, or in which order.
    Disagreement,
    /// An append took effect, was overwritten by a put, and took effect again.
    ExecutedAgain,
    /// A get returned a value that the other operations rule out. Usually, it missed a write that had been acknowledged,
    /// or observed by another get, before it was invoked. [`KvWitness::name`](crate::KvWitness::name) tells them apart.
    StaleRead,
    /// A get observed a write that was invoked only after the get completed.
    FutureRead,
    /// Two writes took effect in the wrong order: the first completed before the second was invoked.
    WriteOrder,
    /// A write was acknowledged, but later operations do not reflect it.
    LostWrite,
    /// Two epochs interleave: each must come before the other.
    Interleaved,
    /// A compare-and-set succeeded although the register did not hold the expected value.
    WrongCas,
    /// A swap reported a mismatch, but a get or a swap returned its new value.
    DeniedSwap,
    /// A swap succeeded although the key did not hold the expected value.
    WrongSwap,
    /// No linearization exists, and none of the other anomalies applies.
    NoOrder,
}

/// A proof that no linearization exists. Each field names an operation's role in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Proof {
    /// The value of `get` contains data that was never written, starting at byte `at` if known.
    NeverWritten { get: OpId, at: Option<usize> },
    /// The value of `get` contains `append` twice.
    DuplicateAppend { append: OpId, get: OpId },
    /// The value of `get` contains more copies of a string than `writes` had written by the time `get` completed. If
    /// the value starts with a put, writes that completed before that put was invoked do not count.
    ShownTooOften { writes: Vec<OpId>, get: OpId, begun_by: Option<OpId> },
    /// The value of `get` contains `put` after other data.
    PutInside { put: OpId, get: OpId },
    /// The values of `first` and `second` share a prefix and then diverge: one continues with `shown_first`, the
    /// other with `shown_second`. If either write completed before the get that missed it was invoked, `lost`
    /// identifies that write.
    Disagreement {
        first: OpId,
        second: OpId,
        shown_first: Option<OpId>,
        shown_second: Option<OpId>,
        lost: Option<OpId>,
    },
    /// The values of `first` and `second` begin with different puts, but both contain `append`.
    ExecutedAgain { append: OpId, first: OpId, second: OpId },
    /// `write` completed before `get` was invoked, but `get` missed it. `shown_by` observed it after the same put
    /// that `get` observed; the initial epoch has no such put.
    MissesAcknowledged { write: OpId, get: OpId, shown_by: Option<OpId> },
    /// The get `first` completed before `get` was invoked but observed more writes, including `missed` if known.
    MissesSeen { first: OpId, get: OpId, missed: Option<Missed> },
    /// `get` observed `write` but completed before `write` was invoked.
    FutureRead { get: OpId, write: OpId },
    /// `first` completed before `second` was invoked, but `get` observed them in the opposite order.
    WriteOrder { first: OpId, second: OpId, get: OpId },
    /// `write` came between two operations of an epoch that it is not part of.
    ///
    /// If `before` is `None`, that epoch is the initial one. If `after` is a write, the get `shown_by` observed it.
    /// If `after` is a get that observed nothing newer than `write`, it may simply be a stale read.
    Lost { write: OpId, before: Option<OpId>, after: OpId, shown_by: Option<OpId>, is_stale_read: bool },
    /// `seen` completed before `last` was invoked, but `last` belongs to an epoch that had already ended.
    ///
    /// `earlier` proves that the epoch had ended: its first operation (in that epoch) completed before its second (in
    /// `seen`'s epoch) was invoked. The initial epoch needs no such pair. `puts` start the two epochs, and the gets
    /// in `shown_by` establish which epoch each write belongs to.
    OldEpoch {
        earlier: Option<(OpId, OpId)>,
        seen: OpId,
        last: OpId,
        is_stale_read: bool,
        puts: (Option<OpId>, OpId),
        shown_by: Vec<OpId>,
    },
    /// `others` prove that `last` returned a value that was already overwritten or not yet written. If `last` is a
    /// swap, it also replaced that value.
    ///
    /// If `in_order` is set, `others` is a single operation that completed before `last` was invoked, and cannot have
    /// written its value. If `is_overlap` is set, `others` is a concurrent read, and no write that could produce either
    /// value overlapped the two reads.
    ///
    /// The remaining fields are writes of the value: the latest one before all these operations (`before`), one that
    /// was pending during them (`open`), and the first one after them (`after`).
    Gone {
        others: Vec<OpId>,
        last: OpId,
        by_swap: bool,
        in_order: bool,
        is_overlap: bool,
        before: Option<OpId>,
        open: Option<OpId>,
        after: Option<OpId>,
    },
    /// The compare-and-set `last` succeeded, but the expected value had been overwritten or was never written.
    WrongCas { others: Vec<OpId>, last: OpId },
    /// `get` returned a value that only `swap` could have written by then, but `swap` reported a failed comparison.
    /// The two may be the same operation.
    DeniedSwap { swap: OpId, get: OpId },
    /// No order explains these operations, regardless of what the others did.
    NoOrder { operations: Vec<OpId> },
}

/// The write that a get missed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missed {
    /// Exactly this write.
    Write(OpId),
    /// One of several writes of the same string; the given write is an example.
    Like(OpId),
}

impl Anomaly {
    fn name(self) -> &'static str {
        match self {
            Anomaly::NeverWritten => "VALUE NEVER WRITTEN",
            Anomaly::DuplicateAppend => "DUPLICATE APPEND",
            Anomaly::PutInside => "PUT INSIDE A VALUE",
            Anomaly::Disagreement => "GETS DISAGREE ON THE ORDER",
            Anomaly::ExecutedAgain => "APPEND EXECUTED AGAIN AFTER A PUT",
            Anomaly::StaleRead => "STALE READ",
            Anomaly::FutureRead => "READ FROM THE FUTURE",
            Anomaly::WriteOrder => "WRITES OUT OF ORDER",
            Anomaly::LostWrite => "LOST WRITE",
            Anomaly::Interleaved => "DIVERGENT VERSIONS",
            Anomaly::WrongCas => "COMPARE-AND-SET SUCCEEDED ON A MISMATCH",
            Anomaly::DeniedSwap => "SWAP RETURNED THE WRONG VALUE",
            Anomaly::WrongSwap => "SWAP SAW AN IMPOSSIBLE VALUE",
            Anomaly::NoOrder => "NO VALID ORDER",
        }
    }

    /// Describes the anomaly in a clause that holds for every witness, such as `an append took effect more than once`.
    /// [`KvWitness::summary`](crate::KvWitness::summary) may be more specific.
    pub fn description(self) -> &'static str {
        match self {
            Anomaly::NeverWritten => "a read returned a value that was never written",
            Anomaly::DuplicateAppend => "an append took effect more than once",
            Anomaly::PutInside => "a read returned a put's value after other data",
            Anomaly::Disagreement => "two gets disagree on which writes took effect, or in which order",
            Anomaly::ExecutedAgain => "an append took effect both before and after a put",
            Anomaly::StaleRead => "a read returned a value that the other operations rule out",
            Anomaly::FutureRead => "a read returned data before it was written",
            Anomaly::WriteOrder => "two writes took effect against their real-time order",
            Anomaly::LostWrite => "a write was acknowledged, but a later read does not reflect it",
            Anomaly::Interleaved => "reads show two versions of the key, and neither can come first",
            Anomaly::WrongCas => "a compare-and-set succeeded on a value that the other operations rule out",
            Anomaly::DeniedSwap => "a swap reported a mismatch, but its new value was observed",
            Anomaly::WrongSwap => "a swap succeeded on a value that the other operations rule out",
            Anomaly::NoOrder => "no order of the operations explains their results",
        }
    }
}

impl Proof {
    /// The headline of a report: the anomaly's name, unless that would claim more than this proof shows.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Proof::Gone { by_swap: false, .. } if !self.shows_stale_read() => "IMPOSSIBLE READ",
            Proof::DeniedSwap { swap, get } if swap != get => "VALUE OF A FAILED SWAP",
            _ => self.anomaly().name(),
        }
    }

    /// Says in a clause what the proof shows.
    pub(crate) fn summary(&self) -> &'static str {
        match self {
            Proof::Gone { .. } if self.shows_stale_read() => {
                "a read returned a value that was already outdated"
            }
            _ if self.shows_stale_read() => {
                "a read missed a write that took effect before the read was invoked"
            }
            Proof::Disagreement { lost: Some(_), .. } => {
                "one get observed an acknowledged write, but another observed a different write in its place"
            }
            _ => self.anomaly().description(),
        }
    }

    /// A search blames whichever operation completed last. Its value is known to be old only if an earlier operation
    /// rules it out, and no write of it was still pending.
    fn shows_stale_read(&self) -> bool {
        match self {
            Proof::Gone { by_swap, in_order, open, .. } => !by_swap && *in_order && open.is_none(),
            _ => self.anomaly() == Anomaly::StaleRead,
        }
    }

    /// Classifies the violation.
    pub(crate) fn anomaly(&self) -> Anomaly {
        match self {
            Proof::NeverWritten { .. } => Anomaly::NeverWritten,
            Proof::DuplicateAppend { .. } | Proof::ShownTooOften { .. } => Anomaly::DuplicateAppend,
            Proof::PutInside { .. } => Anomaly::PutInside,
            Proof::Disagreement { lost: Some(_), .. } => Anomaly::LostWrite,
            Proof::Disagreement { lost: None, .. } => Anomaly::Disagreement,
            Proof::ExecutedAgain { .. } => Anomaly::ExecutedAgain,
            Proof::MissesAcknowledged { .. }
            | Proof::MissesSeen { .. }
            | Proof::OldEpoch { is_stale_read: true, .. }
            | Proof::Lost { is_stale_read: true, .. }
            | Proof::Gone { by_swap: false, .. } => Anomaly::StaleRead,
            Proof::Gone { by_swap: true, .. } => Anomaly::WrongSwap,
            Proof::WrongCas { .. } => Anomaly::WrongCas,
            Proof::DeniedSwap { .. } => Anomaly::DeniedSwap,
            Proof::FutureRead { .. } => Anomaly::FutureRead,
            Proof::WriteOrder { .. } => Anomaly::WriteOrder,
            Proof::Lost { is_stale_read: false, .. } => Anomaly::LostWrite,
            Proof::OldEpoch { is_stale_read: false, .. } => Anomaly::Interleaved,
            Proof::NoOrder { .. } => Anomaly::NoOrder,
        }
    }

    /// Returns the stale read or the lost write, if the proof identifies one.
    pub(crate) fn culprit(&self) -> Option<OpId> {
        match *self {
            Proof::MissesAcknowledged { get, .. }
            | Proof::MissesSeen { get, .. }
            | Proof::Gone { last: get, .. }
            | Proof::OldEpoch { is_stale_read: true, last: get, .. }
            | Proof::Lost { is_stale_read: true, after: get, .. } => Some(get),
            Proof::Lost { is_stale_read: false, write, .. } => Some(write),
            Proof::Disagreement { lost, .. } => lost,
            Proof::DeniedSwap { swap, .. } => Some(swap),
            _ => None,
        }
    }

    /// Returns the operations that the explanation mentions, in invocation order: those in the proof, plus a write
    /// that was too early or too late to explain the value.
    pub(crate) fn mentioned(&self) -> Vec<OpId> {
        let mut mentioned = self.operations();
        if let Proof::Gone { in_order: true, before, open, after, .. } = self {
            mentioned.extend(open.or(*before).or(*after));
        }
        mentioned.sort_unstable();
        mentioned.dedup();
        mentioned
    }

    /// Returns the operations whose values the explanation may quote. Some of them get no line of their own.
    pub(crate) fn quoted(&self) -> Vec<OpId> {
        let mut quoted = self.mentioned();
        match self {
            Proof::OldEpoch { puts: (old, new), .. } => quoted.extend(old.iter().chain([new])),
            Proof::MissesSeen { missed: Some(Missed::Like(write)), .. } => quoted.push(*write),
            _ => {}
        }
        quoted
    }

    /// Returns the operations in the proof, in invocation order.
    pub(crate) fn operations(&self) -> Vec<OpId> {
        let mut operations: Vec<OpId> = match self.clone() {
            Proof::NeverWritten { get, .. } => vec![get],
            Proof::ShownTooOften { writes, get, begun_by } => {
                writes.into_iter().chain([get]).chain(begun_by).collect()
            }
            Proof::DuplicateAppend { append: write, get }
            | Proof::PutInside { put: write, get }
            | Proof::FutureRead { get, write }
            | Proof::DeniedSwap { swap: write, get } => vec![write, get],
            Proof::Disagreement { first, second, shown_first, shown_second, .. } => {
                [Some(first), Some(second), shown_first, shown_second].into_iter().flatten().collect()
            }
            Proof::ExecutedAgain { append, first, second } => vec![append, first, second],
            Proof::MissesAcknowledged { write, get, shown_by } => {
                [Some(write), Some(get), shown_by].into_iter().flatten().collect()
            }
            Proof::MissesSeen { first, get, missed: Some(Missed::Write(missed)) } => vec![first, get, missed],
            Proof::MissesSeen { first, get, .. } => vec![first, get],
            Proof::WriteOrder { first, second, get } => vec![first, second, get],
            Proof::Lost { write, before, after, shown_by, .. } => {
                [Some(write), before, Some(after), shown_by].into_iter().flatten().collect()
            }
            Proof::OldEpoch { earlier, seen, last, shown_by, .. } => {
                let earlier = earlier.into_iter().flat_map(|(old, new)| [old, new]);
                earlier.chain([seen, last]).chain(shown_by).collect()
            }
            Proof::Gone { others, last, .. } | Proof::WrongCas { others, last } => {
                others.into_iter().chain([last]).collect()
            }
            Proof::NoOrder { operations } => operations,
        };
        operations.sort_unstable();
        operations.dedup();
        operations
    }
}

impl fmt::Display for Anomaly {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
