//! Panics in the kit's own code. They are reported as kit bugs, and never blamed on the student.

use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use labgrading::{Class, Evidence, FailureReport, Outcome, Test};
use parking_lot::Mutex;

use crate::rule;
use crate::violation::Violation;

/// The source line and message of the last panic outside a simulation.
static LAST: Mutex<Option<String>> = Mutex::new(None);

/// Installs a hook that records the location of each panic in the kit's own code.
pub(crate) fn install_hook() {
    static WATCHED: Once = Once::new();
    WATCHED.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let payload = info.payload();
            let text = payload.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
            let line = info.location().map(|place| format!("{}:{}", place.file(), place.line()));
            *LAST.lock() = Some(format!("{}: {text}", line.as_deref().unwrap_or("an unknown line")));
            previous(info);
        }));
    });
}

/// Runs kit code. If it panics, returns the source line and message.
pub(crate) fn caught<R>(work: impl FnOnce() -> R) -> Result<R, String> {
    panic::catch_unwind(AssertUnwindSafe(work)).map_err(|_| last())
}

/// The source line and message of the last panic.
pub(crate) fn last() -> String {
    LAST.lock().clone().unwrap_or_else(|| "an unknown line".into())
}

/// The violation for a simulation that has panicked.
pub(crate) fn violation() -> Violation {
    Violation::new(rule::KIT, "a verdict", format!("the kit itself failed, at {}", last()))
}

/// The outcome of a test that the kit could not finish.
pub(crate) fn outcome(test: &Test, fault: &str) -> Outcome {
    let summary = format!("the kit itself failed, at {fault}");
    let report = format!("FAIL {}  ({})\n  {summary}\n  {NOT_YOUR_BUG}\n", test.id, Class::KitFault);
    Outcome::Failed(FailureReport {
        class: Class::KitFault,
        cause: summary.clone(),
        evidence: Evidence::Act,
        summary,
        report,
    })
}

/// The closing text of a report on a kit bug.
pub(crate) const NOT_YOUR_BUG: &str =
    "This is a bug in the kit, not in your code. Please report it, and include this text and your files.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_in_the_kits_own_code_names_its_line() {
        install_hook();
        let line = line!() + 1;
        let fault = caught(|| panic!("no event {}", 7)).expect_err("it panics");
        assert_eq!(fault, format!("tests/harness/core/src/judge/kit_panics.rs:{line}: no event 7"));
        assert_eq!(caught(|| 7), Ok(7));
    }
}
