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

#[test]
fn paths_may_be_relative_and_no_other_folder_is_touched() {
    let root = tempfile::tempdir().unwrap();
    let library = "debug/deps/libserde-0123456789abcdef.rlib";
    for file in ["debug/.fingerprint/serde-0123456789abcdef/lib", library] {
        lab::os::disk::write(&root.path().join("from").join(file), "serde").unwrap();
    }
    let others = ["out.partial", "out.empty", "keep.partial", "v1.partial", ".seeding-1"];
    for folder in others {
        lab::os::disk::write(&root.path().join(folder).join("mine"), "").unwrap();
    }
    for (to, is_new) in [("out", true), ("v1.2", true), ("keep.partial", false)] {
        let output = Command::new(env!("CARGO_BIN_EXE_seed-target"))
            .args(["from", to])
            .current_dir(&root)
            .output()
            .unwrap();
        assert_eq!(output.status.success(), is_new, "{output:?}");
        assert_eq!(root.path().join(to).join(library).exists(), is_new);
    }
    for folder in others {
        assert!(root.path().join(folder).join("mine").exists(), "{folder}");
    }
    assert_eq!(root.path().read_dir().unwrap().count(), others.len() + 3);
}
