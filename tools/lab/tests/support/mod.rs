//! Runs the command, in the kit or in a copy of it, for the tests of `lab` and `labstaff`.

// Each test program uses only part of this module.
#![allow(dead_code)]

use std::fs;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Mutex;
use std::time::SystemTime;

/// The binary of the package under test: either the student or the staff binary.
const PROGRAM: &str = env!(concat!("CARGO_BIN_EXE_", env!("CARGO_PKG_NAME")));

/// The kit's root folder.
pub(crate) fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("the crate is in the workspace")
}

/// The folder in which the kit is built.
pub(crate) fn target() -> PathBuf {
    Path::new(PROGRAM).ancestors().nth(2).expect("binaries are in target/<profile>").to_owned()
}

/// The command, ready to run in `folder`. Copies of the kit use a separate target folder.
pub(crate) fn lab_in(folder: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(PROGRAM);
    let target = if folder == workspace() { target() } else { target().join("copies") };
    command.current_dir(folder).args(arguments).env("CARGO_TARGET_DIR", target).env("NO_COLOR", "1");
    command.env_remove("LAB_SEED").env_remove("LAB_SEEDS");
    command
}

/// Runs the command in the kit itself.
pub(crate) fn lab(arguments: &[&str]) -> Output {
    lab_in(&workspace(), arguments).output().expect("the command can be run")
}

/// The exit code and standard error; nothing is expected on standard output.
pub(crate) fn refusal(output: &Output) -> String {
    assert_eq!(String::from_utf8_lossy(&output.stdout), "", "a refusal prints no result");
    format!("exit {}\n{}", code(output), String::from_utf8_lossy(&output.stderr))
}

/// The exit code.
pub(crate) fn code(output: &Output) -> i32 {
    output.status.code().expect("it was not killed by a signal")
}

/// Copies of the kit and submissions are built one at a time, because they share build artifacts.
pub(crate) static ONE_COPY: Mutex<()> = Mutex::new(());

/// Copies the kit, without its build artifacts.
pub(crate) fn copy_of_the_kit() -> tempfile::TempDir {
    let copy = tempfile::tempdir().expect("a temporary folder can be made");
    copy_folder(&workspace(), copy.path());
    copy
}

/// Copies a folder, without its build artifacts.
pub(crate) fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder can be made");
    for entry in fs::read_dir(from).expect("the kit can be read") {
        let entry = entry.expect("the kit can be read");
        let name = entry.file_name();
        if name == "target" || name == ".git" || name == ".raftlab" {
            continue;
        }
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &to.join(name));
        } else {
            let copy = to.join(name);
            fs::copy(entry.path(), &copy).expect("a file can be copied");
            // On macOS and Windows, the copy would look as old as its original, and Cargo would not rebuild from it.
            let file = fs::File::options().append(true).open(&copy).expect("the copy can be opened");
            file.set_modified(SystemTime::now()).expect("a file's time can be set");
        }
    }
}

/// The text of a file.
pub(crate) fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Writes the files of a submission.
pub(crate) fn hand_in(class: &Path, name: &str, files: &[(&str, &str)]) {
    for (file, content) in files {
        let path = class.join(name).join(file);
        fs::create_dir_all(path.parent().expect("it has a parent")).expect("a folder can be made");
        fs::write(path, content).expect("a file can be written");
    }
}

/// The relative paths of the files in a folder, with slashes and sorted. Finder's files are skipped.
pub(crate) fn listing(folder: &Path) -> Vec<String> {
    let files = labgrading::files_under(folder).expect("the folder can be read");
    let name = |file: &PathBuf| {
        path(file.strip_prefix(folder).expect("it is in the folder")).replace(MAIN_SEPARATOR, "/")
    };
    let mut names: Vec<String> = files.iter().filter(|file| !file.ends_with(".DS_Store")).map(name).collect();
    names.sort();
    names
}

/// A path as text.
pub(crate) fn path(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}
