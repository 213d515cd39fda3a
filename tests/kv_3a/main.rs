//! Stage 3A: a key-value service on Raft.
//!
//! Each test drives a service and its clients through `KvCluster`, and controls the servers through `Cluster`.
//! The harness records every client operation, reads every key once more at the end, and checks the
//! history for linearizability. All lab 2 checks apply to the underlying Raft.
//!
//! A test named after an MIT 6.824 test runs the same scenario, with random choices derived from the seed.

#![cfg(all(feature = "kv", in_catalog = "kv_3a"))]

mod rules;

use std::time::Duration;

use harness::nemesis::scaled_stalls;
use harness::{
    Client, Graded, KvCluster, LEADER_WITHIN, Load, POLL_INTERVAL, SLOW_DELAY, SLOW_PROGRESS_WITHIN, Use,
    rule,
};
use labrpc::{Effect, InFlight, Kinds, Leg, LinkRule, Links, Moment, Stalls};

// The `#[test]` functions, one for each of this stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/kv_3a.rs"));

/// One client uses the service, with no faults.
fn basic(test: Graded) {
    test.with_service(5, None, |kv| kv.use_service(Use { clients: 1, ..Use::default() }));
}

/// A single client completes many operations between two heartbeats. No request is forgotten, even if it arrives while
/// the handler of another one stalls.
fn speed(test: Graded) {
    test.with_service(3, None, |kv| {
        kv.measure_speed();
        kv.time_bursts();
    });
}

/// Five clients use the service concurrently.
fn concurrent(test: Graded) {
    test.with_service(5, None, |kv| kv.use_service(Use { clients: 5, ..Use::default() }));
}

/// Five concurrent clients, over a network that drops 10% of messages in each direction.
fn unreliable(test: Graded) {
    test.with_service(5, None, |kv| {
        kv.use_service(Use { clients: 5, unreliable: true, ..Use::default() });
    });
}

/// Clients append to one key as fast as they can over an unreliable network. No append is lost or applied twice.
fn unreliable_one_key(test: Graded) {
    test.with_service(3, None, |kv| {
        let load = Load { keys: 1, gets: 0.1, puts: 0.0, rest: Duration::from_millis(2) };
        kv.use_service(Use { clients: 5, load, unreliable: true, ..Use::default() });
    });
}

/// The leader and one follower are partitioned from the rest. Clients connected to the majority make progress.
/// Clients connected only to the minority block until the partition heals, even for a get, and even if the leader
/// receives delayed replies that the majority sent before the partition while an earlier get was pending.
fn one_partition(test: Graded) {
    test.with_service(5, None, |kv| {
        let [first, of_majority, reader, writer] = [(); 4].map(|()| kv.new_client());
        kv.put(first, "1");
        let leader = kv.servers.check_one_leader();
        let at = |step: usize| (leader + step) % 5;
        let (minority, majority) = ([at(0), at(1)], [at(2), at(3), at(4)]);
        let links = Links::To(harness::node_of(leader));
        let (kinds, leg) = (kv.servers.kinds("AppendEntries"), kv.servers.leg(Leg::Reply));
        let held = kv.servers.add_rule(LinkRule { links, kinds, leg, effect: Effect::Hold });
        // This get may succeed, but a later one must not share its confirmation.
        let early = kv.begin_get(first, "1");
        kv.servers.sleep(Duration::from_millis(150));
        kv.servers.partition(&[&minority, &majority]);
        kv.servers.remove_rule(held);
        kv.connect_client(of_majority, &majority);
        kv.connect_client(reader, &minority);
        kv.connect_client(writer, &minority);
        kv.put(of_majority, "1");
        kv.get(of_majority, "1");

        let write = kv.begin_append(writer, "1");
        let read = kv.begin_get(reader, "1");
        kv.servers.sleep(Duration::from_millis(300));
        // The held replies would be dropped on a cut link.
        majority.iter().for_each(|&server| kv.servers.mend(server, leader));
        kv.servers.release(|_| true);
        kv.servers.sleep(Duration::from_millis(5));
        kv.servers.partition(&[&minority, &majority]);
        kv.servers.sleep(Duration::from_secs(2));
        kv.check_not_over(&write);
        kv.check_not_over(&read);
        kv.get(of_majority, "1");
        kv.put(of_majority, "1");
        kv.get(of_majority, "1");
        kv.check_not_over(&write);
        kv.check_not_over(&read);

        kv.heal();
        kv.wait(&early);
        kv.wait(&read);
        kv.wait(&write);
    });
}

