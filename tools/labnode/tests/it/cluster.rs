//! Tests of servers that are killed or partitioned, or that start with another server's folder or a full disk.
#![cfg(feature = "solution")]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use crate::common::{Client, Cluster, LABNODE, Ports, released, wait_until};

/// Runs a server until it exits.
fn node(folder: &Path, options: &[&str]) -> Output {
    let mut command = Command::new(LABNODE);
    command
        .args(["node", "--clients", "127.0.0.1:0", "--data"])
        .arg(folder)
        .args(options)
        .output()
        .expect("the program runs")
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn nothing_is_lost_when_servers_are_killed() {
    let cluster = Cluster::start(&[]);
    assert_eq!(cluster.connect(0).ask("SET greeting hello"), "+OK");
    for killed in 0..3 {
        cluster.obeyed(&["kill", &killed.to_string()]);
        assert_eq!(cluster.connect((killed + 1) % 3).ask("GET greeting"), "\"hello\"");
        cluster.obeyed(&["start", &killed.to_string()]);
    }
    // Kill all servers simultaneously, along with the supervisor.
    let processes = cluster.processes();
    let folder = cluster.kill();
    #[cfg(target_os = "linux")]
    wait_until("the servers end with their supervisor", || {
        processes.iter().all(|process| !fs::exists(format!("/proc/{process}/exe")).unwrap())
    });
    let cluster = Cluster::start_in(folder, &[]);
    assert_eq!(cluster.connect(2).ask("GET greeting"), "\"hello\"");
}

#[test]
fn a_folder_of_an_earlier_release_opens_whole() {
    let cluster = released("cluster.tar.gz");
    let mut client = cluster.connect(1);
    assert_eq!(client.ask("GET greeting"), "\"hello\"");
    for number in 1..=8 {
        assert_eq!(client.ask(&format!("GET key{number}")), format!("\"value{number}\""));
    }
}

#[test]
fn a_snapshot_of_an_earlier_release_opens_whole() {
    let mut cluster = released("cluster-snapshot.tar.gz");
    for round in 0..2 {
        let mut client = cluster.connect(1);
        assert_eq!(client.ask("GET greeting"), "\"hello\"");
        for key in 0..50 {
            let value = format!("\"value{}-{}\"", key + 100, "x".repeat(2000));
            assert_eq!(client.ask(&format!("GET key{key}")), value);
        }
        if round == 0 {
            // Write enough to trigger a new snapshot, which replaces the old one.
            for key in 0..150 {
                assert_eq!(client.ask(&format!("SET new{key} {}", "y".repeat(2000))), "+OK");
            }
            cluster = Cluster::start_in(cluster.kill(), &[]);
        }
    }
}

#[test]
fn without_a_majority_the_outcome_is_unknown() {
    let cluster = Cluster::start(&[]);
    let mut client = cluster.connect(0);
    assert_eq!(client.ask("SET a one"), "+OK");
    cluster.obeyed(&["cut", "0", "1"]);
    cluster.obeyed(&["pause", "2"]);
    assert_eq!(client.ask("SET a two"), "-ERR timed out waiting for a majority; the outcome is unknown");
    assert!(cluster.obeyed(&["status"]).contains("paused"));
    let refusal = said(&cluster.order(&["start", "2"]));
    assert!(refusal.contains("server 2 is paused") && refusal.contains(" resume 2"), "{refusal}");
    cluster.obeyed(&["heal"]);
    cluster.obeyed(&["resume", "2"]);
    wait_until("the cluster responds again", || client.ask("GET a").starts_with('"'));
}

#[test]
fn orders_that_make_no_sense_say_why() {
    let cluster = Cluster::start(&[]);
    for (words, why) in [
        (["start", "1"], "server 1 is running"),
        (["kill", "3"], "there is no server 3; the servers are 0 to 2"),
    ] {
        let output = cluster.order(&words);
        assert_eq!((output.status.code(), said(&output).trim_end()), (Some(2), why));
    }
    let second = cluster.order(&["--nodes", "3"]);
    assert!(said(&second).contains("is running; `cargo lab cluster --data "), "{second:?}");
    cluster.obeyed(&["stop"]);
    assert!(said(&cluster.order(&["status"])).starts_with("no cluster is running in"));
    let larger = cluster.order(&["--nodes", "5"]);
    assert!(said(&larger).contains("has 3 servers; while it runs"), "{larger:?}");
    assert!(!said(&larger).contains("--fresh"), "{larger:?}");
}

#[test]
fn a_folder_that_is_not_the_servers_is_refused() {
    let cluster = Cluster::start(&["--nodes", "1"]);
    let folder = cluster.folder.path().join("0");
    let used = node(&folder, &["--id", "0", "--peers", "127.0.0.1:0"]);
    assert!(said(&used).contains("another process is using it"), "{used:?}");
    let folder = cluster.kill();
    let folder = folder.path().join("0");
    wait_until("the folder is free", || {
        !said(&node(&folder, &["--id", "0", "--peers", "127.0.0.1:0"])).contains("is using it")
    });
    let other = node(&folder, &["--id", "0", "--peers", "127.0.0.1:0"]);
    assert!(said(&other).contains("belongs to server 0 of 1 in cluster"), "{other:?}");
    assert_eq!(other.status.code(), Some(2));

    let file = folder.join("saved.redb");
    let length = fs::metadata(&file).unwrap().len();
    fs::File::options().write(true).open(&file).unwrap().set_len(length / 2).unwrap();
    let owner: serde_json::Value =
        serde_json::from_slice(&fs::read(folder.join("server.json")).unwrap()).unwrap();
    let name = owner["cluster"].as_str().unwrap();
    let damaged = node(&folder, &["--id", "0", "--peers", "127.0.0.1:0", "--cluster", name]);
    assert!(said(&damaged).contains("it is damaged: "), "{damaged:?}");
    assert_eq!(damaged.status.code(), Some(3));
}

#[test]
fn beyond_this_machine_a_secret_is_needed() {
    let folder = tempfile::tempdir().expect("the disk has space");
    let open = node(folder.path(), &["--id", "0", "--peers", "127.0.0.1:0,192.0.2.1:7150"]);
    assert!(said(&open).contains("the servers need a --secret to authenticate each other"), "{open:?}");
    let secret = folder.path().join("secret");
    fs::write(&secret, "password\n").unwrap();
    let weak =
        node(folder.path(), &["--id", "0", "--peers", "127.0.0.1:0", "--secret", secret.to_str().unwrap()]);
    assert!(said(&weak).contains("must contain 64 hexadecimal digits"), "{weak:?}");
    fs::write(&secret, "a".repeat(64)).unwrap();
    fs::set_permissions(&secret, fs::Permissions::from_mode(0o644)).unwrap();
    let public =
        node(folder.path(), &["--id", "0", "--peers", "127.0.0.1:0", "--secret", secret.to_str().unwrap()]);
    assert!(said(&public).contains("chmod 600"), "{public:?}");
}

/// Servers that were started individually. They are killed when this is dropped.
struct ByHand(Vec<std::process::Child>);

impl Drop for ByHand {
    fn drop(&mut self) {
        self.0.iter_mut().for_each(|server| {
            server.kill().expect("it is ours");
            server.wait().expect("it is ours");
        });
    }
}

#[test]
fn servers_with_a_secret_hear_only_those_who_know_it() {
    let folder = tempfile::tempdir().expect("the disk has space");
    let ports = Ports::reserve();
    let start = |id: u16, secret: char| {
        let file = folder.path().join(format!("secret-{id}"));
        fs::write(&file, secret.to_string().repeat(64)).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
        let mut command = Command::new(LABNODE);
        command.args(ports.node(id, 3)).arg("--secret").arg(file).arg("--data");
        command.arg(folder.path().join(id.to_string())).stdout(std::process::Stdio::piped());
        // They log every failed handshake.
        command.stderr(std::process::Stdio::null());
        let mut server = command.spawn().expect("the program starts");
        std::io::BufRead::lines(std::io::BufReader::new(server.stdout.take().expect("it is piped")))
            .next()
            .unwrap()
            .unwrap();
        server
    };
    let mut servers = ByHand(vec![start(0, 'a'), start(1, 'b')]);
    // Neither has a majority, because their secrets differ.
    assert_eq!(
        Client::connect(ports.for_clients(0)).ask("SET a b"),
        "-ERR timed out waiting for a majority; the outcome is unknown"
    );
    servers.0.push(start(2, 'a'));
    wait_until("two servers with one secret form a majority", || {
        Client::connect(ports.for_clients(2)).ask("SET a b") == "+OK"
    });
}

#[test]
fn a_full_disk_stops_the_server_and_loses_nothing() {
    let folder = tempfile::tempdir().expect("the disk has space");
    let ports = Ports::reserve();
    let start = |limit: &str| {
        // A file size limit has the same effect as a full disk, provided that its signal is ignored.
        let script = format!("trap '' XFSZ; {limit} exec \"$0\" \"$@\"");
        let mut command = Command::new("bash");
        command
            .args(["-c", &script, LABNODE])
            .args(ports.node(0, 1))
            .arg("--data")
            .arg(folder.path())
            .stdout(std::process::Stdio::piped())
            .stderr(std::process::Stdio::piped());
        let mut server = command.spawn().expect("the program starts");
        std::io::BufRead::lines(std::io::BufReader::new(server.stdout.as_mut().expect("it is piped")))
            .next()
            .unwrap()
            .unwrap();
        server
    };
    let server = start("ulimit -f 3000;");
    let value = "x".repeat(4000);
    let mut saved = 0;
    let mut stream = Client::connect(ports.for_clients(0));
    let all = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        for key in 0..5000 {
            assert_eq!(stream.ask(&format!("SET {key} {value:.3000}")), "+OK");
            saved = key + 1;
        }
    }));
    assert!(all.is_err() && saved > 0, "the disk takes {saved} values");
    let output = server.wait_with_output().unwrap();
    assert!(said(&output).contains("No acknowledged write is lost"), "{output:?}");
    assert_eq!(output.status.code(), Some(3));
    let mut server = ByHand(vec![start("")]);
    let mut client = Client::connect(ports.for_clients(0));
    for key in 0..saved {
        assert_eq!(client.ask(&format!("STRLEN {key}")), ":3000", "key {key} of {saved}");
    }
    server.0[0].kill().expect("it is ours");
}

