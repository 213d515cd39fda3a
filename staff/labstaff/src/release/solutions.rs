//! Keeps an update from adding solutions unnoticed. Once students have pulled them, that cannot be undone.

use std::path::Path;

use lab::Error;
use lab::students::{labs, modules};
use labgrading::{find_todos, is_of_module};
use laboutput::quoted;
use labrelease::Files;

use super::ARCHIVE;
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

/// Asks whether to add the solutions of `modules`. Returns false if there is no terminal to ask in.
///
/// # Errors
///
/// Unless the user agrees.
pub(super) fn confirm(modules: &[&str]) -> Result<bool, Error> {
    stderr::confirm(&format!("This update gives students the solution of:\n  {}", modules.join("\n  ")))
}

/// The warning that the kit at `place`, which was `old`, now has the solutions of `modules`.
pub(super) fn warning(modules: &[&str], old: &Files, place: &Path, as_it_is: bool) -> String {
    let for_self_study = old.contains_key(ARCHIVE);
    let first = labs().iter().find(|lab| lab.modules.iter().any(|module| todos(old, module) != Some(0)));
    let start = first
        .filter(|lab| lab.builds_on.is_some() && for_self_study)
        .map(|lab| format!(" --start-at {}", lab.id));
    let restore = match (as_it_is, for_self_study) {
        (true, _) => "restore your skeletons, then ",
        (false, true) => "",
        (false, false) => "restore `first_lab` in tests/catalog.toml, then ",
    };
    let keep = if as_it_is { " --as-it-is" } else { "" };
    format!(
        "warning: this update has added the solution of:\n  {}\nDo not commit it unless students should have it.\n\
         To undo that, {restore}run:\n  cargo lab release {} --update --force{}{keep}",
        modules.join("\n  "),
        quoted(place),
        start.unwrap_or_default()
    )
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

    #[test]
    fn undoing_keeps_the_labs_that_were_provided_before() {
        let of_course = warning(&[], &kit("", "todo!()"), Path::new("kit"), false);
        assert!(
            of_course.contains("restore `first_lab`") && of_course.ends_with("release kit --update --force")
        );
        let undo = |raft| {
            let mut old = kit(raft, "todo!()");
            old.insert(ARCHIVE.into(), Vec::new());
            warning(&[], &old, Path::new("kit"), false)
        };
        assert!(undo("todo!()").ends_with("release kit --update --force"));
        assert!(undo("").ends_with("release kit --update --force --start-at 3"));
    }
}
