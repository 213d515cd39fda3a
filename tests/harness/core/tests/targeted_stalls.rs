//! A thread that stalls while it holds a lock can silence its server, and no event shows it. The nemesis must therefore
//! report a targeted stall as a fault, or the election that follows would count as needless.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use harness_core::nemesis::{self, Mix, Storm};
use harness_core::runner::run_benchmark;
use harness_core::{Decoder, FaultControl, Observers, Protocol, ServerId, SystemUnderTest, node_of};
use labrpc::{Event, Handlers, Observer, Recording, What};

const PROTOCOL: Protocol = Protocol { election: "Vote", replication: "Append", snapshot: "Snapshot" };

/// A cluster whose servers do nothing. Network faults never restart them.
struct Idle(FaultControl);

impl SystemUnderTest for Idle {
    fn control(&mut self) -> &mut FaultControl {
        &mut self.0
    }

    fn boot(&mut self, _server: ServerId) {}
}

/// Follows the nemesis's notes, and counts the targeted stalls that were reported as faults until they ended.
#[derive(Default)]
struct Stalls {
    is_degraded: Cell<bool>,
    /// The notes that will announce the ends of the targeted stalls.
    ends: RefCell<Vec<String>>,
    reported: Cell<usize>,
}

impl Observer for Stalls {
    fn observe(&self, event: &Event<'_>) {
        let What::Note { text, .. } = *event.what else { return };
        match text.split_once(" begins: ") {
            Some((fault, what)) if what.starts_with('S') && what.contains("while handling") => {
                self.ends.borrow_mut().push(format!("{fault} ends"));
            }
            None if self.is_degraded.get() && self.ends.borrow().iter().any(|end| end == text) => {
                self.reported.set(self.reported.get() + 1);
            }
            _ => {}
        }
    }
}

#[test]
fn a_targeted_stall_is_reported_as_a_fault_until_it_ends() {
    let (sender, counts) = std::sync::mpsc::channel();
    for seed in 1..=40 {
        let sender = sender.clone();
        run_benchmark(3, seed, Recording::Details, &Decoder::NONE, move |context| {
            let (observers, stalls) = (Rc::new(Observers::default()), Rc::new(Stalls::default()));
            observers.add(stalls.clone());
            context.observe(observers.clone());
            let notified = stalls.clone();
            let on_change = move |is_degraded| notified.is_degraded.set(is_degraded);
            let mut cluster = Idle(FaultControl::new(context, PROTOCOL, observers, on_change));
            for server in 0..3 {
                context.world().start(node_of(server), Duration::from_secs(1), Handlers::new).unwrap();
            }
            nemesis::run(&mut cluster, Storm::new(Duration::from_secs(10), 20, Mix::Network));
            sender.send((stalls.ends.borrow().len(), stalls.reported.get())).unwrap();
        });
    }
    let (begun, reported): (Vec<usize>, Vec<usize>) = counts.try_iter().unzip();
    assert!(begun.iter().sum::<usize>() >= 10, "too few targeted stalls: {begun:?}");
    assert_eq!(reported, begun);
}
