//! The nemesis for lock clients, which runs during a storm against the servers and the network.
//!
//! It injects one fault at a time. Each is aimed at the next client that begins a certain activity, because a release
//! is too short to be hit by chance.

use std::time::Duration;

use harness_core::nemesis::{Mix, Storm, scaled_stalls};
use harness_core::{Context, Workload};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links, NodeId, Purpose, Stalls, Stream, channel, thread};

use super::Programs;
use super::history::Activity;
use super::program::Program;
use super::workload::Turns;
use crate::cluster::REQUESTS;

#[derive(Clone, Copy)]
enum Fault {
    Drift,
    Pause,
    Crash,
    QuickRestarts,
    Slow(Leg),
    Stalls,
    TimeoutStalls,
}

/// The faults, with their names in coverage reports.
const FAULTS: [(Fault, &str); 8] = [
    (Fault::Drift, "clock drift"),
    (Fault::Pause, "pause"),
    (Fault::Crash, "crash"),
    (Fault::QuickRestarts, "quick restarts"),
    (Fault::Slow(Leg::Request), "slow requests"),
    (Fault::Slow(Leg::Reply), "slow replies"),
    (Fault::Stalls, "stalls"),
    (Fault::TimeoutStalls, "stalls at timeouts"),
];

const ACTIVITIES: [Activity; 3] = [Activity::Acquiring, Activity::Holding, Activity::Releasing];

/// Within this time, the request that a client is about to send is usually still unanswered.
const IN_FLIGHT: Duration = Duration::from_millis(3);

struct Nemesis {
    context: Context,
    all: Vec<Program>,
    lease: Duration,
    random: Stream,
    turns: Turns,
    workload: Workload<(), usize>,
}

impl Programs<'_> {
    /// Runs a storm of `count` faults over `span` against the servers and the network while the clients take turns.
    /// Meanwhile, clients crash, stall or are paused, their messages are delayed, and their clocks drift. Then all
    /// faults end, and each client takes one more turn.
    pub fn storm(&mut self, span: Duration, count: usize) {
        self.ask_all_the_time();
        let context = self.kv.servers.context().clone();
        let world = context.world().clone();
        let (random, turns) = (world.stream(Purpose::Faults, 1 << 40), self.draw_turns(span));
        let workload = turns.start(&self.all);
        let nemesis =
            Nemesis { context, all: self.all.clone(), lease: self.lease(), random, turns, workload };
        let end = world.now() + span;
        let (done, ended) = channel::bounded(1);
        world.spawn_on(NodeId::TESTER, "nemesis", move || _ = done.send(nemesis.run(end)));
        let storm =
            Storm { clients: self.len(), requests: REQUESTS, ..Storm::new(span, count, Mix::Service) };
        self.kv.run_nemesis(storm);
        self.finish_work(&ended.recv().expect("the nemesis thread does not crash"));
        (0..self.len()).for_each(|program| _ = self.take_turn(program));
    }
}

impl Nemesis {
    /// Injects faults until the time `end`. The activity at which each is aimed rotates with the seed.
    fn run(mut self, end: Duration) -> Workload<(), usize> {
        let world = self.context.world().clone();
        self.all.iter().for_each(|program| program.drift(self.random.below(3) as i64 * 20 - 20));
        let mut order = Vec::from_iter(0..FAULTS.len());
        self.random.shuffle(&mut order);
        for index in order.into_iter().cycle().take_while(|_| world.now() < end) {
            thread::sleep(self.random.duration(&(Duration::ZERO..self.lease / 2)));
            let turn = world.seed() % ACTIVITIES.len() as u64;
            let program = self.next_to_begin(ACTIVITIES[(index + turn as usize) % ACTIVITIES.len()]);
            let (fault, name) = FAULTS[index];
            if !matches!(fault, Fault::Slow(_)) {
                thread::sleep(self.random.duration(&(Duration::ZERO..IN_FLIGHT)));
            }
            if let Some(activity) = program.history.activity(program.number) {
                self.context.probe(format_args!("client {name} while {activity:?}"));
            }
            self.inject(fault, &program);
        }
        self.workload
    }

    /// Waits for a client to begin `activity`. Returns a random client if none does within a lease.
    fn next_to_begin(&mut self, activity: Activity) -> Program {
        let (sender, begun) = channel::bounded(1);
        self.all[0].trigger.set(Some((activity, sender)));
        let number = begun.recv_timeout(self.lease).ok();
        self.all[number.unwrap_or_else(|| self.random.below(self.all.len() as u64) as usize)].clone()
    }

    /// Injects a fault, and returns when it has ended.
    fn inject(&mut self, fault: Fault, program: &Program) {
        let (world, node, lease) = (self.context.world().clone(), program.node, self.lease);
        let lasts = self.random.duration(&(lease / 10..lease * 5 / 2));
        match fault {
            Fault::Drift => program.drift(self.random.below(41) as i64 - 20),
            Fault::Pause => {
                program.pause();
                thread::sleep(lasts);
                program.resume();
            }
            Fault::Crash => self.restart(program, lasts),
            Fault::QuickRestarts => {
                for _ in 0..self.random.range(2..5) {
                    self.restart(program, IN_FLIGHT);
                    thread::sleep(IN_FLIGHT * (1 << self.random.below(7)));
                }
            }
            Fault::Slow(leg) => {
                let kind = if self.random.chance(0.7) { "Swap" } else { "Get" };
                let (links, what) = match leg {
                    Leg::Request => (Links::From(node), "requests"),
                    Leg::Reply => (Links::To(node), "replies"),
                };
                program.note(format!("has its {kind} {what} delayed by up to {:.3} s", lasts.as_secs_f64()));
                let effect = Effect::Delay(lasts / 2..lasts);
                let rule =
                    world.add_rule(LinkRule { links, kinds: Kinds::Only(kind), leg: Some(leg), effect });
                thread::sleep(lasts / 2);
                world.remove_rule(rule);
                program.remark(format!("has no further {kind} {what} delayed"));
            }
            Fault::Stalls => {
                program.note("has its threads stalled at random");
                world.stall(node, Some(scaled_stalls(&self.context, 8, lease / 8)));
                thread::sleep(lasts);
                world.stall(node, None);
                program.remark("has no further threads stalled");
            }
            Fault::TimeoutStalls => {
                program.note("has its threads stalled when a timeout fires");
                // About every other sleep between two renewals.
                let one_in = (lease / 2).as_millis() as u32;
                world.stall_at_timeouts(node, Stalls { one_in, span: lease / 4..lease * 2 });
                thread::sleep(lasts);
                world.stall(node, None);
                program.remark("has no further threads stalled");
            }
        }
    }

    /// Crashes a client, and restarts it and its workload after `down`.
    fn restart(&mut self, program: &Program, down: Duration) {
        program.crash();
        thread::sleep(down);
        program.restart();
        self.workload.clients[program.number] = self.turns.start_client(&self.workload, program);
    }
}
