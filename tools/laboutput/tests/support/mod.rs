//! Runs a command on files that it did not write, and checks that no byte is lost. The tests of every program that
//! writes to a path share this module.

// Each test program uses only part of this module.
#![allow(dead_code)]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// File contents, by relative path.
pub(crate) type Files = BTreeMap<PathBuf, Vec<u8>>;

/// A sample of each format that the kit writes. None has a signature.
fn foreign_files() -> Vec<Vec<u8>> {
    vec![
        b"<svg xmlns=\"http://www.w3.org/2000/svg\"><circle r=\"9\"/></svg>\n".into(),
        b"<!doctype html>\n<meta content=\"script-src 'sha256-mine'\">\n".into(),
        b"raftlab scenario 1\nat 1s heal\n".into(),
        b"(?<host>\\S*) my own expression\n".into(),
        b"{:process 0, :type :invoke, :f :read, :value nil}\n".into(),
        b"{\"s001\": 8}\n".into(),
        include_bytes!("../../../../staff/released/run.lab").into(),
        include_bytes!("../../../../staff/released/class/ann.tar.gz").into(),
    ]
}

/// The content of every file below `folder`, by its relative path.
pub(crate) fn contents(folder: &Path) -> Files {
    let (mut files, mut pending) = (BTreeMap::new(), vec![folder.to_owned()]);
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(&path).expect("the folder can be read");
            pending.extend(entries.map(|entry| entry.expect("the folder can be read").path()));
        } else {
            let name = path.strip_prefix(folder).expect("it is in the folder").to_owned();
            files.insert(name, fs::read(&path).expect("the file can be read"));
        }
    }
    files
}

/// Writes `files` into a new folder, and runs a command there, which returns whether it succeeded. Checks that each
/// content is still in the folder, and that a command which failed has left it under its name.
#[track_caller]
pub(crate) fn assert_kept(files: &Files, run: impl FnOnce(&Path) -> bool) -> bool {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    for (name, content) in files {
        let file = folder.path().join(name);
        fs::create_dir_all(file.parent().expect("it is in the folder")).expect("a folder can be created");
        fs::write(file, content).expect("a file can be written");
    }
    let has_succeeded = run(folder.path());
    let after = contents(folder.path());
    for (name, content) in files {
        let is_renamed = has_succeeded && after.values().any(|other| other == content);
        assert!(after.get(name) == Some(content) || is_renamed, "{name:?} is lost: {:?}", after.keys());
    }
    has_succeeded
}

/// Tries a command that writes one file, such as `name`, on its own edited output and on every foreign file.
#[track_caller]
pub(crate) fn assert_keeps_files(name: &str, run: impl Fn(&Path) -> bool) {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let file = folder.path().join(name);
    assert!(run(&file), "the command fails on a new file");
    let edited = [fs::read(&file).expect("the command writes the file"), b"# My note.\n".into()].concat();
    let keeps = |content: Vec<u8>| assert_kept(&[(name.into(), content)].into(), |at| run(&at.join(name)));
    assert!(keeps(edited), "the command refuses its own edited output");
    foreign_files().into_iter().for_each(|content| _ = keeps(content));
}

/// Runs a command on an empty folder, and returns its output.
#[track_caller]
fn output_of(run: impl Fn(&Path) -> bool) -> Files {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    assert!(run(folder.path()), "the command fails on an empty folder");
    let output = contents(folder.path());
    assert!(!output.is_empty(), "the command writes nothing");
    output
}

/// Foreign files with the names of these.
fn namesakes(files: &Files) -> Files {
    files.keys().map(|name| (name.clone(), format!("my own {}\n", name.display()).into_bytes())).collect()
}

/// Checks that a command refuses a folder of foreign files with the names of its output.
#[track_caller]
pub(crate) fn assert_refuses_folders(run: impl Fn(&Path) -> bool) {
    assert!(!assert_kept(&namesakes(&output_of(&run)), &run), "the command accepts foreign files");
}

/// Tries a command that fills a folder on foreign files with the names of its output, and then on its own edited
/// output. Only the names in `refused` may make it fail.
#[track_caller]
pub(crate) fn assert_keeps_folders(refused: &[&str], run: impl Fn(&Path) -> bool) {
    let output = output_of(&run);
    let mut foreign = namesakes(&output);
    let is_refused = |name: &PathBuf| refused.iter().any(|refused| name == Path::new(refused));
    if !refused.is_empty() {
        assert!(!assert_kept(&foreign, &run), "the command accepts a foreign {refused:?}");
        foreign.retain(|name, _| !is_refused(name));
    }
    // The command only appends to a file with the name of its list.
    let list = Path::new(".raftlab-files");
    foreign.remove(list);
    assert!(assert_kept(&foreign, &run), "the command refuses foreign files");

    let (unedited, mut edited): (Files, _) =
        output.into_iter().partition(|(name, _)| is_refused(name) || name == list);
    edited.values_mut().for_each(|content| content.extend(b" \n"));
    let run_beside = |at: &Path| {
        unedited
            .iter()
            .for_each(|(name, content)| fs::write(at.join(name), content).expect("it is writable"));
        run(at)
    };
    assert!(assert_kept(&edited, run_beside), "the command refuses its own edited output");
}