/// Repeated random two-way partitions, with one client.
fn many_partitions_one_client(test: Graded) {
    test.with_service(5, None, |kv| {
        kv.use_service(Use { clients: 1, partitions: true, ..Use::default() });
    });
}

/// Repeated random two-way partitions, with five clients.
fn many_partitions_many_clients(test: Graded) {
    test.with_service(5, None, |kv| {
        kv.use_service(Use { clients: 5, partitions: true, ..Use::default() });
    });
}

/// All servers crash and restart, with one client. The seed determines the number of servers, from one to seven.
fn persist_one_client(test: Graded) {
    test.with_service_of_any_size(None, |kv| {
        if kv.servers.len() == 1 {
            let is_leader = || matches!(kv.servers.get_state(0), Some((_, true)));
            // Lab 2 already deducts points from a Raft that cannot win an election alone.
            if !kv.servers.context().wait_until(LEADER_WITHIN, POLL_INTERVAL, is_leader) {
                return;
            }
            kv.servers.context().probe("service on a single server");
        }
        kv.use_service(Use { clients: 1, crashes: true, ..Use::default() });
    });
}

/// All servers crash and restart, with five clients.
fn persist_concurrent(test: Graded) {
    test.with_service(5, None, |kv| {
        kv.use_service(Use { clients: 5, crashes: true, ..Use::default() });
    });
}

/// All servers crash and restart, with five clients and a network that drops 10% of messages in each direction.
fn persist_concurrent_unreliable(test: Graded) {
    test.with_service(5, None, |kv| {
        kv.use_service(Use { clients: 5, crashes: true, unreliable: true, ..Use::default() });
    });
}

/// All servers crash and restart, with random partitions in between.
fn persist_partition(test: Graded) {
    test.with_service(5, None, |kv| {
        kv.use_service(Use { clients: 5, crashes: true, partitions: true, ..Use::default() });
    });
}

/// Crashes and random partitions, over a network that drops 10% of messages in each direction.
fn persist_partition_unreliable(test: Graded) {
    test.with_service(5, None, |kv| {
        kv.use_service(Use {
            clients: 5,
            crashes: true,
            partitions: true,
            unreliable: true,
            ..Use::default()
        });
    });
}

/// Crashes, partitions and an unreliable network, with seven servers and fifteen clients on a few keys.
fn persist_partition_unreliable_linearizable(test: Graded) {
    test.with_service(7, None, |kv| {
        let load = Load { keys: 2, rest: Duration::from_millis(80), ..Load::default() };
        kv.use_service(Use { clients: 15, load, crashes: true, partitions: true, unreliable: true });
    });
}

/// Leaders crash around the time an operation commits, usually before the client receives the reply: right after
/// persisting the operation, sending it to followers, or sending a reply that is lost in the crash.
fn crash_before_reply(test: Graded) {
    test.with_service(3, None, |kv| {
        let (writer, reader) = (kv.new_client(), kv.new_client());
        kv.append(writer, "0");
        for _ in 0..12 {
            let leader = kv.servers.check_one_leader();
            let (moment, nth) = match kv.servers.faults().below(6) {
                0 => (Moment::AfterSave, 1),
                1 => (kv.servers.sent(Leg::Request, "AppendEntries"), 1),
                2 => (kv.servers.sent(Leg::Request, "AppendEntries"), 2),
                _ => (Moment::Sent { leg: Leg::Reply, kind: "PutAppend" }, 1),
            };
            kv.servers.crash_at(leader, moment, nth, InFlight::Lost);
            let write = kv.begin_append(writer, "0");
            kv.servers.sleep_some(1..15);
            let read = kv.begin_get(reader, "0");
            kv.servers.sleep_some(50..600);
            kv.servers.start1(leader);
            kv.wait(&write);
            kv.wait(&read);
        }
    });
}

/// A leader replicates an operation, receives no reply, and crashes. The client retries with the next leader, which
/// already has the uncommitted operation in its log, so the log ends up containing it twice.
fn same_request_twice(test: Graded) {
    test.with_service(3, None, |kv| {
        let client = kv.new_client();
        for _ in 0..5 {
            kv.append(client, "0");
            let leader = kv.servers.check_one_leader();
            for follower in (0..3).filter(|&server| server != leader) {
                let links = Links::One(harness::node_of(follower), harness::node_of(leader));
                let (kinds, leg) = (kv.servers.kinds("AppendEntries"), kv.servers.leg(Leg::Reply));
                kv.servers.add_rule(LinkRule { links, kinds, leg, effect: Effect::Hold });
            }
            let write = kv.begin_append(client, "0");
            kv.servers.sleep(Duration::from_millis(40));
            kv.servers.crash1(leader);
            kv.servers.heal();
            kv.wait(&write);
            kv.servers.start1(leader);
            kv.servers.release(|_| true);
        }
    });
}

