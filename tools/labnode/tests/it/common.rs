//! Runs clusters with the real binary.
#![cfg(feature = "solution")]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use redis_protocol::resp2::decode::decode;
use redis_protocol::resp2::types::{OwnedFrame, Resp2Frame};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tempfile::TempDir;

/// The path to the binary.
pub(crate) const LABNODE: &str = env!("CARGO_BIN_EXE_labnode");

/// Raises the limit on open files, which the connections of all tests share, and returns it.
pub(crate) fn raise_file_limit() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    // This is the most that macOS allows.
    let files = limit.maximum.unwrap_or(u64::MAX).min(10_240);
    setrlimit(Resource::Nofile, Rlimit { current: Some(files), ..limit })
        .expect("it is within the hard limit");
    files
}

/// Ports for three servers without a supervisor. Like a cluster, this reserves 100 ports by listening on the last.
pub(crate) struct Ports {
    first: u16,
    _reservation: TcpListener,
}

impl Ports {
    pub(crate) fn reserve() -> Ports {
        let bind = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok();
        let reserve = |first| {
            let _reservation = bind(first + 99)?;
            // A trial listener could live on in a process that another test is spawning, so connect instead.
            let is_free = |port| TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_err();
            (first..first + 6).all(is_free).then_some(Ports { first, _reservation })
        };
        (21_000..32_000).step_by(100).find_map(reserve).expect("there are free ports")
    }

    pub(crate) fn for_clients(&self, id: u16) -> u16 {
        self.first + id
    }

    /// The arguments that start server `id` of `servers`.
    pub(crate) fn node(&self, id: u16, servers: u16) -> [String; 4] {
        let peers = Vec::from_iter((0..servers).map(|peer| format!("127.0.0.1:{}", self.first + 3 + peer)));
        let clients = format!("--clients=127.0.0.1:{}", self.for_clients(id));
        ["node".into(), format!("--id={id}"), format!("--peers={}", peers.join(",")), clients]
    }
}

/// A running cluster. It is killed when this is dropped.
pub(crate) struct Cluster {
    pub(crate) folder: TempDir,
    pub(crate) supervisor: Child,
    /// The first client port. Peer ports start 50 above it.
    pub(crate) port: u16,
}

impl Cluster {
    pub(crate) fn start(options: &[&str]) -> Cluster {
        Cluster::start_in(tempfile::tempdir().expect("the disk has space"), options)
    }

    /// Starts a cluster in a folder, which may already contain cluster data.
    pub(crate) fn start_in(folder: TempDir, options: &[&str]) -> Cluster {
        Cluster::start_with(folder, options, Stdio::inherit())
    }

    /// Starts the cluster in a folder, with standard error redirected to `errors`.
    pub(crate) fn start_with(folder: TempDir, options: &[&str], errors: Stdio) -> Cluster {
        Cluster::start_by(Command::new(LABNODE), folder, options, errors)
    }

    /// Starts a cluster under a resource limit, given as the arguments of `ulimit`.
    pub(crate) fn start_with_ulimit(limit: &str) -> Cluster {
        let mut shell = Command::new("bash");
        shell.args(["-c", &format!("ulimit {limit} && exec \"$0\" \"$@\""), LABNODE]);
        Cluster::start_by(shell, tempfile::tempdir().expect("the disk has space"), &[], Stdio::inherit())
    }

    pub(crate) fn start_by(
        mut command: Command,
        folder: TempDir,
        options: &[&str],
        errors: Stdio,
    ) -> Cluster {
        command.arg("cluster").args(options).arg("--data").arg(folder.path());
        Cluster::spawn(command, folder, errors)
    }

    /// Starts a cluster with a complete command line.
    pub(crate) fn spawn(mut command: Command, folder: TempDir, errors: Stdio) -> Cluster {
        raise_file_limit();
        command.stdout(Stdio::piped()).stderr(errors);
        let mut supervisor = command.spawn().expect("the program starts");
        let mut lines =
            BufReader::new(supervisor.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
        let port = |line: String| line.trim().strip_prefix("redis-cli -p ")?.split(' ').next()?.parse().ok();
        // The first server need not have ID 0.
        let port = lines.find_map(port).map(|port: u16| port - port % 100);
        std::thread::spawn(move || lines.for_each(drop));
        Cluster { folder, supervisor, port: port.expect("the cluster says where it is") }
    }

    /// Starts a supervisor in its own process group, as a shell does, without waiting for it. Its port stays unknown.
    pub(crate) fn launch(folder: TempDir, output: Stdio) -> Cluster {
        let mut command = Command::new(LABNODE);
        command.args(["cluster", "--data"]).arg(folder.path()).stdout(output).stderr(Stdio::piped());
        Cluster { folder, supervisor: command.process_group(0).spawn().expect("the program starts"), port: 0 }
    }

    /// Waits for the supervisor to exit. Returns its exit code and its standard error, which must be piped.
    pub(crate) fn exit(&mut self) -> (Option<i32>, String) {
        wait_until("the supervisor exits", || self.supervisor.try_wait().expect("it is ours").is_some());
        let said = std::io::read_to_string(self.supervisor.stderr.take().expect("it is piped"));
        (self.supervisor.wait().expect("it is ours").code(), said.expect("it is text"))
    }

    /// Sends a signal to the supervisor.
    pub(crate) fn signal(&self, name: &str) {
        let process = self.supervisor.id().to_string();
        let sent = Command::new("kill").args(["-s", name, &process]).status();
        assert!(sent.expect("it is a program").success());
    }

    /// Runs a control command from a second process.
    pub(crate) fn order(&self, words: &[&str]) -> Output {
        self.command(words).output().expect("the program runs")
    }

    /// Returns the command line of a control command.
    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(LABNODE);
        command.arg("cluster").arg("--data").arg(self.folder.path()).args(words);
        command
    }

