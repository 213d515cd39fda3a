//! Progress messages and warnings on standard error.

use std::io::Write;
use std::path::Path;

use lab::terminal::wrapped;

/// The number of names to list when space is limited.
const NAMES_SHOWN: usize = 3;

/// Prints a line to standard error.
pub(crate) fn say(text: &str) {
    if cfg!(test) {
        // The test harness captures only this macro's output.
        return eprintln!("{text}");
    }
    // Ignore the error if standard error is closed.
    let _ = writeln!(anstream::stderr(), "{text}");
}

/// Wraps a message to 80 columns, leaving room for the prefix of an error. Continuation lines are indented.
pub(crate) fn folded(text: &str) -> String {
    const WIDTH: usize = 80 - "cargo lab: ".len();
    text.lines().map(|line| wrapped(line, WIDTH).join("\n  ")).collect::<Vec<_>>().join("\n")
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

/// Quotes a path for the shell.
pub(crate) fn quoted(path: &Path) -> String {
    let path = path.display().to_string();
    let is_plain = |letter: char| letter.is_alphanumeric() || "/._-~".contains(letter);
    if path.chars().all(is_plain) { path } else { format!("'{}'", path.replace('\'', "'\\''")) }
}
