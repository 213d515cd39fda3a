//! Keeps an update from adding solutions unnoticed. Once students have pulled them, that cannot be undone.

use lab::Error;
use lab::students::modules;
use labgrading::{find_todos, is_of_module};
use labrelease::Files;

use crate::stderr;

/// The students' modules in which `new` leaves less to write than `old`.
pub(super) fn added(old: &Files, new: &Files) -> Vec<&'static str> {
    let is_solved =
        |module: &&str| todos(new, module).is_some_and(|left| left < todos(old, module).unwrap_or(1));
    modules().filter(is_solved).collect()
}

/// The number of `todo!`s in a module; `None` if the kit lacks the module.
pub(super) fn todos(kit: &Files, module: &str) -> Option<usize> {
    let files = kit.iter().filter(|(path, _)| is_of_module(path, module));
    files.map(|(_, code)| find_todos(&String::from_utf8_lossy(code)).len()).reduce(|sum, count| sum + count)
}

/// Asks whether to add the solutions of `modules`.
///
/// # Errors
///
/// Unless the user agrees, which they cannot in a script.
pub(super) fn confirm(modules: &[&str]) -> Result<(), Error> {
    let text = format!("This update gives students the solution of:\n  {}", modules.join("\n  "));
    if stderr::confirm(&text)? {
        return Ok(());
    }
    Err(Error::Usage(format!("{text}\nIf they should have it, add --add-solutions.\nnothing was written")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kit(raft: &str, server: &str) -> Files {
        [("labraft/src/raft.rs".into(), raft.into()), ("labkv/src/server.rs".into(), server.into())].into()
    }

    #[test]
    fn a_partial_solution_counts_but_a_fix_to_a_provided_one_does_not() {
        let old = kit("fn given() {}", "todo!(); todo!()");
        assert_eq!(added(&old, &kit("fn fixed() {}", "todo!()")), ["labkv/src/server"]);
    }
}
