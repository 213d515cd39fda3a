//! The lock workload: in each turn, a client acquires the lock and increments the resource's counter.

use std::time::Duration;

use harness_core::rule;
use labkv::Token;
use labrpc::{Purpose, Stream, thread};

use super::Programs;
use super::program::{Doing, LEASE, Program};
use super::resource::Refused;

/// The maximum number of swaps per handover, excluding renewals. Clients that read before they swap need at most 4.
const SWAPS_MAX: usize = 10;

/// How many times per lease period a client renews its lease or its place in a queue.
const RENEWALS: f64 = 3.0;

/// A turn in progress: the client has acquired the lock and read the counter, and is about to increment it.
#[derive(Clone, Copy, Debug)]
pub struct Turn {
    /// The client's index.
    pub program: usize,
    token: Token,
    /// The value read, unless the resource rejected the read.
    read: Result<u64, Refused>,
}

impl Program {
    /// Acquires the lock and reads the counter.
    fn begin_turn(&self) -> Turn {
        let token = self.acquire();
        Turn { program: self.number, token, read: self.read(token) }
    }

    /// Writes the incremented value and releases the lock. Returns false if the resource rejected the client's token.
    fn end_turn(&self, Turn { token, read, .. }: Turn) -> bool {
        let written = read.and_then(|number| self.write(token, number + 1));
        self.release();
        written.is_ok()
    }

    /// Takes a full turn, sleeping for `span` before the write.
    pub(super) fn hold_for(&self, span: Duration) -> bool {
        let turn = self.begin_turn();
        thread::sleep(span);
        self.end_turn(turn)
    }

    /// Takes a full turn, with a random sleep of up to `rest` before the write and another afterwards.
    fn take_turn(&self, random: &mut Stream, rest: Duration) -> bool {
        let is_written = self.hold_for(random.duration(&(Duration::ZERO..rest)));
        thread::sleep(random.duration(&(Duration::ZERO..rest)));
        is_written
    }
}

impl Programs<'_> {
    /// Starts a client's turn: acquires the lock and reads the counter.
    pub fn begin_turn(&mut self, program: usize) -> Turn {
        let doing = self.begin(program, Program::begin_turn);
        self.wait(&doing)
    }

    /// Ends a client's turn: writes the incremented value and releases the lock. Returns false if the resource
    /// rejects the client's token.
    pub fn end_turn(&mut self, turn: Turn) -> bool {
        let doing = self.begin_end_turn(turn);
        self.wait(&doing)
    }

    /// Like [`Programs::end_turn`], but does not wait.
    pub fn begin_end_turn(&mut self, turn: Turn) -> Doing<bool> {
        self.begin(turn.program, move |program| program.end_turn(turn))
    }

    /// Runs a full turn on a client. Returns false if the resource rejects the client's token.
    pub fn take_turn(&mut self, program: usize) -> bool {
        let turn = self.begin_turn(program);
        self.end_turn(turn)
    }

    /// Starts `turns` turns on a client, with random sleeps of up to `rest` during and between them. The task returns
    /// the number of accepted writes.
    pub fn begin_turns(&mut self, program: usize, turns: usize, rest: Duration) -> Doing<usize> {
        let mut random = self.kv.servers.world().stream(Purpose::Workload, 1 << 40 | program as u64);
        self.begin(program, move |program| {
            (0..turns).filter(|_| program.take_turn(&mut random, rest)).count()
        })
    }

    /// Runs `turns` turns on every client and waits for them to finish.
    pub fn take_turns(&mut self, turns: usize, rest: Duration) {
        let working: Vec<_> = (0..self.len()).map(|program| self.begin_turns(program, turns, rest)).collect();
        working.iter().for_each(|working| _ = self.wait(working));
    }

    /// The number of Swap requests that a client has sent.
    fn swaps_of(&self, program: usize) -> usize {
        self.kv.requests_of(self.clients[program], "Swap")
    }

    /// Releases the lock right after its holder sends a renewal swap, or after one lease if it sends none.
    pub fn release_in_renewal(&mut self, holder: usize) {
        let (before, end) = (self.swaps_of(holder), self.kv.servers.now() + LEASE);
        while self.swaps_of(holder) == before && self.kv.servers.now() < end {
            self.kv.servers.sleep(Duration::from_millis(1));
        }
        self.release(holder);
    }

    /// Checks that a client does not send too many swaps while it holds the lock for several lease periods.
    pub fn check_renewals(&mut self, holder: usize) {
        const LEASES: u32 = 3;
        /// Some designs renew ten times per lease period.
        const RENEWALS_MAX: usize = 20 * LEASES as usize;
        let before = self.swaps_of(holder);
        self.check_keeps(holder, LEASES * LEASE, rule::LOCK_IS_KEPT);
        let renewals = self.swaps_of(holder) - before;
        if renewals > RENEWALS_MAX {
            self.history.fail(
                rule::RENEWED_SPARINGLY,
                format!("C{holder} sends at most {RENEWALS_MAX} swaps in {LEASES} lease periods"),
                format!(
                    "too many renewals\nC{holder} sent {renewals} swaps in {LEASES} lease periods. It had \
                     acquired and released the lock many times before; renewal threads from those \
                     acquisitions may still be running."
                ),
            );
        }
    }

    /// Checks that the clients did not send too many swaps per handover, after allowing for each client's renewals.
    pub fn check_swaps(&self) {
        let swaps: usize = (0..self.len()).map(|program| self.swaps_of(program)).sum();
        let time = self.kv.servers.now() - self.begun;
        let renewals = (self.len() as f64 * RENEWALS * time.div_duration_f64(LEASE)) as usize;
        let each = swaps.saturating_sub(renewals) / self.history.holders().max(1);
        if each > SWAPS_MAX {
            self.history.fail(
                rule::HERD_STAYS_CALM,
                format!("{} clients send at most {SWAPS_MAX} swaps per lock handover", self.len()),
                format!(
                    "too many swaps\n{} clients sent {each} swaps per lock handover, excluding renewals",
                    self.len()
                ),
            );
        }
    }
}
