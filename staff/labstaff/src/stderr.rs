//! Progress messages, warnings and questions on standard error.

use std::io::Write;
use std::path::Path;

use lab::Error;
use lab::terminal::question::{ask_to_continue, can_ask};
use labtrace::report::wrap;

/// The number of names to list when space is limited.
const NAMES_SHOWN: usize = 3;

/// Prints a line to standard error.
pub fn say(text: &str) {
    if cfg!(test) {
        // The test harness captures only this macro's output.
        return eprintln!("{text}");
    }
    // Ignore the error if standard error is closed.
    let _ = writeln!(anstream::stderr(), "{text}");
}

/// States a `consequence`, and asks whether to continue. Returns false without a terminal, where nobody can answer.
///
/// # Errors
///
/// If the user declines.
pub(crate) fn confirm(consequence: &str) -> Result<bool, Error> {
    if cfg!(test) || !can_ask() {
        return Ok(false);
    }
    say(consequence);
    ask_to_continue().map(|()| true)
}

/// Wraps a message to 80 columns, leaving room for the prefix of an error. Continuation lines are indented.
pub fn folded(text: &str) -> String {
    const WIDTH: usize = 80 - "cargo lab: ".len();
    text.lines().map(|line| wrap(line, WIDTH).join("\n  ")).collect::<Vec<_>>().join("\n")
}

/// The first few names, and a count of the rest.
pub(crate) fn shortened(names: &[impl AsRef<str>]) -> String {
    let shown: Vec<&str> = names.iter().take(NAMES_SHOWN).map(AsRef::as_ref).collect();
    // Names may contain commas, as in `Müller, Jörg`.
    let shown = shown.join(if shown.iter().any(|name| name.contains(',')) { "; " } else { ", " });
    match names.len().saturating_sub(NAMES_SHOWN) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// A path, relative to the current folder if it is inside it.
pub(crate) fn near(path: &Path) -> &Path {
    let here = std::env::current_dir().ok();
    here.and_then(|here| path.strip_prefix(here).ok()).unwrap_or(path)
}