/// Starts a cluster in which one server cannot start. Also returns the supervisor's standard error.
fn without_server(folder: tempfile::TempDir, missing: u16) -> (Cluster, String) {
    let log = tempfile::NamedTempFile::new().expect("the disk has space");
    let cluster = Cluster::start_with(folder, &[], log.reopen().expect("it is there").into());
    let other = (missing + 1) % 3;
    assert_eq!(cluster.connect(other).ask("GET greeting"), "\"hello\"");
    let said = fs::read_to_string(log.path()).expect("it is text");
    (cluster, said)
}

#[test]
fn a_server_that_has_lost_its_data_stays_off_and_the_others_go_on() {
    let cluster = Cluster::start(&[]);
    assert_eq!(cluster.connect(0).ask("SET greeting hello"), "+OK");
    // Its folder is deleted while the cluster runs.
    cluster.obeyed(&["kill", "1"]);
    let data = cluster.folder.path().join("1");
    let aside = cluster.folder.path().join("aside");
    fs::rename(&data, &aside).unwrap();
    let refused = cluster.order(&["start", "1"]);
    assert!(said(&refused).contains("server 1 has lost state"), "{refused:?}");
    assert!(!data.exists(), "nothing is created in its place");
    // It also fails to start when the whole cluster restarts.
    let (cluster, words) = without_server(cluster.kill(), 1);
    assert!(words.contains("server 1 has lost state"), "{words}");
    // With its data restored, it rejoins.
    fs::rename(&aside, &data).unwrap();
    cluster.obeyed(&["start", "1"]);
    // A damaged file also prevents a server from starting.
    let folder = cluster.kill();
    let file = folder.path().join("2/saved.redb");
    wait_until("the file is free", || fs::File::open(&file).unwrap().try_lock().is_ok());
    fs::File::options().write(true).open(&file).unwrap().set_len(5000).unwrap();
    let (cluster, words) = without_server(folder, 2);
    assert!(words.contains("S2: ") && words.contains("it is damaged: "), "{words}");
    assert!(words.contains("server 2 did not start"), "{words}");
    assert!(cluster.obeyed(&["status"]).lines().nth(3).unwrap().ends_with("down"));
}

