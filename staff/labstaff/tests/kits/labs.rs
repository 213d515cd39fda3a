//! Adds a lab in a new crate and a stage in an existing crate, using only their files and catalogue entries.
//!
//! Their files are in `toy`, arranged as in a kit.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use crate::copy::copy_of_the_kit;
use crate::support::{code, copy_folder, path, read, target, workspace};

/// Runs the `cargo lab` that this copy of the kit builds.
fn cargo_lab(kit: &Path, arguments: &[&str]) -> (i32, String, String) {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(kit).env("CARGO_TARGET_DIR", target().join("copies")).env("NO_COLOR", "1");
    let output: Output = cargo.arg("lab").args(arguments).output().expect("cargo can be run");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (code(&output), text(&output.stdout), text(&output.stderr))
}

/// The catalogue with the given entries appended.
fn catalogue(entries: &str) -> String {
    read(&workspace().join("tests/catalog.toml")) + entries
}

/// A course's own stage has the memory limit. Its report survives libtest's output capture, and omits the allocator.
fn check_memory_limit(kit: &Path) {
    let growing = "pub fn serve(_: u64, _: impl Fn(u64)) -> labrpc::Handlers {\n\
                   std::hint::black_box(vec![0_u8; 1 << 30]);\nlabrpc::Handlers::new()\n}\n";
    fs::write(kit.join("labtoy/src/toy.rs"), growing).expect("it can be written");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(kit).env("CARGO_TARGET_DIR", target().join("copies"));
    cargo.args([
        "test",
        "--package",
        "labtoy",
        "--features",
        "reference-raft",
        "--test",
        "toy_9a",
        "fault_storm",
    ]);
    let output = cargo.output().expect("cargo can be run");
    let report = String::from_utf8_lossy(&output.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(report.contains("exceeded its memory limit"), "{report}");
    // Cargo runs the test in `labtoy`, and backtraces omit the `src` of the current folder.
    assert!(report.contains("thread 'main', at tests/toy_9a.rs:"), "{report}");
}

#[test]
fn a_lab_and_a_stage_are_added_by_their_files_and_their_entries() {
    let toy = workspace().join("staff/labstaff/tests/kits/toy");
    let (lab, stage) = (read(&toy.join("lab.toml")), read(&toy.join("stage.toml")));
    let copy = copy_of_the_kit();
    let kit = copy.path();
    let catalog = kit.join("tests/catalog.toml");
    for folder in ["labtoy", "staff/solutions/toy", "tests"] {
        copy_folder(&toy.join(folder), &kit.join(folder));
    }
    fs::write(&catalog, catalogue(&format!("{lab}{stage}"))).expect("it can be written");
    let manifest = read(&kit.join("Cargo.toml")).replacen("\nmembers = [", "\nmembers = [\"labtoy\",", 1);
    fs::write(kit.join("Cargo.toml"), manifest).expect("it can be written");

    // When named explicitly, they are built and graded.
    let (exit, said, trouble) = cargo_lab(kit, &["test", "9a", "2x", "--solution"]);
    assert_eq!(exit, 0, "{said}{trouble}");
    assert!(said.contains("2X     a toy in lab 2") && said.contains("  7/7\n"), "{said}");
    assert!(said.contains("9A     a toy") && said.contains("  5/5\n"), "{said}");
    let (exit, said, _) = cargo_lab(kit, &["test", "9a"]);
    assert_eq!(exit, 1);
    // The line names a test too, if the shared target folder has grades of 2A.
    let next = said.lines().find(|line| line.starts_with("Next: ")).unwrap_or_default();
    assert!(
        next.ends_with("2a-election.md"),
        "the lab builds on a Raft, which is not implemented yet: {said}"
    );
    let (exit, said, _) = cargo_lab(kit, &["test", "9a", "--raft", "reference"]);
    assert_eq!(exit, 1);
    assert!(said.contains("labtoy/src/toy.rs:4:5: 9A: keep the mark on the disk"), "{said}");

    // The core harness's fault storm exposes a server that does not persist its state. The storm is then shrunk to
    // the relevant faults.
    let reference = read(&toy.join("staff/solutions/toy/mod.rs"));
    let volatile: String =
        reference.split_inclusive('\n').filter(|line| !line.contains("save(value)")).collect();
    fs::write(kit.join("labtoy/src/toy.rs"), volatile).expect("it can be written");
    let (exit, said, _) = cargo_lab(kit, &["test", "9a", "--raft", "reference"]);
    assert_eq!(exit, 1);
    assert!(said.contains("a mark never falls") && said.contains(" --keep "), "{said}");
    check_memory_limit(kit);
    fs::write(kit.join("labtoy/src/toy.rs"), read(&toy.join("labtoy/src/toy.rs")))
        .expect("it can be written");

    // Student kits include them, without the reference.
    let place = tempfile::tempdir().expect("a temporary folder can be created");
    let (exit, _, trouble) = cargo_lab(kit, &["release", path(place.path())]);
    assert_eq!(exit, 0, "{trouble}");
    assert!(read(&place.path().join("Cargo.toml")).contains("    \"labtoy\",\n"));
    assert!(place.path().join("labtoy/tests/toy_9a.rs").is_file());

    // Unless they are named, they are not built, so even a compile error is harmless.
    fs::remove_dir_all(target().join("copies/lab")).expect("the grades can be forgotten");
    fs::write(kit.join("labtoy/src/toy.rs"), "unfinished").expect("it can be written");
    let (exit, said, trouble) = cargo_lab(kit, &["test", "--solution", "--seeds", "1"]);
    assert_eq!(exit, 0, "{said}{trouble}");
    assert!(said.contains("3B ") && !said.contains("9A ") && !said.contains("2X "), "{said}");
    let (_, said, _) = cargo_lab(kit, &[]);
    let optional = said.split("\n\n").find_map(|paragraph| paragraph.split_once("\nOptional "));
    assert!(optional.is_some_and(|(_, stages)| stages.contains(" 9A a toy")), "{said}");

    // An instructor makes the stage required.
    fs::write(&catalog, catalogue(&stage.replace("further = true\n", ""))).expect("it can be written");
    let (exit, said, trouble) = cargo_lab(kit, &["test", "--solution", "--seeds", "1"]);
    assert_eq!(exit, 0, "{said}{trouble}");
    assert!(said.contains("2X     a toy in lab 2") && !said.contains("9A "), "{said}");
}

/// The first released catalogue lacks a whole lab, and ten stages whose files are still in the kit.
#[test]
fn the_first_released_catalogue_compiles_and_its_tests_pass() {
    let copy = copy_of_the_kit();
    let released = read(&workspace().join("staff/released/catalog.toml"));
    fs::write(copy.path().join("tests/catalog.toml"), released).expect("it can be written");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(copy.path()).env("CARGO_TARGET_DIR", target().join("copies")).env("LAB_SEEDS", "1");
    cargo.args(["test", "--package", "harness", "--features", "solution"]);
    let output = cargo.output().expect("cargo can be run");
    let said = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), 0, "{said}{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        said.contains("stage_3b::") && !said.contains("stage_2e::") && !said.contains("stage_4a::"),
        "{said}"
    );
}
