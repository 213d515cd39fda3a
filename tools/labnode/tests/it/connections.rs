//! Client connections: the order of pipelined requests, timeouts, and the limits on pipelines and open files.
#![cfg(feature = "solution")]

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use crate::common::{Client, Cluster, raise_file_limit, request, wait_until};
use crate::short_or_long;

/// Some programs send all of their requests over one connection, without waiting for replies.
#[test]
fn requests_that_are_sent_together_take_effect_in_order() {
    let cluster = Cluster::start(&["--batch"]);
    let mut client = cluster.connect(0);
    let mut other = cluster.connect(1);
    let reads = ["STRLEN p", "EXISTS p", "PING", "STRLEN p", "STRLEN q", "GET nothing", "GET"].join("\r\n");
    for round in 0..5 {
        client.send(format!("LAB.APPEND p x\r\n{reads}\r\nLAB.APPEND q xy\r\n").repeat(20).as_bytes());
        for length in round * 20 + 1..=round * 20 + 20 {
            let replies: Vec<String> = std::iter::repeat_with(|| client.reply()).take(9).collect();
            let (p, q) = (format!(":{length}"), format!(":{}", 2 * (length - 1)));
            assert_eq!(replies[..7], ["+OK", &p, ":1", "+PONG", &p, &q, "nil"]);
            assert!(
                replies[7].starts_with("-ERR wrong number of arguments for 'get'") && replies[8] == "+OK"
            );
        }
        assert_eq!(other.ask("STRLEN p"), format!(":{}", round * 20 + 20));
    }
}

/// Isolates server 0 until the partition heals.
fn take_the_majority(cluster: &Cluster) {
    cluster.obeyed(&["cut", "0", "1"]);
    cluster.obeyed(&["cut", "0", "2"]);
}

const UNKNOWN: &str = "-ERR timed out waiting for a majority; the outcome is unknown";

#[test]
fn reads_that_are_sent_together_run_at_the_same_time() {
    let cluster = Cluster::start(&[]);
    let mut client = cluster.connect(0);
    assert_eq!(client.ask("SET a one"), "+OK");
    take_the_majority(&cluster);
    client.send("GET a\r\n".repeat(20).as_bytes());
    assert_eq!(client.reply(), UNKNOWN);
    // If the other reads had been queued behind the first, they would now reach a majority.
    cluster.obeyed(&["heal"]);
    for read in 1..20 {
        let reply = client.reply();
        // One connection cannot start an unbounded number of threads.
        let is_refused = reply.ends_with("this one was not started");
        assert!(
            if read < 16 { reply == UNKNOWN } else { is_refused || reply == "\"one\"" },
            "{read}: {reply}"
        );
    }
    wait_until("the connection can be used again", || client.ask("GET a") == "\"one\"");
}

/// The student's client keeps retrying, so a write with an unknown outcome can be executed at any time.
#[test]
fn no_write_follows_one_whose_outcome_is_unknown() {
    let cluster = Cluster::start(&[]);
    let mut client = cluster.connect(0);
    assert_eq!(client.ask("LAB.APPEND a 1"), "+OK");
    take_the_majority(&cluster);
    client.send(b"APPEND a 2\r\nLAB.APPEND a 3\r\nSET a 4\r\nINCR a\r\nPING\r\n");
    assert_eq!(client.reply(), UNKNOWN);
    for _ in 0..3 {
        let why = "-ERR an earlier write may still take effect, so this one was not started; retry later";
        assert_eq!(client.reply(), why);
    }
    assert_eq!(client.reply(), "+PONG");
    cluster.obeyed(&["heal"]);
    wait_until("the connection accepts writes again", || client.ask("SET b 5") == "+OK");
    assert_eq!(client.ask("GET a"), "\"12\"");
}

/// A single connection pipelines appends and reads while its server repeatedly loses and regains the majority.
#[test]
fn a_connection_keeps_its_order_through_failures() {
    let cluster = Cluster::start(&["--batch"]);
    let mut client = cluster.connect(0);
    let (mut acknowledged, mut refused) = (Vec::new(), Vec::new());
    for round in 0..short_or_long(2, 4) {
        let numbers = round * 100..round * 100 + 100;
        let requests: String =
            numbers.clone().map(|number| format!("LAB.APPEND a {number},\r\nGET a\r\nGET a\r\n")).collect();
        client.send(requests.as_bytes());
        // A timeout rejects the rest of its pipeline, so the next round checks what it left behind.
        if round % 2 == 0 {
            take_the_majority(&cluster);
        }
        for number in numbers {
            let reply = client.reply();
            match &*reply {
                "+OK" => acknowledged.push(number),
                UNKNOWN => drop(cluster.obeyed(&["heal"])),
                _ => refused.push(number),
            }
            for _ in 0..2 {
                let reply = client.reply();
                if reply.starts_with("-ERR") {
                    cluster.obeyed(&["heal"]);
                    continue;
                }
                let seen: Vec<i32> =
                    reply.trim_matches('"').split(',').filter_map(|number| number.parse().ok()).collect();
                assert!(seen.is_sorted_by(|one, next| one < next), "{seen:?} are out of order");
                assert!(seen.iter().all(|seen| *seen <= number), "{seen:?}: sent after {number}");
                assert!(
                    acknowledged.iter().all(|write| seen.contains(write)),
                    "{seen:?}: one of {acknowledged:?} is missing"
                );
                assert!(
                    !refused.iter().any(|write| seen.contains(write)),
                    "{seen:?}: one of {refused:?} was refused"
                );
            }
        }
        cluster.obeyed(&["heal"]);
        wait_until("the connection accepts writes again", || client.ask("SET b 1") == "+OK");
    }
    assert!(!acknowledged.is_empty());
}

