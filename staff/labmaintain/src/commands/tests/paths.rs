//! Tests that no option loses a byte of a user's files. Each option that takes a path must be classified here, and each
//! other program in `programs.rs`.

#[path = "../../../../../tools/laboutput/tests/support/mod.rs"]
mod foreign;

use std::any::TypeId;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;

use self::foreign::{
    assert_keeps_files, assert_keeps_folders, assert_kept, assert_refuses_folders, contents,
};
use crate::commands::{definition, dispatch};

/// What an option writes.
#[derive(Clone, Copy)]
enum Writes {
    /// A file, such as this one.
    File(&'static str),
    /// A folder, in which foreign files with these names are refused.
    Folder(&'static [&'static str]),
    /// A folder that must not have any of its files yet.
    NewFolder,
    /// Something that needs a build or earlier results. labstaff's `kits/outputs.rs` and `class/tests/folders.rs` try it.
    AfterWork,
}

/// The options that name a path to write to, each with a command line that lacks only that path. `@` marks an input.
const WRITE: [(&str, &str, Writes); 16] = [
    ("bugs export", "bugs E01 --export", Writes::NewFolder),
    ("bugs traces", "bugs E01 --traces", Writes::AfterWork),
    ("collect out", "collect", Writes::AfterWork),
    ("draw out", "draw @run.lab --out", Writes::File("figure.svg")),
    ("export feedback", "export csv @results --feedback", Writes::File("feedback.zip")),
    ("grade out", "grade @class 2a --out", Writes::Folder(&["class.json", "class-decisions.json"])),
    ("quiz out", "quiz --sheets @class/ann --out", Writes::Folder(&[])),
    ("release place", "release", Writes::NewFolder),
    ("release place", "release", Writes::File("kit.zip")),
    ("search out", "search --out", Writes::AfterWork),
    ("similar out", "similar @class --out", Writes::NewFolder),
    ("submit archive", "submit", Writes::File("submission.tar.gz")),
    ("sweep out", "sweep --seeds 1 --out", Writes::AfterWork),
    ("trace save", "trace @run.lab --save", Writes::File("saved.trace")),
    ("trace shiviz", "trace @run.lab --shiviz", Writes::File("shiviz.log")),
    ("view out", "view @run.lab --no-open --out", Writes::File("run.html")),
];

/// The options that another program parses. Its own tests try them.
const FORWARDED: [&str; 3] = ["cluster data", "experiment out", "torture out"];

/// The options that only read, apart from `--submission`, which many commands have.
const READ: [&str; 15] = [
    "bugs import",
    "check-history file",
    "collect adjustments",
    "collect metadata",
    "export gradebook",
    "export names",
    "export out",
    "grade metadata",
    "grade secret",
    "grade submissions",
    "quiz secret",
    "quiz sheets",
    "quiz submissions",
    "similar submissions",
    "update from",
];

#[test]
fn every_option_that_takes_a_path_is_classified() {
    let is_path = |name: &str| ["FILE", "DIR", "FOLDER", "PATH", "OUT", "ARCHIVE"].contains(&name);
    let mut found = BTreeSet::new();
    for command in definition().get_subcommands() {
        let declared =
            command.get_arguments().filter(|option| option.get_action().takes_values()).filter(|option| {
                option.get_value_parser().type_id() == TypeId::of::<PathBuf>()
                    || option.get_value_names().unwrap_or_default().iter().any(|name| is_path(name))
            });
        let help = command.clone().render_long_help().to_string();
        let described = help.lines().filter_map(|line| {
            let mut words = line.trim_start().strip_prefix("--")?.split(' ');
            words.next().filter(|_| words.next().is_some_and(is_path))
        });
        let names = declared.map(|option| option.get_id().as_str()).chain(described);
        found.extend(
            names.filter(|name| *name != "submission").map(|name| format!("{} {name}", command.get_name())),
        );
    }
    let classified = WRITE.map(|(option, ..)| option).into_iter().chain(FORWARDED).chain(READ);
    assert_eq!(found, classified.map(String::from).collect());
}

/// A folder with the inputs of the command lines. The class has no code, so grading it builds nothing.
fn inputs() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::copy(Kit::find().unwrap().root().join("staff/released/run.lab"), folder.path().join("run.lab"))
        .unwrap();
    lab::os::disk::write(&folder.path().join("class/ann/essay.md"), "my essay").unwrap();
    for name in ["grades.json", "ann.json", "bob.json"] {
        lab::os::disk::write(
            &folder.path().join("results").join(name),
            fs::read(Kit::find().unwrap().root().join("staff/released/grades").join(name)).unwrap(),
        )
        .unwrap();
    }
    folder
}

fn run(line: &str, inputs: &Path, out: &Path) -> Result<u8, Error> {
    let words =
        line.split(' ').map(|word| word.strip_prefix('@').map_or(word.into(), |name| inputs.join(name)));
    let matches = definition().no_binary_name(true).try_get_matches_from(words.chain([out.into()])).unwrap();
    dispatch(&matches)
}

#[test]
fn no_option_loses_a_foreign_or_edited_file() {
    let inputs = inputs();
    for (_, line, writes) in WRITE {
        println!("trying `{line}`");
        let succeeds = |out: &Path| match run(line, inputs.path(), out) {
            Ok(_) => true,
            Err(Error::Usage(_)) => false,
            Err(error) => panic!("{error}"),
        };
        match writes {
            Writes::File(name) => assert_keeps_files(name, succeeds),
            Writes::Folder(refused) => assert_keeps_folders(refused, succeeds),
            Writes::NewFolder => assert_refuses_folders(succeeds),
            Writes::AfterWork => {}
        }
    }
}

#[test]
fn no_option_changes_the_input_of_its_command() {
    let files = contents(inputs().path());
    for (option, line, _) in WRITE {
        let Some(input) = line.split(' ').find_map(|word| word.strip_prefix('@')) else { continue };
        for out in [input.into(), format!("new/../{input}")] {
            let has_succeeded = assert_kept(&files, |at| {
                let result = run(line, at, &at.join(out));
                assert_eq!(contents(at), files, "{line}");
                result.is_ok()
            });
            assert_eq!(has_succeeded, option == "trace save", "{line}");
        }
    }
}

#[test]
fn no_option_changes_a_source_file() {
    let (folder, inputs) = (tempfile::tempdir().unwrap(), inputs());
    let sources = ["raft.rs", "Cargo.toml", "2a-election.md", "ann.zip"].map(|name| folder.path().join(name));
    sources.iter().for_each(|file| fs::write(file, "my work").unwrap());
    let mut paths = Vec::from(sources.clone());
    paths.push(folder.path().join("new/../raft.rs"));
    #[cfg(unix)]
    {
        paths.push(folder.path().join("link.tar.gz"));
        std::os::unix::fs::symlink(&sources[0], folder.path().join("link.tar.gz")).unwrap();
    }
    for (_, line, _) in WRITE {
        for path in &paths {
            let result = run(line, inputs.path(), path);
            assert!(matches!(result, Err(Error::Usage(_))), "{line} {path:?}: {result:?}");
            assert!(sources.iter().all(|file| fs::read(file).unwrap() == b"my work"), "{line} {path:?}");
        }
    }
}
