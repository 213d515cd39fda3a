//! Tests the server over HTTP, in a minimal kit that `mock-cargo` builds. `staff/ci/page` tests it with real code.
#![cfg(unix)]
#![allow(clippy::unwrap_used)]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use lab::os::disk;
use lab::run::traces::PackedTrace;
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

const PACKAGE: &str = env!("CARGO_MANIFEST_DIR");

fn kit_with(code: &str) -> TempDir {
    let kit = tempfile::tempdir().unwrap();
    for part in ["tests", "tools"] {
        std::os::unix::fs::symlink(Path::new(PACKAGE).join("../..").join(part), kit.path().join(part))
            .unwrap();
    }
    for file in ["labraft/build.rs", "labkv/build.rs", "labshard/build.rs"] {
        disk::write(&kit.path().join(file), "").unwrap();
    }
    save(&kit, code);
    kit
}

fn save(kit: &TempDir, code: &str) {
    disk::write(&kit.path().join("draft"), code).unwrap();
    fs::create_dir_all(kit.path().join("labraft/src")).unwrap();
    fs::rename(kit.path().join("draft"), kit.path().join("labraft/src/raft.rs")).unwrap();
}

/// Its browser is a script that writes its arguments to the file `opened`.
fn labplay(kit: &TempDir) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labplay"));
    command.current_dir(kit).env("BROWSER", format!("{PACKAGE}/tests/mock-browser")).env("NO_COLOR", "1");
    command.env("CARGO", format!("{PACKAGE}/tests/mock-cargo")).env_remove("CARGO_TARGET_DIR");
    command
}

fn wait_for<T>(mut poll: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(value) = poll() {
            return value;
        }
        assert!(start.elapsed() < Duration::from_secs(50), "the condition never held");
        thread::sleep(Duration::from_millis(10));
    }
}

struct Server {
    kit: TempDir,
    process: Child,
    host: String,
    token: String,
}

struct Response {
    status: u16,
    head: String,
    body: String,
}

impl Server {
    fn start(code: &str) -> Server {
        Server::start_in(kit_with(code), &["--new=raftlab scenario 1\nseed 7\n"])
    }

