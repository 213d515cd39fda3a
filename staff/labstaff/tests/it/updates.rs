//! What `cargo lab release` publishes, and a mid-term update from there to `cargo lab update`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use lab::kit::{Kit, executables, pristine};

use crate::support::{code, copy_folder, hand_in, lab_in, path, read};

const RAFT: &str = "labraft/src/raft.rs";

/// Runs `cargo lab` in a folder, and checks its exit code and that its output contains `words`.
#[track_caller]
pub(crate) fn expect(folder: &Path, arguments: &[&str], exit: i32, words: &str) -> String {
    let output = lab_in(folder, arguments).output().expect("the command can be run");
    let said = String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned();
    assert!(code(&output) == exit && said.contains(words), "{arguments:?}: {said}");
    said
}

/// A copy of the staff's kit without the code of its tools and most of the book, which a release would spend a second on
/// scanning. `answers.rs` releases the whole kit.
pub(crate) fn small_kit() -> tempfile::TempDir {
    const BULK: [&str; 7] = ["docs", "experiments", "handouts", "labrpc", "staff", "tests/harness", "tools"];
    const NEEDED: [&str; 10] = [
        "handouts/src/0-setup.md",
        "handouts/src/SUMMARY.md",
        "handouts/src/roadmap.md",
        "labrpc/src/lib.rs",
        "staff/answers",
        "staff/labrelease/src/student_kit/texts",
        "staff/release-allow.txt",
        "staff/solutions",
        "staff/variants/sleeping_ticker",
        "tests/harness/src",
    ];
    static FILES: LazyLock<Vec<(PathBuf, Vec<u8>)>> = LazyLock::new(|| {
        let files =
            labworktree::read_kit(&Kit::find().expect("tests run in the kit"), &[]).expect("it can be read");
        let is_in = |path: &Path, folders: &[&str]| folders.iter().any(|folder| path.starts_with(folder));
        files
            .into_iter()
            .filter(|(path, _)| !is_in(path, &BULK) || is_in(path, &NEEDED) || path.ends_with("Cargo.toml"))
            .collect()
    });
    let copy = tempfile::tempdir().expect("a temporary folder can be created");
    for (path, content) in &*FILES {
        lab::os::disk::write(&copy.path().join(path), content).expect("it can be written");
    }
    copy
}

pub(crate) fn git(folder: &Path, arguments: &str) {
    let settings = "-c user.name=CI -c user.email=ci@example.com -c commit.gpgsign=false -c gc.auto=0 -c \
         maintenance.auto=false";
    let status = Command::new("git")
        .current_dir(folder)
        .args(settings.split(' ').chain(arguments.split(' ')))
        .status();
    assert!(status.expect("Git runs").success());
}

/// Adds the lines that a refusal offers to the allow list.
pub(crate) fn review(staffs: &Path, refusal: &str) {
    let is_entry = |line: &&str| line.starts_with("  reviewed ") || line.starts_with("  publish ");
    let entries: String = refusal.split_inclusive('\n').filter(is_entry).collect();
    append(staffs, "staff/release-allow.txt", &entries);
}

pub(crate) fn append(staffs: &Path, file: &str, text: &str) {
    hand_in(staffs, "", &[(file, &(read(&staffs.join(file)) + text))]);
}

/// States the course's first lab in its catalogue.
pub(crate) fn start_at(staffs: &Path, lab: &str) {
    let catalog = read(&staffs.join("tests/catalog.toml"));
    let rest: String = catalog.split_inclusive('\n').filter(|line| !line.starts_with("first_lab")).collect();
    hand_in(staffs, "tests", &[("catalog.toml", &format!("first_lab = \"{lab}\"\n{rest}"))]);
}

/// Makes a folder a Git repository that tracks all its files.
pub(crate) fn track_all(folder: &Path) {
    git(folder, "init --quiet");
    git(folder, "-c core.compression=0 add --all");
}