/// Most requests are duplicated. Each duplicate arrives up to a second later, after the client has moved on.
/// On every other seed, a new client then uses the service over a steadily slow network.
fn late_duplicates(test: Graded) {
    test.with_service(3, None, |kv| {
        let late = Effect::Duplicate { chance: 0.7, delay: Duration::ZERO..Duration::from_secs(1) };
        for kind in ["PutAppend", "Get"] {
            let (kinds, effect) = (Kinds::Only(kind), late.clone());
            kv.servers.add_rule(LinkRule { links: Links::All, kinds, leg: Some(Leg::Request), effect });
        }
        let clients = kv.new_clients(3);
        let busy = kv.work_for(&clients, Load { keys: 2, ..Load::default() }, Duration::from_secs(4));
        for _ in 0..3 {
            let leader = kv.servers.check_one_leader();
            kv.servers.sleep_some(300..900);
            kv.servers.disconnect(leader);
            kv.servers.sleep(Duration::from_millis(700));
            kv.servers.connect(leader);
        }
        kv.stop_work(&busy);
        kv.servers.sleep(Duration::from_secs(1));
        if kv.servers.world().seed() % 2 == 1 {
            kv.heal();
            check_slow_network(kv);
        }
    });
}

/// Checks that every kind of operation returns over a slow network.
fn check_slow_network(kv: &mut KvCluster) {
    let client = kv.new_client();
    let seconds = SLOW_PROGRESS_WITHIN.as_secs();
    kv.servers.slow_network();
    for begin in [KvCluster::begin_put, KvCluster::begin_append, KvCluster::begin_get] {
        let pending = begin(kv, client, "slow");
        kv.give_time(&pending, SLOW_PROGRESS_WITHIN);
        let has_returned = pending.is_over();
        kv.servers.context().involve(rule::RETURNS_ON_SLOW_NETWORK, [pending.node]);
        kv.servers.expect(
            rule::RETURNS_ON_SLOW_NETWORK,
            format_args!("{} returns within {seconds} s", pending.call),
            has_returned,
            format_args!(
                "{} is still pending after {seconds} s on a slow network, where a message takes {} to {} ms",
                pending.call,
                SLOW_DELAY.start.as_millis(),
                SLOW_DELAY.end.as_millis()
            ),
        );
        if !has_returned {
            kv.heal();
            kv.wait(&pending);
            return;
        }
    }
}

/// Isolates the leader of a three-server cluster and returns it. The clients in `of_old` can reach only that leader,
/// and the client `of_new` can reach only the other two servers.
fn cut_leader_off(kv: &mut KvCluster, of_old: &[Client], of_new: Client) -> usize {
    kv.append(of_new, "0");
    let leader = kv.servers.check_one_leader();
    let others = [(leader + 1) % 3, (leader + 2) % 3];
    kv.servers.disconnect(leader);
    for &client in of_old {
        kv.connect_client(client, &[leader]);
    }
    kv.connect_client(of_new, &others);
    leader
}

/// An isolated leader accepts operations and waits for them to commit, while the other servers commit different
/// entries at the same indexes. When it rejoins and applies those entries, none of its operations has been executed.
fn index_taken(test: Graded) {
    test.with_service(3, None, |kv| {
        let [of_old, reader, of_new] = [(); 3].map(|()| kv.new_client());
        kv.explain(
            "
This test isolates a leader with two clients, which begin an append and a get.
A third client appends through the other servers. Then the old leader rejoins.",
        );
        for _ in 0..3 {
            let leader = cut_leader_off(kv, &[of_old, reader], of_new);
            // These writes complete first. The old leader applies them one by one, and a read must reflect all of
            // them.
            for _ in 0..8 {
                kv.append(of_new, "0");
            }
            let write = kv.begin_append(of_old, "0");
            let read = kv.begin_get(reader, "0");
            for _ in 0..7 {
                kv.append(of_new, "0");
            }
            // By now both clients have found the only server that they can reach.
            kv.servers.sleep(Duration::from_millis(200));
            kv.servers.connect(leader);
            kv.servers.sleep(Duration::from_millis(300));
            kv.heal();
            kv.wait(&write);
            kv.wait(&read);
        }
    });
}

