//! Stage 3C: read-only requests that bypass the log.
//!
//! As in 3A, the harness records and checks every client operation.

#![cfg(all(feature = "kv", in_catalog = "kv_3c"))]

mod installs;
mod rules;

use std::time::Duration;

use harness::nemesis::scaled_stalls;
use harness::{Graded, Load, node_of};
use labrpc::{Effect, Leg, LinkRule, Links, Stalls};

// The `#[test]` functions, one for each of this stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/kv_3c.rs"));

/// The log size in bytes at which a server takes a snapshot, as in 3B.
const LIMIT: Option<usize> = Some(1_000);

/// The fraction of operations that are gets: nine for each write.
const GETS: f64 = 0.9;

/// Many clients read concurrently. A get takes about one round trip and appends no log entry.
fn read_speed(test: Graded) {
    test.with_service(3, None, |kv| kv.measure_reads(64));
}

/// All servers restart, and clients read while the services are still replaying the log. Threads stall at random.
/// Finally, leaders are re-elected while work from their earlier term is pending.
fn reads_after_restart(test: Graded) {
    const STALLS: Stalls = Stalls { one_in: 50, span: Duration::from_millis(20)..Duration::from_millis(200) };
    test.with_service(3, None, |kv| {
        let load = Load { gets: GETS, rest: Duration::from_millis(5), ..Load::default() };
        let (writer, clients) = (kv.new_client(), kv.new_clients(8));
        let scaled = scaled_stalls(kv.servers.context(), 25, Duration::from_millis(10));
        for round in 0..4 {
            (0..10).for_each(|write| kv.append(writer, &format!("k{}", write % load.keys)));
            (0..3).for_each(|server| kv.servers.crash1(server));
            (0..3).for_each(|server| kv.servers.start1(server));
            // Shorter stalls let the servers recover sooner.
            let (stalls, seconds) = if round < 3 { (&STALLS, 2) } else { (&scaled, 1) };
            kv.servers.stall_all(stalls);
            let busy = kv.work(&clients, load);
            kv.servers.sleep(Duration::from_secs(seconds));
            kv.heal();
            kv.stop_work(&busy);
        }
        kv.re_elections();
    });
}

/// A leader can reach only one follower, which crashes, restarts, and immediately receives a RequestVote. If the
/// leader serves gets under a lease granted by its followers, that follower has forgotten the lease.
fn voter_restarts(test: Graded) {
    /// Long enough for the third server to time out and start an election.
    const STANDS_WITHIN: Duration = Duration::from_secs(1);
    test.with_service(3, None, |kv| {
        let (writer, reader) = (kv.new_client(), kv.new_client());
        let load = Load { keys: 1, rest: Duration::from_millis(5), ..Load::default() };
        for _ in 0..3 {
            kv.put(writer, "k0");
            let leader = kv.servers.check_settled();
            let (voter, third) = ((leader + 1) % 3, (leader + 2) % 3);
            kv.connect_client(reader, &[leader]);
            kv.connect_client(writer, &[voter, third]);
            let busy = kv.work(&[reader], Load { gets: 1.0, ..load });
            let held = kv.servers.add_rule(LinkRule {
                links: Links::One(node_of(third), node_of(voter)),
                kinds: kv.servers.kinds("RequestVote"),
                leg: Some(Leg::Request),
                effect: Effect::Hold,
            });
            kv.servers.cut(leader, third);
            kv.servers.cut(third, leader);
            kv.servers.sleep(STANDS_WITHIN);
            kv.servers.remove_rule(held);
            kv.servers.restart(voter);
            kv.servers.disconnect(leader);
            kv.servers.release(|_| true);
            let write = kv.begin_append(writer, "k0");
            kv.wait(&write);
            kv.servers.sleep(Duration::from_millis(100));
            kv.heal();
            kv.stop_work(&busy);
        }
    });
}

/// A get never sees a snapshot that is only partly installed.
#[allow(dead_code, reason = "a course's catalogue may lack this test")]
fn get_during_install(test: Graded) {
    test.with_service_script(3, Some(1_000), installs::get_during_install);
}

/// Fifteen seconds of random faults, with nine gets for each write.
fn fault_storm(test: Graded) {
    test.with_any_service(None, |kv| kv.storm_over_reads(Duration::from_secs(15), 20, GETS));
}

/// Fifteen seconds of random faults with a read-heavy load, while the servers take snapshots.
fn snapshot_storm(test: Graded) {
    test.with_any_service(LIMIT, |kv| kv.storm_over_reads(Duration::from_secs(15), 20, GETS));
}
