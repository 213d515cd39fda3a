//! The events of the main loop, and the threads that turn input and signals into events.
//!
//! These threads are never joined. Crossterm blocks in the middle of an incomplete escape sequence, and spins once the
//! terminal has closed (<https://github.com/crossterm-rs/crossterm/issues/793>), so the main loop must not wait for it.

use std::io::{self, BufRead, IsTerminal, Read};
use std::sync::mpsc::Sender;
use std::time::Duration;

use crossterm::event::{self, Event as TerminalEvent};

use super::guide::Update;
use super::keys::{self, Key};
use crate::error::Error;
use crate::threads;

pub(super) enum Event {
    Key(Key),
    Resized,
    /// The process was stopped, and has been continued.
    #[cfg(unix)]
    Continued,
    InputFailed(io::Error),
    Update(Update),
    /// The thread of the current round of grading is about to end.
    RoundEnded,
}

/// Forwards the keys and size changes of a terminal in raw mode. Pasted text is dropped.
pub(super) fn forward_terminal(queue: Sender<Event>) -> Result<(), Error> {
    threads::spawn(move || {
        loop {
            let events = match read_terminal() {
                Ok(events) => events,
                Err(error) => return queue.send(Event::InputFailed(error)),
            };
            events.into_iter().try_for_each(|event| queue.send(event))?;
        }
    })?;
    Ok(())
}

/// Waits for the next events.
fn read_terminal() -> io::Result<Vec<Event>> {
    let mut burst = vec![event::read()?];
    // On Windows, a paste arrives as ordinary keys.
    while cfg!(windows) && event::poll(Duration::ZERO)? {
        burst.push(event::read()?);
    }
    let mut keys = Vec::from_iter(burst.iter().filter_map(TerminalEvent::as_key_event));
    if keys::is_paste(&keys) {
        keys.clear();
    }
    let resized =
        burst.iter().any(|event| matches!(event, TerminalEvent::Resize(..))).then_some(Event::Resized);
    Ok(keys.into_iter().filter_map(Key::of).map(Event::Key).chain(resized).collect())
}

/// Forwards the signals after which the terminal must be restored or set up again. SIGINT and SIGTERM have their own handler.
#[cfg(unix)]
pub(super) fn forward_signals(queue: Sender<Event>) -> Result<(), Error> {
    use signal_hook::consts::{SIGCONT, SIGHUP};

    let mut signals = signal_hook::iterator::Signals::new([SIGCONT, SIGHUP])
        .map_err(|error| Error::Kit(format!("cannot handle signals: {error}")))?;
    let event = |signal| if signal == SIGCONT { Event::Continued } else { Event::Key(Key::Quit) };
    threads::spawn(move || signals.forever().try_for_each(|signal| queue.send(event(signal))))?;
    Ok(())
}

/// Forwards `q` when there is no interactive screen. In a terminal, it must be alone on its line, so that a paste does not
/// quit.
pub(super) fn forward_quit(queue: Sender<Event>) -> Result<(), Error> {
    threads::spawn(move || {
        let input = io::stdin().lock();
        let has_quit = match input.is_terminal() {
            true => input
                .split(b'\n')
                .map_while(Result::ok)
                .any(|line| line.trim_ascii().eq_ignore_ascii_case(b"q")),
            false => input.bytes().map_while(Result::ok).any(|byte| byte == b'q'),
        };
        has_quit.then(|| queue.send(Event::Key(Key::Quit)))
    })?;
    Ok(())
}
