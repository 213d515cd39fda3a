//! Builds the files of submissions, for tests.

use std::io::{Cursor, Write};
use std::path::Path;

use lab::commands::submit::{File, MANIFEST};
use lab::kit::Kit;
use lab::os::{archive, disk};
use serde_json::{Value, json};

pub(crate) const RAFT: &str = "labraft/src/raft.rs";

/// Paths and their contents.
pub(crate) type Files<'a> = &'a [(&'a str, &'a [u8])];

pub(crate) fn kit() -> Kit {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    Kit::at(root.to_owned(), root.join("target"))
}

pub(crate) fn kit_file(path: &str) -> Vec<u8> {
    std::fs::read(kit().root().join(path)).unwrap()
}

/// A text file as an editor on Windows may save it.
pub(crate) fn from_windows(content: &[u8]) -> Vec<u8> {
    format!("\u{feff}{}", String::from_utf8_lossy(content).replace('\n', "\r\n")).into()
}

pub(crate) fn write(folder: &Path, files: Files) {
    files.iter().for_each(|(path, content)| disk::write(&folder.join(path), content).unwrap());
}

pub(crate) fn tar(files: Files) -> Vec<u8> {
    archive::tar(&files.iter().map(|(path, content)| ((*path).into(), content.to_vec())).collect())
}

pub(crate) fn tar_gz(files: Files) -> Vec<u8> {
    archive::gzip(&tar(files))
}

pub(crate) fn zip(files: Files) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, content) in files {
        zip.start_file(*path, zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

pub(crate) fn manifest(files: Files) -> Vec<u8> {
    let files: Vec<File> = files.iter().map(|(path, content)| File::of(path, content)).collect();
    serde_json::json!({ "schema": "raftlab/submission/1", "files": files }).to_string().into()
}

/// An archive as `cargo lab submit` writes it.
pub(crate) fn submitted(files: Files) -> Vec<u8> {
    tar_gz(&[files, &[(MANIFEST, &manifest(files))]].concat())
}

/// A released result with these tests instead of its own.
pub(crate) fn result_with(tests: Vec<Value>) -> Value {
    let mut result: Value = serde_json::from_slice(&kit_file("staff/released/grades/ann.json")).unwrap();
    for field in ["points", "max_points"] {
        result[field] = tests.iter().filter_map(|test| test[field].as_u64()).sum::<u64>().into();
    }
    (result["tests"], result["stages"]) = (tests.into(), json!([]));
    result
}
