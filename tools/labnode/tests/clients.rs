//! The replies that Redis clients receive, and how they differ from real Redis.
#![cfg(all(unix, feature = "solution"))]

mod common;

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use common::{Cluster, wait_until};
use redis_protocol::resp3::decode::complete::decode;
use redis_protocol::resp3::types::OwnedFrame;

#[test]
fn the_store_answers_in_the_words_of_redis() {
    let cluster = Cluster::start(&[]);
    let mut client = cluster.connect(0);
    let long_key = "k".repeat(1025);
    for (command, reply) in [
        ("PING", "+PONG"),
        ("ping you", "\"you\""),
        ("ECHO hello", "\"hello\""),
        ("GET a", "nil"),
        ("SET a one", "+OK"),
        ("GET a", "\"one\""),
        ("STRLEN a", ":3"),
        ("EXISTS a", ":1"),
        ("EXISTS b", ":0"),
        ("LAB.APPEND a -two", "+OK"),
        ("GET a", "\"one-two\""),
        ("CONFIG GET appendonly", "[\"\\\"appendonly\\\"\", \"\\\"yes\\\"\"]"),
        ("CLIENT SETNAME me", "+OK"),
        ("COMMAND DOCS", "[]"),
        // Unsupported features are rejected with a hint about what is supported.
        ("SET a b PX 5 NX", "-ERR key expiry is not supported, because the store has no clock; omit PX"),
        ("EXISTS a b", "-ERR wrong number of arguments for 'EXISTS'; a command takes one key"),
        (&format!("GET {long_key}"), "-ERR a key can have at most 1024 bytes, not 1025"),
        ("HELLO 4", "-NOPROTO unsupported protocol version; use 2 or 3"),
        ("SELECT 0", "+OK"),
        ("SELECT 1", "-ERR this store has a single database, number 0"),
        ("SET 'two words' \"and \\x41\"", "+OK"),
        ("GET \"two words\"", "\"and A\""),
    ] {
        assert_eq!(client.ask(command), reply, "{command}");
    }
    assert!(client.ask("DEL a").starts_with("-ERR unknown command 'DEL'; the commands are GET, SET, "));

    // A key with an empty value counts as missing, as in lab 3's contract.
    client.send(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$0\r\n\r\n");
    assert_eq!([client.reply(), client.ask("GET a"), client.ask("EXISTS a")], ["+OK", "nil", ":0"]);
    client.send(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n\xff\r\n");
    assert_eq!(client.reply(), "-ERR keys and values must be UTF-8, because the store holds strings");

    // The reply is sent without waiting for the rest of the next request.
    client.send(b"PING\r\nPI");
    assert_eq!(client.reply(), "+PONG");
    client.send(b"NG\r\n");
    assert_eq!(client.reply(), "+PONG");
    assert_eq!(client.ask("QUIT"), "+OK");
}

#[test]
fn the_third_version_of_the_protocol_has_maps_and_nulls() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut stream = std::net::TcpStream::connect(("127.0.0.1", cluster.port)).unwrap();
    stream.write_all(b"HELLO 3\r\nGET nothing\r\nQUIT\r\n").unwrap();
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).unwrap();
    let (hello, length) = decode(&bytes).unwrap().unwrap();
    assert!(matches!(hello, OwnedFrame::Map { data, .. } if data.len() == 7));
    let (nothing, _) = decode(&bytes[length..]).unwrap().unwrap();
    assert_eq!(nothing, OwnedFrame::Null);
}

