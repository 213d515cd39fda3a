//! Opens a page in the user's browser.
//!
//! Runs the system's own opener, because an extra crate would slow down every first build.

use std::io;
use std::path::{self, Path};
use std::process::{Command, Stdio};

/// Opens a file with its default program. Returns false if there is none.
pub(crate) fn open(file: &Path) -> bool {
    opener(file).is_ok_and(|mut opener| opener.spawn().is_ok())
}

/// Opens a URL in the default browser. Returns false if there is none.
pub fn open_url(url: &str) -> bool {
    let mut opener = system_opener();
    // Otherwise, the Ctrl-C that stops a server would also close a browser that it has started.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut opener, 0);
    opener.arg(url).stdin(Stdio::null()).spawn().is_ok()
}

fn opener(file: &Path) -> io::Result<Command> {
    let mut opener = system_opener();
    // On Windows, this also replaces `/`, which Explorer would interpret as the start of an option.
    opener.arg(path::absolute(file)?);
    Ok(opener)
}

fn system_opener() -> Command {
    let mut opener = Command::new(if cfg!(target_os = "macos") {
        "open"
    } else if cfg!(windows) {
        "explorer"
    } else {
        "xdg-open"
    });
    opener.stdout(Stdio::null()).stderr(Stdio::null());
    opener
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
