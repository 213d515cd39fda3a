//! Writes an answer into the kit, and undoes that. Each is one transaction over the files, their record and the choice.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use labgrading::{Test, text_hash};
use laboutput::Access;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::applied::{self, Applied, AppliedLab, hashes, read_lab};
use crate::kit::backups::{Change, Links};
use crate::kit::choice::{self, Choice};
use crate::kit::{Kit, backups};
use crate::os::archive::Files;
use crate::students::{is_graded, is_of_lab, labs, up_to_lab};

/// The folder that has a numbered [`State`] from before each `--apply`.
const UNDO: &str = ".raftlab/undo";

/// All graded files of some labs, by the lab's ID.
pub(in crate::commands) type Labs = BTreeMap<String, Files>;

/// Everything that `--apply` and `--undo` replace.
#[derive(Serialize, Deserialize)]
struct State {
    labs: Labs,
    applied: Applied,
    /// Missing in files written by older kits.
    #[serde(default)]
    choice: Choice,
}

/// What a transaction has done to the student's files.
pub(in crate::commands) struct Outcome {
    /// Each changed path, and whether its file was removed.
    pub(super) changed: Vec<(String, bool)>,
    /// The folder with the files that had the student's own work, if any did.
    pub(in crate::commands) backup: Option<PathBuf>,
}

/// The kit's history, as one command sees it.
pub(in crate::commands) struct History<'a> {
    kit: &'a Kit,
    /// The kit's files as they were released.
    released: &'a Files,
    /// The number of earlier commands that can be undone.
    length: usize,
}

impl<'a> History<'a> {
    pub(in crate::commands) fn open(kit: &'a Kit, released: &'a Files) -> History<'a> {
        let length = (1..).take_while(|&number| kit.root().join(entry(number)).is_file()).count();
        History { kit, released, length }
    }

    /// Replaces the files of some labs, which then pass the tests in `passing`, and makes a choice.
    pub(in crate::commands) fn apply(
        &self,
        new: Labs,
        passing: &[&Test],
        choice: Choice,
    ) -> Result<Option<PathBuf>, Error> {
        let present = self.present()?;
        let mut next = State { labs: new, applied: Applied::new(), choice };
        for id in next.labs.keys() {
            let mut files = BTreeMap::new();
            for lab in up_to_lab(id) {
                files
                    .insert(lab.id.clone(), hashes(next.labs.get(&lab.id).unwrap_or(&present.labs[&lab.id])));
            }
            let tests = passing.iter().filter(|test| test.lab() == id).map(|test| test.id.clone()).collect();
            next.applied.insert(id.clone(), AppliedLab { files, tests });
        }
        // `--undo` leaves a lab alone that already has the answer.
        next.labs.retain(|id, files| !changes(&present.labs[id], files).is_empty());

        // One command may replace labs in two steps, and one `--undo` takes back both.
        let path = entry(self.length + 1);
        let mut before = if self.kit.root().join(&path).is_file() {
            self.read(&path)?
        } else {
            State { labs: Labs::new(), applied: present.applied.clone(), choice: present.choice.clone() }
        };
        for id in next.labs.keys() {
            before.labs.entry(id.clone()).or_insert_with(|| present.labs[id].clone());
        }
        let content = (!before.labs.is_empty()).then(|| json(&before));
        Ok(self.commit(present, next, (&path, content.as_deref()))?.backup)
    }

    /// Restores the files and the choice from before the last `--apply`. If that sets aside some of the student's own
    /// files, `confirm` gets their paths first.
    pub(in crate::commands) fn undo(
        &self,
        confirm: impl FnOnce(&[&str]) -> Result<(), Error>,
    ) -> Result<Outcome, Error> {
        if self.length == 0 {
            let mut text = String::from("there is no `answer --apply` to undo");
            if self.kit.root().join(backups::BACKUPS).is_dir() {
                text += &format!("\nCopies of your replaced files are in {}.", backups::BACKUPS);
            }
            return Err(Error::Usage(text));
        }
        let path = entry(self.length);
        let before = self.read(&path)?;
        let present = self.present()?;
        let own = self.own_work(&present, &before);
        if !own.is_empty() {
            confirm(&own)?;
        }
        // A file may have been saved while the question was open.
        self.commit(self.present()?, before, (&path, None))
    }

    fn present(&self) -> Result<State, Error> {
        let mut files = Labs::new();
        for lab in labs() {
            files.insert(lab.id.clone(), read_lab(self.kit, lab)?);
        }
        Ok(State { labs: files, applied: applied::read(self.kit)?, choice: Choice::read(self.kit)? })
    }

    fn read(&self, path: &str) -> Result<State, Error> {
        let file = self.kit.root().join(path);
        let content = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
        let fits_kit = |(id, files): (&String, &Files)| {
            let lab = labs().iter().find(|lab| lab.id == *id);
            lab.is_some_and(|lab| files.keys().all(|path| is_of_lab(path, lab) && is_graded(path)))
        };
        match serde_json::from_slice::<State>(&content) {
            Ok(state) if state.labs.iter().all(fits_kit) => Ok(state),
            _ => Err(Error::Kit(format!(
                "{path} is damaged, so nothing was changed\nCopies of your replaced files are in {}.\n\
                 To undo the --apply before this one, delete that file, and repeat the command.",
                backups::BACKUPS
            ))),
        }
    }

    /// The files that would be replaced on the way to `next`, and that are neither a skeleton nor an applied answer.
    fn own_work<'s>(&self, present: &'s State, next: &State) -> Vec<&'s str> {
        let mut own = Vec::new();
        for (id, new) in &next.labs {
            let old = &present.labs[id];
            let changed = changes(old, new);
            let answer = present.applied.get(id).and_then(|record| record.files.get(id));
            for (path, content) in old.iter().filter(|(path, _)| changed.contains_key(path.as_str())) {
                let hash = text_hash(content);
                let is_skeleton = self.released.get(path).is_some_and(|skeleton| text_hash(skeleton) == hash);
                let is_answer = answer.is_some_and(|answer| answer.get(path) == Some(&hash));
                if !is_skeleton && !is_answer {
                    own.push(path.as_str());
                }
            }
        }
        own
    }

    /// Goes from the `present` state to the `next`, and writes or removes an `entry` of the history.
    fn commit(&self, present: State, next: State, entry: Change<'_>) -> Result<Outcome, Error> {
        let mut files: BTreeMap<&str, Option<&[u8]>> = BTreeMap::new();
        for (id, new) in &next.labs {
            files.extend(changes(&present.labs[id], new));
        }
        let own = self.own_work(&present, &next);
        let mut applied = present.applied.clone();
        applied.retain(|id, _| !next.labs.contains_key(id));
        applied.extend(next.applied);
        let record = json(&applied);
        let choice = json(&next.choice);
        // An open `watch` reads these as soon as the files change.
        let mut changes: Vec<Change<'_>> =
            vec![(applied::RECORD, Some(&record)), (choice::FILE, Some(&choice))];
        changes.extend(files.clone());
        // If the process is killed halfway, the entry is there, so `--undo` repairs the kit.
        changes.insert(if entry.1.is_some() { 0 } else { changes.len() }, entry);
        // A file that `--undo` brings back has no recorded mode, and may have been private.
        let access = if entry.1.is_some() { Access::Default } else { Access::Private };
        let backup = backups::apply(self.kit.root(), &changes, &own, Links::Follow, access)?;
        let changed = files.into_iter().map(|(path, content)| (path.to_owned(), content.is_none())).collect();
        Ok(Outcome { changed, backup })
    }
}

