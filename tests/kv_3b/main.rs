//! Stage 3B: the service with snapshots.
//!
//! As in 3A, the harness records and checks every client operation. Servers take a snapshot when their logs reach a
//! limit, and restart from that snapshot. No test passes without a snapshot, however compact the commands are.
//!
//! A test named after an MIT 6.824 test runs the same scenario, with random choices derived from the seed.

#![cfg(all(feature = "kv", in_catalog = "kv_3b"))]

mod rules;

use std::time::Duration;

use harness::nemesis::scaled_stalls;
use harness::{Graded, KvCluster, Load, Use, node_of, rule};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links, Stalls};

// The `#[test]` functions, one for each of this stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/kv_3b.rs"));

/// The log size in bytes at which a server takes a snapshot, as in the classic tests.
const LIMIT: Option<usize> = Some(1_000);

/// The maximum size in bytes of a snapshot with two short values, as in the classic test.
const SNAPSHOT_BYTES_MAX: usize = 500;

/// A server that was partitioned receives a snapshot, and then forms a majority with one other server. Finally it
/// serves reads, including one of a key that was emptied during the partition.
fn snapshot_rpc(test: Graded) {
    test.with_service(3, LIMIT, |kv| {
        let client = kv.new_client();
        kv.put(client, "emptied");
        kv.put(client, "a");
        kv.servers.partition(&[&[0, 1], &[2]]);
        kv.connect_client(client, &[0, 1]);
        kv.clear(client, "emptied");
        kv.put_until_snapshot(client, "a", 50, &[0, 1]);
        kv.servers.sleep(Duration::from_millis(500));
        kv.put(client, "b");
        kv.servers.partition(&[&[0, 2], &[1]]);
        kv.connect_client(client, &[0, 2]);
        kv.put(client, "c");
        kv.put(client, "d");
        for key in ["a", "b", "c", "d"] {
            kv.get(client, key);
        }
        kv.servers.partition(&[&[0, 1, 2]]);
        kv.connect_client(client, &[0, 1, 2]);
        kv.put(client, "e");
        kv.read_from_each([2]);
        kv.check_log_sizes();
    });
}

/// Snapshots contain the current state of the store, not its history.
fn snapshot_size(test: Graded) {
    test.with_service(3, LIMIT, |kv| {
        let client = kv.new_client();
        for _ in 0..100 {
            kv.put(client, "x");
            kv.get(client, "x");
            kv.append(client, "x");
            kv.put(client, "y");
        }
        kv.require_snapshot();
        kv.check_log_sizes();
        kv.check_snapshots_needed();
        for server in 0..3 {
            let bytes = kv.snapshot_bytes(server);
            kv.servers.expect(
                kv.servers.about(rule::SNAPSHOT_IS_SMALL, [server]),
                format_args!(
                    "a snapshot with two short values and one client is at most {SNAPSHOT_BYTES_MAX} bytes"
                ),
                bytes <= SNAPSHOT_BYTES_MAX,
                format_args!("snapshot size too large: S{server} has a snapshot of {bytes} bytes"),
            );
        }
    });
}

/// Snapshots do not slow down a sequential client.
fn speed(test: Graded) {
    test.with_service(3, LIMIT, |kv| {
        kv.measure_speed();
        kv.require_snapshot();
    });
}

/// All servers crash and restart from their snapshots, with one client.
fn snapshot_recover(test: Graded) {
    test.with_service(5, LIMIT, |kv| {
        use_snapshots(kv, Use { clients: 1, load: DENSE, crashes: true, ..Use::default() });
    });
}

/// All servers crash and restart from their snapshots, with ten clients.
fn snapshot_recover_many_clients(test: Graded) {
    test.with_service(5, LIMIT, |kv| {
        use_snapshots(kv, Use { clients: 10, crashes: true, ..Use::default() });
    });
}

/// Five clients over a network that drops 10% of messages in each direction.
fn snapshot_unreliable(test: Graded) {
    test.with_service(5, LIMIT, |kv| {
        use_snapshots(kv, Use { clients: 5, unreliable: true, ..Use::default() });
    });
}

/// Five clients over an unreliable network, while all servers crash and restart.
fn snapshot_unreliable_recover(test: Graded) {
    test.with_service(5, LIMIT, |kv| {
        use_snapshots(kv, Use { clients: 5, unreliable: true, crashes: true, ..Use::default() });
    });
}

/// An unreliable network and crashes, with random partitions in between.
fn snapshot_unreliable_recover_concurrent_partition(test: Graded) {
    test.with_service(5, LIMIT, |kv| {
        use_snapshots(
            kv,
            Use { clients: 5, unreliable: true, crashes: true, partitions: true, ..Use::default() },
        );
    });
}

/// An unreliable network, crashes and partitions, with seven servers and fifteen clients on a few keys.
fn snapshot_unreliable_recover_concurrent_partition_linearizable(test: Graded) {
    test.with_service(7, LIMIT, |kv| {
        let load = Load { keys: 2, rest: Duration::from_millis(80), ..Load::default() };
        use_snapshots(kv, Use { clients: 15, load, unreliable: true, crashes: true, partitions: true });
    });
}

