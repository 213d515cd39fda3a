//! Tests of `add`, `remove`, `replace` and `cancel`.
#![cfg(feature = "solution")]

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::net::{Ipv4Addr, TcpListener};
use std::process::{Child, ChildStderr, Command, Stdio};

use crate::common::{Cluster, LABNODE, released, wait_until};

fn with_greeting(options: &[&str]) -> Cluster {
    let cluster = Cluster::start(options);
    assert_eq!(cluster.connect(0).ask("SET greeting hello"), "+OK");
    cluster
}

fn assert_serves(cluster: &Cluster, server: u16) {
    assert_eq!(cluster.connect(server).ask("GET greeting"), "\"hello\"");
    assert_eq!(cluster.connect(server).ask("SET other value"), "+OK");
}

fn wait_for_status(cluster: &Cluster, words: &str) -> String {
    let mut status = String::new();
    wait_until(words, || {
        status = cluster.obeyed(&["status"]);
        status.contains(words)
    });
    assert!(status.lines().all(|line| line.len() <= 80), "{status}");
    status
}

/// Waits until no change is in progress, and these are the voters.
fn wait_for_voters(cluster: &Cluster, voters: &str) {
    wait_until("the change completes", || !cluster.obeyed(&["status"]).contains("in progress"));
    wait_for_status(cluster, &format!("voters: {voters};"));
}

fn leader(cluster: &Cluster) -> u16 {
    let status = wait_for_status(cluster, " leader ");
    let row = status.lines().find(|line| line.contains(" leader ")).expect("there is one");
    row.split(' ').next().and_then(|id| id.parse().ok()).expect("a row begins with an ID")
}

/// Asserts that a command is refused with these words, and that the cluster's description is untouched.
fn assert_refused(cluster: &Cluster, command: &[&str], words: &str) {
    let description = || fs::read(cluster.folder.path().join("cluster.json")).expect("it exists");
    let (before, output) = (description(), cluster.order(command));
    assert!(String::from_utf8_lossy(&output.stderr).contains(words), "{output:?}");
    assert_eq!((output.status.code(), description()), (Some(2), before));
}

fn cut_all(cluster: &Cluster) {
    for [one, other] in [["0", "1"], ["0", "2"], ["1", "2"]] {
        cluster.obeyed(&["cut", one, other]);
    }
}

/// Begins a change that cannot complete until the three servers are reconnected, and waits for its first progress.
fn begin_stalled(cluster: &Cluster, command: &[&str]) -> (Child, BufReader<ChildStderr>) {
    cut_all(cluster);
    let mut caller = cluster.command(command);
    let mut caller = caller.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the program starts");
    let mut progress = BufReader::new(caller.stderr.take().expect("it is piped"));
    let lines: Vec<String> = progress.by_ref().lines().map_while(Result::ok).take(2).collect();
    assert!(lines[0].contains("continues if you press Ctrl-C") && lines[1].starts_with("  "), "{lines:?}");
    (caller, progress)
}

#[test]
fn an_idle_cluster_grows_and_shrinks_without_restarting_a_server() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let first = cluster.processes();
    assert!(cluster.obeyed(&["add"]).contains("server 1 has joined"));
    assert!(cluster.obeyed(&["add"]).ends_with("voters: servers 0, 1 and 2\n"));
    assert_eq!(cluster.processes()[..1], first);
    assert_eq!(cluster.connect(2).ask("SET greeting hello"), "+OK");
    // From three voters to two, and from two to one.
    for _ in 0..2 {
        cluster.obeyed(&["remove", &leader(&cluster).to_string()]);
    }
    let last = leader(&cluster);
    assert_serves(&cluster, last);
    assert_refused(&cluster, &["remove", &last.to_string()], "its last one cannot be removed");
    cluster.obeyed(&["replace", &last.to_string()]);
    let cluster = Cluster::start_in(cluster.kill(), &[]);
    wait_for_voters(&cluster, "server 3");
    assert_serves(&cluster, 3);
    let cluster = Cluster::start_in(cluster.kill(), &["--fresh"]);
    assert!(cluster.obeyed(&["add"]).contains("server 3 has joined"), "nothing is left of the old cluster");
    assert!(!cluster.folder.path().join("0.removed").exists());
}

