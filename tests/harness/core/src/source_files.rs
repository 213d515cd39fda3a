//! Classifies source locations for reports, and holds the hashes of the files under test.

use std::sync::OnceLock;

use labgrading::{Catalog, Lab, Owner};

/// The part of the program that a file belongs to: its [`Owner`] or, for code under test, its layer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// See [`Owner::Kit`].
    Kit,
    /// See [`Owner::Test`] and [`Owner::Provided`].
    Provided,
    /// The student's Raft.
    Raft,
    /// The student's replicated service.
    Service,
    /// Any other code of the student, such as a client.
    Other,
}

static LABS: OnceLock<Vec<Lab>> = OnceLock::new();

/// Supplies the catalogue's labs as the JSON that [`labgrading::write_tests`] generates, which saves parsing the catalogue.
pub fn register_labs(json: &str) {
    LABS.get_or_init(|| serde_json::from_str(json).expect("the build script has encoded the labs"));
}

/// The catalogue's labs; none if it is invalid. Call this before a run, so that no simulated thread has to parse it.
pub(crate) fn labs() -> &'static [Lab] {
    LABS.get_or_init(|| Catalog::load().map(|catalog| catalog.labs).unwrap_or_default())
}

/// The normalized path of a location, which may end with a line and a column.
fn file_of(location: &str) -> String {
    let mut path = labrpc::watching::source_file(location);
    path.truncate(path.rfind(".rs:").map_or(path.len(), |start| start + ".rs".len()));
    path
}

/// Whose code a location is. It is a path, which may end with a line and a column.
pub(crate) fn owner_of(location: &str) -> Owner {
    Owner::of(&file_of(location), labs())
}

/// Like [`owner_of`], but distinguishes the layers of the code under test.
pub(crate) fn part_of(location: &str) -> Part {
    let is_in = |module| is_in_module(location, module);
    match owner_of(location) {
        Owner::Kit => Part::Kit,
        owner if !owner.is_under_test() => Part::Provided,
        _ if is_in("raft") => Part::Raft,
        _ if ["server", "replica", "shards"].into_iter().any(is_in) => Part::Service,
        _ => Part::Other,
    }
}

/// True for a location in the module with this name, or in one of its submodules.
pub(crate) fn is_in_module(location: &str, module: &str) -> bool {
    file_of(location).trim_end_matches(".rs").split('/').any(|component| component == module)
}

/// True for a location in the code under test.
pub fn is_students(location: &str) -> bool {
    owner_of(location).is_under_test()
}

/// True for a location in the code under test, other than Raft's.
pub fn is_above_raft(location: &str) -> bool {
    matches!(part_of(location), Part::Service | Part::Other)
}

static HASHES: OnceLock<String> = OnceLock::new();

/// Makes traces carry the hashes in each lab's `SOURCE_FILES`.
pub fn register(labs: &[&str]) {
    HASHES.get_or_init(|| labs.concat());
}

pub(crate) fn hash_of(path: &str) -> Option<u32> {
    HASHES.get()?.split(';').find_map(|entry| entry.strip_prefix(path)?.strip_prefix('=')?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_has_one_part() {
        for (path, part) in [
            ("tools/labtrace/src/causes.rs:137:34", Part::Kit),
            (r"labrpc\src\kernel\context.rs:173:18", Part::Kit),
            ("labrpc/src/rng.rs:26:5", Part::Provided),
            ("/rustc/1/library/core/src/num.rs:1:1", Part::Provided),
            (r"C:\cargo\raft\lib.rs:1", Part::Provided),
            ("tests/harness/stages/src/../../../shard_4a/main.rs", Part::Provided),
            ("labraft/src/lib.rs:124:9", Part::Provided),
            ("labraft/src/../../staff/solutions/raft/mod.rs:9:1", Part::Raft),
            ("labraft/src/raft.rs:80:9", Part::Raft),
            ("labraft/src/raft/server.rs", Part::Raft),
            ("staff/bundle001/shard/replica.rs:7", Part::Service),
            ("labkv/src/client.rs", Part::Other),
        ] {
            assert_eq!(part_of(path), part, "{path}");
        }
    }
}