/// A write and a read are executed, but their replies are lost, so both clients keep retrying.
/// Meanwhile a snapshot covers both operations, and all servers restart from it.
fn retry_after_snapshot(test: Graded) {
    test.with_service(3, LIMIT, |kv| {
        kv.explain(
            "
This test drops the replies to an append and a get, while another client writes
enough for a snapshot. It then restarts all servers, and ends the fault.",
        );
        let [writer, reader, other] = [(); 3].map(|()| kv.new_client());
        for _ in 0..3 {
            kv.append(writer, "0");
            kv.get(reader, "0");
            kv.keep_answers_from(writer);
            kv.keep_answers_from(reader);
            let write = kv.begin_append(writer, "0");
            let read = kv.begin_get(reader, "0");
            (0..5).for_each(|_| kv.put(other, "1"));
            kv.put_until_snapshot(other, "1", 20, &[0, 1, 2]);
            (0..3).for_each(|server| kv.servers.crash1(server));
            (0..3).for_each(|server| kv.servers.start1(server));
            kv.heal();
            kv.wait(&write);
            kv.wait(&read);
        }
        kv.check_log_sizes();
    });
}

/// A server receives a snapshot from another server and becomes leader. Then a client retries an append that the
/// snapshot covers.
/// Finally, messages and threads are suspended across re-elections and other changes.
fn retry_after_install(test: Graded) {
    test.with_service(3, LIMIT, |kv| {
        kv.explain(
            "
This test isolates a follower, and drops the replies to an append while
another client writes enough for a snapshot. It then reconnects that follower,
favours it in the next election, and directs the append's retries to it.",
        );
        let (deaf, other) = (kv.new_client(), kv.new_client());
        for _ in 0..2 {
            kv.append(deaf, "0");
            let leader = kv.servers.check_one_leader();
            let (behind, third) = ((leader + 1) % 3, (leader + 2) % 3);
            kv.servers.disconnect(behind);
            kv.keep_answers_from(deaf);
            let write = kv.begin_append(deaf, "0");
            (0..5).for_each(|_| kv.put(other, "1"));
            kv.put_until_snapshot(other, "1", 35, &[leader, third]);
            kv.servers.slow(behind, Duration::ZERO..Duration::from_millis(20));
            kv.servers.connect(behind);
            // These entries come after the snapshot.
            for _ in 0..20 {
                kv.append(other, "2");
            }
            kv.servers.sleep(Duration::from_secs(1));
            kv.servers.slow(behind, Duration::ZERO..Duration::ZERO);
            kv.servers.disconnect(leader);
            // Ensures that the server with the new snapshot wins the election.
            let (links, kinds) = (Links::From(node_of(third)), Kinds::Only("RequestVote"));
            kv.servers.add_rule(LinkRule {
                links,
                kinds,
                leg: Some(Leg::Request),
                effect: Effect::Lose(1.0),
            });
            for _ in 0..50 {
                if matches!(kv.servers.get_state(behind), Some((_, true))) {
                    break;
                }
                kv.servers.sleep(Duration::from_millis(100));
            }
            kv.heal();
            // If that server is leader, it handles the client's retry.
            kv.connect_client(deaf, &[behind]);
            kv.give_time(&write, Duration::from_secs(3));
            kv.heal();
            kv.wait(&write);
            for key in ["0", "1", "2"] {
                kv.get(other, key);
            }
        }
        kv.check_log_sizes();
        kv.suspensions();
    });
}

/// Stalls that last longer than it takes to commit and apply an operation.
const STALLS: Stalls = Stalls { one_in: 40, span: Duration::from_millis(4)..Duration::from_millis(50) };

/// Server threads stall at random while clients run and servers take snapshots. Then all servers crash and restart
/// from those snapshots. Periodically, each server is made leader and every key is read from it.
fn stalled_snapshots(test: Graded) {
    test.with_service(3, LIMIT, |kv| {
        let clients = kv.new_clients(4);
        // A put would mask an append that is missing from a snapshot.
        let load = Load { keys: 8, gets: 0.1, puts: 0.0, ..DENSE };
        let scaled = scaled_stalls(kv.servers.context(), 20, Duration::from_millis(4));
        for round in 1..=14 {
            kv.servers.stall_all(if round <= 11 { &STALLS } else { &scaled });
            let busy = kv.work(&clients, load);
            kv.servers.sleep(Duration::from_millis(200));
            (0..3).for_each(|server| kv.servers.crash1(server));
            kv.heal();
            kv.stop_work(&busy);
            if round % 5 == 4 {
                kv.read_from_each(0..3);
            }
        }
        kv.require_snapshot();
    });
}

/// The 3A storm, with a snapshot about every ten operations. Some servers restart with a different snapshot limit, or
/// with no limit.
fn fault_storm(test: Graded) {
    test.with_any_service(Some(250), |kv| {
        kv.storm_under_load(Duration::from_secs(15), 20);
        kv.require_snapshot();
    });
}

/// Runs a workload. If it was too small to cause a snapshot, it runs again once there is one.
fn use_snapshots(kv: &mut KvCluster, workload: Use) {
    kv.use_service(workload);
    if !kv.has_snapshot() {
        kv.require_snapshot();
        kv.use_service(workload);
    }
}

/// A load under which one client issues as many operations as several normally would.
const DENSE: Load = Load { keys: 3, gets: 0.4, puts: 0.15, rest: Duration::from_millis(6) };

/// One server gets random requests and duplicates. In between, it restarts, installs snapshots, or commits a request late.
/// A model of the contract judges each reply.
#[allow(dead_code, reason = "a course's catalogue may lack this test")]
fn random_requests(test: Graded) {
    test.with_service_model();
}
