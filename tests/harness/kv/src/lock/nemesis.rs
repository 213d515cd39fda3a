//! The nemesis for lock clients: crashes, pauses and clock drift, during a storm against the servers and the network.

use std::time::Duration;

use harness_core::nemesis::{Mix, Storm};
use harness_core::{Generator, Workload};
use labrpc::{NodeId, Purpose, Stream, thread};

use super::Programs;
use super::program::{LEASE, Program};
use crate::cluster::REQUESTS;

/// The maximum time that a client sleeps during a turn or between turns.
const REST: Duration = Duration::from_millis(400);

/// Generates turns. Each operation specifies how long the client holds the lock before it writes.
struct Turns;

impl Generator for Turns {
    type Operation = Duration;
    type Output = bool;

    fn next(&mut self, random: &mut Stream) -> Duration {
        random.duration(&(Duration::ZERO..REST))
    }

    fn think_time(&self) -> Duration {
        REST / 2
    }
}

impl Programs<'_> {
    /// Runs a storm of `count` faults over `span` against the servers and the network while the clients take turns.
    /// Meanwhile, clients crash or are paused, and their clocks drift. Then all faults end, and each client takes one
    /// more turn.
    pub fn storm(&mut self, span: Duration, count: usize) {
        self.ask_all_the_time();
        let world = self.kv.servers.world().clone();
        let mut random = world.stream(Purpose::Faults, 1 << 40);
        let all = self.all.clone();
        let end = self.kv.servers.now() + span;
        let (done, ended) = labrpc::channel::bounded(1);
        let clock = world.clone();
        world.spawn_on(NodeId::TESTER, "strikes", move || {
            let mut workload = Workload::default();
            let mut incarnations = 0;
            let mut begin = |workload: &Workload<(), usize>, program: &Program| {
                incarnations += 1;
                let driver = workload.driver(clock.stream(Purpose::Workload, 1 << 40 | incarnations));
                program.begin(move |program| driver.run(Turns, |&hold| program.hold_for(hold)))
            };
            workload.clients = all.iter().map(|program| begin(&workload, program)).collect();
            while clock.now() < end {
                thread::sleep(random.duration(&(Duration::ZERO..LEASE)));
                let program = random.pick(&all).expect("there is at least one client");
                let lasts = random.duration(&(Duration::ZERO..3 * LEASE));
                if random.chance(0.5) {
                    program.drift(random.below(41) as i64 - 20);
                } else if random.chance(0.5) {
                    program.pause();
                    thread::sleep(lasts);
                    program.resume();
                } else {
                    program.crash();
                    thread::sleep(lasts);
                    program.restart();
                    workload.clients[program.number] = begin(&workload, program);
                }
            }
            let _ = done.send(workload);
        });
        let storm =
            Storm { clients: self.len(), requests: REQUESTS, ..Storm::new(span, count, Mix::Service) };
        self.kv.servers.run_nemesis(storm);
        self.kv.heal();
        let workload = ended.recv().expect("the nemesis thread does not crash");
        workload.stop();
        workload.clients.iter().for_each(|turns| self.wait(turns));
        (0..self.len()).for_each(|program| _ = self.take_turn(program));
    }
}
