//! The lock workload: in each turn, a client acquires the lock and increments the resource's counter.

use std::time::Duration;

use harness_core::{Generator, Load, OperationKind, Profile, Workload, rule};
use kv_types::Token;
use labrpc::{Purpose, Stream, World, thread};

use super::Programs;
use super::program::{Doing, Program};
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

/// Generates one client's turns from the seed's [`Profile`]. A get stands for a turn that takes no time, an append for
/// a short one, and a put for one that lasts for several leases.
#[derive(Clone)]
pub(super) struct Turns {
    profile: Profile,
    world: World,
    lease: Duration,
    /// When the workload ends. Later turns take no time, so that the remaining waiters finish quickly.
    end: Duration,
}

/// How a client spends a turn.
pub(super) struct TurnPlan {
    hold: Duration,
    /// True if the client does not call `release` if it has lost the lock.
    abandons_lost_lock: bool,
}

impl Generator for Turns {
    type Operation = TurnPlan;
    type Output = ();

    fn next(&mut self, random: &mut Stream) -> TurnPlan {
        let lease = self.lease;
        let hold = match self.profile.next(random).kind {
            OperationKind::Get => Duration::ZERO,
            // The release then tends to race with the first renewal.
            OperationKind::Append if random.chance(0.2) => {
                random.duration(&(lease / 3 - lease / 200..lease / 3 + lease / 200))
            }
            OperationKind::Append => random.duration(&(Duration::ZERO..lease / 16)),
            OperationKind::Put => random.duration(&(lease / 2..lease * 3)),
        };
        TurnPlan { hold, abandons_lost_lock: random.chance(0.5) }
    }

    fn think_time(&self) -> Duration {
        self.profile.think_time()
    }

    fn pause(&mut self, random: &mut Stream) -> Duration {
        self.profile.pause(random)
    }
}

impl Turns {
    /// Starts the workload on all of `programs`.
    pub(super) fn start(&self, programs: &[Program]) -> Workload<(), usize> {
        let mut workload = Workload::default();
        workload.clients = programs.iter().map(|program| self.start_client(&workload, program)).collect();
        workload
    }

    /// Starts the share of `workload` that falls to a client's current incarnation.
    pub(super) fn start_client(&self, workload: &Workload<(), usize>, program: &Program) -> Doing<()> {
        let incarnation = u64::from(self.world.incarnation(program.node));
        let random =
            self.world.stream(Purpose::Workload, 1 << 40 | incarnation << 16 | program.number as u64);
        let (driver, turns, end) = (workload.driver(random), self.clone(), self.end);
        program.begin(move |program| driver.run(turns, |plan| program.follow(plan, end)))
    }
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

    /// Takes a full turn, and does not write before the time `end`.
    pub(super) fn hold_until(&self, end: Duration) -> bool {
        let turn = self.begin_turn();
        thread::sleep(end.saturating_sub(self.world.now()));
        self.end_turn(turn)
    }

    /// Takes a turn as planned, but cuts it short at the time `end`.
    fn follow(&self, plan: &TurnPlan, end: Duration) {
        let turn = self.begin_turn();
        let hold = plan.hold.min(end.saturating_sub(self.world.now()));
        thread::sleep(hold);
        if hold.is_zero() || hold > 2 * self.lease {
            self.context.probe(if hold.is_zero() { "turn of no length" } else { "turn of several leases" });
        }
        if !(plan.abandons_lost_lock && self.has_lost(turn)) {
            self.end_turn(turn);
        }
    }

    /// True if another client has acquired the lock since `turn` began.
    pub(super) fn has_lost(&self, turn: Turn) -> bool {
        self.history.latest().is_some_and(|(_, latest, _)| latest > turn.token)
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

    /// Draws a workload that starts now and lasts for `span`.
    pub(super) fn draw_turns(&mut self, span: Duration) -> Turns {
        let (context, lease) = (self.kv.servers.context().clone(), self.lease());
        let load = Load { keys: 1, gets: 0.4, puts: 0.05, rest: lease / 4 };
        let profile = Profile::draw(&context, self.kv.servers.faults(), load, span);
        let world = context.world().clone();
        Turns { profile, lease, end: world.now() + span, world }
    }

    /// Makes all clients take turns for `span`, as the seed's profile dictates. They carry on until
    /// [`Programs::finish_work`].
    pub fn work_for(&mut self, span: Duration) -> Workload<(), usize> {
        let workload = self.draw_turns(span).start(&self.all);
        self.sleep(span);
        workload
    }

    /// Stops a workload, and waits for each client to finish its turn.
    pub fn finish_work(&mut self, workload: &Workload<(), usize>) {
        workload.stop();
        workload.clients.iter().for_each(|turns| self.wait(turns));
    }

    /// The number of Swap requests that a client has sent.
    pub(super) fn swaps_of(&self, program: usize) -> usize {
        self.kv.requests_of(self.clients[program], "Swap")
    }

    /// Releases the lock right after its holder sends a renewal swap, or after one lease if it sends none.
    pub fn release_in_renewal(&mut self, holder: usize) {
        let (before, end) = (self.swaps_of(holder), self.kv.servers.now() + self.lease());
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
        self.check_keeps(holder, LEASES * self.lease(), rule::LOCK_IS_KEPT);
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
        let renewals = (self.len() as f64 * RENEWALS * time.div_duration_f64(self.lease())) as usize;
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
