//! Decides whose code a source file is. The harness and `cargo lab` both ask here.

use crate::Lab;

/// Whose code a source file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Owner {
    /// A module that students write, according to the catalogue.
    Student,
    /// Other code under test, such as the staff's solution, a variant, a known bug or an experiment.
    Staff,
    /// A graded test.
    Test,
    /// A library that panics on invalid arguments: std, labrpc's facade, or a lab's contract.
    Provided,
    /// The kit's machinery, in which a panic is a bug of the kit, whatever a server does.
    Kit,
}

/// The folders of labrpc behind its facade.
const SIMULATOR: [&str; 7] = ["disk", "host", "kernel", "net", "nodes", "record", "sim"];

impl Owner {
    /// Classifies a file in a kit with these labs. `path` is separated by `/`, and is relative to the kit unless the
    /// file is outside it.
    pub fn of(path: &str, labs: &[Lab]) -> Owner {
        if labs.iter().flat_map(|lab| &lab.modules).any(|module| is_of_module(path, module)) {
            return Owner::Student;
        }
        match Vec::from_iter(path.split('/'))[..] {
            ["labrpc", "src", folder, _, ..] if SIMULATOR.contains(&folder) => Owner::Kit,
            ["tests", "harness", ..] | ["tools", ..] => Owner::Kit,
            ["" | "labrpc", ..] => Owner::Provided,
            ["tests", ..] | [_, "tests", ..] | ["staff", "hidden", ..] => Owner::Test,
            ["library", "alloc" | "core" | "std", "src", ..] => Owner::Provided,
            [drive, ..] if drive.ends_with(':') => Owner::Provided,
            _ if labs.iter().any(|lab| is_of_module(path, &lab.package)) => Owner::Provided,
            _ => Owner::Staff,
        }
    }

    /// True for the code that a test judges.
    pub fn is_under_test(self) -> bool {
        matches!(self, Owner::Student | Owner::Staff)
    }
}

/// True if the file at `path` belongs to `module`, which is a file, a folder, or both. Both paths are relative to the
/// kit.
pub fn is_of_module(path: &str, module: &str) -> bool {
    path.strip_prefix(module).is_some_and(|rest| rest == ".rs" || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lab(package: &str, module: &str) -> Lab {
        let (id, title, modules) = (String::new(), String::new(), vec![format!("{package}/src/{module}")]);
        Lab { id, title, package: package.into(), modules, builds_on: None, extensions: Vec::new() }
    }

    #[test]
    fn each_file_has_one_owner() {
        let labs = [lab("labraft", "raft"), lab("course/paxos", "acceptor")];
        for (path, owner) in [
            ("labraft/src/raft.rs", Owner::Student),
            ("labraft/src/raft/tests/log.rs", Owner::Student),
            ("course/paxos/src/acceptor.rs", Owner::Student),
            ("staff/solutions/raft/mod.rs", Owner::Staff),
            ("staff/bundle007/raft/election.rs", Owner::Staff),
            ("labraft/src/lib.rs", Owner::Provided),
            ("labraft/src/raft_old.rs", Owner::Provided),
            ("course/paxos/src/messages.rs", Owner::Provided),
            ("labtoy/tests/toy_9a/main.rs", Owner::Test),
            ("tests/raft_2a/rules.rs", Owner::Test),
            ("staff/hidden/exam.rs", Owner::Test),
            ("labrpc/src/rng.rs", Owner::Provided),
            ("/rustc/1/library/core/src/num.rs", Owner::Provided),
            ("library/core/src/num.rs", Owner::Provided),
            ("C:/cargo/raft/lib.rs", Owner::Provided),
            ("labrpc/src/kernel/context.rs", Owner::Kit),
            ("tests/harness/core/src/lib.rs", Owner::Kit),
            ("tools/labtrace/src/causes.rs", Owner::Kit),
        ] {
            assert_eq!(Owner::of(path, &labs), owner, "{path}");
        }
    }
}