/// An isolated leader accepts a write, and its handler stalls. Meanwhile a new leader commits different entries at
/// the same indexes and is then disconnected. The old leader steps down to follow the new one, but is re-elected
/// before its handler resumes.
/// Finally, messages and threads are suspended across re-elections and other changes.
fn leads_again(test: Graded) {
    test.with_service(3, None, |kv| {
        let [of_old, reader, of_new] = [(); 3].map(|()| kv.new_client());
        kv.explain(
            "
This test isolates a leader with two clients, which begin an append and a get,
and stalls its handlers. A third client appends through the other servers. Then
the old leader rejoins, and the test favours it in the next election.",
        );
        for _ in 0..4 {
            let leader = cut_leader_off(kv, &[of_old, reader], of_new);
            let write = kv.begin_append(of_old, "0");
            let read = kv.begin_get(reader, "0");
            kv.hold_handlers_up(leader, Duration::from_secs(4));
            for _ in 0..3 {
                kv.append(of_new, "0");
            }
            let new = kv.servers.check_one_leader();
            kv.servers.connect(leader);
            kv.servers.sleep(Duration::from_millis(300));
            kv.servers.disconnect(new);
            kv.servers.have_lead(leader);
            let left: Vec<usize> = (0..3).filter(|server| *server != new).collect();
            kv.connect_client(of_new, &left);
            kv.append(of_new, "0");
            kv.heal();
            kv.wait(&write);
            kv.wait(&read);
        }
        kv.suspensions();
    });
}

/// A leader is partitioned from the other servers but not from its clients, and still considers itself leader. It
/// must fail pending requests so that the clients can retry elsewhere.
fn cut_off_leader_lets_go(test: Graded) {
    test.with_service(5, None, |kv| {
        let [writer, reader, of_majority] = [(); 3].map(|()| kv.new_client());
        let all = [0, 1, 2, 3, 4];
        for _ in 0..2 {
            kv.append(of_majority, "0");
            let leader = kv.servers.check_one_leader();
            let others = [1, 2, 3, 4].map(|step| (leader + step) % 5);
            kv.servers.disconnect(leader);
            kv.connect_client(of_majority, &others);
            kv.connect_client(writer, &[leader]);
            kv.connect_client(reader, &[leader]);
            let write = kv.begin_append(writer, "0");
            // Once this append completes, the majority has a new leader, so any read lease held by the old leader has
            // expired.
            kv.append(of_majority, "0");
            let read = kv.begin_get(reader, "0");
            // Both clients find the only server that they can reach.
            kv.servers.sleep(Duration::from_secs(1));
            kv.check_not_over(&write);
            kv.check_not_over(&read);
            kv.connect_client(writer, &all);
            kv.connect_client(reader, &all);
            kv.check_let_go(&write, leader);
            kv.check_let_go(&read, leader);
            kv.heal();
        }
    });
}

/// A leader crashes as soon as a client receives the reply to a write. The next leader has the write but does not yet
/// know that it is committed, and a client reads from it.
fn new_leader_reads(test: Graded) {
    test.with_service(3, None, |kv| {
        let (writer, reader) = (kv.new_client(), kv.new_client());
        for _ in 0..6 {
            kv.append(writer, "0");
            let leader = kv.servers.check_one_leader();
            kv.append(writer, "0");
            kv.servers.crash1(leader);
            kv.get(reader, "0");
            kv.servers.start1(leader);
            kv.get(reader, "0");
        }
    });
}

/// Stalls that last longer than it takes to commit and apply an operation.
const STALLS: Stalls = Stalls { one_in: 60, span: Duration::from_millis(1)..Duration::from_millis(60) };

/// Server threads stall at random while a client waits for one operation. The stalls then end, and no further
/// operations arrive. In the last rounds, the seed determines the length of the stalls. Then every kind of operation
/// runs under stalls, with and without duplicates.
fn stalled_handlers(test: Graded) {
    test.with_service(3, None, |kv| {
        let client = kv.new_client();
        kv.append(client, "0");
        let scaled = scaled_stalls(kv.servers.context(), 15, Duration::from_millis(4));
        for round in 0..12 {
            kv.servers.stall_all(if round < 9 { &STALLS } else { &scaled });
            let write = kv.begin_append(client, "0");
            kv.servers.sleep_some(20..150);
            kv.servers.end_stalls();
            kv.wait(&write);
        }
        kv.stall_operations(&[KvCluster::begin_get, KvCluster::begin_put, KvCluster::begin_append]);
    });
}

/// Fifteen seconds of random server, network and client faults. The seed determines the number of servers and
/// clients. Some clients crash in the middle of an operation, which may or may not take effect.
fn fault_storm(test: Graded) {
    test.with_any_service(None, |kv| kv.storm_under_load(Duration::from_secs(15), 24));
}
