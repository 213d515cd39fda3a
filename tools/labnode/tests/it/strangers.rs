//! Sends malformed and hostile input to both of a server's ports while it serves normal clients.
#![cfg(all(target_os = "linux", feature = "solution"))]

use std::fs;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use labrpc::codec::encode;
use labrpc::{Purpose, Stream};

use crate::common::{Cluster, LABNODE, Ports, wait_until};

/// The total number of inputs across both ports.
const INPUTS: u64 = 10_000;

/// How much memory a server may use afterwards, in kilobytes.
const MEMORY_MAX: u64 = 200_000;

/// A process that ends with the test.
struct Killed(Child);

impl Drop for Killed {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// Sends bytes and reads the reply, until the server closes the connection or stops responding.
fn send(port: u16, bytes: &[u8]) {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("the server accepts connections");
    stream.set_read_timeout(Some(Duration::from_millis(200))).expect("the timeout is valid");
    // The server may close the connection at the first invalid byte.
    _ = stream.write_all(bytes);
    _ = stream.shutdown(Shutdown::Write);
    _ = stream.read_to_end(&mut Vec::new());
}

fn noise(random: &mut Stream, most: u64) -> Vec<u8> {
    (0..random.below(most)).map(|_| random.next_u64() as u8).collect()
}

/// Generates input that violates or abuses the client protocol.
fn for_clients_port(random: &mut Stream) -> Vec<u8> {
    let mut request = b"*3\r\n$3\r\nSET\r\n$8\r\nstranger\r\n$5\r\nvalue\r\n".to_vec();
    match random.below(10) {
        0 => noise(random, 3000),
        1 => format!("*{}\r\n${}\r\n", random.next_u64(), random.next_u64()).into_bytes(),
        2 => b"*1\r\n".repeat(random.below(50_000) as usize),
        3 => b"*1000000\r\n$4294967295\r\nx".to_vec(),
        4 => [b"*2\r\n$3\r\nGET\r\n$60000\r\n".to_vec(), noise(random, 60_000)].concat(),
        5 => vec![b'x'; random.below(100_000) as usize],
        6 => b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n".to_vec(),
        7 => [b"SET \"\\x".to_vec(), noise(random, 100), b"\"\r\nSET a '\r\n".to_vec()].concat(),
        // These replies are never waited for.
        8 => b"GET stranger\r\n".repeat(random.below(50) as usize),
        _ => {
            for _ in 0..=random.below(3) {
                let at = random.below(request.len() as u64) as usize;
                request[at] = random.next_u64() as u8;
            }
            request
        }
    }
}

fn frame(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_le_bytes(), content].concat()
}

fn request(kind: &str, body: &[u8]) -> Vec<u8> {
    // The progress is invented. If it were recorded, the real server 1 would seem to have lost state.
    frame(&[&[7; 16][..], &[kind.len() as u8], kind.as_bytes(), body].concat())
}

/// Generates input for the peer port. Some inputs use the cluster's name and a valid peer greeting.
fn for_peers_port(random: &mut Stream, cluster: &str) -> Vec<u8> {
    let greeting = [frame(&encode(&(2_u32, cluster, 1_usize, 0_usize))), frame(&[0; 16])].concat();
    let endless = encode(&(u64::MAX / 2));
    let after = match random.below(10) {
        0 => return noise(random, 3000),
        1 => return [&u32::MAX.to_le_bytes()[..], &noise(random, 100)].concat(),
        2 => return frame(&encode(&(2_u32, "another cluster", 1_usize, 0_usize))),
        3 => return greeting[..random.below(greeting.len() as u64) as usize].to_vec(),
        4 => u32::MAX.to_le_bytes().to_vec(),
        5 => [&(200_u32 << 20).to_le_bytes()[..], &noise(random, 1000)].concat(),
        6 => request("Nonsense", &noise(random, 100)),
        // A get whose declared key length could never fit in memory, and an endless list of entries.
        7 => request("Get", &endless),
        8 => request("AppendEntries", &[&[1, 1, 0, 0], &endless[..]].concat()),
        _ => frame(&[&[0; 16][..], &[200, b'x']].concat()),
    };
    [greeting, after].concat()
}

fn memory(process: u32) -> u64 {
    let status = fs::read_to_string(format!("/proc/{process}/status")).expect("the server lives");
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).expect("Linux tells the memory");
    line.trim().trim_end_matches(" kB").parse().expect("a number")
}

