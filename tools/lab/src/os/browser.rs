//! Opens a page in the user's browser.
//!
//! Runs the system's own opener, because an extra crate would slow down every first build.

use std::path::{self, Path};
use std::process::{Command, Stdio};

/// Opens a file with its default program. Returns false if there is none.
pub(crate) fn open(file: &Path) -> bool {
    let opener = if cfg!(target_os = "macos") {
        "open"
    } else if cfg!(windows) {
        "explorer"
    } else {
        "xdg-open"
    };
    // On Windows, this also replaces `/`, which Explorer would interpret as the start of an option.
    let Ok(file) = path::absolute(file) else { return false };
    Command::new(opener).arg(file).stdout(Stdio::null()).stderr(Stdio::null()).spawn().is_ok()
}
