//! Tests of the program `seed-target`. `labworktree` tests that Cargo accepts what it copies.

use std::process::Command;

use crate::foreign::assert_refuses_folders;

#[test]
fn a_folder_that_has_files_is_refused() {
    let from = tempfile::tempdir().unwrap();
    for file in [".fingerprint/serde-0123456789abcdef/lib", "deps/libserde-0123456789abcdef.rlib"] {
        lab::os::disk::write(&from.path().join("debug").join(file), "serde").unwrap();
    }
    assert_refuses_folders(|to| {
        let output = Command::new(env!("CARGO_BIN_EXE_seed-target")).args([from.path(), to]).output();
        output.unwrap().status.success()
    });
}
