//! Publishes a mid-term update, and says how students should take it.

use std::fs;
use std::path::Path;

use lab::kit::identity::Identity;
use lab::kit::{Kit, answers, pristine};
use lab::students::modules;
use lab::{Error, terminal};
use labgrading::is_of_module;
use labrelease::Files;
use labworktree::{below, readable};

use super::solutions::todos;
use crate::stderr::say;

/// The entries of a published kit that are never pushed, or that every update writes or removes.
const SKIPPED: [&str; 5] = [".git", ".raftlab", "target", pristine::ORIGINAL, answers::ARCHIVE];

/// The files that have been edited or added in `folder` since it was released as `old`. An update may keep them.
pub(super) fn local_changes(folder: &Path, old: &Files) -> Result<Files, Error> {
    let is_skipped = |path: &Path| SKIPPED.iter().any(|name| path == folder.join(name));
    let mut changes = Files::new();
    for entry in below(folder).into_iter().filter_entry(|entry| !is_skipped(entry.path())) {
        let file = readable(entry)?.into_path();
        if file.is_file() {
            let path = file.strip_prefix(folder).unwrap_or(&file).to_string_lossy().replace('\\', "/");
            let content = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
            changes.extend((old.get(&path) != Some(&content)).then_some((path, content)));
        }
    }
    Ok(changes)
}

/// Updates the student kit `old` at `place`.
pub(super) fn publish(
    place: &Path,
    old: &Files,
    files: &Files,
    identity: &Identity,
    force: bool,
) -> Result<(), Error> {
    let published = Kit::at(place.to_owned(), place.join("target"));
    let copy = &files[pristine::ORIGINAL];
    pristine::update(&published, files, copy, force, pristine::Links::Replace).map_err(|error| match error {
        Error::Usage(why) => Error::Usage(format!("{why}\nIf the course provides the earlier labs, state `first_lab` in tests/catalog.toml.\nDid you omit an option of the last release?\nTo withdraw a solution that you added by mistake, use --force.")),
        other => other,
    })?;
    // The files that begin with `kit-` only describe the others.
    for (path, content) in files.iter().filter(|(path, _)| !path.starts_with("kit-")) {
        if old.get(path).is_some_and(|earlier| earlier != content) {
            terminal::put(format_args!("changed {path}\n"));
        }
    }
    let deleted: Vec<&str> =
        files.keys().map(String::as_str).filter(|path| !place.join(path).exists()).collect();
    if !deleted.is_empty() {
        say(&format!(
            "warning: you have deleted these files from the published folder, but students\ncan still read them in its {}:\n  {}\n\
             To withdraw a file of your own, move it to staff/notes, and update again.",
            pristine::ORIGINAL,
            deleted.join("\n  ")
        ));
    }
    terminal::put(format_args!("It now belongs to {identity}.\n"));
    Ok(())
}

/// What to do after the kit `old` has been updated to `new`.
pub(super) fn advice(old: &Files, new: &Files) -> String {
    let changed = changed_skeletons(old, new);
    if changed.is_empty() {
        return "Commit and push that folder, so that students can pull the update.\n\
                Students who needed `cargo lab update` for an earlier one must use it again.\n"
            .into();
    }
    format!(
        "This update changes these skeletons:\n  {}\n\
         Commit and push that folder. Tell students not to pull it, because Git would\n\
         report conflicts in their files. These commands keep their work:\n  \
         git clone KIT_URL ../new-kit\n  \
         cargo lab update ../new-kit\n  \
         git add --all\n  \
         git commit -m \"Update the kit\"\n\
         Afterwards, they can delete the folder ../new-kit.\n",
        changed.join("\n  ")
    )
}

/// The files that students have had to edit, and that `new` changes or removes.
fn changed_skeletons<'a>(old: &'a Files, new: &Files) -> Vec<&'a str> {
    let skeletons = Vec::from_iter(modules().filter(|module| todos(old, module) > Some(0)));
    let is_skeleton = |path: &str| skeletons.iter().any(|module| is_of_module(path, module));
    let changed = old.iter().filter(|(path, content)| is_skeleton(path) && new.get(*path) != Some(content));
    changed.map(|(path, _)| path.as_str()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_to_a_file_that_students_edit_counts() {
        let kit = |edit: &str| {
            let files = [
                ("labkv/src/client.rs", "todo!()".into()),
                ("labkv/src/lib.rs", format!("todo!() {edit}")),
                ("labkv/src/server.rs", format!("todo!() {edit}")),
                ("labraft/src/raft/mod.rs", format!("fn provided() {{}} {edit}")),
            ];
            Files::from(files.map(|(path, text): (&str, String)| (path.into(), text.into())))
        };
        assert_eq!(changed_skeletons(&kit(""), &kit("// new")), ["labkv/src/server.rs"]);
    }
}
