//! Refutes a history with repeated values if its unique values alone are contradictory.
//!
//! Read `mod.rs`, `epochs.rs` and `order.rs` first: this file performs the subset of their checks that still applies.
//!
//! A value written by only one operation can still be recognized inside a longer one. This is enough to identify the
//! initial epoch and any epoch that starts with such a value. A contradiction among these refutes the history,
//! regardless of the other writes. So does a get that observed a value more times than it had been written. Otherwise
//! there is no verdict.

use super::order;
use crate::key_history::{KeyHistory, Op};
use crate::proof::{Missed, Proof};

/// A string written by one or more operations.
struct Text<'a> {
    text: &'a str,
    /// The operations that wrote it, in invocation order.
    writes: Vec<u32>,
    puts: usize,
    appends: usize,
}

/// All strings written to a key, sorted. None is a prefix of another.
struct Texts<'a>(Vec<Text<'a>>);

/// The observed writes of an epoch.
#[derive(Default)]
struct Epoch {
    is_begun_by_put: bool,
    /// The strings that make up the longest value, as indices into [`Texts`].
    chain: Vec<usize>,
    longest: Option<u32>,
}

/// An operation's position, if known: its epoch, and its rank within that epoch. Write number `p` has rank `2p + 2`,
/// and a get that observed `n` writes has rank `2n + 1`.
type Position = Option<(usize, u32)>;

/// Tries to prove a key's history illegal using only the values that were written once.
pub(super) fn refute(key: &KeyHistory<'_>) -> Option<Proof> {
    let texts = Texts::new(&key.ops)?;
    let mut epochs = vec![Epoch::default()];
    let mut begun_by: Vec<Option<usize>> = vec![None; texts.0.len()];
    let mut positions: Vec<Position> = vec![None; key.ops.len()];
    let mut times = vec![0; texts.0.len()];
    for (get, op) in key.ops.iter().enumerate().filter(|(_, op)| !op.is_write()) {
        let shown = match texts.read(op.value) {
            Ok(shown) => shown,
            Err(at) => return Some(Proof::NeverWritten { get: op.id, at: Some(at) }),
        };
        if let Some(proof) = texts.refute(&key.ops, op, &shown, &mut times) {
            return Some(proof);
        }
        let Some(epoch) = texts.epoch_of(&shown, &mut epochs, &mut begun_by) else { continue };
        positions[get] = Some((epoch, 2 * shown.len() as u32 + 1));
        if let Err(proof) = epochs[epoch].place(&key.ops, &texts, get as u32, shown) {
            return Some(proof);
        }
    }
    for (number, epoch) in epochs.iter().enumerate() {
        for (index, text) in epoch.chain.iter().map(|&text| &texts.0[text]).enumerate() {
            if text.is_single() {
                positions[text.writes[0] as usize] = Some((number, 2 * index as u32 + 2));
            }
        }
    }
    sweep(key, &texts, &epochs, &positions)
}

/// Checks, in a single pass over the events, that no operation outranks a later operation in the same epoch, meaning
/// one that was invoked after it completed.
fn sweep(key: &KeyHistory<'_>, texts: &Texts<'_>, epochs: &[Epoch], positions: &[Position]) -> Option<Proof> {
    let mut highest: Vec<Option<(u32, usize)>> = vec![None; epochs.len()];
    for event in &key.events {
        let Some((number, rank)) = positions[event.op()] else { continue };
        let highest = &mut highest[number];
        if !event.is_invocation() {
            *highest = (*highest).max(Some((rank, event.op())));
            continue;
        }
        let Some((_, other)) = highest.filter(|(other, _)| *other > rank) else { continue };
        let epoch = &epochs[number];
        let longest = key.ops[epoch.longest? as usize].id;
        let missed = epoch.chain.get(rank as usize / 2).map(|&text| {
            let text = &texts.0[text];
            let write = key.ops[text.writes[0] as usize].id;
            if text.is_single() { Missed::Write(write) } else { Missed::Like(write) }
        });
        let pair = (&key.ops[other], &key.ops[event.op()]);
        return Some(order::contradiction(pair, longest, epoch.is_begun_by_put, missed));
    }
    None
}

