//! Catches panics outside a simulation. Those of the kit's own code are reported as kit bugs, and never blamed on the student.

use std::fmt::{self, Display};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use parking_lot::Mutex;

use crate::rule;
use crate::violation::Violation;

/// A panic outside a simulation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Panic {
    pub(crate) line: String,
    pub(crate) message: String,
}

impl Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.line, self.message)
    }
}

impl Panic {
    pub(crate) fn as_kit_fault(&self) -> Violation {
        Violation::new(rule::KIT, "a verdict", format!("the kit itself failed, at {self}"))
    }
}

const UNKNOWN_LINE: &str = "an unknown line";

static LAST: Mutex<Option<Panic>> = Mutex::new(None);

/// Installs a hook that records each panic outside a simulation.
pub(crate) fn install_hook() {
    static WATCHED: Once = Once::new();
    WATCHED.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let payload = info.payload();
            let text = payload.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
            let line = info.location().map(|place| format!("{}:{}", place.file(), place.line()));
            *LAST.lock() = Some(Panic { line: line.unwrap_or(UNKNOWN_LINE.into()), message: text.into() });
            previous(info);
        }));
    });
}

/// Runs `work`, and returns its panic if it has one.
pub(crate) fn caught<R>(work: impl FnOnce() -> R) -> Result<R, Panic> {
    let unknown = || Panic { line: UNKNOWN_LINE.into(), message: "no message".into() };
    panic::catch_unwind(AssertUnwindSafe(work)).map_err(|_| LAST.lock().clone().unwrap_or_else(unknown))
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
        assert_eq!(
            fault.to_string(),
            format!("tests/harness/core/src/judge/kit_panics.rs:{line}: no event 7")
        );
        assert_eq!(caught(|| 7), Ok(7));
    }
}
