//! The reference with all its mutants embedded, each behind a switch.

use std::path::PathBuf;

use lab::Error;
use lab::kit::Kit;
use lab::students::labs;
use lablauncher::code::{REFERENCE, reference_of};
use labquiz::mutation::{Guard, Mutated, Operators, Source};

/// The methods that return a guard for a server's state.
const LOCKS: &[&str] = &["lock", "lock_in_term"];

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

/// Reads the reference and finds all mutants.
pub(super) fn mutate(kit: &Kit) -> Result<Mutated, Error> {
    let mut mutated = Mutated::default();
    for (name, guard) in FILES {
        let path = PathBuf::from(REFERENCE).join(name);
        // A course may have removed a lab from its catalogue.
        let Some(lab) = labs().iter().find(|lab| path.starts_with(reference_of(lab))) else { continue };
        let whole = kit.root().join(&path);
        let text = std::fs::read_to_string(&whole).map_err(|error| Error::file("read", &whole, &error))?;
        let operators = Operators::All { guard, locks: LOCKS };
        mutated
            .add(Source { lab, path, label: name.into(), text, operators, appendix: open(guard) })
            .map_err(Error::Kit)?;
    }
    Ok(mutated)
}

/// The function with which a file's mutants release the lock.
fn open(guard: Guard) -> String {
    let (held, waits) = match guard {
        Guard::Own(held) => (held, "state.wait_for(&labrpc::sync::Condvar::new(), span)"),
        Guard::Foreign(held) => (held, "labrpc::sync::Condvar::new().wait_for(state, span)"),
        Guard::Untracked => return String::new(),
    };
    // The delay stays within the slack allowed for heartbeats, and is usually short so as not to slow the server.
    format!(
        "
fn open(state: &mut {held}) {{
    use std::time::Duration;
    let most = Duration::from_micros(if labrpc::rng::chance(0.1) {{ 100_000 }} else {{ 200 }});
    let span = labrpc::rng::duration(Duration::ZERO..most);
    {waits};
}}
"
    )
}
