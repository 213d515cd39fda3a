//! Runs a seed's share of the cases, so that any 20 consecutive seeds include all of them.

use harness_core::{Scope, SystemUnderTest};

use super::cases::{Case, Features};
use super::clients::Clients;
use super::round::Round;
use super::unlocks::Unlocks;

/// Re-elects leaders while handlers and Raft's messages from their earlier term are pending. It does nothing if the
/// servers use custom messages.
pub fn re_elections(clients: &mut impl Clients) {
    if let Some(features) = prepare(clients) {
        run(clients, &Case::re_elections(&features), &Unlocks::default());
    }
}

/// Like [`re_elections`], and then pairs each kind of message, and each place where a thread unlocks, with each change.
pub fn suspend_across_changes(clients: &mut impl Clients) {
    if let Some(features) = prepare(clients) {
        // The re-elections also reveal most of the places.
        let unlocks = Unlocks::follow(clients.cluster().context());
        run(clients, &Case::re_elections(&features), &unlocks);
        run(clients, &Case::pairs(&features), &unlocks);
    }
}

fn prepare(clients: &mut impl Clients) -> Option<Features> {
    if !clients.cluster().is_readable() {
        return None;
    }
    clients.cluster().recover();
    clients.finish();
    let (kinds, reconfiguration) = (clients.kinds(), clients.reconfiguration());
    let cluster = clients.cluster();
    let has_snapshots = cluster.context().scope() >= Scope::Snapshots && cluster.saved_snapshot(0) > 0;
    Some(Features { servers: cluster.len(), has_snapshots, kinds, reconfiguration })
}

/// Runs this seed's share of `cases`.
fn run(clients: &mut impl Clients, cases: &[Case], unlocks: &Unlocks) {
    let context = clients.cluster().context().clone();
    let count = cases.len().div_ceil(20);
    let first = (context.world().seed() % cases.len() as u64) as usize * count;
    for &case in cases.iter().cycle().skip(first).take(count) {
        if (0..case.attempts()).any(|_| Round::new(clients, case, unlocks).run()) {
            context.probe(case);
        }
    }
}
