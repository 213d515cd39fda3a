//! `cargo lab` as instructors use it: grading a class, and building student kits.

use std::fs;
use std::path::{MAIN_SEPARATOR, Path};
use std::process::Output;
#[cfg(target_os = "linux")]
use std::{process::Command, process::Stdio, time::Duration};

use insta::assert_snapshot;

use crate::support::{code, hand_in, lab, lab_in, listing, path, read, refusal, workspace};
use crate::updates::{expect, small_kit, start_at};

/// True once the process has spawned a child, which shows that its startup is complete.
#[cfg(target_os = "linux")]
fn has_started_another(process: u32) -> bool {
    let children = fs::read_to_string(format!("/proc/{process}/task/{process}/children"));
    children.is_ok_and(|children| !children.is_empty())
}

#[cfg(target_os = "linux")]
#[test]
fn an_interrupted_run_says_so_and_saves_nothing() {
    let own_target = crate::support::target().join("lab");
    let before = fs::read(own_target.join("status.json")).ok();
    let arguments = ["test", "2a", "--solution", "--seeds", "1000000"];
    let mut child = lab_in(&workspace(), &arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the command can be run");
    while !has_started_another(child.id()) {
        std::thread::sleep(Duration::from_millis(5));
    }
    // The process must exit no matter when the signal arrives, so keep sending it until the process is gone.
    while child.try_wait().expect("it can be waited for").is_none() {
        std::thread::sleep(Duration::from_millis(200));
        let _ = Command::new("kill").args(["-INT", &child.id().to_string()]).status();
    }
    let output = child.wait_with_output().expect("it can be waited for");
    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(code(&output), 4, "{text}");
    assert!(text.contains("interrupted"), "{text}");
    assert_eq!(fs::read(own_target.join("status.json")).ok(), before);
}

#[test]
fn help_names_every_command() {
    assert_snapshot!(String::from_utf8_lossy(&lab(&["--help"]).stdout));
}

#[test]
fn lab_2_is_not_graded_on_the_reference_raft() {
    assert_snapshot!(refusal(&lab(&["test", "2a", "--raft", "reference"])));
}

#[test]
fn what_is_no_folder_of_submissions_is_refused() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let class = folder.path().join("class");
    let refused = |class: &Path, more: &[&str]| {
        let out = folder.path().join("out");
        let default = ["--out", path(&out)];
        let output =
            lab(&[&["grade", path(class)][..], if more.is_empty() { &default[..] } else { more }].concat());
        let real = folder.path().canonicalize().expect("it exists");
        refusal(&output)
            .replace(path(&real), "TEMP")
            .replace(path(folder.path()), "TEMP")
            .replace(MAIN_SEPARATOR, "/")
    };
    assert_snapshot!(refused(&class, &[]));
    fs::create_dir(&class).expect("a folder can be created");
    assert_snapshot!(refused(&class, &[]));
    hand_in(&class, "grades", &[("raft.rs", "")]);
    assert_snapshot!(refused(&class, &[]));
    assert!(refused(&class, &["2a"]).contains("--out <FOLDER>"));
    assert_snapshot!(refused(&class, &["--out", path(&class.join("results/new"))]));
    assert_snapshot!(refused(&class.join("grades"), &[]));
    assert_snapshot!(refused(&class.join("grades/raft.rs"), &[]));
    assert_eq!(listing(&class), ["grades/raft.rs"]);
}