#[test]
fn a_lost_or_corrupt_disk_is_replaced_and_its_id_is_never_used_again() {
    let cluster = with_greeting(&[]);
    let lost = leader(&cluster).to_string();
    cluster.obeyed(&["kill", &lost]);
    fs::remove_dir_all(cluster.folder.path().join(&lost)).unwrap();
    assert_refused(&cluster, &["start", &lost], &format!(" replace {lost}\n"));
    cluster.obeyed(&["replace", &lost]);
    assert_refused(&cluster, &["start", &lost], &format!("there is no server {lost}"));

    cluster.obeyed(&["kill", "3"]);
    fs::write(cluster.folder.path().join("3/saved.redb"), [7; 5000]).unwrap();
    assert_refused(&cluster, &["start", "3"], " replace 3\n");
    assert!(cluster.obeyed(&["replace", "3"]).contains("server 4 has joined"));
    // The cluster can lose another server again.
    cluster.obeyed(&["kill", if lost == "0" { "1" } else { "0" }]);
    assert_serves(&cluster, 4);
}

#[test]
fn a_server_that_joined_later_is_refused_after_a_rollback_like_any_other() {
    let cluster = with_greeting(&["--nodes", "1"]);
    cluster.obeyed(&["add"]);
    cluster.obeyed(&["kill", "1"]);
    let store = cluster.folder.path().join("1/saved.redb");
    let older = fs::read(&store).unwrap();
    cluster.obeyed(&["start", "1"]);
    assert_serves(&cluster, 1);
    cluster.obeyed(&["kill", "1"]);
    fs::write(&store, older).unwrap();
    fs::remove_file(cluster.folder.path().join("1.witness")).unwrap();
    assert_refused(&cluster, &["start", "1"], "according to server 0");
}

#[test]
fn a_change_that_needs_a_missing_majority_is_refused() {
    let cluster = with_greeting(&[]);
    assert_refused(&cluster, &["remove", "3"], "there is no server 3");
    assert_refused(&cluster, &["cancel"], "no membership change is in progress");
    cluster.obeyed(&["kill", "0"]);
    assert_refused(&cluster, &["remove", "1"], "leave no majority: 1 of the voters {S0, S2} is running");
    cluster.obeyed(&["pause", "1"]);
    for command in [&["add"][..], &["remove", "0"], &["replace", "0"]] {
        assert_refused(&cluster, command, "needs a majority");
    }
    cluster.obeyed(&["resume", "1"]);
    assert!(cluster.obeyed(&["remove", "0"]).ends_with("voters: servers 1 and 2\n"));
}

#[test]
fn a_removal_waits_until_the_leader_reaches_a_majority_of_the_new_voters() {
    let cluster = with_greeting(&[]);
    let leader = leader(&cluster);
    let [first, removed, isolated] = [0, 1, 2].map(|offset| ((leader + offset) % 3).to_string());
    cluster.obeyed(&["cut", &first, &isolated]);
    cluster.obeyed(&["cut", &removed, &isolated]);
    for (command, is_removed) in [("cancel", false), ("heal", true)] {
        let mut caller = cluster.command(&["remove", &removed]);
        let mut caller = caller.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        wait_for_status(&cluster, &format!("waiting for the leader to reach server {isolated}"));
        assert_serves(&cluster, leader);
        cluster.obeyed(&[command]);
        assert_eq!(caller.wait().unwrap().success(), is_removed);
    }
}

#[test]
fn a_change_outlives_its_command_and_can_be_awaited_again() {
    let cluster = with_greeting(&[]);
    let (mut caller, _) = begin_stalled(&cluster, &["add"]);
    caller.kill().unwrap();
    caller.wait().unwrap();
    wait_for_status(&cluster, "in progress: adding server 3");
    assert_refused(&cluster, &["remove", "0"], "another membership change is in progress");
    let (mut again, _progress) = begin_stalled(&cluster, &["add"]);
    cluster.obeyed(&["heal"]);
    assert!(again.wait().unwrap().success());
    wait_for_voters(&cluster, "servers 0, 1, 2 and 3");
}