    fn start_in(kit: TempDir, arguments: &[&str]) -> Server {
        let mut process = labplay(&kit).args(arguments).stdout(Stdio::piped()).spawn().unwrap();
        let line = BufReader::new(process.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
        let parts: Vec<&str> = line.split('/').collect();
        Server { kit, process, host: parts[2].into(), token: parts[3].into() }
    }

    fn send(&self, request: &str, headers: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(&self.host).unwrap();
        let length = body.len();
        write!(stream, "{request} HTTP/1.0\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();
        stream
    }

    fn get(&self, path: &str) -> Response {
        receive(self.send(&format!("GET /{}/{path}", self.token), &format!("Host: {}", self.host), ""))
    }

    fn start_post(&self, path: &str, body: &str) -> TcpStream {
        let headers = format!("Host: {0}\r\nOrigin: http://{0}", self.host);
        self.send(&format!("POST /{}/{path}", self.token), &headers, body)
    }

    fn post(&self, path: &str, body: &str) -> (u16, String) {
        let Response { status, body, .. } = receive(self.start_post(path, body));
        (status, body)
    }

    fn json(&self, path: &str) -> Value {
        serde_json::from_str(&self.get(path).body).unwrap()
    }

    fn wait_for_build(&self, version: u64, errors: Option<&str>) {
        let expected = [("version", json!(version)), ("building", json!(false)), ("errors", json!(errors))];
        wait_for(|| {
            Some(self.json("build")).filter(|build| expected.iter().all(|(key, value)| build[key] == *value))
        });
    }

    /// Interrupts only the server, once a mock hangs. The server must end that process and exit.
    fn assert_clean_exit(mut self) {
        let file = self.kit.path().join("pid");
        let child = wait_for(|| Pid::from_raw(fs::read_to_string(&file).ok()?.trim().parse().ok()?));
        kill_process(Pid::from_child(&self.process), Signal::INT).unwrap();
        assert!(wait_for(|| self.process.try_wait().unwrap()).success());
        assert!(test_kill_process(child).is_err(), "a process was left behind");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

fn receive(mut stream: TcpStream) -> Response {
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    let (head, body) = text.split_once("\r\n\r\n").unwrap();
    Response {
        status: head.split(' ').nth(1).unwrap().parse().unwrap(),
        head: head.into(),
        body: body.into(),
    }
}

#[test]
fn the_page_is_served_on_loopback_under_a_strict_policy() {
    let server = Server::start("// one");
    assert!(server.host.starts_with("127.0.0.1:"));
    let Response { status, head, body } = server.get("");
    assert_eq!(status, 200, "{body}");
    assert!(head.contains("text/html") && head.contains("frame-ancestors 'none'"), "{head}");
    assert!(body.contains("default-src 'none'; script-src 'sha256-") && body.contains("connect-src 'self'"));
    let moved = receive(server.send(&format!("GET /{}", server.token), "Host: localhost", ""));
    assert!(moved.status == 302 && moved.head.contains(&format!("/{}/", server.token)), "{}", moved.head);
    assert_eq!(server.get("../Cargo.toml").status, 404);
    assert_eq!(server.get("scenario").body, "raftlab scenario 1\nseed 7\n");
}

#[test]
fn a_request_needs_the_token_a_loopback_host_and_the_same_origin() {
    let (server, other) = (Server::start("// one"), Server::start("// one"));
    let status = |request: &str, headers: &str| receive(server.send(request, headers, "")).status;
    let (get, post) = (format!("GET /{}/session", server.token), format!("POST /{}/run", server.token));
    let host = format!("Host: {}", server.host);
    assert_eq!(status(&get, &host), 200);
    for (scheme, name) in
        [("http", "localhost:8000"), ("https", "localhost:8000"), ("http", "[::1]:8000"), ("https", "[::1]")]
    {
        assert_eq!(status(&post, &format!("Host: {name}\r\nOrigin: {scheme}://{name}")), 200, "{name}");
    }

    for request in ["GET /", "GET /session", &format!("GET /{}/session", other.token)] {
        assert_eq!(status(request, &host), 403, "{request}");
    }
    for name in ["site.invalid:80", "localhost.site.invalid:80"] {
        assert_eq!(status(&get, &format!("Host: {name}")), 403);
        assert_eq!(status(&post, &format!("Host: {name}\r\nOrigin: http://{name}")), 403);
    }
    for origin in ["null", "http://site.invalid", &format!("http://{}", other.host)] {
        let headers = format!("{host}\r\nOrigin: {origin}");
        assert_eq!([status(&get, &headers), status(&post, &headers)], [403; 2], "{origin}");
    }
    assert_eq!(status(&post, &host), 403);
}

#[test]
fn the_server_survives_a_large_body_and_a_crashed_run() {
    let server = Server::start("// one");
    assert_eq!(server.post("run", &"#".repeat((1 << 20) + 1)).0, 413);
    let (status, report) = server.post("run", "crash");
    assert!(status == 500 && report.contains("exited without a verdict (exit status: 7)"), "{report}");
    assert_eq!(server.post("run", &"#".repeat(1 << 20)).0, 200);
}

#[test]
fn saving_rebuilds_and_a_compiler_error_keeps_the_last_build() {
    let server = Server::start("// broken");
    let error = Some("error: mismatched types");
    server.wait_for_build(0, error);
    assert_eq!(server.post("run", "").0, 409);
    for (code, version, errors, runs) in
        [("// one", 1, None, "// one"), ("// broken", 1, error, "// one"), ("// two", 2, None, "// two")]
    {
        save(&server.kit, code);
        server.wait_for_build(version, errors);
        assert_eq!(server.post("run", ""), (200, json!({ "trace": runs }).to_string()));
        assert_eq!(server.json("sources"), json!({ "labraft/src/raft.rs": runs }));
    }
}

#[test]
fn labs_3_and_4_are_built_only_for_a_scenario_that_runs_them() {
    let server = Server::start("// raft");
    let lab_3 = server.kit.path().join("labkv/src/server.rs");
    disk::write(&lab_3, "// broken").unwrap();
    assert_eq!(server.post("run", "raftlab scenario 1\nclients 1").0, 409);
    assert_eq!(server.post("run", "").1, r#"{"trace":"// raft"}"#);
    assert_eq!(server.json("build")["errors"], Value::Null);
    disk::write(&lab_3, "// kv").unwrap();
    assert_eq!(server.post("run", "raftlab scenario 1\nclients 1").1, r#"{"trace":"// raft// kv"}"#);
    disk::write(&server.kit.path().join("labshard/src/shards.rs"), "// shard").unwrap();
    assert_eq!(server.post("run", "raftlab scenario 1\nstage 4b").1, r#"{"trace":"// raft// kv// shard"}"#);
}

#[test]
fn code_that_the_grader_rejects_is_not_run() {
    let server = Server::start("static mut TERM: u64 = 0;");
    assert!(server.json("build")["errors"].as_str().unwrap().contains("labraft/src/raft.rs:1"));
    assert_eq!(server.post("run", "").0, 409);
}

#[test]
fn a_trace_file_opens_even_if_the_code_does_not_compile() {
    let file = format!("{PACKAGE}/../../handouts/runs/held-votes.trace");
    let server = Server::start_in(kit_with("// broken"), &["--trace", &file]);
    server.wait_for_build(1, None);
    assert_eq!(
        server.get("trace").body,
        lab::picture::embedded(&PackedTrace::read(file.as_ref()).unwrap().0)
    );
}

#[test]
fn a_port_that_is_taken_is_reported() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let output = labplay(&kit_with("// one")).arg(format!("--port={port}")).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains(&format!("127.0.0.1:{port}")) && error.contains("--port"), "{error}");
    assert_eq!(output.status.code(), Some(2));
}

#[test]
fn a_malformed_file_is_rejected_with_its_line() {
    let kit = kit_with("// one");
    fs::write(kit.path().join("my.scenario"), "malformed").unwrap();
    let output = labplay(&kit).arg("--scenario=my.scenario").output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "cargo lab: my.scenario, line 3: unknown action\n");
    assert_eq!(output.status.code(), Some(2));
}

#[test]
fn ctrl_c_ends_a_run() {
    let server = Server::start("// one");
    let _pending = server.start_post("run", "hang");
    server.assert_clean_exit();
}

#[test]
fn ctrl_c_ends_a_build() {
    let server = Server::start("// one");
    save(&server.kit, "// hang");
    server.get("build");
    server.assert_clean_exit();
}

#[test]
fn the_browser_gets_the_url() {
    let server = Server::start("");
    let read = || fs::read_to_string(server.kit.path().join("opened")).ok();
    let arguments = wait_for(|| read().filter(|text| text.ends_with('\n')));
    assert_eq!(arguments, format!("http://{}/{}/\n", server.host, server.token));
}

#[test]
fn a_connection_serves_several_requests_and_ends_at_a_malformed_one() {
    let server = Server::start("// one");
    let mut stream = TcpStream::connect(&server.host).unwrap();
    let head = format!("/{}/run HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost\r\n", server.token);
    let post = format!("POST {head}Content-Length: 1\r\n\r\n#");
    write!(stream, "{post}{post}POST {head}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n{post}").unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    let statuses: Vec<&str> = text.split("HTTP/1.1 ").skip(1).map(|response| &response[..3]).collect();
    assert_eq!(statuses, ["200", "200", "400"]);
}

/// Only root can start a process of another user.
#[cfg(target_os = "linux")]
#[test]
fn the_token_is_of_no_use_to_another_user() {
    use std::os::unix::process::CommandExt;

    const NOBODY: u32 = 65534;
    let own = rustix::process::geteuid();
    let (user, status) = if own.is_root() { (NOBODY, "403") } else { (own.as_raw(), "200") };
    let server = Server::start("");
    let script = format!(
        "exec 3<>/dev/tcp/{}; printf 'GET /{}/session HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' >&3; cat <&3",
        server.host.replace(':', "/"),
        server.token
    );
    let output = Command::new("bash").args(["-c", &script]).uid(user).current_dir("/").output().unwrap();
    assert!(output.stdout.starts_with(format!("HTTP/1.1 {status}").as_bytes()), "{output:?}");
}
