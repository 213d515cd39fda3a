//! Cluster folders: the default one, its move out of `target`, and those that earlier releases wrote.
#![cfg(feature = "solution")]

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::common::{Cluster, LABNODE, released};

const OLD: &str = "target/lab/cluster";
const NEW: &str = ".raftlab/cluster";

/// `cargo lab cluster` in `kit`.
fn command(kit: &Path, words: &[&str]) -> Command {
    let mut command = Command::new(LABNODE);
    command.env("LAB_ROOT", kit).env("LAB_FOLDER", kit.join("target/lab"));
    command.current_dir(kit).arg("cluster").args(words);
    command
}

fn start(kit: TempDir, options: &[&str]) -> Cluster {
    Cluster::spawn(command(kit.path(), options), kit, Stdio::piped())
}

/// Stops a cluster without naming its folder. Returns the kit and the cluster's standard error.
fn stop(mut cluster: Cluster) -> (TempDir, String) {
    let output = command(cluster.folder.path(), &["stop"]).output().expect("the program runs");
    assert!(output.status.success(), "{output:?}");
    let (_, said) = cluster.exit();
    (cluster.kill(), said)
}

fn assert_refused(kit: &Path, words: &str) {
    let output = command(kit, &["--fresh"]).output().expect("the program runs");
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains(words),
        "{output:?}"
    );
}

#[test]
fn the_old_default_folder_moves_once_its_cluster_has_stopped() {
    let old = start(tempfile::tempdir().unwrap(), &["--nodes", "1", "--data", OLD]);
    assert_refused(old.folder.path(), "is running; `cargo lab cluster stop`");
    assert_eq!(old.connect(0).ask("SET k v"), "+OK");
    let (kit, said) = stop(start(stop(old).0, &[]));
    assert_eq!(said.matches("Moving").count(), 1, "{said}");
    assert!(!kit.path().join(OLD).exists());
    assert_eq!(fs::read_to_string(kit.path().join(".raftlab/.gitignore")).unwrap(), "*\n");

    fs::remove_dir_all(kit.path().join("target")).unwrap();
    let cluster = start(kit, &[]);
    assert_eq!(cluster.connect(0).ask("GET k"), "\"v\"");
    assert!(!stop(cluster).1.contains("Moving"));
}

#[test]
fn if_both_default_folders_exist_neither_changes() {
    let kit = tempfile::tempdir().unwrap();
    let folders = [OLD, NEW].map(|folder| kit.path().join(folder));
    for folder in &folders {
        fs::create_dir_all(folder).unwrap();
        fs::write(folder.join("cluster.json"), "mine").unwrap();
    }
    assert_refused(kit.path(), "both folders exist");
    for folder in &folders {
        assert_eq!(fs::read_dir(folder).unwrap().count(), 1);
        assert_eq!(fs::read(folder.join("cluster.json")).unwrap(), b"mine");
    }
}

/// In each folder, some of the keys are in a snapshot and the rest in the log. In the second, server 1 was replaced.
#[test]
fn the_folders_of_later_releases_open_whole() {
    for (name, servers) in [("cluster-9be7bba6.tar.gz", [0, 1, 2]), ("cluster-6f548383.tar.gz", [0, 2, 3])] {
        let cluster = released(name);
        let mut clients = servers.map(|server| cluster.connect(server));
        for key in 0..1000 {
            let value = format!("\"value{key}-{}\"", "x".repeat(200));
            assert_eq!(clients[key % 3].ask(&format!("GET key{key}")), value, "{name}");
        }
    }
}

#[test]
fn a_source_file_is_not_taken_for_a_folder() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("raft.rs");
    fs::write(&file, "my work").unwrap();
    for words in [&["cluster", "--data"][..], &["cluster", "--fresh", "--data"], &["torture", "--out"]] {
        let output = Command::new(LABNODE).args(words).arg(&file).output().unwrap();
        assert!(
            !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("raft.rs"),
            "{output:?}"
        );
        assert_eq!(fs::read(&file).unwrap(), b"my work");
    }
}
