//! Each command on a folder in which someone's own files have the names of its output.
#![cfg(feature = "solution")]

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use crate::common::{Cluster, LABNODE, Ports};

#[path = "../../../laboutput/tests/support/mod.rs"]
mod foreign;

use self::foreign::{assert_keeps_folders, assert_kept, contents};

/// Returns true if a command prints a line with `greeting`. It is killed then.
fn starts(command: &mut Command, greeting: &str) -> bool {
    let mut child = command.stdout(Stdio::piped()).spawn().expect("the program starts");
    let mut lines = BufReader::new(child.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    let has_started = lines.any(|line| line.contains(greeting));
    child.kill().and_then(|()| child.wait()).expect("it is ours");
    has_started
}

/// Like [`assert_kept`], for files that contain their own names.
#[track_caller]
fn keeps(names: &str, run: impl FnOnce(&Path) -> bool) -> bool {
    assert_kept(&names.split(' ').map(|name| (name.into(), name.into())).collect(), run)
}

#[test]
fn a_cluster_keeps_foreign_files() {
    let cluster = |options: &'static [&str]| {
        move |folder: &Path| {
            let mut command = Command::new(LABNODE);
            starts(
                command.args(["cluster", "--nodes=1"]).args(options).arg("--data").arg(folder),
                "redis-cli",
            )
        }
    };
    let beside = "lock control.json cluster.json.new 0.witness 0/notes.txt 0/server.json.new";
    assert!(keeps(beside, cluster(&[])));
    let all = format!("{beside} cluster.json 0/server.json 0/saved.redb 1.removed/saved.redb");
    assert!(!keeps(&all, cluster(&[])));
    assert!(keeps(&all, cluster(&["--fresh"])));
}

#[test]
fn a_fresh_cluster_deletes_only_the_data() {
    let mut cluster = Cluster::start(&[]);
    cluster.obeyed(&["stop"]);
    cluster.supervisor.wait().expect("it is ours");
    let folder = cluster.kill();
    fs::write(folder.path().join("1/notes.txt"), "mine").unwrap();
    let cluster = Cluster::start_in(folder, &["--fresh"]);
    let files = contents(cluster.kill().path());
    let backups =
        Vec::from_iter(files.keys().filter_map(|name| name.to_str()).filter(|name| name.contains(".bak")));
    assert_eq!(backups, ["1.bak/notes.txt", "1.bak/saved.redb", "1.bak/server.json"]);
}

#[test]
fn a_single_server_keeps_foreign_files() {
    let ports = Ports::reserve();
    let node = |folder: &Path| {
        starts(Command::new(LABNODE).args(ports.node(0, 1)).arg("--data").arg(folder), "ready")
    };
    assert!(keeps("witness server.json.new", node));
    assert!(!keeps("witness server.json saved.redb", node));
}

fn torture(folder: &Path) -> bool {
    let line = "torture --seed 1 --nodes 1 --clients 1 --kills 0 --pauses 0 --cuts 0 --out";
    Command::new(LABNODE)
        .args(line.split(' '))
        .arg(folder)
        .output()
        .expect("the program runs")
        .status
        .success()
}

#[test]
fn a_torture_run_keeps_foreign_files() {
    assert_keeps_folders(&[], torture);
}

#[test]
fn a_torture_run_replaces_its_own_output_but_not_a_real_cluster() {
    let mut cluster = Cluster::start(&["--nodes", "1"]);
    cluster.obeyed(&["stop"]);
    cluster.supervisor.wait().expect("it is ours");
    let (data, out) = (contents(cluster.folder.path()), tempfile::tempdir().unwrap());
    fs::rename(cluster.folder.path(), out.path().join("servers")).unwrap();
    assert!(torture(out.path()) && torture(out.path()));
    assert_eq!(contents(&out.path().join("servers.bak")), data);
    // These are the list, the plan, the history, the verdict, and the two folders.
    assert_eq!(fs::read_dir(out.path()).unwrap().count(), 6);
}
