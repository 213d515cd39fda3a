//! Opens a page in the user's browser: the one in `$BROWSER`, or else the system's default.

use std::env;
use std::ffi::OsStr;
use std::path::{self, Path};

use crate::terminal::say;

/// Opens a file in a browser. If that fails, prints the reason and returns false.
pub(crate) fn open(file: &Path) -> bool {
    // Under WSL, a Windows program cannot open our paths. The library translates an absolute one for the default browser.
    let browser = chosen().filter(|browser| cfg!(windows) || !browser.ends_with(".exe"));
    open_in(browser, path::absolute(file).unwrap_or_else(|_| file.to_owned()))
}

/// Opens a URL in a browser. If that fails, prints the reason and returns false.
pub fn open_url(url: &str) -> bool {
    open_in(chosen(), url)
}

fn chosen() -> Option<String> {
    env::var("BROWSER").ok().filter(|browser| !browser.is_empty())
}

fn open_in(browser: Option<String>, page: impl AsRef<OsStr>) -> bool {
    // The browser is detached, so that the Ctrl-C that stops a server does not close it.
    let opened = match browser {
        Some(browser) => open::with_detached(page, browser),
        None => open::that_detached(page),
    };
    if let Err(error) = &opened {
        say(format_args!("cannot start a browser; open the page yourself, or set BROWSER\n  {error}"));
    }
    opened.is_ok()
}
