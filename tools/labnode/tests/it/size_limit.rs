//! The size limit follows the live data, in both directions, through every server and across restarts.
#![cfg(feature = "solution")]

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::thread;

use tempfile::TempDir;

use crate::common::{Client, LABNODE, Ports, wait_until};

const FULL: &str = "-ERR this store is full: it contains ";

/// Three servers with a size limit. They are killed when this is dropped.
struct Servers {
    folder: TempDir,
    limit: usize,
    processes: Vec<Child>,
    ports: Ports,
}

impl Servers {
    fn start(limit: usize) -> Servers {
        let folder = tempfile::tempdir().expect("the disk has space");
        let mut servers = Servers { folder, limit, processes: Vec::new(), ports: Ports::reserve() };
        servers.restart();
        servers
    }

    fn restart(&mut self) {
        self.kill();
        for id in 0..3 {
            let mut command = Command::new(LABNODE);
            command.args(self.ports.node(id, 3)).args(["--full-at", &self.limit.to_string()]);
            command.arg("--data").arg(self.folder.path().join(id.to_string()));
            self.processes.push(command.stdout(Stdio::piped()).spawn().expect("the program starts"));
        }
        for process in &mut self.processes {
            let mut line = String::new();
            BufReader::new(process.stdout.as_mut().expect("it is piped"))
                .read_line(&mut line)
                .expect("it is text");
            assert!(line.contains("is ready"), "a server did not start");
        }
    }

    fn kill(&mut self) {
        for mut process in self.processes.drain(..) {
            process.kill().expect("it is ours");
            process.wait().expect("it is ours");
        }
    }

    fn connect(&self, server: usize) -> Client {
        Client::connect(self.ports.for_clients((server % 3) as u16))
    }

    fn assert_near_limit(&self, bytes: usize) {
        assert!(
            bytes.abs_diff(self.limit) <= self.limit / 10,
            "{bytes} bytes with a limit of {}",
            self.limit
        );
    }

    /// Returns the length of the log, once all servers have all of it.
    fn last_index(&self) -> usize {
        let of_server = |server| -> usize {
            let info = self.connect(server).ask("INFO");
            let (_, rest) = info.split_once("last_index:").expect("INFO has this field");
            rest.split('\\').next().and_then(|index| index.parse().ok()).expect("it is a number")
        };
        wait_until("the followers catch up", || (1..3).all(|server| of_server(server) == of_server(0)));
        of_server(0)
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        self.kill();
    }
}

fn set(client: &mut Client, key: &str, bytes: usize) -> String {
    let value = "x".repeat(bytes);
    client.send(format!("*3\r\n$3\r\nSET\r\n${}\r\n{key}\r\n${bytes}\r\n{value}\r\n", key.len()).as_bytes());
    client.reply()
}

/// Writes new keys until the store is full, and returns those that it accepted.
fn fill(servers: &Servers, server: usize, prefix: &str, bytes: usize) -> Vec<String> {
    let (mut client, mut keys) = (servers.connect(server), Vec::new());
    loop {
        let key = format!("{prefix}{}", keys.len());
        assert!(keys.len() * (key.len() + bytes) < 2 * servers.limit, "the store never becomes full");
        let reply = set(&mut client, &key, bytes);
        if reply != "+OK" {
            assert!(reply.starts_with(FULL) && reply.contains("DEL"), "{reply}");
            return keys;
        }
        keys.push(key);
    }
}

fn empty(servers: &Servers, server: usize, keys: &[String]) {
    let mut client = servers.connect(server);
    for key in keys {
        assert_eq!(client.ask(&format!("LAB.DEL {key}")), "+OK");
    }
}

#[test]
fn a_store_is_full_near_its_limit_and_has_room_once_it_is_emptied() {
    const BYTES: usize = 64 << 10;
    // Snapshots of this size are written incrementally.
    let servers = Servers::start(5_000_000);
    for server in 0..3 {
        let keys = fill(&servers, server, "key", BYTES);
        servers.assert_near_limit(keys.len() * BYTES);
        // A follower admits writes on its own until its log has reached the limit too.
        servers.last_index();
        for other in 0..3 {
            assert!(servers.connect(other).ask("SET a b").starts_with(FULL), "through server {other}");
        }
        assert_eq!(servers.connect(server).ask("STRLEN key0"), format!(":{BYTES}"), "reads still work");
        empty(&servers, server + 1, &keys);
        assert_eq!(servers.connect(server + 2).ask("SET a b"), "+OK");
    }
}

#[test]
fn concurrent_clients_do_not_overfill_a_store() {
    const BYTES: usize = 16 << 10;
    let servers = &Servers::start(2_000_000);
    let accepted: usize = thread::scope(|scope| {
        let start = |client| scope.spawn(move || fill(servers, client, &format!("{client}-"), BYTES).len());
        let clients: Vec<_> = (0..30).map(start).collect();
        clients.into_iter().map(|client| client.join().expect("it does not panic")).sum()
    });
    servers.assert_near_limit(accepted * BYTES);
}

#[test]
fn the_size_is_right_after_a_restart() {
    const BYTES: usize = 10_000;
    let mut servers = Servers::start(1_000_000);
    let keys = fill(&servers, 0, "old", BYTES);
    // A server that is far behind cannot know that the store is full.
    servers.last_index();
    servers.restart();
    assert!(servers.connect(1).ask("SET a b").starts_with(FULL));
    // These deletions are only in the log when the servers stop.
    let (deleted, kept) = keys.split_at(keys.len() / 4);
    let mut client = servers.connect(1);
    deleted.iter().for_each(|key| assert_eq!(client.ask(&format!("DEL {key}")), ":1"));
    servers.restart();
    servers.assert_near_limit((kept.len() + fill(&servers, 2, "new", BYTES).len()) * BYTES);
}

#[test]
fn deleted_keys_take_no_space() {
    let (servers, prefix) = (Servers::start(100_000), "k".repeat(1000));
    let keys = fill(&servers, 0, &prefix, 1);
    servers.assert_near_limit(keys.len() * prefix.len());
    empty(&servers, 0, &keys);
    servers.assert_near_limit(fill(&servers, 0, &prefix.to_uppercase(), 1).len() * prefix.len());
}

#[test]
fn overwritten_values_take_no_space() {
    let servers = Servers::start(1_000_000);
    let mut client = servers.connect(0);
    for write in 0..270 {
        assert_eq!(set(&mut client, &format!("key{}", write % 90), 10_000), "+OK", "write {write}");
    }
}

#[test]
fn a_full_store_is_not_measured_again_while_nothing_changes() {
    let servers = Servers::start(100_000);
    fill(&servers, 0, "key", 5000);
    let before = servers.last_index();
    for server in 0..30 {
        assert!(servers.connect(server).ask("SET a b").starts_with(FULL));
    }
    // Each measurement adds two entries. An election would cause one.
    let entries = servers.last_index() - before;
    assert!(entries < 15, "{entries} entries for 30 rejected writes");
}
