//! Takes over the terminal, and restores it on exit, on a panic and on SIGTERM.

use std::io::{self, IsTerminal, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crossterm::terminal::{
    self, Clear, ClearType, DisableLineWrap, EnableLineWrap, EnterAlternateScreen, LeaveAlternateScreen,
};
use crossterm::{cursor, execute, queue};

/// While the screen is taken, the latest message or progress line, which would otherwise go to standard error.
static STATUS: Mutex<Option<String>> = Mutex::new(None);

fn status() -> MutexGuard<'static, Option<String>> {
    STATUS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes `text` the status, and returns true, if the screen is taken.
pub(super) fn divert(text: &str) -> bool {
    status().as_mut().map(|status| text.clone_into(status)).is_some()
}

/// The alternate screen, in raw mode.
pub(crate) struct FullScreen {
    shown: String,
}

impl FullScreen {
    pub(crate) fn is_available() -> bool {
        io::stdin().is_terminal() && io::stdout().is_terminal()
    }

    /// Takes the screen. SIGTERM or a panic then calls `quit`.
    pub(crate) fn enter(quit: fn()) -> io::Result<FullScreen> {
        #[cfg(unix)]
        {
            let mut signals = signal_hook::iterator::Signals::new([signal_hook::consts::SIGTERM])?;
            std::thread::spawn(move || signals.forever().for_each(|_| quit()));
        }
        let print_panic = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            restore();
            print_panic(panic);
            quit();
        }));
        *status() = Some(String::new());
        let screen = FullScreen { shown: String::new() };
        terminal::enable_raw_mode()?;
        execute!(io::stdout(), EnterAlternateScreen, DisableLineWrap, cursor::Hide)?;
        Ok(screen)
    }

    pub(crate) fn status(&self) -> String {
        status().clone().unwrap_or_default()
    }

    /// Shows `text`. Only the lines that have changed are written, so that a selection survives.
    pub(crate) fn draw(&mut self, text: String) -> io::Result<()> {
        let mut old = self.shown.lines();
        for (row, line) in (0..).zip(text.lines()) {
            if old.next() != Some(line) {
                queue!(io::stdout(), cursor::MoveTo(0, row), Clear(ClearType::CurrentLine))?;
                write!(anstream::stdout(), "{line}")?;
            }
        }
        self.shown = text;
        io::stdout().flush()
    }

    /// Makes the next [`FullScreen::draw`] write every line.
    pub(crate) fn invalidate(&mut self) {
        self.shown.clear();
    }
}

impl Drop for FullScreen {
    fn drop(&mut self) {
        restore();
    }
}

fn restore() {
    if status().take().is_some() {
        // If the terminal is gone, there is nothing to restore.
        let _ = execute!(io::stdout(), cursor::Show, EnableLineWrap, LeaveAlternateScreen);
        let _ = terminal::disable_raw_mode();
    }
}
