//! Assembles a simulation from its parts.
//!
//! `run.rs` runs a simulation, and `world.rs` and `network.rs` are a test's handle to it. Each part depends only on those
//! that come before it in [`Sim`].

mod log;
mod network;
mod run;
mod seeding;
mod watching;
mod world;

use std::cell::RefCell;
use std::rc::Rc;

use crate::config::Config;
use crate::current::{Current, Entered, Slot};
use crate::disk::Disks;
use crate::hash::RunHash;
use crate::ids::NodeId;
use crate::kernel::{Kernel, NodeModel, Settings};
use crate::net::Network;
use crate::nodes::Nodes;
use crate::record::{Recorder, What};
use crate::streams::{Purpose, Stream};
use crate::units::nanos;

pub use self::run::{Diagnostics, Report, run, run_with_limits};
pub use self::seeding::is_std_seeded;
pub use self::world::{NoResult, World};

/// The parts of a simulation.
pub(crate) struct Sim {
    pub(crate) seed: u64,
    pub(crate) hash: Rc<RunHash>,
    pub(crate) kernel: Rc<Kernel>,
    pub(crate) record: Rc<Recorder>,
    pub(crate) nodes: Rc<Nodes>,
    pub(crate) net: Rc<Network>,
    pub(crate) disks: Disks,
    /// Supplies random bytes to code that requests them from the OS, on platforms where labrpc can intercept that.
    system_random: RefCell<Stream>,
    /// The line that is being printed. `eprintln!` writes it in pieces.
    #[cfg_attr(not(target_os = "linux"), expect(dead_code))]
    printed: RefCell<Vec<u8>>,
}

thread_local! {
    static HERE: Slot<Sim> = const { Slot::empty() };
}

/// Returns the simulation that this OS thread is running, or `None` outside a simulation.
pub(crate) fn here() -> Option<Current<Sim>> {
    HERE.with(Slot::get)
}

impl Sim {
    fn new(config: &Config) -> Sim {
        let seed = config.seed;
        let settings = Settings {
            seed,
            turn: config.turn.map(|turn| (nanos(turn.at), turn.way)),
            time_limit: nanos(config.time_limit),
            step_limit: config.step_limit,
            preemption_mean: config.preemption_mean,
            by_priorities: config.is_by_priorities(),
            allow_unwritten: config.allow_unwritten,
            leaves_threads: config.leaves_threads,
        };
        let hash = Rc::new(RunHash::new());
        let kernel = Rc::new(Kernel::new(&settings, hash.clone()));
        let record = Rc::new(Recorder::new(hash.clone(), config.record));
        let nodes = Rc::new(Nodes::new(seed, kernel.clone(), record.clone()));
        let node_model: Rc<dyn NodeModel> = nodes.clone();
        kernel.set_node_model(Rc::downgrade(&node_model));
        let unreachable = config.unreachable.clone();
        let net = Rc::new(Network::new(seed, unreachable, kernel.clone(), nodes.clone(), record.clone()));
        let weak_net = Rc::downgrade(&net);
        nodes.after_crash(move |node| {
            if let Some(net) = weak_net.upgrade() {
                net.node_crashed(node);
            }
        });
        let disks = Disks::new(seed, kernel.clone(), nodes.clone(), record.clone());
        let system_random = RefCell::new(Stream::new(seed, Purpose::System, 0));
        Sim { seed, hash, kernel, record, nodes, net, disks, system_random, printed: RefCell::default() }
    }

    /// Makes this simulation and its kernel current on this OS thread.
    fn enter(&self) -> (Entered<'_, Sim>, Entered<'_, Kernel>) {
        (Slot::enter(&HERE, self), self.kernel.enter())
    }

    fn tell(&self, what: &What<'_>) {
        self.record.tell(self.kernel.now(), what);
    }

    /// Adds a node, which is down until it is started.
    fn add_node(&self, name: &str) -> NodeId {
        let node = self.nodes.add(name);
        self.net.make_room(node.index() + 1);
        self.disks.add(node);
        node
    }

    /// Fills `bytes` for code that asks the operating system for random bytes.
    pub(crate) fn fill_random(&self, bytes: &mut [u8]) {
        let mut random = self.system_random.borrow_mut();
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&random.next_u64().to_le_bytes()[..chunk.len()]);
        }
    }
}
