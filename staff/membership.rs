//! Runs the key-value service across membership changes, with snapshots, and checks that it is linearizable.
//!
//! No stage asks for that combination, so this test is not in the catalogue. The real cluster depends on it.

#![cfg(feature = "kv")]

use std::time::Duration;

use harness::{Cluster, Context, KvCluster, Load, Scope, rule};
use harness_core::runner::Standalone;
use harness_raft::{DECODER, Monitor};
use labraft::{ChangeError, Configuration, RaftServer};
use labrpc::{Config, Recording};

const SERVERS: usize = 5;
const KEYS: u64 = 3;

/// The log size in bytes at which a server takes a snapshot. A new server nearly always needs one.
const LIMIT: Option<usize> = Some(500);

#[test]
#[cfg_attr(not(feature = "solution"), ignore = "it needs stages 2F and 3B")]
fn the_service_is_linearizable_across_membership_changes() {
    harness::link();
    let seeds = if std::env::var_os("LAB_LONG_TESTS").is_some() { 200 } else { 20 };
    for seed in 1..=seeds {
        let run = |record| {
            let config =
                Config { label: "membership".into(), record, step_limit: 50_000_000, ..Config::new(seed) };
            Standalone::new(config, SERVERS, Scope::Service, &DECODER, replace_every_server).run().failure
        };
        if let Some(failure) = run(Recording::Off) {
            panic!("{}", run(Recording::Details).unwrap_or(failure).report);
        }
    }
}

/// Adds a server and removes the oldest, until each has left and returned. Meanwhile clients run, and voters restart.
fn replace_every_server(context: &Context) {
    let mut voters = Configuration::new(0..3);
    let mut kv = KvCluster::start(Monitor::install_reconfigurable(context, voters), LIMIT);
    let clients = kv.new_clients(3);
    let workload = kv.work(&clients, Load { keys: KEYS, ..Load::default() });
    if context.world().seed().is_multiple_of(2) {
        kv.servers.make_unreliable();
    }
    for oldest in 0..SERVERS {
        for new in [voters.with((oldest + 3) % SERVERS), voters.with((oldest + 3) % SERVERS).without(oldest)]
        {
            change(&mut kv.servers, new);
            kv.servers.sleep_some(0..300);
            if kv.servers.faults().chance(0.5) {
                new.voters().for_each(|server| kv.servers.restart(server));
            }
            voters = new;
        }
    }
    kv.heal();
    kv.stop_work(&workload);
    assert!(kv.has_snapshot(), "the workload has filled no log");
    (0..KEYS).for_each(|key| _ = kv.get(clients[0], &format!("k{key}")));
    kv.check_results();
}

/// Asks every server for the change until all of the new voters have it.
fn change(cluster: &mut Cluster, new: Configuration) {
    let deadline = cluster.deadline(harness::AGREED_AT_LAST);
    let has_it = |cluster: &Cluster, voter| {
        cluster.call(voter, "configuration", |raft| raft.configuration()) == Some(new)
    };
    while !new.voters().all(|voter| has_it(cluster, voter)) {
        for server in 0..SERVERS {
            if cluster.change_configuration(server, new) == Err(ChangeError::RemovesLeader) {
                cluster.restart(server);
            }
        }
        if deadline.has_passed() {
            cluster.fail(
                rule::CHANGE_IS_ACCEPTED,
                format_args!("the voters are {new}"),
                "not all of them have that configuration",
            );
        }
        cluster.sleep(Duration::from_millis(50));
    }
}
