//! Analyses the gets of a key to determine which writes each one observed, and in what order they took effect.
//!
//! Read `mod.rs` first.

use super::tokenize::Tokenizer;
use crate::history::OpId;
use crate::key_history::Op;
use crate::proof::Proof;

/// A sentinel meaning "no epoch" or "no operation".
pub(super) const NONE: u32 = u32::MAX;

/// An operation's position: its epoch, and its rank within that epoch.
#[derive(Clone, Copy)]
pub(super) struct Position {
    /// The index of its epoch, or of its own cluster if it is an unobserved write; [`NONE`] if the operation belongs
    /// to neither.
    pub(super) cluster: u32,
    /// Write number `p` in an epoch has rank `2p`. A get whose value ends with that write has rank `2p + 1`.
    pub(super) rank: u32,
}

/// The observed writes of an epoch.
pub(super) struct Epoch<'a> {
    /// The longest value seen. Every other value must be a prefix of it.
    chain: &'a str,
    /// The writes that make up the longest value, in order.
    pub(super) writes: Vec<u32>,
    /// The length of the value after each of these writes.
    ends: Vec<usize>,
    /// A get that returned the longest value.
    pub(super) longest: u32,
    /// The number of the first write: 0 for the put that begins an epoch. In the initial epoch it is 1, as if a put of
    /// the empty string had come first.
    first_write: u32,
}

/// The result of analysing all gets of a key.
pub(super) struct Reading<'a> {
    ops: &'a [Op<'a>],
    code: Tokenizer<'a>,
    /// The initial epoch comes first.
    pub(super) epochs: Vec<Epoch<'a>>,
    /// One entry per operation.
    pub(super) positions: Vec<Position>,
}

/// Analyses the gets in order. Fails with a proof if a get contradicts an earlier one.
pub(super) fn read<'a>(ops: &'a [Op<'a>], code: Tokenizer<'a>) -> Result<Reading<'a>, Proof> {
    let positions = vec![Position { cluster: NONE, rank: 0 }; ops.len()];
    let mut reading = Reading { ops, code, epochs: vec![Epoch::initial()], positions };
    let mut latest = 0;
    for get in (0..ops.len()).filter(|&op| !ops[op].is_write()) {
        latest = reading.epoch_of(get, latest)?;
        let shown = reading.place(get, latest)?;
        let rank = 2 * (reading.epochs[latest].first_write + shown as u32) - 1;
        reading.positions[get] = Position { cluster: latest as u32, rank };
    }
    Ok(reading)
}

impl<'a> Reading<'a> {
    /// Returns an operation's ID in the full history.
    pub(super) fn id(&self, op: u32) -> OpId {
        self.ops[op as usize].id
    }

    /// Returns the first write in a get's epoch that the get did not observe, if any.
    pub(super) fn missed_by(&self, get: u32) -> Option<u32> {
        let epoch = &self.epochs[self.positions[get as usize].cluster as usize];
        epoch.writes.get(self.shown_by(get).len()).copied()
    }

    /// Returns the writes that a get observed, in the order they took effect.
    pub(super) fn shown_by(&self, get: u32) -> &[u32] {
        let Position { cluster, rank } = self.positions[get as usize];
        let epoch = &self.epochs[cluster as usize];
        let shown = rank.div_ceil(2).saturating_sub(epoch.first_write) as usize;
        &epoch.writes[..shown.min(epoch.writes.len())]
    }

    /// Returns the put that an epoch begins with. The initial epoch has none.
    pub(super) fn put_of(&self, cluster: u32) -> Option<u32> {
        let epoch = &self.epochs[cluster as usize];
        (epoch.first_write == 0).then(|| epoch.writes[0])
    }

    /// Finds a get's epoch from the first write in its value. `latest` is a hint that is tried first.
    fn epoch_of(&mut self, get: usize, latest: usize) -> Result<usize, Proof> {
        let text = self.ops[get].value;
        if text.is_empty() {
            return Ok(0);
        }
        if !self.code.is_whole && self.epochs[latest].begins(text) {
            return Ok(latest);
        }
        let Some(write) = self.code.first(text) else { return Err(self.never_written(get, 0)) };
        if self.ops[write as usize].is_append() {
            return Ok(0);
        }
        let known = self.positions[write as usize].cluster;
        if known != NONE {
            return Ok(known as usize);
        }
        let epoch = self.epochs.len();
        self.positions[write as usize] = Position { cluster: epoch as u32, rank: 0 };
        self.epochs.push(Epoch::begun_by(write, &text[..self.ops[write as usize].value.len()], get));
        Ok(epoch)
    }