#[test]
fn ten_thousand_hostile_inputs_disturb_nobody() {
    let cluster = Cluster::start(&[]);
    let processes = cluster.processes();
    let description = fs::read(cluster.folder.path().join("cluster.json")).unwrap();
    let description: serde_json::Value = serde_json::from_slice(&description).unwrap();
    let name = description["name"].as_str().unwrap();
    // A cluster's servers have a secret, so only one without it parses what follows the greeting.
    let ports = Ports::reserve();
    let data = tempfile::tempdir().unwrap();
    let mut node = Command::new(LABNODE);
    node.args(ports.node(0, 3)).args(["--cluster", name, "--data"]).arg(data.path());
    let mut open = Killed(node.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    let open_port = ports.for_clients(0) + 3;
    wait_until("the server listens", || TcpStream::connect((Ipv4Addr::LOCALHOST, open_port)).is_ok());
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let beside = scope.spawn(|| {
            let mut client = cluster.connect(0);
            // An operation that the server delays for long fails with the server's own timeout.
            for round in (0..).take_while(|&round| round <= 50 || !is_over.load(Ordering::Relaxed)) {
                assert_eq!(client.ask(&format!("SET mine {round}")), "+OK");
                assert_eq!(client.ask("GET mine"), format!("\"{round}\""));
            }
        });
        let strangers: Vec<_> = (0..4)
            .map(|stranger| {
                let port = cluster.port;
                scope.spawn(move || {
                    let random = &mut Stream::new(stranger, Purpose::Workload, 0);
                    for input in 0..INPUTS / 4 {
                        match input % 8 {
                            0..4 => send(port, &for_clients_port(random)),
                            4..7 => send(open_port, &for_peers_port(random, name)),
                            _ => send(port + 50, &for_peers_port(random, name)),
                        }
                    }
                })
            })
            .collect();
        strangers.into_iter().for_each(|stranger| stranger.join().unwrap());
        is_over.store(true, Ordering::Relaxed);
        beside.join().unwrap();
    });
    assert_eq!(cluster.processes(), processes, "no server has ended");
    assert!(open.0.try_wait().unwrap().is_none(), "the server without a secret has ended");
    for process in processes.into_iter().chain([open.0.id()]) {
        let used = memory(process);
        eprintln!("process {process} uses {used} kB");
        assert!(used < MEMORY_MAX, "process {process} uses {used} kB");
    }
    // Server 0 holds nothing against the server whose name the strangers used.
    cluster.obeyed(&["kill", "1"]);
    cluster.obeyed(&["start", "1"]);
}

#[test]
fn other_users_cannot_read_a_clusters_data() {
    let cluster = Cluster::start(&[]);
    assert_eq!(cluster.connect(0).ask("SET a one"), "+OK");
    for entry in fs::read_dir(cluster.folder.path()).unwrap() {
        let path = entry.unwrap().path();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o077, 0, "{}", path.display());
    }
}

/// Sends bytes to a port as the user `nobody`, and returns the first `length` bytes of the reply.
fn send_as_nobody(port: u16, bytes: &[u8], length: usize) -> Vec<u8> {
    const NOBODY: u32 = 65534;
    let mut shell = Command::new("bash");
    shell.args(["-c", &format!("exec 3<>/dev/tcp/127.0.0.1/{port}; cat >&3; head -c {length} <&3")]);
    let mut child = shell
        .uid(NOBODY)
        .current_dir("/")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("bash starts");
    child.stdin.take().expect("it is piped").write_all(bytes).expect("bash reads");
    child.wait_with_output().expect("it is ours").stdout
}

#[test]
fn a_server_that_is_started_by_hand_keeps_other_users_out() {
    for (options, reply) in [(&[][..], b"-DENI"), (&["--allow-other-users"], b"+PONG")] {
        let ports = Ports::reserve();
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("data");
        let mut node = Command::new(LABNODE);
        node.args(ports.node(0, 3)).args(options).arg("--data").arg(&data);
        let mut server = Killed(node.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
        server.0.stdout.as_mut().unwrap().read_exact(&mut [0]).expect("the server says that it is ready");
        for path in fs::read_dir(&data).unwrap().map(|entry| entry.unwrap().path()).chain([data]) {
            assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o077, 0, "{}", path.display());
        }
        // Only root can start a process as another user.
        if rustix::process::geteuid().is_root() {
            assert_eq!(send_as_nobody(ports.for_clients(0), b"PING\r\n", 5), reply);
            let greeting = [frame(&encode(&(2_u32, "raftlab", 1_usize, 0_usize))), frame(&[0; 16])].concat();
            assert_eq!(send_as_nobody(ports.for_clients(0) + 3, &greeting, 4), b"");
            let mut own = TcpStream::connect((Ipv4Addr::LOCALHOST, ports.for_clients(0) + 3)).unwrap();
            own.write_all(&greeting).unwrap();
            own.read_exact(&mut [0; 4]).expect("the owner's greeting is answered");
        }
    }
}