/// When a server is partitioned and rejoins, its clients' changes are sent more than once.
#[test]
fn no_number_is_counted_twice() {
    let cluster = Cluster::start(&[]);
    let (counted, unknown, is_over) =
        (Mutex::new(BTreeSet::<usize>::new()), AtomicUsize::new(0), AtomicBool::new(false));
    let counts_on = || {
        let before = counted.lock().unwrap().len();
        wait_until("the clients keep counting", || counted.lock().unwrap().len() >= before + 200);
    };
    thread::scope(|scope| {
        for client in 0..24 {
            let (counted, unknown, is_over) = (&counted, &unknown, &is_over);
            let mut client = cluster.connect(client % 2);
            scope.spawn(move || {
                while !is_over.load(Ordering::Relaxed) {
                    match client.ask("INCR n").strip_prefix(':') {
                        Some(number) => assert!(counted.lock().unwrap().insert(number.parse().unwrap())),
                        None => _ = unknown.fetch_add(1, Ordering::Relaxed),
                    }
                }
            });
        }
        for _ in 0..short_or_long(1, 3) {
            counts_on();
            take_the_majority(&cluster);
            counts_on();
            cluster.obeyed(&["heal"]);
        }
        is_over.store(true, Ordering::Relaxed);
    });
    let (counted, unknown) = (counted.into_inner().unwrap(), unknown.into_inner());
    let last: usize = cluster.connect(0).ask("GET n").trim_matches('"').parse().unwrap();
    assert!(
        (counted.len()..=counted.len() + unknown).contains(&last),
        "{last}: {} and {unknown}",
        counted.len()
    );
}

#[test]
fn a_pipeline_without_a_majority_times_out_once() {
    let cluster = Cluster::start(&[]);
    let mut client = cluster.connect(0);
    take_the_majority(&cluster);
    client.send("INCR n\r\nGET n\r\n".repeat(200).as_bytes());
    assert_eq!(client.reply(), UNKNOWN);
    for _ in 1..400 {
        let reply = client.reply();
        assert!(reply.contains("so this one was not started"), "{reply}");
    }
    // A read that the client sends afterwards gets its own chance.
    assert_eq!(client.ask("GET n"), UNKNOWN);
    cluster.obeyed(&["heal"]);
    wait_until("the connection accepts writes again", || client.ask("SET other 1") == "+OK");
    assert_eq!(client.ask("GET n"), "\"1\"");
}

/// Sends `INCR once`, pairs of a large `ECHO` and an `INCR pairs`, and only then reads. Returns the number of pairs
/// that were executed, after checking that the others were rejected.
fn send_before_reading(pairs: usize) -> usize {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    let value = "x".repeat(60_000);
    let pair = request(&["ECHO", &value]) + &request(&["INCR", "pairs"]);
    client.send(b"INCR once\r\n");
    (0..pairs).for_each(|_| client.send(pair.as_bytes()));
    assert_eq!(client.reply(), ":1");
    let replies: Vec<String> = std::iter::repeat_with(|| client.reply()).take(2 * pairs).collect();
    let echo = format!("\"{value}\"");
    let expected = (1..).flat_map(|pair| [echo.clone(), format!(":{pair}")]);
    let executed = replies.iter().zip(expected).take_while(|(reply, expected)| *reply == expected).count();
    for reply in &replies[executed..] {
        assert!(reply.starts_with("-ERR more than 64 MB of requests were waiting"), "{reply:.100}");
    }
    assert_eq!(client.ask("GET once"), "\"1\"");
    assert_eq!(client.ask("GET pairs"), format!("\"{}\"", executed / 2));
    executed / 2
}

#[test]
fn a_client_can_send_a_large_pipeline_before_it_reads() {
    assert_eq!(send_before_reading(800), 800);
}

#[test]
fn the_rest_of_an_oversized_pipeline_is_rejected() {
    assert!(send_before_reading(2500) < 2500);
}