#[test]
fn a_student_kit_has_what_students_need_and_nothing_of_the_staffs() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let kit = folder.path().join("kit");
    let output = lab(&["release", path(&kit)]);
    assert_eq!(code(&output), 0, "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(fs::read_dir(folder.path()).expect("it can be read").count(), 1, "the draft is gone");

    let files = listing(&kit);
    for file in &files {
        // Recorded runs are packed.
        let bytes = fs::read(kit.join(file)).expect("it can be read");
        let text = String::from_utf8_lossy(&bytes).to_lowercase();
        let is_free =
            !text.contains("staff/solutions/") && !text.contains("--solution") && !text.contains("release: ");
        assert!(is_free && !text.contains("\"solution\""), "{file} mentions staff-only content");
    }
    let left =
        files.iter().find(|file| ["staff/", ".ci/", ".git/"].iter().any(|folder| file.starts_with(folder)));
    assert_eq!(left, None);
    for file in [
        "labraft/src/raft.rs",
        "tests/catalog.toml",
        "Cargo.lock",
        ".cargo/config.toml",
        "licenses/LICENSE-MIT",
    ] {
        assert!(files.iter().any(|name| name == file), "{file} is missing");
    }
    assert_eq!(
        read(&kit.join("labraft/src/raft.rs")),
        read(&workspace().join("labraft/src/raft.rs")),
        "students begin with the skeleton"
    );
    assert!(read(&kit.join("README.md")).contains("labraft/src/raft.rs`, the only file you edit in lab 2"));
    // The student kit has its own file list.
    let output = lab_in(&kit, &["doctor"]).output().expect("the command can be run");
    assert_eq!(code(&output), 0, "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn a_kit_for_lab_3_has_the_reference_raft_in_the_place_of_the_empty_one() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    // An existing empty folder will do.
    let output = lab(&["release", path(folder.path()), "--with-answers", "--start-at", "3"]);
    assert_eq!(code(&output), 0, "{}", String::from_utf8_lossy(&output.stderr));
    let files = listing(folder.path());
    let raft: Vec<String> =
        files.iter().filter(|file| file.starts_with("labraft/src/raft")).cloned().collect();
    let reference = listing(&workspace().join("staff/solutions/raft"));
    assert_eq!(raft, reference.iter().map(|file| format!("labraft/src/raft/{file}")).collect::<Vec<_>>());
    assert!(
        read(&folder.path().join("README.md")).contains("this kit includes a complete Raft implementation")
    );
    assert!(!files.iter().any(|file| file.starts_with("staff/")));
    let hint = in_student_kit(folder.path(), &["hint"]);
    assert!(String::from_utf8_lossy(&hint.stdout).starts_with("Hints for task 1 of 3A"), "{hint:?}");
}

#[test]
fn a_kit_can_start_at_any_lab_of_the_catalogue() {
    let [named, by_flag, unknown] = [(); 3].map(|()| tempfile::tempdir().expect("a folder can be created"));
    let staffs = small_kit();
    start_at(staffs.path(), "4");
    expect(staffs.path(), &["release", path(named.path())], 0, "");
    expect(staffs.path(), &["release", path(by_flag.path()), "--start-at", "4"], 0, "");
    assert!(named.path().join("labraft/src/raft/mod.rs").is_file());
    assert_eq!(read(&named.path().join("kit-files.txt")), read(&by_flag.path().join("kit-files.txt")));
    assert_eq!(code(&lab(&["release", path(unknown.path()), "--start-at", "none"])), 2);
    assert!(listing(unknown.path()).is_empty());
}

/// Runs the command in a student kit, isolated from the grades that other tests leave behind.
fn in_student_kit(kit: &Path, arguments: &[&str]) -> Output {
    lab_in(kit, arguments).env_remove("CARGO_TARGET_DIR").output().expect("the command can be run")
}

#[test]
fn a_kit_for_lab_4_has_the_reference_of_the_labs_below_and_counts_its_stages() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let kit = folder.path();
    let output = lab(&["release", path(kit), "--with-answers", "--start-at", "4"]);
    assert_eq!(code(&output), 0, "{output:?}");
    for (file, original) in [
        ("labraft/src/raft/mod.rs", "staff/solutions/raft/mod.rs"),
        ("labkv/src/server.rs", "staff/solutions/kv/server.rs"),
        ("labshard/src/shards.rs", "labshard/src/shards.rs"),
    ] {
        assert_eq!(read(&kit.join(file)), read(&workspace().join(original)), "{file}");
    }
    assert!(read(&kit.join("README.md")).contains("Your course starts at lab 4"));
    let catalog = labgrading::Catalog::read(&read(&kit.join("tests/catalog.toml"))).expect("it is valid");
    let counting = catalog.stages.iter().filter(|stage| !stage.is_optional).map(|stage| &*stage.id);
    assert_eq!(counting.collect::<Vec<_>>().join(" "), "2a 2b 2c 2d 3a 3b 4a 4b 4c");
}

#[test]
fn lab_4_is_handed_in_once_it_is_touched_and_does_not_hold_the_others_back() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let kit = folder.path();
    assert_eq!(code(&lab(&["release", path(kit)])), 0);
    let submit = || {
        let output = in_student_kit(kit, &["submit"]);
        (code(&output), String::from_utf8_lossy(&output.stdout).contains("labshard/src/shards.rs"))
    };
    let refused = "static mut N: u8 = 0;\n";
    assert_eq!(submit(), (0, false));
    fs::write(kit.join("labshard/src/remote.rs"), refused).expect("it can be written");
    assert_eq!(submit(), (0, true));
    fs::write(kit.join("labkv/src/client.rs"), refused).expect("it can be written");
    assert_eq!(submit(), (0, true));
    fs::write(kit.join("labraft/src/raft.rs"), refused).expect("it can be written");
    assert_eq!(submit(), (1, false));
}

