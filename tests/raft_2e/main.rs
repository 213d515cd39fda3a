//! Stage 2E: linearizable reads.
//!
//! Each test drives a cluster through the `Cluster` API, and requests read indexes at the worst possible
//! moments. A Raft check verifies that every returned index covers everything that any service had received before
//! the call. An error is always allowed, since the read then goes through the log, but a stable leader must return
//! indexes.
//!
//! The checkpoints, which test one rule each, are in `rules.rs`.

#![cfg(in_catalog = "raft_2e")]

mod clocks;
mod rules;

use std::time::Duration;

use harness::{Cluster, Graded, Mix, node_of};
use labraft::ServerId;
use labrpc::{Effect, Leg, LinkRule, Links, Stalls};

// The `#[test]` functions, one for each of this stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/raft_2e.rs"));

/// Long enough for a lease to expire and for the other servers to elect a new leader.
const LEASES_ARE_OVER: Duration = Duration::from_secs(1);

/// A stable leader serves reads while commands arrive, and each read sees all preceding commands.
fn read_after_write(test: Graded) {
    test.with_cluster(3, |cluster| {
        for _ in 0..5 {
            let leader = cluster.check_reads();
            for _ in 0..5 {
                cluster.start_many(leader, 2);
                cluster.sleep_some(0..8);
                cluster.read_index(leader);
            }
        }
    });
}

/// A leader crashes as soon as its service has received a command. The next leader has that command but does not know
/// that it is committed, and receives a read immediately.
fn new_leader_reads(test: Graded) {
    test.with_cluster(3, |cluster| {
        for _ in 0..5 {
            cluster.one(3);
            let leader = cluster.check_settled();
            if let Some(started) = cluster.start_many(leader, 1) {
                cluster.wait_in_term(started.index, started.term, 1);
            }
            cluster.crash1(leader);
            let others = [(leader + 1) % 3, (leader + 2) % 3];
            read_for(cluster, &others, Duration::from_secs(1));
            cluster.start1(leader);
        }
        cluster.check_reads();
    });
}

/// A leader is isolated, and the others commit without it. It still considers itself leader.
fn deposed_leader_reads(test: Graded) {
    test.with_cluster(3, |cluster| {
        for _ in 0..3 {
            let leader = cluster.check_reads();
            cluster.disconnect(leader);
            cluster.one(2);
            read_for(cluster, &[leader], Duration::from_millis(200));
            cluster.connect(leader);
        }
        cluster.check_reads();
    });
}

/// A leader's requests still reach a server that follows a new leader, but the replies are lost. With PreVote, that
/// server may keep following the old leader, so the test does not require any commit.
fn one_way_leader(test: Graded) {
    test.with_cluster(3, |cluster| {
        for _ in 0..3 {
            let leader = cluster.check_reads();
            let (near, far) = ((leader + 1) % 3, (leader + 2) % 3);
            cluster.cut(near, leader);
            cluster.cut(far, leader);
            cluster.cut(leader, far);
            cluster.sleep(LEASES_ARE_OVER);
            cluster.start_with_leaders(2);
            cluster.sleep(Duration::from_millis(50));
            read_for(cluster, &[leader], Duration::from_millis(200));
            cluster.heal();
        }
        cluster.check_reads();
    });
}

/// Replies to a leader are held until the others have committed without it, and then arrive during a read. They were
/// sent before the read began, so they prove nothing.
fn held_answers(test: Graded) {
    test.with_cluster(3, |cluster| {
        for _ in 0..3 {
            let leader = cluster.check_reads();
            let third = (leader + 1) % 3;
            let held = cluster.add_rule(LinkRule {
                links: Links::To(node_of(leader)),
                kinds: cluster.kinds("AppendEntries"),
                leg: cluster.leg(Leg::Reply),
                effect: Effect::Hold,
            });
            // This read does not reach a majority. If the next read reused this read's sequence number, replies to
            // this read would count for both.
            cluster.begin_read(leader);
            cluster.sleep_some(100..500);
            cluster.disconnect(leader);
            cluster.one(2);
            cluster.remove_rule(held);
            // Held messages would be lost on a cut link.
            cluster.mend(third, leader);
            let reads = [cluster.begin_read(leader), cluster.begin_read(leader)];
            cluster.sleep(Duration::from_millis(5));
            cluster.release(|held| held.from.node == node_of(third));
            reads.iter().for_each(|read| _ = cluster.wait_read(read));
            cluster.heal();
            cluster.release(|_| true);
        }
        cluster.check_reads();
    });
}

