//! The output of `cargo lab test` when code does not compile.

use std::fs;

use crate::copy::copy_of_the_kit;
use crate::support::{code, lab_in, refusal};

#[test]
fn code_that_does_not_compile_is_shown_and_names_are_still_checked() {
    let kit = copy_of_the_kit();
    let file = kit.path().join("labraft/src/raft.rs");
    let skeleton = fs::read_to_string(&file).expect("the skeleton can be read");
    fs::write(&file, skeleton + "\nfn broken() -> u32 { \"text\" }\n").expect("it can be written");

    let output = lab_in(kit.path(), &["test", "2a"]).output().expect("the command can be run");
    let text = refusal(&output);
    assert_eq!(code(&output), 1, "{text}");
    assert!(text.contains("mismatched types") && text.contains("labraft/src/raft.rs"), "{text}");
    assert!(text.ends_with(
        "cargo lab: labraft does not compile, so nothing was graded; the compiler's errors are above\n"
    ));
    assert!(!kit.path().join("target").exists(), "nothing is written beside the results");

    let output = lab_in(kit.path(), &["test", "2a::nonsense"]).output().expect("the command can be run");
    assert_eq!(code(&output), 2);
}

#[test]
fn a_kit_that_does_not_compile_is_the_kits_fault() {
    let kit = copy_of_the_kit();
    fs::write(kit.path().join("tests/harness/core/src/limits.rs"), "this is no Rust")
        .expect("it can be written");
    let output = lab_in(kit.path(), &["test", "2a"]).output().expect("the command can be run");
    let text = refusal(&output);
    assert_eq!(code(&output), 3, "{text}");
    assert!(text.contains("harness-core, which is part of the kit, does not compile"), "{text}");
}