#[test]
fn an_update_is_read_from_either_archive_and_keeps_the_given_raft() {
    let (staffs, folder) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let release = |name: &str, options: &[&str]| {
        let place = folder.path().join(name);
        expect(
            staffs.path(),
            &[&["release", path(&place), "--course", "CS 1"], options].concat(),
            0,
            "\"CS 1\"",
        );
        place
    };
    start_at(staffs.path(), "3");
    let kit = release("kit", &[]);
    for archive in ["new.tar.gz", "new.zip"] {
        fs::remove_file(kit.join("tests/raft_2a/main.rs")).expect("the kit has it");
        expect(&kit, &["update", path(&release(archive, &["--start-at", "3"]))], 0, "1 file of the kit");
    }
    let test = read(&kit.join("tests/raft_2a/main.rs")) + "fn my_own_test() {}\n";
    hand_in(&kit, "tests", &[("raft_2a/main.rs", &test), ("mine.rs", "")]);
    expect(&kit, &["update", path(&folder.path().join("new.zip"))], 0, "copies of your versions are in");
    assert_eq!(read(&kit.join(".raftlab/backups/1/tests/raft_2a/main.rs")), test);
    assert!(kit.join("tests/mine.rs").exists());
    start_at(staffs.path(), "2");
    let forgetful = release("forgetful", &[]);
    expect(&kit, &["update", path(&forgetful)], 2, "  labraft/src/raft/mod.rs\n");
    assert!(kit.join("labraft/src/raft/mod.rs").is_file());
    expect(&kit, &["update", path(&forgetful), "--force"], 0, "removed files:");
    assert!(kit.join("labraft/src/raft.rs").is_file() && !kit.join("labraft/src/raft").exists());
}

#[test]
fn an_update_is_published_into_the_folder_that_students_clone() {
    let (staffs, folder) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let kit = folder.path();
    let release = |options: &[&str], exit, words| {
        expect(staffs.path(), &[&["release", path(kit)], options].concat(), exit, words)
    };
    release(&["--update"], 2, "is not a student kit");
    release(&["--course", "CS 1"], 0, "\"CS 1\"");
    fs::write(kit.join("README.md"), "our course").expect("it can be written");
    release(&[], 2, "add --update");
    release(&["--update", "--course", "CS 2"], 2, "does not belong to the same course");
    release(&["--update", "--start-at", "3"], 2, "\n  first_lab = \"3\"\n");
    start_at(staffs.path(), "3");
    release(&["--update", "--start-at", "4"], 2, "\n  first_lab = \"4\"\n");
    for options in [&["--update"][..], &["--update", "--force"]] {
        release(
            options,
            2,
            "the solution of:\n  labraft/src/raft\nIf they should have it, add --add-solutions",
        );
    }
    assert!(kit.join("labraft/src/raft.rs").is_file());
    release(&["--update", "--add-solutions"], 0, "belongs to the course \"CS 1\"");
    start_at(staffs.path(), "2");
    release(&["--update"], 2, "finished code that the new kit lacks");
    assert!(kit.join("labraft/src/raft/mod.rs").is_file());
    release(&["--update", "--force"], 0, "Commit and push");
    assert!(kit.join("labraft/src/raft.rs").is_file() && !kit.join("labraft/src/raft").exists());
    assert_eq!(read(&kit.join("README.md")), "our course");
}

#[test]
fn a_file_that_is_deleted_only_from_the_published_folder_is_named() {
    let staffs = small_kit();
    let folder = tempfile::tempdir().expect("a folder can be created");
    let kit = folder.path();
    hand_in(staffs.path(), "for-students", &[("exam.md", "Question 1")]);
    expect(staffs.path(), &["release", path(kit)], 0, "exam.md");
    fs::remove_file(kit.join("exam.md")).expect("it was released");
    let update = ["release", path(kit), "--update"];
    expect(staffs.path(), &update, 0, "kit-files.tar:\n  exam.md\n");
    fs::remove_file(staffs.path().join("for-students/exam.md")).expect("it can be removed");
    assert!(!expect(staffs.path(), &update, 0, "").contains("can still read"));
    let archive = fs::read(kit.join(pristine::ORIGINAL)).expect("the kit has it");
    assert!(!String::from_utf8_lossy(&archive).contains("Question 1"));
}

