//! A server whose store was deleted, emptied or rolled back never rejoins, and a refused start changes nothing.
#![cfg(feature = "solution")]

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use crate::common::{Client, Cluster, LABNODE, Ports, wait_until};

/// The files in a folder and their contents; `None` if there is no folder.
type Files = Option<BTreeMap<PathBuf, Vec<u8>>>;

fn files(folder: &Path) -> Files {
    let paths = fs::read_dir(folder).ok()?.map(|entry| entry.expect("it can be listed").path());
    Some(paths.map(|path| (path.clone(), fs::read(path).expect("it is a file"))).collect())
}

fn restore(folder: &Path, copy: &Files) {
    if folder.exists() {
        fs::remove_dir_all(folder).expect("it is ours");
    }
    if let Some(copy) = copy {
        fs::create_dir(folder).expect("the disk has space");
        copy.iter().for_each(|(path, content)| fs::write(path, content).expect("the disk has space"));
    }
}

/// Asserts that server 1 is refused with these words, and that its files are untouched. Returns the message.
fn refused(cluster: &Cluster, words: &str) -> String {
    let folder = cluster.folder.path();
    let state = || (files(&folder.join("1")), fs::read(folder.join("1.witness")).ok());
    let before = state();
    let output = cluster.order(&["start", "1"]);
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success() && said.contains(words), "{output:?}");
    assert!(state() == before, "a refused start changed a file: {said}");
    assert!(!said.contains("--fresh"), "{said}");
    said
}

/// Returns a stopped cluster in which only servers 0 and 1 have the latest write, and an older copy of folder 1.
fn with_a_write_that_depends_on_server_1() -> (Cluster, Files) {
    let cluster = Cluster::start(&[]);
    assert_eq!(cluster.connect(0).ask("SET k old"), "+OK");
    cluster.obeyed(&["kill", "1"]);
    let older = files(&cluster.folder.path().join("1"));
    cluster.obeyed(&["start", "1"]);
    cluster.obeyed(&["kill", "2"]);
    assert_eq!(cluster.connect(0).ask("SET k new"), "+OK");
    cluster.obeyed(&["kill", "1"]);
    cluster.obeyed(&["kill", "0"]);
    (cluster, older)
}

/// Asserts that servers 1 and 2 start, and serve the latest write.
fn has_the_write(cluster: &Cluster) {
    cluster.obeyed(&["start", "1"]);
    cluster.obeyed(&["start", "2"]);
    assert_eq!(cluster.connect(2).ask("GET k"), "\"new\"");
}

#[test]
fn a_server_whose_files_are_deleted_one_by_one_stays_down() {
    let (cluster, _) = with_a_write_that_depends_on_server_1();
    let folder = cluster.folder.path().join("1");
    let latest = files(&folder);
    for file in ["1/saved.redb", "1/server.json", "1.witness"] {
        fs::remove_file(cluster.folder.path().join(file)).unwrap();
        refused(&cluster, "server 1 has lost state");
    }
    // Earlier releases left an empty file after a refused start.
    fs::write(folder.join("saved.redb"), "").unwrap();
    refused(&cluster, "server 1 has lost state");
    restore(&folder, &latest);
    has_the_write(&cluster);
}

#[test]
fn an_older_copy_is_refused_even_if_no_peer_is_up() {
    let (cluster, older) = with_a_write_that_depends_on_server_1();
    let folder = cluster.folder.path().join("1");
    let latest = files(&folder);
    restore(&folder, &older);
    refused(&cluster, "according to its witness file");
    // The evidence outlives the supervisor.
    let cluster = Cluster::start_with(cluster.kill(), &[], Stdio::null());
    refused(&cluster, "according to its witness file");
    fs::remove_file(cluster.folder.path().join("1.witness")).unwrap();
    refused(&cluster, "according to server 0");
    restore(&folder, &latest);
    cluster.obeyed(&["start", "1"]);
    assert_eq!(cluster.connect(1).ask("GET k"), "\"new\"");
    // A new cluster is not held to the old one's evidence.
    let folder = cluster.kill();
    assert_eq!(Cluster::start_in(folder, &["--fresh"]).processes().len(), 3);
}

#[test]
fn the_store_of_another_server_and_a_damaged_store_are_refused() {
    let (cluster, _) = with_a_write_that_depends_on_server_1();
    let store = cluster.folder.path().join("1/saved.redb");
    let mut content = fs::read(&store).unwrap();
    fs::copy(cluster.folder.path().join("0/saved.redb"), &store).unwrap();
    refused(&cluster, "server 1 has lost state");
    content[4096] ^= 1;
    for content in [&content[..], &[]] {
        fs::write(&store, content).unwrap();
        assert!(refused(&cluster, "it is damaged").contains("Keep this server down"));
    }
}

#[test]
fn the_advice_for_a_missing_owner_file_keeps_the_data() {
    let (cluster, _) = with_a_write_that_depends_on_server_1();
    let owner = cluster.folder.path().join("1/server.json");
    fs::write(&owner, "{").unwrap();
    refused(&cluster, "does not say which server owns");
    fs::remove_file(&owner).unwrap();
    let advice = refused(&cluster, "does not say which server owns");
    fs::write(&owner, advice.lines().find(|line| line.starts_with("  {")).expect("it gives the line"))
        .unwrap();
    has_the_write(&cluster);
}

