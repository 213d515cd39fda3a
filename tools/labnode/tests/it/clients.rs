//! The replies that Redis clients receive, and how they differ from real Redis.
#![cfg(feature = "solution")]

use std::io::{Read, Write};

use redis_protocol::resp3::decode::complete::decode;
use redis_protocol::resp3::types::OwnedFrame;

use crate::common::{Cluster, request};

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
        ("CONFIG GET save APPENDONLY other", r#"["\"save\"", "\"\"", "\"appendonly\"", "\"yes\""]"#),
        ("CLIENT GETNAME", "nil"),
        ("CLIENT SETNAME me", "+OK"),
        ("CLIENT GETNAME", "\"me\""),
        ("COMMAND COUNT", ":26"),
        ("SET kept one KEEPTTL", "+OK"),
        ("SET kept two keepttl GET", "\"one\""),
        ("COMMAND DOCS", "[]"),
        (&format!("GET {long_key}"), "-ERR a key can have at most 1024 bytes, not 1025"),
        ("HELLO 4", "-NOPROTO unsupported protocol version; use 2 or 3"),
        ("SELECT 0", "+OK"),
        ("SELECT 1", "-ERR this store has a single database, number 0"),
        ("SET 'two words' \"and \\x41\"", "+OK"),
        ("GET \"two words\"", "\"and A\""),
    ] {
        assert_eq!(client.ask(command), reply, "{command}");
    }

    // A key with an empty value counts as missing, as in lab 3's contract.
    assert_eq!([client.ask("LAB.DEL a"), client.ask("GET a"), client.ask("EXISTS a")], ["+OK", "nil", ":0"]);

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
        ("DEL a", ":1"),
        ("DEL a", ":0"),
        ("GET a", "nil"),
        ("APPEND b four", ":4"),
        ("APPEND b teen", ":8"),
        ("SET gone soon", "+OK"),
        ("UNLINK gone", ":1"),
        ("UNLINK gone", ":0"),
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
        ("LAB.SWAP s two ''", "\"two\""),
        ("SETNX s three", ":1"),
        ("LAB.DEL s", "+OK"),
        ("EXISTS s", ":0"),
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
        assert_eq!(client.ask("CLIENT GETNAME"), "nil", "{options}");
    }
    assert!(client.ask("HELLO 2 SETNAME me").contains("raftlab"));
    assert_eq!(client.ask("CLIENT GETNAME"), "\"me\"");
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

#[test]
fn what_the_store_lacks_is_refused_with_a_reason_and_an_alternative() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    assert_eq!(client.ask("SET a one"), "+OK");
    for (commands, reason, alternative) in [
        (&["SET a b PX 5 NX", "SETEX a 5 \"\\xff\"", "EXPIRE a 5", "TTL a"][..], "no clock", "DEL the key"),
        (&["EVAL 'return 1' 0", "EVALSHA 0 1 a", "SCRIPT LOAD x"], "scripts are not", "LAB.SWAP"),
        (&["KEYS *", "SCAN 0", "DBSIZE"], "only looks up single keys", "a key of your own"),
        (&["FLUSHALL", "FLUSHDB"], "cannot list its keys", "DEL for each key"),
        (&["DEL a b", "EXISTS a b", "MGET a b", "MSET a 1 b 2"], "atomically", " per key"),
        (&["SET a \"\\x80\\x05\""], "must be UTF-8", "Base64"),
        // Otherwise, two clients could both take a lock with SETNX.
        (
            &["SET a ''", "SETNX lock ''", "SET lock '' NX", "GETSET a ''", "APPEND b ''"],
            "an empty value",
            "LAB.DEL",
        ),
        (&["LPUSH a b"], "unknown command 'LPUSH'", "GET, SET, DEL, "),
    ] {
        for command in commands {
            let reply = client.ask(command);
            assert!(reply.starts_with("-ERR ") && reply.contains(reason), "{command}: {reply}");
            assert!(reply.contains(alternative), "{command}: {reply}");
        }
    }
    assert_eq!(client.ask("GET a"), "\"one\"");
}

#[test]
fn a_wrong_number_of_arguments_is_reported_as_in_redis() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    for (command, name) in [
        ("PING a b", "ping"),
        ("ECHO", "echo"),
        ("CLIENT", "client"),
        ("CLIENT SETNAME a b", "client|setname"),
        ("CONFIG GET", "config|get"),
        ("SET a", "set"),
        ("DEL", "del"),
        ("MULTI a", "multi"),
    ] {
        assert_eq!(client.ask(command), format!("-ERR wrong number of arguments for '{name}' command"));
    }
}

#[test]
fn no_argument_is_dropped() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    let mut ask = |line: &str| {
        client.send(request(&Vec::from_iter(line.split(' '))).as_bytes());
        client.reply()
    };
    assert_eq!(ask("SET k v"), "+OK");
    assert_eq!(ask("SET k w GET GET GET GET GET NX"), "\"v\"");
    assert!(ask("SET k w XX XX XX XX XX EX 10").starts_with("-ERR key expiry"));
    assert!(ask(&format!("SET k w{}", " XX".repeat(2000))).starts_with("-ERR a command is limited to 1024"));
    assert_eq!(ask("GET k"), "\"v\"");
}

#[test]
fn an_inline_command_can_be_long() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut client = cluster.connect(0);
    assert_eq!(client.ask(&format!("SET a {}", "x".repeat(5000))), "+OK");
    assert_eq!(client.ask("STRLEN a"), ":5000");
    client.send(&[b'x'; 64 << 10]);
    assert!(client.reply().starts_with("-ERR Protocol error: an inline command is limited to 64 kB"));
}

/// `redis-cli --pipe` recognizes the last reply by these bytes.
#[test]
fn echo_returns_any_bytes() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut stream = std::net::TcpStream::connect(("127.0.0.1", cluster.port)).unwrap();
    stream.write_all(b"SET a 1\r\n*-1\r\n\r\n*2\r\n$4\r\nECHO\r\n$3\r\n\xff\0\n\r\n").unwrap();
    stream.shutdown(std::net::Shutdown::Write).unwrap();
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).unwrap();
    assert_eq!(bytes, b"+OK\r\n$3\r\n\xff\0\n\r\n");
}

#[test]
fn info_has_the_fields_that_tools_read() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let (mut first, mut second) = (cluster.connect(0), cluster.connect(0));
    assert_eq!(first.ask("PING"), "+PONG");
    let info = second.ask("INFO");
    for line in
        ["redis_version:7.0.0", "connected_clients:2", "blocked_clients:0", "total_connections_received:2"]
    {
        assert!(info.contains(&format!(r"\n{line}\r")), "{line}: {info}");
    }
    assert!(info.contains("used_memory:"), "{info}");
    assert_eq!(info.contains("used_memory:0"), !cfg!(target_os = "linux"));
    assert_eq!(first.ask("CONFIG GET databases"), r#"["\"databases\"", "\"1\""]"#);
}
