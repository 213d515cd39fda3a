//! The nemesis: injects a storm of random faults, planned up front from the seed.
//!
//! Each fault has a start, a duration and a target, and none depends on another. A plan can therefore be replayed
//! with some faults removed, without changing the rest.

mod category;
mod fault;
mod injector;
mod plan;
mod scaled_stalls;
mod storm;
pub(crate) mod targeted_stalls;

use std::time::Duration;

use labrpc::Purpose;

use self::injector::{Injector, Undo};
use self::plan::{Fault, Plan};
pub use self::scaled_stalls::scaled_stalls;
use self::storm::FaultConfig;
pub use self::storm::{Mix, Storm};
pub use self::targeted_stalls::{StallTarget, TargetedStalls};
use crate::nodes::ServerId;
use crate::system::SystemUnderTest;

/// A step of a storm, with the index of its fault. Steps that coincide are processed in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    End(usize),
    Begin(usize),
    LivenessCheck,
}

/// Runs a storm on the current thread, and then lets the system [recover](SystemUnderTest::recover). Returns the servers
/// that restored their state during the storm, most recent first.
pub fn run(system: &mut dyn SystemUnderTest, storm: Storm) -> Vec<ServerId> {
    let (context, protocol) = (system.control().context.clone(), system.control().protocol);
    let (world, nodes) = (context.world(), context.nodes());
    // Each stage, and each cluster in a simulation, gets different storms.
    let offset = nodes.offset as u64;
    let stream = offset << 16 | (context.scope() as u64) << 8 | u64::from(storm.has_limits) << 7;
    let config = FaultConfig { storm, servers: nodes.servers, protocol };
    let mut plan =
        Plan::draw(&mut world.stream(Purpose::Faults, stream + 1), world.seed().wrapping_add(offset), config);
    if system.has_custom_messages() {
        plan.faults.iter_mut().for_each(|fault| fault.kind.make_opaque(protocol));
    }

    // The second cluster's faults are numbered from 101, the third's from 201, and so on.
    let first = 100 * nodes.offset / nodes.servers + 1;
    let named = |text: String| nodes.renamed(&text) + &nodes.suffix();
    let selection = &context.outputs.faults;
    let faults: Vec<(usize, Fault)> =
        (first..).zip(plan.faults).filter(|(number, _)| selection.has(*number)).collect();
    let mut events: Vec<(Duration, Event)> = Vec::new();
    for (index, (_, fault)) in faults.iter().enumerate() {
        events.extend([(fault.at, Event::Begin(index)), (fault.at + fault.span, Event::End(index))]);
    }
    if system.has_liveness_check() {
        let percent = world.stream(Purpose::Faults, stream + 5).range(10..100);
        events.push((plan.span * percent as u32 / 100, Event::LivenessCheck));
    }
    events.sort();

    let mut begun = world.now();
    let mut injector = Injector::new(system, storm, world.stream(Purpose::Workload, stream));
    let mut undo: Vec<Option<Undo>> = faults.iter().map(|_| None).collect();
    let mut ended: Vec<&Fault> = Vec::new();
    for (at, event) in events {
        injector.submit_until(begun + at);
        match event {
            Event::Begin(index) => {
                let (number, fault) = &faults[index];
                selection.list(*number, named(fault.describe()));
                world.note(&format!("fault {number} begins: {}", named(fault.kind.describe())));
                context.outputs.probes.begin_fault(fault.category);
                undo[index] = Some(injector.begin(&fault.kind));
                if fault.triggers_operation {
                    injector.submit_now();
                }
            }
            Event::End(index) => {
                if let Some(undo) = undo[index].take() {
                    let (number, fault) = &faults[index];
                    world.note(&format!("fault {number} ends"));
                    ended.push(fault);
                    injector.end(undo);
                }
            }
            // The check postpones the rest of the plan.
            Event::LivenessCheck => begun += injector.check_liveness(&faults, &mut undo),
        }
        let over = ended.extract_if(.., |fault| fault.all_end <= at);
        over.for_each(|fault| context.outputs.probes.end_fault(fault.category));
    }
    injector.submit_until(begun + plan.span);
    let recovered = system.recovered();
    system.recover();
    recovered
}