/// Three servers without a supervisor.
struct Standalone {
    folder: TempDir,
    ports: Ports,
}

/// A server process, which is killed when this is dropped.
#[derive(Debug)]
struct Node(Child);

impl Standalone {
    fn new() -> Standalone {
        Standalone { folder: tempfile::tempdir().expect("the disk has space"), ports: Ports::reserve() }
    }

    fn data(&self, id: u16) -> PathBuf {
        self.folder.path().join(id.to_string())
    }

    /// Starts a server, or returns its refusal.
    fn start(&self, id: u16) -> Result<Node, String> {
        let mut command = Command::new(LABNODE);
        command.args(self.ports.node(id, 3)).arg("--data").arg(self.data(id));
        let mut node =
            Node(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts"));
        let ready = BufReader::new(node.0.stdout.as_mut().expect("it is piped")).lines().next();
        if ready.is_some() { Ok(node) } else { Err(node.last_words()) }
    }

    fn ask(&self, id: u16, line: &str) -> String {
        Client::connect(self.ports.for_clients(id)).ask(line)
    }
}

impl Node {
    /// Waits for the server to exit, and returns its standard error.
    fn last_words(&mut self) -> String {
        wait_until("the server stops", || self.0.try_wait().expect("it is ours").is_some());
        let mut said = String::new();
        self.0.stderr.take().expect("it is piped").read_to_string(&mut said).expect("it is text");
        said
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.0.kill().expect("it is ours");
        self.0.wait().expect("it is ours");
    }
}

#[test]
fn without_a_supervisor_the_peers_remember_across_restarts() {
    let servers = Standalone::new();
    let [zero, one] = [0, 1].map(|id| servers.start(id).unwrap());
    assert_eq!(servers.ask(0, "SET k old"), "+OK");
    drop(one);
    let older = files(&servers.data(1));
    let one = servers.start(1).unwrap();
    assert_eq!(servers.ask(0, "SET k new"), "+OK");
    drop((zero, one));
    let latest = files(&servers.data(1));
    let _zero = servers.start(0).unwrap();
    for copy in [older, None] {
        restore(&servers.data(1), &copy);
        let said = servers.start(1).unwrap_err();
        assert!(said.contains("server 1 has lost state") && said.contains("server 0."), "{said}");
        assert!(files(&servers.data(1)) == copy, "a refused start changed a file");
    }
    restore(&servers.data(1), &latest);
    let _one = servers.start(1).unwrap();
    assert_eq!(servers.ask(1, "GET k"), "\"new\"");
}

#[test]
fn a_server_that_started_alone_stops_when_it_meets_a_peer_that_knows_better() {
    let servers = Standalone::new();
    // These two only ever exchange their introductions.
    drop([1, 2].map(|id| servers.start(id).unwrap()));
    restore(&servers.data(1), &None);
    let mut one = servers.start(1).expect("no peer is up to object");
    let _two = servers.start(2).unwrap();
    // Having run in the meantime does not help it.
    for said in [one.last_words(), servers.start(1).unwrap_err()] {
        assert!(said.contains("server 1 has lost state") && said.contains("server 2."), "{said}");
    }
}

#[test]
fn a_running_server_locks_its_store() {
    let servers = Standalone::new();
    // The first process creates the store, and the second one opens it.
    for _ in 0..2 {
        let _running = servers.start(0).unwrap();
        let store = fs::File::open(servers.data(0).join("saved.redb")).unwrap();
        assert!(store.try_lock_shared().is_err(), "the store is not locked");
    }
}

#[test]
fn no_write_is_acknowledged_once_the_store_is_deleted_or_replaced() {
    for (is_replaced, batching) in [(false, "--batch"), (true, "--batch"), (false, "--no-batch")] {
        let cluster = Cluster::start(&["--nodes", "1", batching]);
        assert_eq!(cluster.connect(0).ask("SET k old"), "+OK");
        let mut stream = TcpStream::connect(("127.0.0.1", cluster.port)).unwrap();
        let folder = cluster.folder.path().join("0");
        restore(&folder, &files(&folder).filter(|_| is_replaced));
        // The server's exit may reset the connection.
        let received = stream.write_all(b"SET k new\r\n").and_then(|()| stream.read(&mut [0]));
        assert_eq!(received.unwrap_or(0), 0, "the server replied: {is_replaced}, {batching}");
    }
}

#[test]
fn an_idle_server_whose_store_is_moved_stops_and_its_advice_keeps_the_data() {
    let servers = Standalone::new();
    let [_zero, mut one] = [0, 1].map(|id| servers.start(id).unwrap());
    assert_eq!(servers.ask(0, "SET k v"), "+OK");
    let elsewhere = servers.folder.path().join("elsewhere");
    fs::rename(servers.data(1), &elsewhere).unwrap();
    let said = one.last_words();
    assert!(said.contains("1/saved.redb") && said.contains("put it back"), "{said}");
    fs::rename(elsewhere, servers.data(1)).unwrap();
    let _one = servers.start(1).unwrap();
    assert_eq!(servers.ask(1, "GET k"), "\"v\"");
}