#[test]
fn printed_commands_reach_the_cluster_that_printed_them() {
    let folder = tempfile::Builder::new().prefix("it's mine ").tempdir().expect("the disk has space");
    let cluster = Cluster::start_in(folder, &[]);
    let killed = cluster.obeyed(&["kill", "0"]);
    let command = killed.split('`').nth(1).expect("it says what to type next");
    // `cargo lab` forwards all of its arguments.
    let words = command.strip_prefix("cargo lab ").expect("it is a cluster command");
    let elsewhere = tempfile::tempdir().expect("the disk has space");
    let typed = Command::new("bash")
        .args(["-c", &format!("\"$0\" {words}"), LABNODE])
        .current_dir(elsewhere.path())
        .output()
        .expect("bash runs");
    assert!(typed.status.success(), "{command}: {typed:?}");
    assert_eq!(cluster.processes().len(), 3, "server 0 is up again");
}

#[test]
fn status_shows_cuts_and_notices_a_suspended_supervisor() {
    let cluster = Cluster::start(&[]);
    cluster.obeyed(&["cut", "2", "0"]);
    assert!(cluster.obeyed(&["status"]).contains("servers 0 and 2 are partitioned from each other"));
    cluster.obeyed(&["heal"]);
    assert!(!cluster.obeyed(&["status"]).contains("partitioned"));
    cluster.signal("STOP");
    let status = cluster.order(&["status"]);
    cluster.signal("CONT");
    assert!(said(&status).contains("If you suspended it with Ctrl-Z, type `fg`"), "{status:?}");
}

