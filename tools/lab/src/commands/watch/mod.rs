//! `cargo lab watch`: one screen for the student's loop of editing, grading and debugging.
//!
//! The main loop polls the files (`files.rs`), and takes keys, signals and results from one queue (`events.rs`).
//! `scheduler.rs` starts and cancels the rounds of grading (`round.rs`). `session.rs` handles the keys (`keys.rs`), and
//! `job.rs` runs the commands that they start. Without a terminal, each result is appended to the output instead.

mod events;
mod files;
mod job;
mod keys;
mod round;
mod scheduler;
mod session;

use std::sync::mpsc::{self, Receiver};
use std::time::Duration;
use std::{io, thread};

use labgrading::Catalog;

use self::events::Event;
use self::keys::Key;
use self::round::Update;
use self::scheduler::Scheduler;
use self::session::Session;
use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::Kit;
use crate::show;
use crate::terminal::full_screen::FullScreen;
use crate::terminal::{self, Size, interrupt, put};

/// The longest time between two frames.
const FRAME: Duration = Duration::from_millis(100);

/// Regrades the tests that `names` selects or, by default, those that an edit may affect, until the user quits.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, names: &[String]) -> Result<u8, Error> {
    let named = if names.is_empty() { Vec::new() } else { catalog.select(names)? };
    let (queue, events) = mpsc::channel();
    let result = thread::scope(|scope| {
        let mut scheduler = Scheduler::new(scope, catalog, kit, named.clone(), queue.clone());
        if !(FullScreen::is_available() && terminal::can_rewrite()) {
            events::forward_quit(queue);
            print_results(&mut scheduler, &events);
            return Ok(());
        }
        #[cfg(unix)]
        events::forward_signals(queue.clone())?;
        events::forward_terminal(queue);
        match interact(&mut scheduler, Session::new(catalog, kit, named), &events) {
            // Closing the terminal is a way to quit.
            Err(_) if !FullScreen::is_available() => Ok(()),
            result => result,
        }
    });
    result.map(|()| PASSED).map_err(|error| Error::Kit(format!("cannot use the terminal: {error}")))
}

/// The main loop without an interactive screen.
fn print_results(scheduler: &mut Scheduler<'_, '_>, events: &Receiver<Event>) {
    while !interrupt::is_quitting() {
        let next_poll = scheduler.poll_files();
        scheduler.start_round();
        match events.recv_timeout(next_poll) {
            Ok(Event::Key(Key::Quit)) => return,
            Ok(Event::Update(Update::Warnings(warnings))) => put(show::watch_warnings(&warnings)),
            Ok(Event::Update(Update::Results(results))) => put(format_args!("{}\n", show::watched(&results))),
            Ok(Event::RoundEnded) => scheduler.end_round(),
            _ => {}
        }
    }
}

/// The main loop of the interactive screen. It also ends when the terminal closes, because SIGHUP may never arrive.
fn interact<'a>(
    scheduler: &mut Scheduler<'_, 'a>,
    mut session: Session<'a>,
    events: &Receiver<Event>,
) -> io::Result<()> {
    let mut screen = FullScreen::new(interrupt::request);
    while !interrupt::is_quitting() && FullScreen::is_available() {
        let next_poll = scheduler.poll_files();
        if scheduler.start_round() {
            session.begin_round();
        }
        let queued = if scheduler.is_due() { "(another run is queued) " } else { "" };
        let progress = scheduler.is_running().then(|| format!("{queued}{}", screen.status()));
        screen.draw(session.frame(terminal::size().unwrap_or(Size::USUAL), progress.as_deref()))?;
        let Ok(event) = events.recv_timeout(FRAME.min(next_poll)) else { continue };
        match event {
            Event::Key(Key::Quit) => break,
            Event::Key(Key::Plain(code)) => {
                session.press(code);
                if let Some(tests) = session.take_new_selection() {
                    scheduler.select(tests);
                }
            }
            #[cfg(unix)]
            Event::Key(Key::Suspend) => {
                // Compilers and tests would otherwise keep running, and cargo would hold the lock on the target folder
                // while it waits for this process to read its output.
                scheduler.abandon_round();
                session.end_search();
                screen.suspend()?;
            }
            #[cfg(unix)]
            Event::Continued => screen.resume(),
            Event::Resized => screen.invalidate(),
            Event::InputFailed(error) => return Err(error),
            Event::Update(update) => session.update(update),
            Event::RoundEnded => scheduler.end_round(),
        }
    }
    Ok(())
}
