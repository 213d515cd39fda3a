//! Takes over the terminal, and restores it on exit, on a panic and while the process is suspended.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

#[cfg(unix)]
use crossterm::event::{DisableBracketedPaste, EnableBracketedPaste};
use crossterm::terminal::{
    self, Clear, ClearType, DisableLineWrap, EnableLineWrap, EnterAlternateScreen, LeaveAlternateScreen,
};
use crossterm::tty::IsTty;
use crossterm::{cursor, execute, queue};

/// While a [`FullScreen`] exists, the latest message or progress line, which would otherwise go to standard error.
static STATUS: Mutex<Option<String>> = Mutex::new(None);

/// True while the terminal's modes need to be restored.
static IS_TAKEN: AtomicBool = AtomicBool::new(false);

fn status() -> MutexGuard<'static, Option<String>> {
    STATUS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes `text` the status, and returns true, if a [`FullScreen`] exists.
pub(super) fn divert(text: &str) -> bool {
    status().as_mut().map(|status| text.clone_into(status)).is_some()
}

/// The alternate screen, in raw mode.
pub(crate) struct FullScreen {
    /// `None` if the next frame must set up the terminal first.
    shown: Option<String>,
}

impl FullScreen {
    /// True if input and output are a terminal that is still open. Unlike std's `IsTerminal`, this excludes the pipes of
    /// Git Bash without a pseudo console, from which crossterm gets no keys.
    pub(crate) fn is_available() -> bool {
        io::stdin().is_tty() && io::stdout().is_tty()
    }

    /// The first frame takes the terminal. A panic on any thread restores it, and calls `quit`.
    pub(crate) fn new(quit: fn()) -> FullScreen {
        let print_panic = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            close();
            print_panic(panic);
            quit();
        }));
        *status() = Some(String::new());
        FullScreen { shown: None }
    }

    pub(crate) fn status(&self) -> String {
        status().clone().unwrap_or_default()
    }

    /// Shows `text`, unless the process is in the background. Only the lines that have changed are written, so that a
    /// selection survives.
    pub(crate) fn draw(&mut self, text: &str) -> io::Result<()> {
        // The lock keeps a frame from overwriting the message of a panic.
        let status = status();
        if status.is_none() || self.shown.as_deref() == Some(text) || is_in_background() {
            return Ok(());
        }
        if self.shown.is_none() {
            take_terminal()?;
        }
        let mut old = self.shown.iter().flat_map(|shown| shown.lines());
        for (row, line) in (0..).zip(text.lines()) {
            if old.next() != Some(line) {
                queue!(io::stdout(), cursor::MoveTo(0, row), Clear(ClearType::CurrentLine))?;
                write!(anstream::stdout(), "{line}")?;
            }
        }
        self.shown = Some(text.into());
        io::stdout().flush()
    }

    /// Makes the next frame write every line.
    pub(crate) fn invalidate(&mut self) {
        self.shown.iter_mut().for_each(String::clear);
    }

    /// Makes the next frame set up the terminal again, because the shell has used it while this process was stopped.
    #[cfg(unix)]
    pub(crate) fn resume(&mut self) {
        self.shown = None;
    }

    /// Restores the terminal and stops this process's job, as Ctrl-Z does outside of raw mode. Returns when the job is
    /// continued, or immediately if there is no shell that could continue it.
    #[cfg(unix)]
    pub(crate) fn suspend(&mut self) -> io::Result<()> {
        restore_terminal();
        self.shown = None;
        Ok(rustix::process::kill_current_process_group(rustix::process::Signal::TSTP)?)
    }
}

impl Drop for FullScreen {
    fn drop(&mut self) {
        close();
    }
}

fn close() {
    *status() = None;
    restore_terminal();
}

fn take_terminal() -> io::Result<()> {
    // Crossterm does not enable raw mode if it believes that it already has.
    restore_terminal();
    terminal::enable_raw_mode()?;
    IS_TAKEN.store(true, Ordering::SeqCst);
    // Crossterm does not recognize a bracketed paste on Windows.
    #[cfg(unix)]
    queue!(io::stdout(), EnableBracketedPaste)?;
    execute!(io::stdout(), EnterAlternateScreen, DisableLineWrap, cursor::Hide)
}

/// Errors are ignored: if the terminal is gone, there is nothing to restore.
fn restore_terminal() {
    if IS_TAKEN.swap(false, Ordering::SeqCst) {
        #[cfg(unix)]
        let _ = queue!(io::stdout(), DisableBracketedPaste);
        let _ = execute!(io::stdout(), cursor::Show, EnableLineWrap, LeaveAlternateScreen);
        let _ = terminal::disable_raw_mode();
    }
}

/// True if another job has the terminal, as after the shell's `bg`.
#[cfg(unix)]
fn is_in_background() -> bool {
    rustix::termios::tcgetpgrp(io::stdin()).is_ok_and(|group| group != rustix::process::getpgrp())
}

#[cfg(not(unix))]
fn is_in_background() -> bool {
    false
}