/// The replies are too short to fill the socket, but the client's send would block for minutes.
#[test]
fn an_oversized_pipeline_of_small_writes_is_rejected() {
    let (writes, key_bytes) = short_or_long((120_000, 1_000), (600_000, 200));
    let cluster = Cluster::start(&[]);
    let mut client = cluster.connect(0);
    assert_eq!(client.ask("GET n"), "nil");
    let key = "n".repeat(key_bytes);
    client.send(request(&["INCR", &key]).repeat(writes).as_bytes());
    let mut executed = 0;
    for write in 1..=writes {
        match client.reply() {
            reply if reply == format!(":{write}") => executed = write,
            reply => assert!(reply.starts_with("-ERR more than 64 MB of requests"), "{write}: {reply}"),
        }
    }
    assert_eq!(client.ask(&format!("GET {key}")), format!("\"{executed}\""));
}

#[test]
fn a_client_that_reads_while_it_sends_can_exceed_the_queue() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    let mut sender = client.try_clone();
    // This `SET` is cheap, because it finds no value to replace.
    let set = request(&["SET", "missing", &"x".repeat(60_000), "XX"]);
    thread::scope(|scope| {
        scope.spawn(|| (0..2000).for_each(|_| sender.send(set.as_bytes())));
        (0..2000).for_each(|_| assert_eq!(client.reply(), "nil"));
    });
}

/// Opens connections to a server until it refuses one. Returns the others, and the refusal.
fn fill(cluster: &Cluster, server: u16) -> (Vec<Client>, String) {
    let mut clients = Vec::new();
    loop {
        let mut client = cluster.connect(server);
        match client.ask("PING") {
            reply if reply == "+PONG" => clients.push(client),
            refusal => return (clients, refusal),
        }
    }
}

const FULL: &str = "-ERR this server cannot accept any more connections: its limit is";

#[test]
fn a_low_soft_limit_on_open_files_is_raised() {
    let files = raise_file_limit();
    let most = |limit: &str| {
        let (clients, refusal) = fill(&Cluster::start_with_ulimit(limit), 0);
        (clients.len(), refusal)
    };
    // The machine's hard limit may not allow the usual maximum.
    let expected = if files < 10_240 { most(&format!("-n {files}")) } else { (1000, format!("{FULL} 1000")) };
    assert_eq!(most("-Sn 256"), expected);
}

#[test]
fn a_low_hard_limit_on_open_files_leaves_files_for_peers() {
    let cluster = Cluster::start_with_ulimit("-n 256");
    let mut clients = Vec::new();
    for server in 0..3 {
        let (accepted, refusal) = fill(&cluster, server);
        assert_eq!(refusal, format!("{FULL} {}; to allow more, raise its `ulimit -Hn`", accepted.len()));
        clients.push(accepted);
    }
    // A restarted server needs new connections to the full ones.
    cluster.obeyed(&["kill", "0"]);
    cluster.obeyed(&["start", "0"]);
    clients[0] = fill(&cluster, 0).0;
    wait_until("there is a leader", || clients[0][0].ask("GET a") == "nil");
    let pipeline = format!("SET a one\r\n{}", "GET a\r\n".repeat(16));
    clients.iter_mut().flatten().for_each(|client| client.send(pipeline.as_bytes()));
    for client in clients.iter_mut().flatten() {
        assert_eq!(client.reply(), "+OK");
        (0..16).for_each(|_| assert_eq!(client.reply(), "\"one\""));
    }
}

#[test]
fn the_connection_limit_follows_the_membership() {
    let cluster = Cluster::start_with_ulimit("-n 256");
    let mut first = cluster.connect(0);
    let mut others = Vec::new();
    for (change, most) in [(&["add"][..], 24), (&["remove", "3"], 34)] {
        cluster.obeyed(change);
        wait_until("the limit changes", || first.ask("INFO").contains(&format!(r"maxclients:{most}\r")));
        let (accepted, refusal) = fill(&cluster, 0);
        others.extend(accepted);
        assert_eq!(1 + others.len(), most);
        assert!(refusal.starts_with(&format!("{FULL} {most};")), "{refusal}");
    }
}

#[test]
fn writes_beyond_the_admission_limit_are_refused_without_effect() {
    let cluster = Cluster::start(&[]);
    take_the_majority(&cluster);
    let mut clients: Vec<_> = (0..20).map(|_| cluster.connect(0)).collect();
    for (key, client) in clients.iter_mut().enumerate() {
        client.send(request(&["SET", &key.to_string(), &"x".repeat(60_000)]).as_bytes());
    }
    let replies: Vec<String> = clients.iter_mut().map(|client| client.reply()).collect();
    assert_eq!(replies.iter().filter(|reply| *reply == UNKNOWN).count(), 2, "{replies:?}");
    cluster.obeyed(&["heal"]);
    wait_until("the cluster serves again", || cluster.connect(0).ask("SET a one") == "+OK");
    for (key, reply) in replies.iter().enumerate().filter(|(_, reply)| *reply != UNKNOWN) {
        assert!(reply.ends_with("this one was not started"), "{reply}");
        assert_eq!(cluster.connect(1).ask(&format!("EXISTS {key}")), ":0");
    }
}
