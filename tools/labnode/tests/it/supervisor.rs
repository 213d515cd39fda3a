//! Tests of a supervisor whose servers, terminal, folder or program fail it.
#![cfg(feature = "solution")]

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Command, Output, Stdio};

use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process};

use crate::common::{Cluster, LABNODE, wait_until};

fn pid(process: u32) -> Pid {
    Pid::from_raw(process.cast_signed()).expect("it is not zero")
}

fn assert_ended(processes: &[u32]) {
    assert!(
        !processes.is_empty() && processes.iter().all(|&process| test_kill_process(pid(process)).is_err())
    );
}

/// Asserts that a command has failed with these words, and without advice that deletes data.
fn assert_fails(output: &Output, words: &str) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains(words) && !said.contains("--fresh"), "{output:?}");
}

/// Waits until `status` shows a server in this role, and returns its row.
fn wait_for(cluster: &Cluster, role: &str) -> usize {
    let mut row = None;
    wait_until(role, || {
        let status = cluster.order(&["status"]).stdout;
        row = String::from_utf8_lossy(&status).lines().skip(1).position(|line| line.contains(role));
        row.is_some()
    });
    row.expect("it was found")
}

/// Makes a server that is down hang during its next start, while it reads its witness file.
fn make_hang(cluster: &Cluster, server: usize) {
    let file = cluster.folder.path().join(format!("{server}.witness"));
    fs::remove_file(&file).expect("it has run");
    assert!(Command::new("mkfifo").arg(file).status().expect("it is a program").success());
}

#[test]
fn a_frozen_leader_is_silent_and_is_not_counted() {
    let cluster = Cluster::start(&[]);
    let frozen = wait_for(&cluster, "leader");
    kill_process(pid(cluster.processes()[frozen]), Signal::STOP).unwrap();
    assert_eq!(wait_for(&cluster, "silent"), frozen);
    assert_ne!(wait_for(&cluster, "leader"), frozen);
    assert_fails(&cluster.order(&["remove", &((frozen + 1) % 3).to_string()]), "leave no majority");
    cluster.obeyed(&["resume", &frozen.to_string()]);
    wait_until("it answers again", || !cluster.obeyed(&["status"]).contains("silent"));
}

#[test]
fn a_start_that_hangs_says_so_and_stop_returns_once_all_servers_have_ended() {
    let cluster = Cluster::start(&[]);
    cluster.obeyed(&["kill", "0"]);
    cluster.obeyed(&["pause", "1"]);
    make_hang(&cluster, 0);
    let mut start = cluster.command(&["start", "0"]).stderr(Stdio::piped()).spawn().unwrap();
    let progress = BufReader::new(start.stderr.as_mut().unwrap()).lines().next().unwrap().unwrap();
    assert!(progress.contains("waiting for server 0"), "{progress}");
    let processes = cluster.processes();
    cluster.obeyed(&["stop"]);
    assert_ended(&processes);
    fs::File::open(cluster.folder.path().join("lock")).unwrap().try_lock().expect("the folder is free");
    assert!(!start.wait().unwrap().success());
}

#[test]
fn ctrl_c_during_startup_ends_everything_quietly() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    cluster.obeyed(&["stop"]);
    make_hang(&cluster, 0);
    let mut cluster = Cluster::launch(cluster.kill(), Stdio::null());
    wait_for(&cluster, "starting");
    let processes = cluster.processes();
    kill_process_group(pid(cluster.supervisor.id()), Signal::INT).unwrap();
    assert_eq!(cluster.exit(), (Some(0), String::new()));
    assert_ended(&processes);
}

#[test]
fn commands_and_signals_work_while_the_output_is_blocked() {
    let (mut output, _unread) = UnixStream::pair().unwrap();
    output.set_nonblocking(true).unwrap();
    while output.write(b".").is_ok() {}
    output.set_nonblocking(false).unwrap();
    let mut cluster = Cluster::launch(tempfile::tempdir().unwrap(), OwnedFd::from(output).into());
    wait_for(&cluster, "leader");
    cluster.obeyed(&["kill", "0"]);
    cluster.signal("TERM");
    assert_eq!(cluster.exit().0, Some(0));
}

#[test]
fn a_cluster_whose_folder_is_gone_stops_and_says_so() {
    let mut cluster = Cluster::start_with(tempfile::tempdir().unwrap(), &[], Stdio::piped());
    let processes = cluster.processes();
    fs::remove_dir_all(cluster.folder.path()).unwrap();
    let (code, said) = cluster.exit();
    assert!(code == Some(3) && said.contains("was deleted or moved"), "{code:?}: {said}");
    assert_ended(&processes);
}

#[test]
fn an_older_description_is_refused_and_the_advice_keeps_the_data() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    assert_eq!(cluster.connect(0).ask("SET greeting hello"), "+OK");
    let file = cluster.folder.path().join("cluster.json");
    let copies = [&["add"][..], &["add"], &["remove", "1"]].map(|change| {
        let copy = fs::read(&file).unwrap();
        cluster.obeyed(change);
        copy
    });
    cluster.obeyed(&["stop"]);
    for copy in copies {
        fs::write(&file, copy).unwrap();
        assert_fails(&cluster.order(&[]), "cluster.json is older than the last membership change");
    }
    fs::remove_file(&file).unwrap();
    assert_eq!(Cluster::start_in(cluster.kill(), &[]).connect(2).ask("GET greeting"), "\"hello\"");
}

#[test]
fn a_server_starts_only_with_the_code_that_was_probed() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let program = folder.path().join("labnode");
    // A file that this process had written could still be open in another test's child, and would not run.
    let install = |source: &str| {
        _ = fs::remove_file(&program);
        assert!(Command::new("cp").arg(source).arg(&program).status().unwrap().success());
    };
    install(LABNODE);
    let cluster = Cluster::start_by(Command::new(&program), folder, &[], Stdio::inherit());
    cluster.obeyed(&["kill", "0"]);
    install("/bin/sh");
    assert_fails(&cluster.order(&["start", "0"]), "has been rebuilt");
    assert_fails(&cluster.order(&["add"]), "has been rebuilt");
    assert!(!cluster.obeyed(&["status"]).contains("in progress"));
    install(LABNODE);
    cluster.obeyed(&["start", "0"]);
}

#[test]
#[cfg(target_os = "linux")]
fn too_little_memory_is_refused_and_the_stated_minimum_is_enough() {
    let cluster = Cluster::start_with_ulimit("-v 1024000");
    let mut clients: Vec<_> = (0..50).map(|_| cluster.connect(0)).collect();
    clients.iter_mut().for_each(|client| client.send(b"SET a b\r\n"));
    clients.iter_mut().for_each(|client| assert_eq!(client.reply(), "+OK"));
    let mut shell = Command::new("bash");
    shell.args(["-c", r#"ulimit -v 500000 && exec "$0" cluster --data "$1""#, LABNODE]);
    assert_fails(&shell.arg(cluster.folder.path()).output().unwrap(), "needs 1000 MB of virtual memory");
}

#[test]
fn torture_keeps_to_the_ports_that_it_is_given() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let mut torture = Command::new(LABNODE);
    torture.args(["torture", "--changes", "0", "--port", &cluster.port.to_string(), "--out"]);
    let output = torture.arg(cluster.folder.path().join("torture")).output().unwrap();
    assert_fails(&output, &format!("ports {} to {} are not all free", cluster.port, cluster.port + 99));
}