#[test]
fn a_command_to_a_suspended_supervisor_is_not_executed_later() {
    let cluster = Cluster::start(&[]);
    let processes = cluster.processes();
    cluster.signal("STOP");
    let kill = cluster.order(&["kill", "1"]);
    cluster.signal("CONT");
    assert!(said(&kill).contains("The command was not executed."), "{kill:?}");
    assert_eq!(cluster.connect(1).ask("SET a b"), "+OK");
    assert_eq!(cluster.processes(), processes);
}

#[test]
fn a_cluster_starts_although_it_cannot_write_its_control_file() {
    let cluster = Cluster::start(&[]);
    assert_eq!(cluster.connect(0).ask("SET greeting hello"), "+OK");
    let folder = cluster.kill();
    // A folder in the file's place makes the write fail, as a full disk does.
    let file = folder.path().join("control.json");
    fs::remove_file(&file).unwrap();
    fs::create_dir(&file).unwrap();
    let (cluster, words) = without_server(folder, 0);
    assert!(words.contains("The cluster starts without this file."), "{words}");
    // On a full disk, the file is created and locked, but stays empty.
    fs::remove_dir(&file).unwrap();
    let empty = fs::File::create(&file).unwrap();
    empty.lock().unwrap();
    let status = cluster.order(&["status"]);
    assert!(said(&status).contains("It serves clients, but accepts no commands"), "{status:?}");
}

#[test]
fn a_killed_cluster_is_not_running_although_another_has_its_port() {
    let killed = Cluster::start(&["--nodes", "1"]).kill();
    let other = Cluster::start(&["--nodes", "1"]);
    // Tests that run concurrently compete for free ports, so the leftover file is pointed at the other's port.
    let file = killed.path().join("control.json");
    let mut endpoint: serde_json::Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    endpoint["port"] = (other.port + 99).into();
    fs::write(&file, endpoint.to_string()).unwrap();
    let kill = Command::new(LABNODE).args(["cluster", "kill", "0", "--data"]).arg(killed.path()).output();
    let kill = kill.expect("the program runs");
    assert!(said(&kill).starts_with("no cluster is running in"), "{kill:?}");
    assert_eq!(kill.status.code(), Some(2));
    assert_eq!(other.processes().len(), 1);
}