/// The files to write or remove in order to go from `old` to `new`. One that differs only in line ends stays.
pub(super) fn changes<'a>(old: &'a Files, new: &'a Files) -> BTreeMap<&'a str, Option<&'a [u8]>> {
    let mut changes = BTreeMap::new();
    for path in old.keys().chain(new.keys()) {
        let before = old.get(path).map(Vec::as_slice);
        let after = new.get(path).map(Vec::as_slice);
        if before.map(text_hash) != after.map(text_hash) {
            changes.insert(path.as_str(), after);
        }
    }
    changes
}

fn entry(number: usize) -> String {
    format!("{UNDO}/{number}.json")
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("it consists of plain data")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::disk;

    #[test]
    fn a_file_that_is_saved_during_the_question_is_backed_up() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let kit = Kit::at(root.into(), root.join("target"));
        let paths = ["labkv/src/server.rs", "labkv/src/client.rs"];
        let version = |text: &str| -> Files { paths.map(|path| (path.into(), text.into())).into() };
        for lab in labs() {
            disk::write(&root.join(lab.source()).join("lib.rs"), "").unwrap();
        }
        let skeletons = version("todo");
        for path in paths {
            disk::write(&root.join(path), "todo").unwrap();
        }
        let answer = Labs::from([("3".into(), version("answer"))]);
        History::open(&kit, &skeletons).apply(answer, &[], Choice::default()).unwrap();

        disk::write(&root.join(paths[0]), "mine").unwrap();
        let outcome = History::open(&kit, &skeletons).undo(|own| {
            assert_eq!(own, [paths[0]]);
            disk::write(&root.join(paths[1]), "mine")
        });
        let backup = outcome.unwrap().backup.unwrap();
        assert_eq!(paths.map(|path| fs::read_to_string(backup.join(path)).unwrap()), ["mine"; 2]);
    }
}