#[test]
fn a_course_can_edit_or_omit_the_instructions_for_assistants() {
    let (staffs, kit) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let (staffs, kit) = (staffs.path(), kit.path());
    let (source, released) =
        (staffs.join("staff/labrelease/src/student_kit/texts/AGENTS.md"), kit.join("AGENTS.md"));
    let set = |file: &Path, text: Option<&str>| {
        text.map_or_else(|| fs::remove_file(file), |text| fs::write(file, text)).expect("it can be changed");
    };
    // The command would spend seconds on looking for answers in each release.
    let release = || pristine::complete(labrelease::student_kit::files(staffs).expect("it can be read"));
    let after_update = || {
        let files = release();
        pristine::replace(&Kit::at(kit.into(), kit.join("target")), &files, &files[pristine::ORIGINAL])
            .expect("it can be updated");
        fs::read_to_string(&released).ok()
    };
    labrelease::write(kit, &release()).expect("it can be written");
    assert!(read(&released).contains("Act as a tutor"));
    // `cargo lab doctor` reports changes only to the files in this list.
    assert!(!read(&kit.join("kit-files.txt")).contains("AGENTS.md"));
    for text in [None, Some("Our policy")] {
        set(&source, text);
        assert_eq!(after_update().as_deref(), text);
    }
    set(&source, Some("A newer text"));
    for text in [Some("Edited after the release"), None] {
        set(&released, text);
        assert_eq!(after_update().as_deref(), text);
    }
}

#[test]
fn an_update_leaves_out_stray_solutions_and_names_what_it_adds() {
    let (staffs, kit) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let (staffs, kit) = (staffs.path(), kit.path());
    track_all(staffs);
    expect(staffs, &["release", path(kit)], 0, "The student kit");
    let strays = ["raft_mine.rs", "raft_mine/log.rs", "raft.rs.bak", "raft.rs~", "raft/old.rs", "../raft.rs"];
    hand_in(staffs, "labraft/src", &strays.map(|file| (file, "mod log; // MY ANSWER")));
    let added = ["handouts/src/policy.md", "rust-toolchain.toml", "labraft/src/timing.rs"];
    hand_in(staffs, "", &added.map(|file| (file, "# Do not publish your solution.")));
    hand_in(
        staffs,
        "labraft/src",
        &[("lib.rs", &(read(&staffs.join("labraft/src/lib.rs")) + "mod timing;\n"))],
    );

    let output = expect(staffs, &["release", path(kit), "--update"], 0, "left out these untracked");
    assert!(strays.iter().all(|file| output.contains(file.trim_start_matches('.'))), "{output}");
    for file in added {
        assert!(
            output.contains(&format!("added {file}\n")) && output.contains(&format!("  {file}\n")),
            "{output}"
        );
    }
    for file in labgrading::files_under(kit).expect("it can be read") {
        assert!(
            !String::from_utf8_lossy(&fs::read(&file).expect("it can be read")).contains("MY ANSWER"),
            "{file:?}"
        );
    }

    let catalog = read(&staffs.join("tests/catalog.toml"));
    let line = catalog.lines().find(|line| line.contains("\"many_elections\"")).expect("2A has this test");
    let hidden = catalog.replace(line, &format!("# release: omit begin\n{line}\n# release: omit end"));
    hand_in(
        staffs,
        "tests",
        &[("catalog.toml", &hidden), ("raft_2a/hidden.rs", "pub fn many_elections(test: Graded) {}")],
    );
    expect(
        staffs,
        &["release", path(kit), "--update", "--force"],
        2,
        "`fn many_elections` in tests/raft_2a/hidden.rs",
    );
    assert!(!kit.join("tests/raft_2a/hidden.rs").exists());

    fs::remove_file(staffs.join("tests/raft_2a/hidden.rs")).expect("it can be removed");
    let tests = read(&staffs.join("tests/raft_2a/main.rs"));
    let name = tests.find("fn many_elections").expect("2A has this test");
    let start = tests[..name].rfind("\n\n").expect("a blank line precedes its comment") + 2;
    let function = tests[start..].split_inclusive("\n}\n").next().expect("it has an end");
    let hide = |begin: &str, end: &str| {
        let code = tests.replace(function, &format!("// {begin}\n{function}// {end}\n"));
        let catalog = catalog.replace(line, &format!("# {begin}\n{line}\n# {end}"));
        hand_in(staffs, "tests", &[("catalog.toml", &catalog), ("raft_2a/main.rs", &code)]);
    };
    let update = ["release", path(kit), "--update", "--force"];
    hide("release: omit start", "release: omit stop");
    let number = catalog.lines().position(|other| other == line).expect("it is there") + 1;
    expect(staffs, &update, 3, &format!("tests/catalog.toml, line {number}: this marker has no effect"));
    hide("release: omit begin", "release: omit end");
    review(staffs, &expect(staffs, &update, 2, "publish rust-toolchain.toml"));
    expect(staffs, &update, 0, "hidden from students:\n  2a::many_elections\n");
}

