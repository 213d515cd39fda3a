//! The output of `cargo lab submit` after changes that the grader will not use.

use std::fs;

use crate::support::{code, hand_in, lab, lab_in, path, read, target};

#[test]
fn a_score_is_shown_only_if_the_archive_compiles_in_a_pristine_kit() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let kit = folder.path();
    assert_eq!(code(&lab(&["release", path(kit)])), 0);
    let [raft, lib, manifest] = ["labraft/src/raft.rs", "labraft/src/lib.rs", "labraft/Cargo.toml"];
    let skeleton = read(&kit.join(raft));
    let submit = |addition: &str, has_score: bool, parts: &[&str]| {
        hand_in(kit, "", &[(raft, &format!("{skeleton}{addition}\n"))]);
        let mut command = lab_in(kit, &["submit"]);
        // Other tests reset the shared target folder, under a lock that this test does not hold.
        command.env("CARGO_TARGET_DIR", target().join("submitting"));
        let output = command.env_remove("COLUMNS").output().expect("the command can be run");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(code(&output) == 0 && parts.iter().all(|part| said.contains(part)), "{said}");
        assert_eq!(String::from_utf8_lossy(&output.stdout).contains("score"), has_score, "{said}");
        fs::remove_file(kit.join("submission.tar.gz")).expect("the archive was written");
    };
    let with_log = read(&kit.join(manifest)).replace("[dependencies]", "[dependencies]\nlog = \"0.4\"");
    hand_in(kit, "", &[(manifest, &with_log)]);
    submit("use log::debug;", false, &[manifest, "Use only the crates", "lab 2 does not compile"]);

    hand_in(kit, "", &[(lib, &(read(&kit.join(lib)) + "mod util;\n")), ("labraft/src/util.rs", "")]);
    submit("use crate::util;", false, &["Move it to labraft/src/raft/util.rs", "lab 2 does not compile"]);

    hand_in(kit, "", &[("labraft/src/raft/util.rs", ""), ("labshard/src/shards/notes.rs", "")]);
    submit("mod util;", true, &["It compiles"]);

    hand_in(kit, "", &[("labkv/src/client.rs", "fn unfinished(")]);
    submit("", false, &["lab 3 does not compile", "Earlier labs are still graded"]);
}
