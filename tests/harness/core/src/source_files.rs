//! Decides whose code a source file is, and holds the hashes of the files under test.

use std::sync::OnceLock;

/// The part of the program that a file belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// The kit's machinery, in which a panic is a bug of the kit, whatever a server does.
    Kit,
    /// A test, or a library that panics on invalid arguments: std, labrpc's facade, or a lab's contract.
    Provided,
    /// The student's Raft.
    Raft,
    /// The student's replicated service.
    Service,
    /// Any other code of the student, such as a client.
    Other,
}

/// The folders of labrpc behind its facade.
const SIMULATOR: [&str; 7] = ["disk", "host", "kernel", "net", "nodes", "record", "sim"];

/// Classifies a path, which may end with a line and a column.
pub(crate) fn part_of(path: &str) -> Part {
    let path = labrpc::watching::source_file(path);
    let parts = Vec::from_iter(path.split('/').map(|part| part.split(".rs").next().unwrap_or(part)));
    match parts[..] {
        ["labrpc", "src", folder, _, ..] if SIMULATOR.contains(&folder) => Part::Kit,
        ["tests", "harness", ..] | ["tools", ..] => Part::Kit,
        ["" | "labrpc" | "tests", ..] | [_, "tests", ..] | ["labraft", "src", "persister"] => Part::Provided,
        [drive, ..] if drive.ends_with(':') => Part::Provided,
        _ if parts.contains(&"raft") => Part::Raft,
        _ if parts.iter().any(|part| ["server", "replica", "shards"].contains(part)) => Part::Service,
        _ => Part::Other,
    }
}

/// True for a path in the code under test.
pub fn is_students(path: &str) -> bool {
    !matches!(part_of(path), Part::Kit | Part::Provided)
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
            ("labshard/tests/shard_4a/main.rs", Part::Provided),
            ("labraft/src/raft.rs:80:9", Part::Raft),
            ("labraft/src/raft/server.rs", Part::Raft),
            ("labshard/src/replica.rs:7", Part::Service),
            ("labkv/src/client.rs", Part::Other),
        ] {
            assert_eq!(part_of(path), part, "{path}");
        }
    }
}