#[test]
fn answers_stop_a_release_even_if_they_are_committed() {
    let (staffs, folder) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let (staffs, kit) = (staffs.path(), folder.path().join("kit"));
    let (good, skeleton) =
        (read(&staffs.join("staff/variants/sleeping_ticker/raft.rs")), read(&staffs.join(RAFT)));
    let commented = skeleton.clone() + &good.replace('\n', "\n// ");
    let committed =
        [("labraft/src/raft_mine.rs", &*good), ("labraft/src/raft.rs.bak", &good), (RAFT, &commented)];
    hand_in(staffs, "", &committed);
    track_all(staffs);
    copy_folder(&staffs.join("labraft"), &staffs.join("tools/labraft-solved"));
    let untracked = [
        "tools/labraft-solved/src/raft.rs",
        "labraft/src/raft.txt",
        "labraft/examples/mine.rs",
        "tests/raft_2a/mine.rs",
    ];
    hand_in(staffs, "", &untracked.map(|file| (file, &*good)));
    let release = ["release", path(&kit)];
    let output = expect(staffs, &release, 2, "add its line to staff/release-allow.txt");
    for file in committed.map(|(file, _)| file).iter().chain(&untracked) {
        assert!(output.contains(&format!("  {file}\n    line ")), "{file}: {output}");
    }
    assert!(!kit.exists());

    // Asking for one answer does not ask for the others.
    fs::remove_dir_all(staffs.join("tools/labraft-solved")).expect("it can be removed");
    for (lab, option) in [("3", "--start-at=3"), ("2", "--as-it-is")] {
        start_at(staffs, lab);
        expect(staffs, &[&release[..], &[option]].concat(), 2, "  labraft/src/raft_mine.rs\n    line ");
    }

    hand_in(staffs, "handouts", &[("syllabus.txt", "% release: omit start")]);
    expect(staffs, &release, 3, "add this line to\nstaff/release-allow.txt");
    let allowed =
        read(&staffs.join("staff/release-allow.txt")) + "handouts/syllabus.txt\n" + &untracked.join("\n");
    let harmless =
        [("labraft/src/raft_mine.rs", ""), ("labraft/src/raft.rs.bak", &skeleton), (RAFT, &skeleton)];
    hand_in(staffs, "", &[&harmless[..], &[("staff/release-allow.txt", &allowed)]].concat());
    expect(
        staffs,
        &release,
        0,
        "backups are in Git, so students will get them:\n  labraft/src/raft.rs.bak\n",
    );
    assert_eq!(read(&kit.join("tests/raft_2a/mine.rs")), good);
}

#[test]
fn an_update_that_changes_a_skeleton_advises_the_command_that_keeps_work() {
    let (staffs, folder) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let (staffs, kit, students) = (staffs.path(), folder.path().join("kit"), folder.path().join("ann"));
    expect(staffs, &["release", path(&kit)], 0, "The student kit");
    copy_folder(&kit, &students);
    hand_in(&students, "", &[(RAFT, "// My own design.\n")]);
    let update = ["release", path(&kit), "--update"];
    assert!(!expect(staffs, &update, 0, "students can pull the update").contains("skeleton"));

    // The instructor has tried the lab in the published folder.
    let (skeleton, good) =
        (read(&kit.join(RAFT)), read(&staffs.join("staff/variants/sleeping_ticker/raft.rs")));
    hand_in(&kit, "", &[(RAFT, &good), ("notes/mine.txt", &good), ("target/lab/raft.rs", &good)]);
    let output = expect(staffs, &update, 2, "in the folder to update,\n");
    assert_eq!([RAFT, "notes/mine.txt", "target/"].map(|file| output.contains(file)), [true, true, false]);
    hand_in(&kit, "", &[(RAFT, &skeleton), ("notes/mine.txt", "")]);

    hand_in(staffs, "", &[(RAFT, &read(&staffs.join(RAFT)).replace("#[labrpc::traced]\n", ""))]);
    let output = expect(staffs, &update, 0, "changes these skeletons:\n  labraft/src/raft.rs\nCommit");
    assert!(output.contains("  cargo lab update ../new-kit\n") && !output.contains("can pull"), "{output}");
    expect(&students, &["update", path(&kit)], 0, "labraft/src/raft.rs");
    assert_eq!(read(&students.join(RAFT)), "// My own design.\n");
}

