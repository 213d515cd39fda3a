//! The first error in the student's last build, saved for hints, and advice on common errors.

use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::run::notes::{read_note, write_note};
use crate::students;

/// The file that stores the error.
const FILE: &str = "compile-error.json";

/// Errors with a certain cause that rustc cannot know: the fragments that its message contains, and the fix.
const KNOWN: [(&[&str], &str); 2] = [
    (&["no method named `unwrap` found for struct", "Guard<"], NO_POISONING),
    (&["no method named `expect` found for struct", "Guard<"], NO_POISONING),
];

const NO_POISONING: &str = "labrpc's locks return the guard itself, not a `Result` as std's do. Write \
    `self.state.lock()` without `.unwrap()` or `.expect(..)`, whatever else the compiler suggests.";

const FOREIGN_TYPE: &str = "Of the kit's types, only `PersistentState` and `Persister` are in your Raft's crate. For \
    any other type, write a function instead of this `impl`, such as `fn last_index(args: &AppendEntriesArgs)`, or \
    implement a trait of your own.";

/// Crates that students reach for, and what the labs have instead. The compiler suggests `cargo add`.
const OTHER_CRATES: [(&[&str], &str); 5] = [
    (&["log", "env_logger", "tracing_subscriber"], "For logging, use `tracing`, as in `tracing::info!(..)`."),
    (&["rand", "fastrand"], "For random numbers, use `labrpc::rng`."),
    (&["parking_lot", "crossbeam", "crossbeam_channel"], "Use `labrpc::sync` and `labrpc::channel`."),
    (&["bincode", "serde_json"], "To encode a value, use `labrpc::codec`."),
    (
        &["tokio", "futures", "itertools", "anyhow", "thiserror", "lazy_static", "once_cell"],
        "Use `std` and `labrpc`.",
    ),
];

/// The usual fixes for errors in concurrent code, by error code.
const USUAL: [(&[&str], &str); 3] = [
    (
        &["E0499", "E0502"],
        "If both borrows go through a lock's guard, each borrows the whole state. Copy the value that you read into a \
         local variable first, or write `let state = &mut *guard;` to borrow the fields separately.",
    ),
    (
        &["E0373", "E0521"],
        "A new thread can outlive the function that spawns it, so it cannot borrow `self` or a local variable. Clone the \
         `Arc` and the data that it needs, and pass a `move` closure.",
    ),
    (&["E0382"], "If a `move` closure took the value, give each closure its own clone, made just before it."),
];

/// An error that rustc reported.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CompileError {
    /// Such as `E0599`. Syntax errors have none.
    pub(crate) code: Option<String>,
    pub(crate) message: String,
}

impl CompileError {
    /// The fix, if the message leaves no doubt about the cause.
    pub(crate) fn known_fix(&self) -> Option<String> {
        if matches!(self.code.as_deref(), Some("E0432" | "E0433")) {
            for (crates, instead) in OTHER_CRATES {
                if crates.iter().any(|name| self.message.contains(&format!("`{name}`"))) {
                    return Some(format!(
                        "The labs use no other crates, so do not run `cargo add`. {instead}"
                    ));
                }
            }
        }
        if matches!(self.code.as_deref(), Some("E0116" | "E0117")) {
            return Some(FOREIGN_TYPE.into());
        }
        let matches = |fragments: &[&str]| fragments.iter().all(|fragment| self.message.contains(fragment));
        KNOWN.iter().find(|(fragments, _)| matches(fragments)).map(|(_, fix)| fix.to_string())
    }

    /// The error, and what to do about it.
    pub(crate) fn hint(&self) -> String {
        let code = self.code.as_deref();
        let usual = USUAL.iter().find(|(codes, _)| code.is_some_and(|code| codes.contains(&code)));
        let advice = self.known_fix().unwrap_or_else(|| {
            let usual = usual.map_or("Fix this error first: it may have caused the others.", |(_, fix)| fix);
            let explain =
                code.map(|code| format!("\n`rustc --explain {code}` describes this error, with examples."));
            format!("{usual}{}", explain.unwrap_or_default())
        });
        format!("Your code does not compile: {}\n\n{advice}\n", self.message)
    }
}

/// A failed build.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FailedBuild {
    /// The ID of the lab that does not compile.
    pub(crate) lab: String,
    /// The hash of its files when the build began.
    pub(crate) source: String,
    pub(crate) error: CompileError,
}

/// Saves a failed build, in place of any earlier one.
pub(crate) fn keep(kit: &Kit, build: &FailedBuild) -> Result<(), Error> {
    write_note(kit, FILE, build)
}

/// Forgets the failed build if it was of this lab, which has now compiled.
pub(crate) fn forget(kit: &Kit, lab: &str) -> Result<(), Error> {
    match read_note::<Option<FailedBuild>>(kit, FILE)? {
        Some(build) if build.lab == lab => write_note(kit, FILE, &None::<FailedBuild>),
        _ => Ok(()),
    }
}

/// The last failed build, unless its files have changed since.
pub(crate) fn current(kit: &Kit) -> Result<Option<FailedBuild>, Error> {
    let Some(build) = read_note::<Option<FailedBuild>>(kit, FILE)? else { return Ok(None) };
    let exists = !students::up_to_lab(&build.lab).is_empty();
    Ok((exists && build.source == kit.source(Code::STUDENT, &build.lab)?).then_some(build))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(code: Option<&str>, message: &str) -> CompileError {
        CompileError { code: code.map(String::from), message: message.into() }
    }

    #[test]
    fn only_a_certain_cause_gets_a_fix() {
        let fix = |message| error(None, message).known_fix();
        assert_eq!(fix("unresolved import `crate::Start`"), None);
        let on_guard = "no method named `unwrap` found for struct `labrpc::sync::MutexGuard<'_, State>` in the current scope";
        assert_eq!(fix(on_guard), Some(NO_POISONING.into()));
        assert_eq!(fix("no method named `unwrap` found for struct `Vec<u64>` in the current scope"), None);
    }

    #[test]
    fn a_missing_crate_gets_its_replacement_and_a_missing_import_nothing() {
        let fix = |code, message| error(Some(code), message).known_fix();
        assert!(
            fix("E0433", "cannot find module or crate `log` in this scope").unwrap().contains("`tracing`")
        );
        assert!(fix("E0432", "unresolved import `rand`").unwrap().contains("`labrpc::rng`"));
        assert_eq!(fix("E0433", "cannot find module or crate `thread` in this scope"), None);
        assert_eq!(fix("E0609", "no field `log` on type `State`"), None);
    }

    #[test]
    fn every_error_has_a_hint_about_itself() {
        let borrow = error(Some("E0502"), "cannot borrow `state` as mutable").hint();
        assert!(borrow.contains("&mut *guard") && borrow.contains("rustc --explain E0502"), "{borrow}");
        let syntax = error(None, "expected `;`").hint();
        assert!(syntax.contains("expected `;`") && !syntax.contains("--explain"), "{syntax}");
    }
}
