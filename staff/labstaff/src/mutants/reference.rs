//! The reference with all its mutants embedded, each behind a switch.

use std::collections::BTreeSet;
use std::path::PathBuf;

use labworktree::{Overlay};
use lab::Error;
use lab::kit::Kit;
use lablauncher::code::REFERENCE;

use super::edits::{Edited, Edits};
use super::find::{self, Guard};
use super::mutant::Mutant;

/// The environment variable that selects the mutant for a test process.
pub(super) const VARIABLE: &str = "LAB_MUTANT";

/// The guard types of Raft, the service and the distributed lock.
const RAFT: Guard = Guard::Own("crate::raft::storage::StateGuard<'_>");
const SERVICE: Guard = Guard::Foreign("labrpc::sync::MutexGuard<'_, State>");
const LOCK: Guard = Guard::Foreign("labrpc::sync::MutexGuard<'_, Option<Held>>");

/// The reference files to mutate, with their guard types. Add new files at the end, so that existing
/// mutants keep their numbers.
const FILES: [(&str, Guard); 18] = [
    ("raft/mod.rs", RAFT),
    ("raft/election.rs", RAFT),
    ("raft/follower.rs", RAFT),
    ("raft/replication.rs", RAFT),
    ("raft/apply.rs", RAFT),
    ("raft/snapshot.rs", RAFT),
    ("raft/reads.rs", RAFT),
    ("raft/log.rs", Guard::Untracked),
    ("raft/storage.rs", Guard::Untracked),
    ("kv/server.rs", SERVICE),
    ("kv/client.rs", SERVICE),
    ("kv/lock.rs", LOCK),
    ("shard/shards.rs", Guard::Untracked),
    ("shard/replica.rs", Guard::Untracked),
    ("shard/remote.rs", Guard::Untracked),
    ("shard/controller.rs", Guard::Untracked),
    ("shard/shard_client.rs", Guard::Untracked),
    ("raft/membership.rs", RAFT),
];

/// The reference with all its mutants.
pub(super) struct Mutated {
    pub(super) files: Vec<MutatedFile>,
    pub(super) mutants: Vec<Mutant>,
}

pub(super) struct MutatedFile {
    /// The file's path within the kit.
    pub(super) path: PathBuf,
    source: String,
    edits: Edits,
    guard: Guard,
}

impl Mutated {
    /// Reads the reference and finds all mutants.
    pub(super) fn read(kit: &Kit) -> Result<Mutated, Error> {
        let mut mutated = Mutated { files: Vec::new(), mutants: Vec::new() };
        for (name, guard) in FILES {
            let path = PathBuf::from(REFERENCE).join(name);
            let whole = kit.root().join(&path);
            let source =
                std::fs::read_to_string(&whole).map_err(|error| Error::file("read", &whole, &error))?;
            let found = find::find(name, &source, guard, mutated.mutants.len() + 1)
                .map_err(|error| Error::Kit(format!("{}: {error}", path.display())))?;
            let (edits, mutants) = (found.edits, found.mutants);
            mutated.mutants.extend(mutants);
            mutated.files.push(MutatedFile { path, source, edits, guard });
        }
        Ok(mutated)
    }

    /// The files with these mutants embedded. A process runs the mutant that its environment selects, or else
    /// `default`.
    pub(super) fn overlay(&self, wanted: &BTreeSet<usize>, default: usize) -> Overlay {
        let text = |file: &MutatedFile| {
            (file.path.clone(), (file.with(wanted).text + &switch(file.guard, default)).into_bytes())
        };
        Overlay { files: self.files.iter().map(text).collect(), ..Overlay::default() }
    }
}

impl MutatedFile {
    /// The file with these mutants embedded.
    pub(super) fn with(&self, wanted: &BTreeSet<usize>) -> Edited {
        self.edits.apply(&self.source, |mutant| wanted.contains(&mutant))
    }
}

/// The number in a name such as `mutant-17`.
pub(crate) fn number_of(name: &str) -> Option<usize> {
    name.strip_prefix("mutant-")?.parse().ok()
}

/// The reference with a single mutant, which is always enabled.
pub(crate) fn overlay_of(kit: &Kit, name: &str) -> Result<Overlay, Error> {
    let mutated = Mutated::read(kit)?;
    let mutant = mutated.mutants.iter().find(|mutant| Some(mutant.number) == number_of(name));
    let mutant = mutant.ok_or_else(|| {
        Error::Usage(format!("there is no {name}; there are mutant-1 to mutant-{}", mutated.mutants.len()))
    })?;
    Ok(mutated.overlay(&BTreeSet::from([mutant.number]), mutant.number))
}

/// The code appended to a file to select its mutants and to release the lock.
fn switch(guard: Guard, default: usize) -> String {
    let switch = format!(
        "
fn mutant(number: u32) -> bool {{
    static MUTANT: std::sync::LazyLock<u32> = std::sync::LazyLock::new(|| {{
        std::env::var(\"{VARIABLE}\").ok().and_then(|number| number.parse().ok()).unwrap_or({default})
    }});
    *MUTANT == number
}}
"
    );
    let (held, waits) = match guard {
        Guard::Own(held) => (held, "state.wait_for(&labrpc::sync::Condvar::new(), span)"),
        Guard::Foreign(held) => (held, "labrpc::sync::Condvar::new().wait_for(state, span)"),
        Guard::Untracked => return switch,
    };
    // The delay stays within the slack allowed for heartbeats, and is usually short so as not to slow the server.
    let open = format!(
        "
fn open(state: &mut {held}) {{
    use std::time::Duration;
    let most = Duration::from_micros(if labrpc::rng::chance(0.1) {{ 100_000 }} else {{ 200 }});
    let span = labrpc::rng::duration(Duration::ZERO..most);
    {waits};
}}
"
    );
    switch + &open
}