#[test]
fn a_courses_files_reach_students_and_the_release_accounts_for_the_others() {
    let (staffs, folder) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let (staffs, kit, archive) = (staffs.path(), folder.path().join("kit"), folder.path().join("kit.tgz"));
    track_all(staffs);
    git(staffs, "commit --quiet --message upstream");
    assert!(expect(staffs, &["release", path(&kit)], 0, "").starts_with("The student kit"));

    let own = [".devcontainer/devcontainer.json", "README.md", "scripts/check.sh"];
    hand_in(staffs, "for-students", &own.map(|file| (file, "See the reference list.")));
    let main = read(&staffs.join("tests/raft_2b/main.rs"))
        + "// release: omit begin\nmod exam;\n// release: omit end\n";
    let raft = read(&staffs.join(RAFT)).replace("todo!(\"2C", "// (\"2C") + "fn majority() {}\n";
    hand_in(staffs, "", &[("tests/raft_2b/main.rs", &main), (RAFT, &raft)]);
    hand_in(
        staffs,
        "",
        &["Dockerfile", "handouts/src/key.pdf", "tests/raft_2b/exam.rs"].map(|file| (file, "")),
    );
    track_all(staffs);
    git(staffs, "update-index --chmod=+x for-students/scripts/check.sh");
    review(
        staffs,
        &expect(staffs, &["release", path(&archive), "--as-it-is"], 2, "publish handouts/src/key.pdf"),
    );
    let output = expect(staffs, &["release", path(&archive), "--as-it-is"], 0, "");
    for part in [
        "  for-students/scripts/check.sh\n  handouts/src/key.pdf\nStudents do not get",
        "for-students/:\n  Dockerfile\nThese stages have `todo!`s that are gone:\n  2C: 1 of 1\n",
        "added functions:\n  labraft/src/raft.rs: majority\n",
        "only hidden code uses:\n  tests/raft_2b/exam.rs\n",
    ] {
        assert!(output.contains(part), "{part}: {output}");
    }
    expect(&kit, &["update", path(&archive)], 0, "added scripts/check.sh");
    assert_eq!(own.map(|file| read(&kit.join(file))), ["See the reference list."; 3]);
    assert_eq!(own.map(|file| executables::is_executable(&kit.join(file))), [false, false, cfg!(unix)]);
    assert!(!kit.join("tests/raft_2b/exam.rs").exists());

    hand_in(staffs, "for-students", &[("tests/catalog.toml", "")]);
    expect(staffs, &["release", path(&archive), "--as-it-is"], 2, "would replace a part of the kit");
}

#[test]
fn a_write_up_survives_an_update_which_saves_its_new_version() {
    let (staffs, folder) = (small_kit(), tempfile::tempdir().expect("a folder can be created"));
    let [old, new] = ["Why?", "Why? How?"].map(|questions| {
        hand_in(staffs.path(), "for-students", &[("DESIGN.md", questions), (".gitignore", "*.aux\n")]);
        let kit = folder.path().join(questions.len().to_string());
        expect(staffs.path(), &["release", path(&kit)], 0, "");
        kit
    });
    let ignored = read(&old.join(".gitignore"));
    assert!(ignored.starts_with("/target\n") && ignored.ends_with("\n*.aux\n"), "{ignored}");
    fs::write(old.join("DESIGN.md"), "Because.").expect("it can be written");
    expect(&old, &["update", path(&new)], 0, "target/lab/new/DESIGN.md");
    assert_eq!(
        ["DESIGN.md", "target/lab/new/DESIGN.md"].map(|file| read(&old.join(file))),
        ["Because.", "Why? How?"]
    );
    let output = expect(&old, &["submit"], 0, "DESIGN.md is not in the archive");
    assert_eq!(output.matches("is not in the archive").count(), 1, "{output}");
}
