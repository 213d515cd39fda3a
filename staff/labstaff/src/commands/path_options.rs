//! Tests that no option overwrites a student's source. Each option that takes a path must be classified here.

use std::any::TypeId;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use lab::Error;
use lab::kit::Kit;

use super::args::{Invocation, definition};

/// The options that name a place to write to, each with a command line that lacks only that place.
const WRITE: [(&str, &str); 13] = [
    ("bugs export", "bugs E01 --export"),
    ("bugs traces", "bugs E01 --traces"),
    ("collect out", "collect"),
    ("draw out", "draw @run.lab --out"),
    ("grade out", "grade @class --out"),
    ("release place", "release"),
    ("search out", "search --out"),
    ("similar out", "similar @class --out"),
    ("submit archive", "submit"),
    ("sweep out", "sweep --seeds 1 --out"),
    ("trace save", "trace @run.lab --save"),
    ("trace shiviz", "trace @run.lab --shiviz"),
    ("view out", "view @run.lab --no-open --out"),
];

/// The options that another program parses. Its own tests try them.
const FORWARDED: [&str; 3] = ["cluster data", "experiment out", "torture out"];

/// The options that only read, apart from `--submission`, which many commands have.
const READ: [&str; 11] = [
    "bugs import",
    "check-history file",
    "collect metadata",
    "export gradebook",
    "export names",
    "export out",
    "grade metadata",
    "grade secret",
    "grade submissions",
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
    let classified = WRITE.map(|(option, _)| option).into_iter().chain(FORWARDED).chain(READ);
    assert_eq!(found, classified.map(String::from).collect());
}

#[test]
fn no_option_changes_a_source_file() {
    let (folder, released) =
        (tempfile::tempdir().unwrap(), Kit::find().unwrap().root().join("staff/released"));
    let sources = ["raft.rs", "Cargo.toml", "2a-election.md", "ann.zip"].map(|name| folder.path().join(name));
    sources.iter().for_each(|file| fs::write(file, "my work").unwrap());
    let mut paths = Vec::from(sources.clone());
    paths.push(folder.path().join("new/../raft.rs"));
    #[cfg(unix)]
    {
        paths.push(folder.path().join("link.tar.gz"));
        std::os::unix::fs::symlink(&sources[0], folder.path().join("link.tar.gz")).unwrap();
    }
    for (_, line) in WRITE {
        for path in &paths {
            let words = line
                .split(' ')
                .map(|word| word.strip_prefix('@').map_or(word.into(), |name| released.join(name)));
            let matches =
                definition().no_binary_name(true).try_get_matches_from(words.chain([path.clone()])).unwrap();
            let result = super::dispatch(&Invocation::of(&matches).unwrap());
            assert!(matches!(result, Err(Error::Usage(_))), "{line} {path:?}: {result:?}");
            assert!(sources.iter().all(|file| fs::read(file).unwrap() == b"my work"), "{line} {path:?}");
        }
    }
}