    /// Counts the epoch's writes that a get observed, and extends the chain if the get observed more than any earlier
    /// one.
    fn place(&mut self, get: usize, number: usize) -> Result<usize, Proof> {
        let text = self.ops[get].value;
        let epoch = &self.epochs[number];
        if text.len() <= epoch.chain.len() {
            return match epoch.shown_by(text) {
                Some(shown) => Ok(shown),
                None => Err(self.refute(get, number)),
            };
        }
        if !text.starts_with(epoch.chain) {
            return Err(self.refute(get, number));
        }
        let mut at = epoch.chain.len();
        while at < text.len() {
            let Some(write) = self.code.first(&text[at..]) else { return Err(self.never_written(get, at)) };
            self.extend(get, number, write)?;
            at += self.ops[write as usize].value.len();
            self.epochs[number].ends.push(at);
        }
        let epoch = &mut self.epochs[number];
        epoch.chain = text;
        epoch.longest = get as u32;
        Ok(epoch.writes.len())
    }

    /// Appends an observed write to the get's epoch.
    fn extend(&mut self, get: usize, number: usize, write: u32) -> Result<(), Proof> {
        let Position { cluster, .. } = self.positions[write as usize];
        let (get_id, write_id) = (self.id(get as u32), self.id(write));
        if self.ops[write as usize].is_put() {
            return Err(Proof::PutInside { put: write_id, get: get_id });
        }
        if cluster == number as u32 {
            return Err(Proof::DuplicateAppend { append: write_id, get: get_id });
        }
        if cluster != NONE {
            let first = self.id(self.epochs[cluster as usize].longest);
            return Err(Proof::ExecutedAgain { append: write_id, first, second: get_id });
        }
        let epoch = &mut self.epochs[number];
        let rank = 2 * (epoch.first_write + epoch.writes.len() as u32);
        epoch.writes.push(write);
        self.positions[write as usize] = Position { cluster: number as u32, rank };
        Ok(())
    }

    /// Proves that a get is inconsistent with its epoch.
    fn refute(&self, get: usize, number: usize) -> Proof {
        let epoch = &self.epochs[number];
        let text = self.ops[get].value;
        let mut shown: Vec<u32> = Vec::new();
        let mut seen = vec![false; self.ops.len()];
        let mut at = 0;
        while at < text.len() {
            let Some(write) = self.code.first(&text[at..]) else { return self.never_written(get, at) };
            if at > 0 && self.ops[write as usize].is_put() {
                return Proof::PutInside { put: self.id(write), get: self.id(get as u32) };
            }
            if std::mem::replace(&mut seen[write as usize], true) {
                return Proof::DuplicateAppend { append: self.id(write), get: self.id(get as u32) };
            }
            shown.push(write);
            at += self.ops[write as usize].value.len();
        }
        let same = epoch.writes.iter().zip(&shown).take_while(|(one, other)| one == other).count();
        let (of_longest, of_get) = (epoch.writes.get(same).copied(), shown.get(same).copied());
        let is_lost = |write: &u32, writes: &[u32], get: usize| {
            !writes.contains(write) && self.ops[*write as usize].precedes(&self.ops[get])
        };
        let lost = of_longest.filter(|write| is_lost(write, &shown, get));
        let lost = lost.or(of_get.filter(|write| is_lost(write, &epoch.writes, epoch.longest as usize)));
        Proof::Disagreement {
            first: self.id(epoch.longest),
            second: self.id(get as u32),
            shown_first: of_longest.map(|write| self.id(write)),
            shown_second: of_get.map(|write| self.id(write)),
            lost: lost.map(|write| self.id(write)),
        }
    }

    fn never_written(&self, get: usize, at: usize) -> Proof {
        Proof::NeverWritten { get: self.id(get as u32), at: Some(at) }
    }
}

impl<'a> Epoch<'a> {
    fn initial() -> Epoch<'a> {
        Epoch { chain: "", writes: Vec::new(), ends: Vec::new(), longest: NONE, first_write: 1 }
    }

    fn begun_by(put: u32, value: &'a str, get: usize) -> Epoch<'a> {
        Epoch {
            chain: value,
            writes: vec![put],
            ends: vec![value.len()],
            longest: get as u32,
            first_write: 0,
        }
    }

    /// The number of observed writes.
    pub(super) fn len(&self) -> usize {
        self.writes.len()
    }

    /// Returns true if `text` starts with the epoch's first write, in which case it cannot belong to any other epoch.
    fn begins(&self, text: &str) -> bool {
        self.ends.first().is_some_and(|&end| text.as_bytes().starts_with(&self.chain.as_bytes()[..end]))
    }

    /// Counts the writes in `text`. Returns `None` unless it is a prefix of the chain that ends on a write boundary.
    fn shown_by(&self, text: &str) -> Option<usize> {
        if text.is_empty() {
            return Some(0);
        }
        let border = self.ends.binary_search(&text.len()).ok()?;
        self.chain.starts_with(text).then_some(border + 1)
    }
}