#[test]
fn an_ungraded_change_is_named_and_the_archive_is_written_even_if_cargo_fails() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let kit = folder.path();
    assert_eq!(code(&lab(&["release", path(kit)])), 0);
    fs::write(kit.join("labraft/src/lib.rs"), "mod raft;\n").expect("it can be written");
    let run = |name| {
        let mut command = lab_in(kit, &[name]);
        let output = command.env_remove("CARGO_TARGET_DIR").env("CARGO", kit.join("no-cargo")).output();
        let output = output.expect("the command can be run");
        (code(&output), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    assert!(run("test").1.starts_with("warning: the grader will not use your labraft/src/lib.rs;"));
    let (exit, said) = run("submit");
    assert!(said.contains("labraft/src/lib.rs") && said.contains("cannot tell whether"), "{said}");
    assert!(exit == 0 && kit.join("submission.tar.gz").is_file());
}

#[test]
fn a_student_kit_is_not_written_over_anything_nor_from_a_kit_with_answers_in_it() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let refused = |kit: &Path, place: &Path, expected: i32, words: &str| {
        let output = lab_in(kit, &["release", path(place)]).output().expect("the command can be run");
        let text = refusal(&output);
        assert_eq!(code(&output), expected, "{text}");
        assert!(text.contains(words) && text.contains("nothing was written"), "{text}");
    };
    let full = folder.path().join("full");
    hand_in(&full, "", &[("file", "content")]);
    refused(&workspace(), &full, 2, "is not empty; name a new folder");
    refused(&workspace(), &full.join("file"), 2, "already exists and is not a folder");
    refused(&workspace(), &full.join("no/kit"), 2, "there is no folder");
    refused(&workspace(), &workspace().join("kit"), 2, "is inside this kit");

    let place = folder.path().join("kit");
    let copy = small_kit();
    let handout = copy.path().join("handouts/src/0-setup.md");
    fs::write(&handout, read(&handout) + "\nSee staff/solutions.\n").expect("it can be written");
    refused(copy.path(), &place, 3, "handouts/src/0-setup.md mentions the reference");
    fs::write(&handout, "<!-- release: omit begin -->\n").expect("it can be written");
    let output = lab_in(copy.path(), &["release", path(&place)]).output().expect("the command can be run");
    assert!(
        refusal(&output).contains("handouts/src/0-setup.md, line 1: 'release: omit begin' without an end")
    );

    fs::write(&handout, "").expect("it can be written");
    let file = copy.path().join("labraft/src/raft.rs");
    fs::write(&file, read(&file).replace("todo!(\"2A: return", "(1, true) // todo!(\"2A: return"))
        .expect("it can be written");
    refused(copy.path(), &place, 2, "has code for `get_state` (2A)");
    refused(copy.path(), &folder.path().join("kit.zip"), 2, "labraft/src/raft.rs # get_state");
    assert_eq!(listing(folder.path()), ["full/file"]);
}

#[test]
fn the_same_kit_gives_the_same_archive() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let staffs = small_kit();
    for name in ["kit.tar.gz", "kit.zip"] {
        let (first, second) = (folder.path().join(name), folder.path().join(format!("again-{name}")));
        for archive in [&first, &second] {
            expect(staffs.path(), &["release", path(archive)], 0, "The student kit");
        }
        let (first, second) = (fs::read(first), fs::read(second));
        assert!(first.expect("it was written") == second.expect("it was written"), "{name} has changed");
    }
}

#[test]
fn a_submission_that_cannot_be_compared_is_named() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let (class, out) = (folder.path().join("class"), folder.path().join("out"));
    hand_in(&class, "ann", &[("raft.rs", "// Raft\n")]);
    hand_in(&class, "bob", &[("code.7z", "packed")]);
    let output = lab(&["similar", path(&class), "--out", path(&out)]);
    assert!(String::from_utf8_lossy(&output.stdout).starts_with("1 submissions"), "{output:?}");
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("left out bob: code.7z cannot be"),
        "{output:?}"
    );
}
