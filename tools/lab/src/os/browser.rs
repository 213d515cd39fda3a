//! Opens a page in the user's browser: the one in `$BROWSER`, or else the system's default.

use std::env;
use std::ffi::OsStr;
use std::path::{self, Path};

use crate::terminal::say;

/// Opens a file in a browser. If that fails, prints the reason and returns false.
pub(crate) fn open(file: &Path) -> bool {
    // Under WSL, the library translates an absolute path for the default browser.
    open_url(path::absolute(file).unwrap_or_else(|_| file.to_owned()))
}

/// Opens a URL in a browser. If that fails, prints the reason and returns false.
pub fn open_url(url: impl AsRef<OsStr>) -> bool {
    // Under WSL, a Windows program cannot open our paths.
    let is_usable = |browser: &String| !browser.is_empty() && (cfg!(windows) || !browser.ends_with(".exe"));
    // The browser is detached, so that the Ctrl-C that stops a server does not close it.
    let opened = match env::var("BROWSER").ok().filter(is_usable) {
        Some(browser) => {
            open::with_detached(url, &browser).map_err(|error| format!("BROWSER={browser}: {error}"))
        }
        None => open::that_detached(url).map_err(|error| error.to_string()),
    };
    if let Err(error) = &opened {
        say(format_args!("cannot start a browser; open the page yourself, or set BROWSER\n  {error}"));
    }
    opened.is_ok()
}
