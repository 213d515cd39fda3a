//! Random faults of programs, while others hit the servers and the network.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use labrpc::{NodeId, Purpose, Stream, thread};

use super::Programs;
use super::program::{Doing, LEASE, Program};
use crate::storm::{Mix, Scene};

/// The longest pause of a program within and between two turns.
const REST: Duration = Duration::from_millis(400);

/// Programs at work until `is_over`.
#[derive(Clone)]
struct Busy {
    is_over: Rc<Cell<bool>>,
}

impl Busy {
    /// Has a program take one turn after the other.
    fn begin(&self, program: &Program, mut random: Stream) -> Doing<()> {
        let is_over = self.is_over.clone();
        program.begin(move |program| {
            while !is_over.get() {
                program.take_turn(&mut random, REST);
            }
        })
    }
}

impl Programs<'_> {
    /// Has a storm of `count` faults within `span` hit servers and network while the programs take turns. At the same time,
    /// programs crash or are paused, and their clocks run fast or slow. Then all faults end, and each program takes a turn.
    pub fn storm(&mut self, span: Duration, count: usize) {
        self.ask_all_the_time();
        let busy = Busy { is_over: Rc::default() };
        let world = self.kv.servers.world().clone();
        let mut random = world.stream(Purpose::Faults, 1 << 40);
        let all = self.all.clone();
        let (end, strikes) = (self.kv.servers.now() + span, busy.clone());
        let (done, struck) = labrpc::channel::bounded(1);
        let clock = world.clone();
        world.spawn_on(NodeId::TESTER, "strikes", move || {
            let mut lives = 0;
            let mut begin = |program: &Program| {
                lives += 1;
                strikes.begin(program, clock.stream(Purpose::Workload, 1 << 40 | lives))
            };
            let mut working: Vec<Doing<()>> = all.iter().map(&mut begin).collect();
            while clock.now() < end {
                thread::sleep(random.duration(&(Duration::ZERO..LEASE)));
                let program = random.pick(&all).expect("there are some");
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
                    working[program.number] = begin(program);
                }
            }
            let _ = done.send(working);
        });
        let scene = Scene {
            requests: Scene::KV_REQUESTS,
            servers: self.kv.servers.len(),
            clients: self.len(),
            has_limits: false,
            mix: Mix::Service,
        };
        self.kv.servers.storm_over(scene, span, count);
        self.kv.heal();
        let working = struck.recv().expect("the thread of the strikes does not crash");
        busy.is_over.set(true);
        working.iter().for_each(|working| self.wait(working));
        (0..self.len()).for_each(|program| _ = self.take_turn(program));
    }
}