#[test]
fn a_change_outlives_its_supervisor() {
    let cluster = with_greeting(&[]);
    let (mut caller, mut progress) = begin_stalled(&cluster, &["replace", "0"]);
    let folder = cluster.kill();
    let mut said = String::new();
    progress.read_to_string(&mut said).unwrap();
    assert!(!caller.wait().unwrap().success() && said.contains("resumes when the cluster runs"), "{said}");
    let cluster = Cluster::start_in(folder, &[]);
    wait_for_voters(&cluster, "servers 1, 2 and 3");
    assert_serves(&cluster, 3);
}

#[test]
fn a_new_server_that_cannot_catch_up_is_a_learner_until_the_change_is_cancelled() {
    let cluster = with_greeting(&[]);
    // Without a leader, the learner gets no entry before it is isolated.
    for server in ["0", "1", "2"] {
        cluster.obeyed(&["kill", server]);
    }
    cut_all(&cluster);
    for server in ["0", "1", "2"] {
        cluster.obeyed(&["start", server]);
    }
    let (mut caller, _progress) = begin_stalled(&cluster, &["replace", "0"]);
    cluster.obeyed(&["kill", "3"]);
    wait_for_status(&cluster, "waiting for server 3 to be started");
    cluster.obeyed(&["heal"]);
    for server in ["0", "1", "2"] {
        cluster.obeyed(&["cut", server, "3"]);
    }
    cluster.obeyed(&["start", "3"]);
    wait_for_status(&cluster, "server 3 is catching up: it has 0 of ");
    wait_for_status(&cluster, " learner ");
    assert_serves(&cluster, 0);
    assert_eq!(cluster.obeyed(&["cancel"]), "the change is cancelled\nvoters: servers 0, 1 and 2\n");
    assert!(!caller.wait().unwrap().success());
    assert!(cluster.obeyed(&["add"]).contains("server 4 has joined"));
}

#[test]
fn an_id_whose_port_or_folder_is_taken_is_skipped() {
    let cluster = with_greeting(&["--nodes", "1"]);
    let _taken = TcpListener::bind((Ipv4Addr::LOCALHOST, cluster.port + 1)).expect("it is the cluster's");
    fs::create_dir(cluster.folder.path().join("2")).unwrap();
    assert!(cluster.obeyed(&["add"]).ends_with("voters: servers 0 and 3\n"));
    assert_serves(&cluster, 3);
}

#[test]
fn a_changed_cluster_survives_the_loss_of_its_description_and_never_runs_as_a_fixed_one() {
    let cluster = with_greeting(&["--nodes", "2"]);
    cluster.obeyed(&["replace", "1"]);
    cluster.obeyed(&["add"]);
    cluster.obeyed(&["remove", "3"]);
    let folder = cluster.kill();
    let mut by_hand = Command::new(LABNODE);
    by_hand.args("node --id 0 --peers 127.0.0.1:0 --clients 127.0.0.1:0 --data".split(' '));
    let by_hand = by_hand.arg(folder.path().join("0")).output().expect("the program runs");
    assert!(String::from_utf8_lossy(&by_hand.stderr).contains("membership has changed"), "{by_hand:?}");
    fs::remove_file(folder.path().join("cluster.json")).unwrap();
    fs::remove_dir_all(folder.path().join("3.removed")).unwrap();
    let cluster = Cluster::start_in(folder, &[]);
    assert_serves(&cluster, 2);
    assert!(cluster.obeyed(&["add"]).ends_with("voters: servers 0, 2 and 4\n"));
}

#[test]
fn the_folders_of_earlier_releases_can_grow() {
    for name in ["cluster.tar.gz", "cluster-snapshot.tar.gz"] {
        let cluster = released(name);
        cluster.obeyed(&["add"]);
        cluster.obeyed(&["replace", "0"]);
        let cluster = Cluster::start_in(cluster.kill(), &[]);
        assert_serves(&cluster, 4);
        wait_for_voters(&cluster, "servers 1, 2, 3 and 4");
    }
}

/// The snapshots in this folder have a configuration, and server 1 was being replaced when the cluster was killed.
#[test]
fn a_released_folder_with_a_change_in_progress_opens_and_completes_it() {
    let cluster = released("cluster-changed.tar.gz");
    wait_for_voters(&cluster, "servers 2, 3 and 4");
    assert_serves(&cluster, 4);
}