    /// Runs a control command that must succeed, and returns its output.
    pub(crate) fn obeyed(&self, words: &[&str]) -> String {
        let output = self.order(words);
        assert!(output.status.success(), "{words:?}: {output:?}");
        String::from_utf8(output.stdout).expect("it is text")
    }

    /// The servers' process IDs, parsed from the `status` table.
    pub(crate) fn processes(&self) -> Vec<u32> {
        let status = self.obeyed(&["status"]);
        status.lines().skip(1).filter_map(|line| line.split_whitespace().nth(2)?.parse().ok()).collect()
    }

    pub(crate) fn connect(&self, server: u16) -> Client {
        Client::connect(self.port + server)
    }

    /// Kills the supervisor, as `kill -9` does, and returns the folder.
    pub(crate) fn kill(mut self) -> TempDir {
        let folder = std::mem::replace(&mut self.folder, tempfile::tempdir().expect("the disk has space"));
        drop(self);
        folder
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.supervisor.kill().expect("it is ours");
        self.supervisor.wait().expect("it is ours");
    }
}

/// Starts a cluster in a folder written by an earlier release.
pub(crate) fn released(name: &str) -> Cluster {
    let packed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../staff/released").join(name);
    let packed = fs::File::open(packed).expect("the kit has it");
    let folder = tempfile::tempdir().expect("the disk has space");
    tar::Archive::new(flate2::read::GzDecoder::new(packed)).unpack(folder.path()).expect("it is an archive");
    Cluster::start_in(folder, &[])
}

/// A client that returns every reply as a line: `+OK`, `:3`, `-ERR ...`, `nil` or `"text"`.
pub(crate) struct Client {
    stream: TcpStream,
    received: Vec<u8>,
}

impl Client {
    pub(crate) fn connect(port: u16) -> Client {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("the server listens");
        stream.set_read_timeout(Some(Duration::from_secs(20))).expect("the timeout is valid");
        stream.set_write_timeout(Some(Duration::from_secs(20))).expect("the timeout is valid");
        Client { stream, received: Vec::new() }
    }

    /// Returns another handle to the same connection, so that one thread can send while another reads.
    pub(crate) fn try_clone(&self) -> Client {
        Client { stream: self.stream.try_clone().expect("a file is free"), received: Vec::new() }
    }

    pub(crate) fn send(&mut self, bytes: &[u8]) {
        self.stream.write_all(bytes).expect("the server listens");
    }

    pub(crate) fn ask(&mut self, line: &str) -> String {
        self.send(format!("{line}\r\n").as_bytes());
        self.reply()
    }

    pub(crate) fn reply(&mut self) -> String {
        loop {
            if let Some((frame, length)) = decode(&self.received).expect("it speaks the protocol") {
                self.received.drain(..length);
                return in_words(&frame);
            }
            let mut part = [0; 4096];
            let length = self.stream.read(&mut part).expect("a reply comes in time");
            assert!(length > 0, "the connection was closed");
            self.received.extend_from_slice(&part[..length]);
        }
    }
}

/// Encodes a command the way client libraries do.
pub(crate) fn request(words: &[&str]) -> String {
    let bulks: String = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{bulks}", words.len())
}

fn in_words(frame: &OwnedFrame) -> String {
    match frame {
        OwnedFrame::SimpleString(text) => format!("+{}", String::from_utf8_lossy(text)),
        OwnedFrame::Error(error) => format!("-{error}"),
        OwnedFrame::Integer(number) => format!(":{number}"),
        OwnedFrame::Null => "nil".into(),
        OwnedFrame::Array(items) => format!("{:?}", items.iter().map(in_words).collect::<Vec<_>>()),
        text => format!("{:?}", text.to_string().unwrap_or_default()),
    }
}

/// Waits until `is_so` returns true. The timeout allows for a busy machine.
pub(crate) fn wait_until(what: &str, mut is_so: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !is_so() {
        assert!(begun.elapsed() < Duration::from_secs(60), "{what}: timed out after a minute");
        std::thread::sleep(Duration::from_millis(20));
    }
}