/// A read begins on a deposed leader. That server follows the new leader and is later re-elected, so a majority
/// replies to it, but in a different term.
/// Finally, messages and threads are suspended across re-elections and other changes.
fn leads_again(test: Graded) {
    test.with_cluster(3, |cluster| {
        for _ in 0..3 {
            let leader = cluster.check_reads();
            cluster.disconnect(leader);
            cluster.one(2);
            let read = cluster.begin_read(leader);
            cluster.connect(leader);
            cluster.one(3);
            let new = cluster.check_settled();
            if new != leader {
                cluster.disconnect(new);
                cluster.favour(&[leader]);
                cluster.sleep(LEASES_ARE_OVER);
            }
            cluster.wait_read(&read);
            cluster.heal();
        }
        cluster.check_reads();
        cluster.suspensions(true);
    });
}

/// A leader is paused while the others elect a new leader and commit. It receives a read as soon as it resumes, and
/// from its point of view no time has passed.
fn paused_leader(test: Graded) {
    test.with_cluster(3, |cluster| {
        for _ in 0..3 {
            let leader = cluster.check_reads();
            cluster.pause(leader);
            cluster.disconnect(leader);
            cluster.one(2);
            cluster.resume(leader);
            read_for(cluster, &[leader], Duration::from_millis(50));
            cluster.connect(leader);
        }
        cluster.check_reads();
    });
}

/// A leader can reach only one of the other four servers. Together, those two servers are not a majority.
fn two_of_five(test: Graded) {
    test.with_cluster(5, |cluster| {
        for _ in 0..3 {
            let leader = cluster.check_reads();
            let near = (leader + 1) % 5;
            cluster.disconnect(leader);
            cluster.disconnect(near);
            cluster.mend(leader, near);
            cluster.mend(near, leader);
            cluster.one(3);
            read_for(cluster, &[leader], Duration::from_millis(200));
            cluster.heal();
        }
        cluster.check_reads();
    });
}

/// Clocks run up to 20% fast or slow while leaders are replaced.
fn drifting_clocks(test: Graded) {
    test.with_cluster(3, clocks::drifting);
}

/// Threads stall at random while all servers handle reads and leadership changes.
fn stalled_reads(test: Graded) {
    const STALLS: Stalls = Stalls { one_in: 60, span: Duration::from_millis(1)..Duration::from_millis(150) };
    test.with_cluster(3, |cluster| {
        cluster.one(3);
        cluster.keep_reading();
        for stalls in cluster.stalls_by_round(5, STALLS) {
            let leader = cluster.check_one_leader();
            cluster.stall_all(&stalls);
            cluster.start_with_leaders(2);
            cluster.sleep_some(20..100);
            cluster.disconnect(leader);
            for _ in 0..20 {
                cluster.start_with_leaders(1);
                cluster.sleep_some(10..60);
            }
            cluster.end_stalls();
            cluster.connect(leader);
        }
        cluster.check_reads();
    });
}

/// One server reads beside a model of its peers. It must stay safe if one of its threads is preempted at any point.
#[allow(dead_code, reason = "a course's catalogue may lack this test")]
fn races(test: Graded) {
    test.with_read_races();
}

/// Like the storm in 2D, with reads in its workload. Most seeds also run reader threads continuously on every server;
/// the others leave the workload's silences intact.
fn fault_storm(test: Graded) {
    test.with_any_cluster(1, |cluster| {
        let commands = 1 << cluster.faults().below(7);
        cluster.snapshot_every(commands);
        cluster.read_in_storms();
        if !cluster.can_be_stormed() {
            return;
        }
        if cluster.faults().chance(0.7) {
            cluster.keep_reading();
        }
        cluster.storm(Duration::from_secs(15), 20, Mix::Crashes);
        cluster.check_reads();
    });
}

/// Calls `read_index` on these servers every few milliseconds for `span`, whether or not earlier calls have returned.
fn read_for(cluster: &mut Cluster, servers: &[ServerId], span: Duration) {
    let end = cluster.now() + span;
    let mut reads = Vec::new();
    while cluster.now() < end {
        reads.extend(servers.iter().map(|&server| cluster.begin_read(server)));
        cluster.sleep_some(1..8);
    }
    reads.iter().for_each(|read| _ = cluster.wait_read(read));
}
