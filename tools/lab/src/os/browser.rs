//! Opens a page in the user's browser: the one in `$BROWSER`, or else the system's default.

use std::env;
use std::fs;
use std::io::{self, Write};
use std::path::{self, Path, PathBuf};

use crate::terminal::say;

/// Opens a file in a browser. If that fails, prints the reason and returns false.
pub(crate) fn open(file: &Path) -> bool {
    // Under WSL, a Windows program cannot open our paths. The library translates an absolute one for the default browser.
    let is_usable = |browser: &String| !browser.is_empty() && (cfg!(windows) || !browser.ends_with(".exe"));
    let browser = env::var("BROWSER").ok().filter(is_usable);
    let page = path::absolute(file).unwrap_or_else(|_| file.to_owned());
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

/// A page that redirects to a URL, and that only its owner can read. It is deleted when this is dropped.
#[derive(Debug)]
pub struct Redirection(PathBuf);

impl Redirection {
    /// Opens a URL that contains a secret, which other users could read on the browser's command line. If that fails, prints the
    /// reason. A browser that is a Snap has its own `/tmp`, so `folder` should be in the kit.
    pub fn open(url: &str, folder: &Path) -> Option<Redirection> {
        let redirection = Redirection(folder.join(format!("play-{}.html", std::process::id())));
        if let Err(error) = fs::create_dir_all(folder).and_then(|()| redirection.write(url)) {
            say(format_args!("cannot write {}; open the page yourself\n  {error}", redirection.0.display()));
            return None;
        }
        open(&redirection.0).then_some(redirection)
    }

    fn write(&self, url: &str) -> io::Result<()> {
        // A process that was killed may have left one.
        _ = fs::remove_file(&self.0);
        let mut options = fs::OpenOptions::new();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        write!(
            options.write(true).create_new(true).open(&self.0)?,
            "<!doctype html><meta charset=utf-8><meta http-equiv=refresh content=\"0;url={url}\">\
             <title>raftlab</title><a href=\"{url}\">Open the page</a>"
        )
    }
}

impl Drop for Redirection {
    fn drop(&mut self) {
        _ = fs::remove_file(&self.0);
    }
}
