//! Habits: harmless substitutions that make a solution look more like a student's. One is made after a bug's patch, to
//! check that the tests also catch the bug in such code. `staff/ci/habits` chooses it with [`VARIABLE`].
//!
//! A substitution keeps every line's number, so a bug's changed lines stay where they are.

use std::collections::BTreeMap;
use std::path::Path;
use std::{env, fs};

use lab::Error;
use lab::kit::Kit;
use lab::students::up_to_lab;
use lablauncher::code::REFERENCE;
use labworktree::{Overlay, WorkTree};
use serde::Deserialize;

/// The environment variable that names a habit.
const VARIABLE: &str = "LAB_HABIT";

/// The file that lists the bugs which need not be caught with a habit.
pub(super) const EXCEPTIONS: &str = "staff/bugs/habits.toml";

/// What [`Habit::Timeouts`] appends to each file that makes a call.
const CALL_OR_GIVE_UP: &str = "
trait CallOrGiveUp {
    fn call_or_give_up<R: labrpc::Request + Clone>(&self, request: &R) -> Option<R::Reply>;
}

#[labrpc::traced]
impl CallOrGiveUp for labrpc::Peer {
    fn call_or_give_up<R: labrpc::Request + Clone>(&self, request: &R) -> Option<R::Reply> {
        let peer = self.clone();
        let request = request.clone();
        let (sender, receiver) = labrpc::channel::bounded(1);
        labrpc::thread::spawn(move || {
            let reply = peer.call(&request);
            let _ = sender.send(reply);
        });
        let timeout = labrpc::channel::after(std::time::Duration::from_millis(200));
        labrpc::channel::select! {
            recv(receiver) -> reply => reply.ok().flatten(),
            recv(timeout) -> _ => None,
        }
    }
}
";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Habit {
    /// Each of Raft's calls runs on a helper thread, passes its reply through a channel, and gives up after 200 ms.
    Timeouts,
    /// A service's data and sessions are `HashMap`s.
    HashMaps,
}

/// The bugs that need not be caught with a habit. Each list maps an ID to the reason.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Exceptions {
    /// With the habit, these are correct, and must pass.
    pub(super) harmless: BTreeMap<String, String>,
    /// Known gaps: these still do harm with the habit, and pass.
    pub(super) missed: BTreeMap<String, String>,
    /// With the habit, these do not compile.
    pub(super) inapplicable: BTreeMap<String, String>,
}

impl Exceptions {
    /// What it means that this bug passes, if it is expected to.
    pub(super) fn expected_pass(&self, id: &str) -> Option<&'static str> {
        if self.harmless.contains_key(id) {
            Some("harmless with this habit")
        } else if self.missed.contains_key(id) {
            Some("missed with this habit, which is a known gap")
        } else {
            None
        }
    }
}

impl Habit {
    /// The habit that the environment names, if any.
    pub(crate) fn chosen() -> Result<Option<Habit>, Error> {
        let Some(name) = env::var_os(VARIABLE) else { return Ok(None) };
        match [Habit::Timeouts, Habit::HashMaps].into_iter().find(|habit| name == habit.name()) {
            Some(habit) => Ok(Some(habit)),
            None => Err(Error::Usage(format!("{VARIABLE} must be `timeouts` or `hash-maps`, or be unset"))),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Habit::Timeouts => "timeouts",
            Habit::HashMaps => "hash-maps",
        }
    }

    /// True if it changes the code of the lab with this short name.
    fn changes(self, lab: &str) -> bool {
        match self {
            Habit::Timeouts => lab == "raft",
            Habit::HashMaps => lab == "kv" || lab == "shard",
        }
    }

    /// True if it changes any code that the tests of a lab run.
    pub(super) fn affects(self, lab: &str) -> bool {
        up_to_lab(lab).iter().any(|lab| self.changes(lab.short_name()))
    }

    pub(super) fn exceptions(self, kit: &Kit) -> Result<Exceptions, Error> {
        let path = kit.root().join(EXCEPTIONS);
        let text = fs::read_to_string(&path).map_err(|error| Error::file("read", &path, &error))?;
        let mut all: BTreeMap<String, Exceptions> =
            toml::from_str(&text).map_err(|error| Error::Kit(format!("{EXCEPTIONS}: {error}")))?;
        Ok(all.remove(self.name()).unwrap_or_default())
    }

    /// `overlay`, with the substitution made in its files and in the rest of the reference.
    pub(super) fn added_to(self, overlay: &Overlay, tree: &WorkTree) -> Overlay {
        let mut changed = overlay.clone();
        for (path, content) in tree.files() {
            if path.starts_with(REFERENCE) && !overlay.hides(path) {
                changed.files.push((path.clone(), content.clone()));
            }
        }
        for (path, content) in &mut changed.files {
            *content = self.substituted(path, &String::from_utf8_lossy(content)).into_bytes();
        }
        changed
    }

    /// The `code` of a file, with the substitution made if the file is in a lab's folder of the reference or of a bundle.
    pub(super) fn substituted(self, path: &Path, code: &str) -> String {
        let lab = path.strip_prefix("staff").ok().and_then(|inside| inside.iter().nth(1)?.to_str());
        if !lab.is_some_and(|lab| self.changes(lab)) {
            return code.into();
        }
        match self {
            Habit::Timeouts => {
                let changed = code
                    .replace("].call(", "].call_or_give_up(")
                    .replace("peer.call(", "peer.call_or_give_up(");
                if changed == code { changed } else { changed + CALL_OR_GIVE_UP }
            }
            Habit::HashMaps => code
                .replace("BTreeMap<String, String>", "std::collections::HashMap<String, String>")
                .replace("BTreeMap<ClientId,", "std::collections::HashMap<ClientId,"),
        }
    }
}

#[cfg(test)]
mod tests {
    use labgrading::Catalog;

    use super::*;
    use crate::bugs::collection::Collection;

    fn reference_with(habit: Habit, file: &str) -> [String; 2] {
        let path = Path::new(REFERENCE).join(file);
        let code = fs::read_to_string(Kit::find().unwrap().root().join(&path)).unwrap();
        [habit.substituted(&path, &code), code]
    }

    #[test]
    fn every_call_of_the_reference_raft_gives_up_and_no_other() {
        for file in ["raft/election.rs", "raft/replication.rs"] {
            let [changed, original] = reference_with(Habit::Timeouts, file);
            let calls = changed.strip_suffix(CALL_OR_GIVE_UP).unwrap();
            assert!(!calls.contains(".call(") && calls.lines().count() == original.lines().count());
        }
        let [changed, original] = reference_with(Habit::Timeouts, "kv/client.rs");
        assert_eq!(changed, original);
    }

    #[test]
    fn the_data_and_the_sessions_of_both_services_become_hash_maps() {
        for file in ["kv/server.rs", "shard/shards.rs"] {
            let [changed, _] = reference_with(Habit::HashMaps, file);
            for field in ["data", "sessions"] {
                assert!(changed.contains(&format!("    {field}: std::collections::HashMap<")), "{file}");
            }
        }
    }

    #[test]
    fn every_exception_names_a_bug() {
        let kit = Kit::find().unwrap();
        let collection = Collection::read(&Catalog::load().unwrap(), &kit).unwrap();
        for habit in [Habit::Timeouts, Habit::HashMaps] {
            let Exceptions { harmless, missed, inapplicable } = habit.exceptions(&kit).unwrap();
            for id in harmless.keys().chain(missed.keys()).chain(inapplicable.keys()) {
                assert_eq!(collection.bug(id).unwrap().id, *id);
            }
        }
    }
}
