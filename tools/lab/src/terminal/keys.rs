//! A key that quits the command, like Ctrl-C.

use std::io::Read;
use std::thread;

use crate::terminal::interrupt;

/// While this value exists, key presses are delivered immediately and are not echoed. On Windows they are
/// buffered until Enter is pressed.
pub(crate) struct Keys {
    #[cfg(unix)]
    before: Option<rustix::termios::Termios>,
}

impl Keys {
    /// Interrupts the command when `key` is pressed.
    pub(crate) fn quit_with(key: u8) -> Keys {
        thread::spawn(move || {
            let mut pressed = std::io::stdin().lock().bytes().map_while(Result::ok);
            // Once standard input is closed, only Ctrl-C works.
            if pressed.any(|byte| byte == key) {
                interrupt::request();
            }
        });
        Keys {
            #[cfg(unix)]
            before: pass_keys_on(),
        }
    }
}

/// Turns off line buffering and echo. Returns the previous settings, or `None` if there is no terminal.
#[cfg(unix)]
fn pass_keys_on() -> Option<rustix::termios::Termios> {
    use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

    let before = tcgetattr(std::io::stdin()).ok()?;
    let mut settings = before.clone();
    settings.local_modes.remove(LocalModes::ICANON | LocalModes::ECHO);
    tcsetattr(std::io::stdin(), OptionalActions::Now, &settings).ok()?;
    Some(before)
}

#[cfg(unix)]
impl Drop for Keys {
    fn drop(&mut self) {
        if let Some(before) = &self.before {
            // If the terminal is gone, there is nothing to restore.
            let _ =
                rustix::termios::tcsetattr(std::io::stdin(), rustix::termios::OptionalActions::Now, before);
        }
    }
}
