//! Opens a page in the user's browser.
//!
//! Runs the system's own opener, because an extra crate would slow down every first build.

use std::io;
use std::path::{self, Path};
use std::process::{Command, Stdio};

/// Opens a file with its default program. Returns false if there is none.
pub(crate) fn open(file: &Path) -> bool {
    opener(file).and_then(|mut opener| opener.stdout(Stdio::null()).stderr(Stdio::null()).spawn()).is_ok()
}

fn opener(file: &Path) -> io::Result<Command> {
    let mut opener = Command::new(if cfg!(target_os = "macos") {
        "open"
    } else if cfg!(windows) {
        "explorer"
    } else {
        "xdg-open"
    });
    // On Windows, this also replaces `/`, which Explorer would interpret as the start of an option.
    opener.arg(path::absolute(file)?);
    Ok(opener)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_opener_gets_an_absolute_path_with_native_separators() {
        let opener = opener(Path::new("my pages/run.html")).unwrap();
        let expected = std::env::current_dir().unwrap().join("my pages").join("run.html");
        // Paths that differ only in their separators are equal, so compare strings.
        assert_eq!(Vec::from_iter(opener.get_args()), [expected.as_os_str()]);
    }
}
