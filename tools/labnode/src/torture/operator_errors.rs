//! Scenarios in which an operator deletes a server's files, or restores an older copy of them.
//!
//! Raft assumes that a server keeps what it has saved, so it is up to the kit to refuse such a server. If the kit
//! starts it, the run ends there, and the code under test is not blamed for what is lost.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use labcheck::KvInput;

use super::client::Connection;
use super::history::Outcome;
use super::nemesis::{Exit, Nemesis};
use super::verdict::UnansweredRead;
use super::workload::{Client, RECOVERY_TIME};
use crate::cluster::Action;
use crate::disk::{OWNER, STORE};
use crate::error::Error;

/// The contents of a server's folder, by file name.
type Files = BTreeMap<OsString, Vec<u8>>;

/// A change to the folder of a server that is down.
enum Mistake<'a> {
    DeleteFile(&'static str),
    DeleteFolder,
    Restore(&'a Files),
}

/// A cluster in which a write is lost if one server, the victim, forgets it.
struct Setup {
    victim: usize,
    /// The victim's folder.
    folder: PathBuf,
    /// The leader, which stays down while the others recover.
    leader: usize,
    /// The servers that miss the write. With the victim, they are a majority of an odd-sized cluster.
    behind: Vec<usize>,
}

/// A write that has been acknowledged.
struct Write {
    key: String,
    value: String,
}

/// A server's files are deleted one after the other, in both orders, and then its whole folder. The operator tries to
/// start it after each step.
pub(super) fn deleted_files(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    use Mistake::{DeleteFile, DeleteFolder};
    let setup = Setup::choose(nemesis)?;
    let attempts: [&[Mistake<'_>]; 3] =
        [&[DeleteFile(STORE), DeleteFile(OWNER)], &[DeleteFile(OWNER), DeleteFile(STORE)], &[DeleteFolder]];
    setup.play(nemesis, &attempts)
}

/// A server's folder is copied, the server helps to commit another write, and the copy is restored.
pub(super) fn older_copy(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let setup = Setup::choose(nemesis)?;
    // A copy of a file that is being written could be refused merely for being damaged.
    nemesis.pause(setup.victim)?;
    let copy = read_files(&setup.folder)?;
    nemesis.resume(setup.victim)?;
    setup.play(nemesis, &[&[Mistake::Restore(&copy)]])
}

impl Setup {
    fn choose(nemesis: &mut Nemesis<'_>) -> Result<Setup, Exit> {
        let leader = nemesis.leader()?.server;
        let followers = nemesis.others(&[leader]);
        let (behind, witnesses) = followers.split_at(followers.len() / 2);
        let folder = nemesis.cluster().folder_of(witnesses[0]);
        Ok(Setup { victim: witnesses[0], folder, leader, behind: behind.to_vec() })
    }

    /// Commits a write, kills all servers, and makes the mistakes. Each attempt begins with the victim's true files.
    /// At the end, the victim gets them back and must rejoin.
    fn play(&self, nemesis: &mut Nemesis<'_>, attempts: &[&[Mistake<'_>]]) -> Result<(), Exit> {
        let write = self.write_and_kill(nemesis)?;
        let files = read_files(&self.folder)?;
        // The clients must not see the effects of a server that the kit should have refused.
        let quiet = nemesis.load.quiet().ok_or(Exit::Unmet("the clients did not finish their operations"))?;
        for mistakes in attempts {
            let mut is_state_lost = false;
            for mistake in *mistakes {
                let what = mistake.describe();
                nemesis.note(&format!("starting server {} after {what}", self.victim));
                mistake.make(&self.folder)?;
                is_state_lost |= mistake.loses_state(&files);
                if !self.starts(nemesis) {
                    continue;
                }
                if is_state_lost {
                    let effect = self.effect(nemesis, &write)?;
                    return Err(Exit::Kit(format!("server {} started after {what}{effect}", self.victim)));
                }
                nemesis.kill(self.victim)?;
            }
            write_files(&self.folder, &files)?;
        }
        drop(quiet);
        self.rejoin(nemesis, &write)
    }

    /// Commits a write on a bare majority, which includes the victim, and then kills that majority too.
    fn write_and_kill(&self, nemesis: &mut Nemesis<'_>) -> Result<Write, Exit> {
        self.behind.iter().try_for_each(|&server| nemesis.kill(server))?;
        let mut client = Client::at(nemesis.load, self.leader);
        let value = client.new_value();
        let key = format!("last-{}", value.trim_end_matches(';'));
        if client.perform(&key, &KvInput::Put(value.clone())) == Outcome::Unknown {
            return Err(Exit::Unmet("a write was not acknowledged"));
        }
        nemesis.kill(self.victim)?;
        let down = [&self.behind[..], &[self.victim]].concat();
        nemesis.others(&down).into_iter().try_for_each(|server| nemesis.kill(server))?;
        Ok(Write { key, value })
    }

    /// Tries to start the victim. This bypasses the nemesis, for which a server that does not start is an error.
    fn starts(&self, nemesis: &Nemesis<'_>) -> bool {
        let started = nemesis.cluster().act(&Action::Start { server: self.victim });
        if started.is_err() {
            nemesis.note(&format!("server {} was refused", self.victim));
        }
        started.is_ok()
    }

    /// Lets a victim that has lost state elect a leader that lacks the write, and describes the result for the report.
    /// The read is not part of the history. All servers are down afterwards.
    fn effect(&self, nemesis: &mut Nemesis<'_>, write: &Write) -> Result<&'static str, Exit> {
        self.behind.iter().try_for_each(|&server| nemesis.start(server))?;
        let address = nemesis.load.servers[self.victim];
        let mut found = None;
        nemesis.until(|_| {
            found = Connection::ask(address, &["GET", &write.key]).ok();
            found.is_some()
        })?;
        let is_lost = found.is_some_and(|found| found.as_ref() != Some(&write.value));
        self.behind.iter().try_for_each(|&server| nemesis.kill(server))?;
        nemesis.kill(self.victim)?;
        Ok(if is_lost { ",\nand an acknowledged write was lost" } else { "" })
    }

    /// Starts all servers but the old leader, and reads the write. Of three servers, only the victim can supply it.
    fn rejoin(&self, nemesis: &mut Nemesis<'_>, write: &Write) -> Result<(), Exit> {
        nemesis.note(&format!("server {} has its true files again", self.victim));
        nemesis.others(&[self.leader]).into_iter().try_for_each(|server| nemesis.start(server))?;
        let mut client = Client::at(nemesis.load, self.victim);
        match nemesis
            .within(RECOVERY_TIME, |_| client.perform(&write.key, &KvInput::Get) != Outcome::Unknown)?
        {
            true => Ok(()),
            false => {
                Err(Exit::Unanswered(UnansweredRead { key: write.key.clone(), down: Some(self.leader) }))
            }
        }
    }
}

impl Mistake<'_> {
    fn describe(&self) -> String {
        match self {
            Mistake::DeleteFile(name) => format!("its {name} was deleted"),
            Mistake::DeleteFolder => "its folder was deleted".into(),
            Mistake::Restore(_) => "an older copy of its folder was restored".into(),
        }
    }

    fn make(&self, folder: &Path) -> Result<(), Exit> {
        match self {
            Mistake::DeleteFile(name) => {
                let path = folder.join(name);
                fs::remove_file(&path).map_err(failure("remove", &path))
            }
            Mistake::DeleteFolder => fs::remove_dir_all(folder).map_err(failure("remove", folder)),
            Mistake::Restore(copy) => write_files(folder, copy),
        }
    }

    /// True if the mistake takes away something that the server had saved in `files`.
    fn loses_state(&self, files: &Files) -> bool {
        match self {
            Mistake::DeleteFile(name) => *name == STORE,
            Mistake::DeleteFolder => true,
            // A buggy Raft may have saved nothing since the copy was made.
            Mistake::Restore(copy) => *copy != files,
        }
    }
}

fn read_files(folder: &Path) -> Result<Files, Exit> {
    let read = |entry: io::Result<fs::DirEntry>| {
        let entry = entry?;
        Ok((entry.file_name(), fs::read(entry.path())?))
    };
    fs::read_dir(folder).and_then(|entries| entries.map(read).collect()).map_err(failure("read", folder))
}

/// Replaces a folder, which need not exist, with one that contains `files`.
fn write_files(folder: &Path, files: &Files) -> Result<(), Exit> {
    let write = || {
        if folder.exists() {
            fs::remove_dir_all(folder)?;
        }
        fs::create_dir(folder)?;
        files.iter().try_for_each(|(name, content)| fs::write(folder.join(name), content))
    };
    write().map_err(failure("write", folder))
}

fn failure(what: &str, path: &Path) -> impl FnOnce(io::Error) -> Exit {
    move |error| Exit::Error(Error::file(what, path, &error))
}
