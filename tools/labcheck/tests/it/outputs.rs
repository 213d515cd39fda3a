//! The program writes the data for a diagram to its second argument, which may be someone's file by mistake.

use std::fs;
use std::path::Path;
use std::process::Command;

#[path = "../../../laboutput/tests/support/mod.rs"]
mod foreign;

#[test]
fn neither_the_history_nor_another_file_is_lost() {
    let folder = tempfile::tempdir().unwrap();
    let (history, text) =
        (folder.path().join("a.edn"), "{:process 0, :type :invoke, :f :read, :value nil}\n");
    fs::write(&history, text).unwrap();
    let run = |out: &Path| {
        Command::new(env!("CARGO_BIN_EXE_labcheck")).arg(&history).arg(out).output().unwrap().status.success()
    };
    foreign::assert_keeps_files("b.edn", run);
    assert!(!run(&history));
    assert_eq!(fs::read_to_string(&history).unwrap(), text);
}