/// The expected replies match Redis 7.0.15.
#[test]
fn changes_depend_on_the_value_and_answer_as_redis_does() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    const NO_INTEGER: &str = "-ERR value is not an integer or out of range";
    const OVERFLOW: &str = "-ERR increment or decrement would overflow";
    for (command, reply) in [
        ("SETNX a one", ":1"),
        ("SETNX a two", ":0"),
        ("SET a two NX", "nil"),
        ("SET a two nx get", "\"one\""),
        ("SET a two XX", "+OK"),
        ("SET b two XX", "nil"),
        ("SET b two XX GET", "nil"),
        ("GETSET b two", "nil"),
        ("SET b three GET", "\"two\""),
        ("SET b four NX XX", "-ERR syntax error"),
        ("SET b four AT ONCE", "-ERR syntax error"),
        ("GETSET b four", "\"three\""),
        ("GETDEL b", "\"four\""),
        ("GETDEL b", "nil"),
        ("APPEND b four", ":4"),
        ("APPEND b teen", ":8"),
        ("APPEND b ''", ":8"),
        ("GET b", "\"fourteen\""),
        ("INCR b", NO_INTEGER),
        ("INCR n", ":1"),
        ("INCRBY n 41", ":42"),
        ("DECRBY n 2", ":40"),
        ("DECR n", ":39"),
        ("GET n", "\"39\""),
        ("INCRBY n +1", NO_INTEGER),
        ("INCRBY n 9223372036854775807", OVERFLOW),
        ("DECRBY n -9223372036854775808", "-ERR decrement would overflow"),
        ("SET n -9223372036854775808", "+OK"),
        ("DECR n", OVERFLOW),
        ("SET n 007", "+OK"),
        ("INCR n", NO_INTEGER),
        ("INCR", "-ERR wrong number of arguments for 'incr' command"),
        // This command is specific to this store.
        ("LAB.SWAP s '' one", "nil"),
        ("LAB.SWAP s two three", "\"one\""),
        ("LAB.SWAP s one two", "\"one\""),
        ("GET s", "\"two\""),
    ] {
        assert_eq!(client.ask(command), reply, "{command}");
    }
    let half = "x".repeat(40 << 10);
    client.send(request(&["APPEND", "long", &half]).repeat(2).as_bytes());
    assert_eq!(client.reply(), format!(":{}", half.len()));
    assert!(
        client.reply().starts_with("-ERR the value would have 81920 bytes, and APPEND is limited to 65536")
    );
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
        for _ in 0..3 {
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

/// Encodes a command the way client libraries do.
fn request(words: &[&str]) -> String {
    let words: String = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{words}", words.matches('$').count())
}

/// Programs send a whole transaction without waiting for replies, as redis-py's default pipeline does.
#[test]
fn nothing_in_a_transaction_is_executed() {
    const WHY: &str = "transactions are not supported, so nothing was executed; use a pipeline without MULTI";
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    let transaction = [&["MULTI"][..], &["SET", "a", "one"], &["INCR", "a"], &["HELLO", "3"], &["GET", "a"]];
    for (end, reply) in [("EXEC", format!("-EXECABORT {WHY}")), ("DISCARD", "+OK".into())] {
        let requests: String =
            transaction.iter().chain(&[&[end][..], &["GET", "a"]]).map(|r| request(r)).collect();
        client.send(requests.as_bytes());
        assert_eq!(client.reply(), "+OK");
        for _ in &transaction[1..] {
            assert_eq!(client.reply(), format!("-ERR {WHY}"));
        }
        assert_eq!([client.reply(), client.reply()], [reply, "nil".into()]);
    }
    assert_eq!(client.ask("EXEC"), "-ERR EXEC without MULTI");
    assert_eq!([client.ask("SET a one"), client.ask("GET a")], ["+OK", "\"one\""]);
}

#[test]
fn a_refused_greeting_changes_nothing() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    for options in ["AUTH default secret", "SETNAME me AUTH default secret", "SETNAME", "NONSENSE"] {
        assert!(client.ask(&format!("HELLO 3 {options}")).starts_with("-ERR "), "{options}");
        // In RESP3, this reply would have a different type.
        assert_eq!(client.ask("GET nothing"), "nil", "{options}");
    }
    assert!(client.ask("HELLO 2 SETNAME me").contains("raftlab"));
}

/// Any web page can make the browser send such requests to this machine.
#[test]
fn a_web_page_cannot_write() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    for first in ["POST / HTTP/1.1\r\nHost: localhost", "GET / HTTP/1.1\r\nHost: localhost"] {
        let mut page = std::net::TcpStream::connect(("127.0.0.1", cluster.port)).unwrap();
        page.write_all(format!("{first}\r\n\r\nSET a evil\r\n").as_bytes()).unwrap();
        page.shutdown(std::net::Shutdown::Write).unwrap();
        // The server closes the connection with unread bytes, which the client may see as an error.
        _ = page.read_to_end(&mut Vec::new());
        assert_eq!(cluster.connect(0).ask("GET a"), "nil");
    }
}

/// valkey-glide connects only to a master, and requests this section.
#[test]
fn every_server_is_a_master_to_clients() {
    let cluster = Cluster::start(&[]);
    for server in 0..3 {
        let mut client = cluster.connect(server);
        assert_eq!(client.ask("INFO REPLICATION"), format!("{:?}", "# Replication\r\nrole:master\r\n\r\n"));
        let all = client.ask("INFO");
        assert!(["process_id:", "role:master", "last_index:"].iter().all(|part| all.contains(part)), "{all}");
    }
}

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
                replies[7].starts_with("-ERR wrong number of arguments for 'GET'") && replies[8] == "+OK"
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
        let is_refused = reply.starts_with("-ERR too many operations are waiting for a majority");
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
    for round in 0..2 {
        let numbers = round * 100..round * 100 + 100;
        let requests: String =
            numbers.clone().map(|number| format!("LAB.APPEND a {number},\r\nGET a\r\nGET a\r\n")).collect();
        client.send(requests.as_bytes());
        take_the_majority(&cluster);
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
    }
    assert!(!acknowledged.is_empty());
}
