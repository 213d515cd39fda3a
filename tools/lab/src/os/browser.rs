//! Opens a page in the user's browser: the one in `$BROWSER`, or else the system's default.
//!
//! Runs the system's own opener, because an extra crate would slow down every first build.

use std::ffi::{OsStr, OsString};
use std::path::{self, Path};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, thread};

use crate::terminal::say;

/// An opener that is still running after this time is taken to be the browser itself.
const FAILS_WITHIN: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The opener of Windows. It exits with 1 even if it succeeds.
const EXPLORER: &str = "explorer.exe";

/// Opens a file in a browser. If that fails, prints the reason and returns false.
pub(crate) fn open(file: &Path) -> bool {
    // On Windows, this also replaces `/`, which Explorer would interpret as the start of an option.
    let file = path::absolute(file).unwrap_or_else(|_| file.to_owned());
    open_page(file.as_os_str(), is_wsl().then(|| windows_path(&file)).flatten().as_deref())
}

/// Opens a URL in a browser. If that fails, prints the reason and returns false.
pub fn open_url(url: &str) -> bool {
    open_page(url.as_ref(), is_wsl().then_some(url.as_ref()))
}

fn open_page(page: &OsStr, from_windows: Option<&OsStr>) -> bool {
    let mut reasons = Vec::new();
    for opener in openers(&env::var_os("BROWSER").unwrap_or_default(), page, from_windows) {
        match launch(opener) {
            Ok(()) => return true,
            Err(reason) => reasons.push(reason),
        }
    }
    say(format_args!(
        "cannot start a browser; open the page yourself, or set BROWSER\n  {}",
        reasons.join("\n  ")
    ));
    false
}

fn is_wsl() -> bool {
    cfg!(target_os = "linux") && env::var_os("WSL_DISTRO_NAME").is_some()
}

fn windows_path(file: &Path) -> Option<OsString> {
    let output = Command::new("wslpath").arg("-w").arg(file).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim_end().into())
}

/// The commands to try, in order. `browsers` lists commands like `PATH`, and `%s` in one stands for the page. Under
/// WSL, `from_windows` is the page's name for a Windows program.
fn openers(browsers: &OsStr, page: &OsStr, from_windows: Option<&OsStr>) -> Vec<Command> {
    let system: &[&str] = match env::consts::OS {
        _ if from_windows.is_some() => &["wslview", EXPLORER, "xdg-open"],
        "macos" => &["open"],
        "windows" => &[EXPLORER],
        _ => &["xdg-open"],
    };
    let command = |line: path::PathBuf| {
        let text = line.to_str()?;
        // A program's path may contain spaces.
        let words: Vec<&str> = if line.is_file() { vec![text] } else { text.split_whitespace().collect() };
        let (program, arguments) = words.split_first()?;
        let is_for_windows = Path::new(program).extension().is_some_and(|extension| extension == "exe");
        let page = from_windows.filter(|_| is_for_windows).unwrap_or(page);
        let mut command = Command::new(program);
        command.args(arguments.iter().map(|word| word.replace("%s", &page.to_string_lossy())));
        command.args((!text.contains("%s")).then_some(page));
        Some(command)
    };
    env::split_paths(browsers).chain(system.iter().map(Into::into)).filter_map(command).collect()
}

fn launch(mut opener: Command) -> Result<(), String> {
    let name = opener.get_program().display().to_string();
    // Otherwise, the Ctrl-C that stops a server would also close a browser that it has started.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut opener, 0);
    opener.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = opener.spawn().map_err(|error| format!("{name}: {error}"))?;
    let start = Instant::now();
    loop {
        match child.try_wait() {
            Ok(Some(status)) if !status.success() && !name.ends_with(EXPLORER) => {
                return Err(format!("{name}: {status}"));
            }
            Ok(None) if start.elapsed() < FAILS_WITHIN => thread::sleep(POLL_INTERVAL),
            _ => return Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_users_browsers_come_first_and_windows_programs_get_a_windows_path() {
        let browsers = env::join_paths(["firefox --new-tab", "", "chrome.exe --app=%s"]).unwrap();
        let lines = openers(&browsers, "/a b".as_ref(), Some(r"C:\a b".as_ref())).into_iter().map(|opener| {
            let words = [opener.get_program()].into_iter().chain(opener.get_args());
            Vec::from_iter(words.map(OsStr::to_string_lossy)).join("|")
        });
        assert_eq!(
            Vec::from_iter(lines),
            [
                "firefox|--new-tab|/a b",
                r"chrome.exe|--app=C:\a b",
                "wslview|/a b",
                r"explorer.exe|C:\a b",
                "xdg-open|/a b"
            ]
        );
    }
}