impl<'a> Texts<'a> {
    /// Returns `None` if a value could be split in two ways, because a string is empty or a prefix of another.
    fn new(ops: &[Op<'a>]) -> Option<Texts<'a>> {
        let text = |op: &u32| ops[*op as usize].value;
        let mut writes: Vec<u32> = (0..ops.len() as u32).filter(|&op| ops[op as usize].is_write()).collect();
        writes.sort_by_key(text);
        let same = writes.chunk_by(|one, other| text(one) == text(other));
        let texts: Vec<Text<'a>> = same
            .map(|writes| {
                let puts = writes.iter().filter(|op| ops[**op as usize].is_put()).count();
                let appends = writes.len() - puts;
                Text { text: text(&writes[0]), writes: writes.to_vec(), puts, appends }
            })
            .collect();
        let is_prefix = |pair: &[Text<'_>]| pair[1].text.starts_with(pair[0].text);
        let is_ambiguous =
            texts.first().is_some_and(|first| first.text.is_empty()) || texts.windows(2).any(is_prefix);
        (!is_ambiguous).then_some(Texts(texts))
    }

    /// Splits a value into written strings. On failure, returns the offset of the first unmatched byte.
    fn read(&self, value: &str) -> Result<Vec<usize>, usize> {
        let mut shown = Vec::new();
        let mut at = 0;
        while at < value.len() {
            let rest = &value[at..];
            let index = self.0.partition_point(|text| text.text <= rest).checked_sub(1).ok_or(at)?;
            if !rest.starts_with(self.0[index].text) {
                return Err(at);
            }
            shown.push(index);
            at += self.0[index].text.len();
        }
        Ok(shown)
    }

    /// Tries to refute a get from its value alone. `times` is scratch space with one counter per string; all counters
    /// are zero on entry and on return.
    fn refute(&self, ops: &[Op<'_>], get: &Op<'_>, shown: &[usize], times: &mut [usize]) -> Option<Proof> {
        // A value that starts with a put cannot contain a write that completed before that put was invoked.
        let begun_by = shown.first().map(|&first| &self.0[first]).filter(|text| text.appends == 0);
        let begun_by = begun_by.map(|text| &ops[text.writes[0] as usize]);
        for (index, &number) in shown.iter().enumerate() {
            let text = &self.0[number];
            let first = &ops[text.writes[0] as usize];
            times[number] += 1;
            if index > 0 && text.appends == 0 {
                return Some(Proof::PutInside { put: first.id, get: get.id });
            }
            if get.precedes(first) {
                return Some(Proof::FutureRead { get: get.id, write: first.id });
            }
            if times[number] > 1
                && let Some(proof) = text.shown_too_often(ops, get, times[number], begun_by)
            {
                return Some(proof);
            }
        }
        shown.iter().for_each(|&number| times[number] = 0);
        None
    }

    /// Finds the epoch of a value that consists of these strings, if it can be determined.
    fn epoch_of(
        &self,
        shown: &[usize],
        epochs: &mut Vec<Epoch>,
        begun_by: &mut [Option<usize>],
    ) -> Option<usize> {
        let Some(&first) = shown.first() else { return Some(0) };
        let text = &self.0[first];
        match (text.puts, text.appends) {
            (0, _) => Some(0),
            (1, 0) => Some(*begun_by[first].get_or_insert_with(|| {
                epochs.push(Epoch { is_begun_by_put: true, ..Epoch::default() });
                epochs.len() - 1
            })),
            _ => None,
        }
    }
}

impl Text<'_> {
    fn is_single(&self) -> bool {
        self.writes.len() == 1
    }

    /// Refutes a get that observed this string `times` times, if fewer writes could have contributed to it.
    fn shown_too_often(
        &self,
        ops: &[Op<'_>],
        get: &Op<'_>,
        times: usize,
        begun_by: Option<&Op<'_>>,
    ) -> Option<Proof> {
        let may_be_shown =
            |write: &&Op<'_>| !get.precedes(write) && begun_by.is_none_or(|put| !write.precedes(put));
        let writes = self.writes.iter().map(|&write| &ops[write as usize]).filter(may_be_shown);
        // If no write could have contributed, another proof is more informative.
        if !(1..times).contains(&writes.clone().count()) {
            return None;
        }
        if self.is_single() {
            return Some(Proof::DuplicateAppend { append: ops[self.writes[0] as usize].id, get: get.id });
        }
        let begun_by = begun_by.map(|put| put.id);
        Some(Proof::ShownTooOften { writes: writes.map(|write| write.id).collect(), get: get.id, begun_by })
    }
}

impl Epoch {
    /// Adds a get, whose value must be either a prefix or an extension of the longest value.
    fn place(&mut self, ops: &[Op<'_>], texts: &Texts<'_>, get: u32, shown: Vec<usize>) -> Result<(), Proof> {
        let same = self.chain.iter().zip(&shown).take_while(|(one, other)| one == other).count();
        if same < self.chain.len().min(shown.len()) {
            let single = |shown: &[usize]| {
                let text = &texts.0[shown[same]];
                text.is_single().then(|| &ops[text.writes[0] as usize])
            };
            let (first, second) = (&ops[self.longest.unwrap_or(get) as usize], &ops[get as usize]);
            let (of_first, of_second) = (single(&self.chain), single(&shown));
            let lost_by_second =
                of_first.filter(|write| !shown.contains(&self.chain[same]) && write.precedes(second));
            let lost_by_first =
                of_second.filter(|write| !self.chain.contains(&shown[same]) && write.precedes(first));
            return Err(Proof::Disagreement {
                first: first.id,
                second: second.id,
                shown_first: of_first.map(|write| write.id),
                shown_second: of_second.map(|write| write.id),
                lost: lost_by_second.or(lost_by_first).map(|write| write.id),
            });
        }
        if self.longest.is_none() || shown.len() > self.chain.len() {
            (self.chain, self.longest) = (shown, Some(get));
        }
        Ok(())
    }
}
